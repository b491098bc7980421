// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/adapter/longhornapi"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/sim/longhornsim"
)

const (
	longhornPath = "/apis/longhorn.io/v1beta2/namespaces/" + longhornsim.DefaultNamespace + "/"

	// volumeWriters is the number of volumes that are created at once.
	volumeWriters = 16
)

//go:embed longhorn.yaml
var longhornObjects string

// volumeCluster is a workload cluster with many Longhorn volumes. The Longhorn simulator only registers the nodes,
// because it cannot simulate that many volumes.
type volumeCluster struct {
	config *rest.Config
	client client.Client
	rest   rest.Interface

	// disks maps node names to disk UUIDs.
	disks map[string]string

	// count is the number of volumes.
	count int
}

func newVolumeCluster(ctx context.Context, config *rest.Config) (*volumeCluster, error) {
	config.WarningHandler = rest.NoWarnings{} // Each of Longhorn's finalizers causes a warning.

	clientset, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}

	c := &volumeCluster{config: config, rest: clientset.RESTClient(), disks: map[string]string{}}
	if c.client, err = client.New(config, client.Options{Scheme: longhornsim.NewScheme()}); err != nil {
		return nil, err
	}

	if err := installCRDs(config); err != nil {
		return nil, err
	}

	sim, err := longhornsim.Start(ctx, longhornsim.Options{Config: config, Manual: true, ExistingCRDs: true})
	if err != nil {
		return nil, err
	}

	state, err := sim.State(ctx)
	if err := errors.Join(err, sim.Stop()); err != nil {
		return nil, err
	}

	for name, node := range state.Nodes {
		for _, disk := range node.Status.DiskStatus {
			c.disks[name] = disk.DiskUUID
		}
	}

	return c, nil
}

// installCRDs installs the simulator's Longhorn CRDs. It makes Volume, Engine and Replica schemaless, so that they keep
// the fields that the simulator does not know. It also drops their status subresource, so that their status can be set
// at creation.
func installCRDs(config *rest.Config) error {
	crds, err := longhornsim.CRDs()
	if err != nil {
		return err
	}

	for _, crd := range crds {
		if slices.Contains([]string{"Volume", "Engine", "Replica"}, crd.Spec.Names.Kind) {
			crd.Spec.Versions[0].Subresources = nil
			crd.Spec.Versions[0].Schema.OpenAPIV3Schema = &apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: new(true)}
		}
	}

	_, err = envtest.InstallCRDs(config, envtest.CRDInstallOptions{CRDs: crds, Scheme: longhornsim.NewScheme(), MaxTime: time.Minute})

	return err
}

func volumeName(i int) string { return fmt.Sprintf("pvc-%036d", i) }

// growTo creates attached volumes until there are count. Each has a PersistentVolume, and a replica on each of the
// cluster's three nodes.
func (c *volumeCluster) growTo(ctx context.Context, count int) error {
	progress("creating volumes until there are %d", count)

	var templates []string

	for document := range strings.SplitSeq(longhornObjects, "---\n") {
		data, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			return err
		}

		templates = append(templates, string(data))
	}

	nodes := slices.Sorted(maps.Keys(c.disks))
	volume, engine, replica := templates[0], templates[1], templates[2]

	existing := c.count
	c.count = count

	return scale.Each(ctx, count-existing, volumeWriters, func(ctx context.Context, added int) error {
		i := existing + added
		create := func(plural, template string, index int) error {
			values := map[string]string{"VOLUME": volumeName(i), "INDEX": strconv.Itoa(index), "NODE": nodes[index], "DISK": c.disks[nodes[index]]}
			body := os.Expand(template, func(name string) string { return values[name] })

			return c.rest.Post().AbsPath(longhornPath+plural).SetHeader("Content-Type", "application/json").Body([]byte(body)).Do(ctx).Error()
		}

		err := errors.Join(create("volumes", volume, i%len(nodes)), create("engines", engine, i%len(nodes)))
		for index := range nodes {
			err = errors.Join(err, create("replicas", replica, index))
		}

		return errors.Join(err, c.client.Create(ctx, persistentVolume(volumeName(i))))
	})
}

// persistentVolume returns what Longhorn's CSI driver provisions for a volume.
func persistentVolume(name string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: map[string]string{"pv.kubernetes.io/provisioned-by": longhornapi.CSIDriver}},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:         corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("10Gi")},
			AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			StorageClassName: "longhorn",
			ClaimRef:         &corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: "default", Name: name},
			PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{
				Driver: longhornapi.CSIDriver, VolumeHandle: name, FSType: "ext4",
				VolumeAttributes: map[string]string{"dataLocality": "disabled", "numberOfReplicas": "3", "staleReplicaTimeout": "30"},
			}},
		},
	}
}

func (c *volumeCluster) patch(ctx context.Context, path, patch string) error {
	return c.rest.Patch(types.MergePatchType).AbsPath(longhornPath + path).Body([]byte(patch)).Do(ctx).Error()
}

// write changes the size of a volume several times a second, as a workload does, until ctx is done.
func (c *volumeCluster) write(ctx context.Context) error {
	size := 0

	err := wait.PollUntilContextCancel(ctx, clusterPoll, true, func(ctx context.Context) (bool, error) {
		size++

		return false, c.patch(ctx, "volumes/"+volumeName(0), fmt.Sprintf(`{"status":{"actualSize":%d}}`, size))
	})
	if ctx.Err() == nil {
		return err
	}

	return nil
}

// bareLists fetches Longhorn's objects as a check without a cache does, in pages of the same size and without decoding
// them. It returns the number of bytes.
func (c *volumeCluster) bareLists(ctx context.Context) (size int, err error) {
	paths := []string{"/api/v1/nodes", "/api/v1/namespaces/" + longhornsim.DefaultNamespace + "/pods"}
	for plural := range strings.FieldsSeq("settings backingimages instancemanagers shards shardgroups replicas volumes engines volumeattachments nodes") {
		paths = append(paths, longhornPath+plural)
	}

	for _, path := range paths {
		for next, more := "", true; more; more = next != "" {
			page, err := c.rest.Get().AbsPath(path).Param("limit", "500").Param("continue", next).DoRaw(ctx)
			if err != nil {
				return 0, err
			}

			_, remainder, _ := bytes.Cut(page, []byte(`"continue":"`))
			token, _, _ := bytes.Cut(remainder, []byte(`"`))
			size = size + len(page)
			next = string(token)
		}
	}

	return size, nil
}

// listRequests returns how many list requests for volumes, engines and replicas the API server has served.
func (c *volumeCluster) listRequests(ctx context.Context) (float64, error) {
	metrics, err := c.rest.Get().AbsPath("/metrics").DoRaw(ctx)
	total := 0.0

	for _, match := range listRequestMetric.FindAllSubmatch(metrics, -1) {
		count, parseErr := strconv.ParseFloat(string(match[1]), 64)
		total = total + count
		err = errors.Join(err, parseErr)
	}

	return total, err
}

var listRequestMetric = regexp.MustCompile(`(?m)^apiserver_request_total\{.*group="longhorn.io",resource="(?:volumes|engines|replicas)".*verb="LIST".*\} (.*)$`)
