// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterctlv1 "sigs.k8s.io/cluster-api/cmd/clusterctl/api/v1alpha3"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/adapter/process"
)

const (
	startTimeout = 3 * time.Minute

	// digestAnnotation lets a start skip the CRDs that are unchanged, which take seconds to validate.
	digestAnnotation = "local.ichor.maesh.dev/digest"
)

// etcd keeps its log since the last snapshot in memory, and maps its whole database.
var etcdFlags = []string{"--snapshot-count=200", "--snapshot-catchup-entries=10", "--bootstrap-defrag-threshold-megabytes=4"}

var apiServerFlags = []string{
	// A watch cache would delay the first list of each custom kind by a second.
	"--watch-cache=false", "--enable-priority-and-fairness=false", "--profiling=false",

	// By default, only a run of ten minutes would drop old revisions.
	"--etcd-compaction-interval=30s",

	// No pod runs here. These APIs take 50 MB, and some admission plugins would wait for them.
	"--runtime-config=apps/v1=false,autoscaling/v1=false,autoscaling/v2=false,batch/v1=false,certificates.k8s.io/v1=false," +
		"flowcontrol.apiserver.k8s.io/v1=false,node.k8s.io/v1=false,policy/v1=false,resource.k8s.io/v1=false,scheduling.k8s.io/v1=false," +
		"storage.k8s.io/v1=false",
	"--disable-admission-plugins=DefaultStorageClass,LimitRanger,PersistentVolumeClaimResize,PodSecurity,Priority,ResourceQuota,RuntimeClass",
}

// Server is the running management cluster of a State.
type Server struct {
	*management.Cluster

	state      *State
	components Components
	etcd       *clientv3.Client

	manifests     map[provider]management.Components
	installations map[provider]management.Installation
	managers      []*process.Process
}

// Start starts only etcd and the API server of a locked State. namespace is the Cluster's. Port 0 selects a free one.
func Start(ctx context.Context, state *State, components Components, namespace string, port int) (*Server, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	s := &Server{state: state, components: components, manifests: map[provider]management.Components{}}

	imported, err := state.pendingImport()
	if err := errors.Join(err, s.resetDirectories(), state.Save()); err != nil {
		return nil, fmt.Errorf("prepare state %s: %w", state.Dir, err)
	}

	var reading errgroup.Group

	reading.Go(s.readManifests)

	cluster, err := management.Start(ctx, management.Options{
		Dir: state.Path("run"), LogDir: state.Path(LogDirectory), DataDir: state.Path(etcdDirectory), APIServerPort: port,
		Etcd: components.binary(management.Etcd, etcdFlags...), APIServer: components.binary(management.APIServer, apiServerFlags...),
		EtcdStarted: func(cluster *management.Cluster) error { return s.openEtcd(ctx, cluster, imported) },
	})
	if err != nil {
		s.closeEtcd()

		return nil, err
	}

	s.Cluster = cluster

	if err = reading.Wait(); err == nil {
		err = s.installCRDs(ctx)
	}

	if err == nil {
		err = management.WriteKubeconfig(state.Path(ManagementKubeconfigFile), s.Config(), namespace)
	}

	if err != nil {
		return nil, errors.Join(err, s.Stop())
	}

	return s, nil
}

// resetDirectories removes the last run's kubeconfig and runtime files, and moves its logs to logs.previous.
func (s *Server) resetDirectories() error {
	logs, run := s.state.Path(LogDirectory), s.state.Path("run")

	return errors.Join(
		os.RemoveAll(s.state.Path(ManagementKubeconfigFile)), os.RemoveAll(run), os.Mkdir(run, 0o700),
		os.RemoveAll(logs+".previous"), os.MkdirAll(logs, 0o700), os.Rename(logs, logs+".previous"), os.Mkdir(logs, 0o700))
}

func (s *Server) readManifests() error {
	for _, p := range providers {
		components, err := management.ReadComponents(s.components.path(p.manifest))
		if err != nil {
			return err
		}

		s.manifests[p] = components.WithoutPods()
	}

	return nil
}

// installCRDs installs the CRDs whose digest has changed since the last start, and waits until all are served.
func (s *Server) installCRDs(ctx context.Context) error {
	installed := &metav1.PartialObjectMetadataList{}
	installed.SetGroupVersionKind(apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinitionList"))

	if err := s.Client().List(ctx, installed); err != nil {
		return fmt.Errorf("list CRDs: %w", err)
	}

	digests := map[string]string{}
	for _, crd := range installed.Items {
		digests[crd.Name] = crd.Annotations[digestAnnotation]
	}

	var all, changed []*apiextensionsv1.CustomResourceDefinition

	for p, components := range s.manifests {
		for _, crd := range components.CRDs {
			dropDescriptions(crd.Spec.Versions[0].Schema.OpenAPIV3Schema)

			// clusterctl move finds the kinds by this label.
			metav1.SetMetaDataLabel(&crd.ObjectMeta, clusterctlv1.ClusterctlLabel, "")
			metav1.SetMetaDataAnnotation(&crd.ObjectMeta, digestAnnotation, Digest(crd))

			if all = append(all, crd); digests[crd.Name] != crd.Annotations[digestAnnotation] {
				changed = append(changed, crd)
			}
		}

		s.manifests[p] = management.Components{Others: components.Others} // The schemas are large.
	}

	if err := s.InstallCRDs(ctx, changed...); err != nil {
		return err
	}

	return envtest.WaitForCRDs(s.Config(), all, envtest.CRDInstallOptions{MaxTime: time.Minute, PollInterval: 50 * time.Millisecond})
}

// dropDescriptions removes most of a schema's size. The API server keeps several copies of it in memory.
func dropDescriptions(schema *apiextensionsv1.JSONSchemaProps) {
	if schema == nil {
		return
	}

	schema.Description = ""

	for name, property := range schema.Properties {
		dropDescriptions(&property)
		schema.Properties[name] = property
	}

	if schema.Items != nil {
		dropDescriptions(schema.Items.Schema)
	}

	if schema.AdditionalProperties != nil {
		dropDescriptions(schema.AdditionalProperties.Schema)
	}
}

// Digest returns the SHA-256 of an API object.
func Digest(object any) string {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(object) // API objects always encode.

	return hex.EncodeToString(hash.Sum(nil))
}

// Stop stops all processes, and removes the credentials of this run.
func (s *Server) Stop() error {
	s.closeEtcd()

	return errors.Join(os.RemoveAll(s.state.Path(ManagementKubeconfigFile)), s.Cluster.Stop(), os.RemoveAll(s.state.Path("run")))
}
