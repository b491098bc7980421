// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/maesh-dev/ichor/internal/adapter/management"
)

const (
	etcdDirectory = "etcd"

	// importFile is an Archive that replaces etcd's data at the next start.
	importFile = "import.tar.zst"

	registry = "/registry/"
)

// Objects holds the objects of a management cluster as etcd stores them, by their keys. Unlike a move, that keeps UIDs,
// statuses and pending deletions, so controllers continue from them as they do after a restart.
type Objects map[string][]byte

// KeyOf returns the key of an object. Without a name, it returns what the keys in a namespace begin with.
func KeyOf(resource schema.GroupResource, namespace, name string) string {
	return path.Join(registry, resource.Group, resource.Resource, namespace) + "/" + name
}

var (
	// kept matches the keys of what a user or a controller stores.
	kept = regexp.MustCompile(`^/registry/(namespaces|secrets|configmaps|[a-z.]*(cluster\.x-k8s\.io|ichor\.maesh\.dev))/`)

	// perStart matches those among them that each start writes for itself.
	perStart = regexp.MustCompile(`^/registry/(runtime\.cluster\.x-k8s\.io|configmaps/kube-system)/`)
)

// exportTimeout ends an export after etcd has exited, for which its client would wait forever.
const exportTimeout = 15 * time.Second

// Export returns the objects at one revision.
func (s *Server) Export(ctx context.Context) (Objects, error) {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()

	objects := Objects{}

	// Read the two key ranges around the CRDs, which are most of the data and are not exported.
	const crds = registry + "apiextensions.k8s.io/"

	response, err := s.etcd.Txn(ctx).Then(
		clientv3.OpGet(registry, clientv3.WithRange(crds)),
		clientv3.OpGet(clientv3.GetPrefixRangeEnd(crds), clientv3.WithRange(clientv3.GetPrefixRangeEnd(registry)))).Commit()
	if err != nil {
		return nil, fmt.Errorf("read the management cluster's etcd: %w", err)
	}

	for _, part := range response.Responses {
		for _, pair := range part.GetResponseRange().Kvs {
			if kept.Match(pair.Key) && !perStart.Match(pair.Key) {
				objects[string(pair.Key)] = pair.Value
			}
		}
	}

	return objects, nil
}

// Replace makes the state that of an archive. The objects reach etcd at the next start.
func (s *State) Replace(a *Archive) error {
	content, err := a.Encode()
	if err != nil {
		return err
	}

	// Keep one earlier etcd directory for manual recovery. If an import is already pending, that is the one to keep.
	if _, err := os.Stat(s.Path(importFile)); errors.Is(err, fs.ErrNotExist) && s.Created {
		if err := os.RemoveAll(s.Path(etcdDirectory + ".previous")); err != nil {
			return err
		}
	}

	if err := s.Write(importFile, content); err != nil {
		return err
	}

	s.Record = a.Record

	return s.Save()
}

// pendingImport returns the objects that Replace has saved, if any, and moves etcd's data away to make room for them.
func (s *State) pendingImport() (Objects, error) {
	content, err := os.ReadFile(s.Path(importFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	archive, err := s.Decode(content)
	if err != nil {
		return nil, err
	}

	// If the rename fails, etcd has no data, or only that of an interrupted import.
	_ = os.Rename(s.Path(etcdDirectory), s.Path(etcdDirectory+".previous"))

	return archive.Objects, os.RemoveAll(s.Path(etcdDirectory))
}

// openEtcd connects to etcd, and completes an import.
func (s *Server) openEtcd(ctx context.Context, cluster *management.Cluster, imported Objects) (err error) {
	endpoint, config := cluster.EtcdEndpoint()

	if s.etcd, err = clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, TLS: config, Logger: zap.NewNop()}); err != nil {
		return fmt.Errorf("connect to the management cluster's etcd: %w", err)
	}

	for key, value := range imported {
		if _, err := s.etcd.Put(ctx, key, string(value)); err != nil {
			return fmt.Errorf("import %s: %w", key, err)
		}
	}

	return os.RemoveAll(s.state.Path(importFile))
}

func (s *Server) closeEtcd() {
	if s.etcd != nil {
		_ = s.etcd.Close() // Nothing is being written.
	}
}
