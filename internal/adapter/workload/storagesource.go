// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/client-go/util/exec"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/internal/core/storage"
)

const execTimeout = 20 * time.Second

type liveSource struct {
	ctx     context.Context
	connect func() (longhornapi.Source, error)
	nodes   func() ([]corev1.Node, error)
}

// NewStorageSource returns a source that connects at its first use, and works for as long as ctx lasts.
func NewStorageSource(ctx context.Context, connect func() (longhornapi.Source, error)) storage.Source {
	s := &liveSource{ctx: ctx, connect: sync.OnceValues(connect)}
	s.nodes = sync.OnceValues(func() ([]corev1.Node, error) {
		list := &corev1.NodeList{}
		err := s.List(list, "")

		return list.Items, err
	})

	return s
}

func (s *liveSource) Nodes() ([]corev1.Node, error) { return s.nodes() }

func (s *liveSource) Volumes(keep func(*corev1.PersistentVolume) bool) ([]corev1.PersistentVolume, error) {
	connection, err := s.connect()
	if err != nil {
		return nil, err
	}

	all := bounded.From(connection.Reader, &corev1.PersistentVolumeList{}, "")

	list, err := bounded.List(s.ctx, bounded.Volumes(all, keep), metav1.ListOptions{})
	if err != nil {
		return nil, err
	}

	return list.Items, nil
}

func (s *liveSource) List(into runtime.Object, selector string) error {
	connection, err := s.connect()
	if err != nil {
		return err
	}

	empty, _ := into.(client.ObjectList)

	list, err := bounded.List(s.ctx, bounded.From(connection.Reader, empty, ""), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return err
	}

	items, err := meta.ExtractList(list)

	return cmp.Or(err, meta.SetList(into, items))
}

func (s *liveSource) Exec(pod *corev1.Pod, container string, command []string) (storage.Output, error) {
	executor, err := s.executor(pod, &corev1.PodExecOptions{Container: container, Command: command, Stdout: true, Stderr: true})
	if err != nil {
		return storage.Output{}, err
	}

	ctx, cancel := context.WithTimeout(s.ctx, execTimeout)
	defer cancel()

	var (
		stdout, stderr bounded.Buffer
		exit           utilexec.CodeExitError
	)

	err = executor.StreamWithContext(ctx, remotecommand.StreamOptions{Stdout: &stdout, Stderr: &stderr})
	if err = cmp.Or(stdout.Err, stderr.Err, err); err != nil && !errors.As(err, &exit) {
		return storage.Output{}, err
	}

	return storage.Output{Stdout: stdout.String(), Stderr: stderr.String(), Status: exit.Code}, nil
}

func (s *liveSource) executor(pod *corev1.Pod, options *corev1.PodExecOptions) (remotecommand.Executor, error) {
	connection, err := s.connect()
	if err != nil {
		return nil, err
	}

	core, err := corev1client.NewForConfig(connection.Config)
	if err != nil {
		return nil, err
	}

	request := core.RESTClient().Get().Namespace(pod.Namespace).Resource("pods").Name(pod.Name).SubResource("exec").
		VersionedParams(options, clientgoscheme.ParameterCodec).Timeout(execTimeout)

	return remotecommand.NewWebSocketExecutor(connection.Config, http.MethodGet, request.URL().String())
}
