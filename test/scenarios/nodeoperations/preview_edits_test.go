// SPDX-License-Identifier: Apache-2.0

package nodeoperations_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	jsonpatch "github.com/evanphx/json-patch/v5"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	patchHeader    = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch"
	classWorkers   = "/spec/workers/machineDeployments/0"
	clusterWorkers = "/spec/topology/workers/machineDeployments/0"
)

// randomEdits each run at most once in a series. They edit the group in repository.onWorkers, unless they concern the
// whole cluster.
var randomEdits = map[string]func(*repository){
	"Kubernetes upgrade":   func(r *repository) { r.setKubernetes(r.pick("v1.34.5", "v1.35.2")) },
	"Kubernetes downgrade": func(r *repository) { r.setKubernetes("v1.33.1") },
	"Talos upgrade":        func(r *repository) { r.set(r.last("TalosClusterConfig"), "/spec/talos/version", talos114) },
	"role patch": func(r *repository) {
		r.add(`{%s, metadata: {name: role}, spec: {clusterName: c, layer: Role, role: %s, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: "7"}}}]}}`,
			patchHeader, r.pick("ControlPlane", "Worker"))
	},
	"DNS domain": func(r *repository) { r.set(r.last("Cluster"), "/spec/clusterNetwork/serviceDomain", "other.local") },
	"patch reference": func(r *repository) {
		r.add(`{%s, metadata: {name: pool}, spec: {layer: Pool, documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.max_map_count: "262144"}}}]}}`, patchHeader)

		switch {
		case !r.hasClass():
			r.setBootstrap("/patchRefs", "[{name: pool}]")
		case r.onWorkers:
			r.set(r.last("Cluster"), clusterWorkers+"/variables", "{overrides: [{name: workerPatches, value: [{name: pool}]}]}")
		default:
			r.set(r.last("Cluster"), "/spec/topology/variables/-", "{name: controlPlanePatches, value: [{name: pool}]}")
		}
	},
	"hostname source":  func(r *repository) { r.setBootstrap("/hostname/source", "InfrastructureMachineName") },
	"explicit default": func(r *repository) { r.setBootstrap("/platform", "Cloud") },
	"edited template": func(r *repository) {
		r.set(r.last("TalosConfigTemplate"), "/spec/template/spec/configContract", "v1.14")
	},
	"renamed infrastructure": func(r *repository) { r.rotateInfrastructure() },
	"other infrastructure": func(r *repository) {
		r.set(r.rotateInfrastructure(), "/spec/template/spec/maxUserDataBytes", "1000000")
	},
	"replicas": func(r *repository) { r.setOnWorkers("/replicas", r.pick("1", "3")) },
	"forced rollout": func(r *repository) {
		switch now := time.Now().UTC().Format(`"` + time.RFC3339 + `"`); {
		case r.onWorkers:
			r.setOnWorkers("/rollout/after", now)
		case r.hasClass():
			r.set(r.last("Cluster"), "/spec/topology/controlPlane/rollout/after", now)
		default:
			r.set(r.last(controlPlaneGroup), "/spec/rollout/after", now)
		}
	},
	"label": func(r *repository) { r.set(r.last("Cluster"), "/metadata/labels/team", "a") },
}

// repository is the manifests of a cluster.
type repository struct {
	*rand.Rand

	s       *scenario.Scenario
	objects []*unstructured.Unstructured

	onWorkers                            bool
	controlPlaneStrategy, workerStrategy string
}

func generateRepository(t *testing.T, s *scenario.Scenario, random *rand.Rand, withClass bool) repository {
	t.Helper()

	r := repository{Rand: random, s: s}
	file := "cluster-template.yaml"

	if withClass {
		file = "cluster-template-topology.yaml"
		r.objects = manifests(s, "templates/sim/clusterclass-ichor.yaml")
		slices.Reverse(r.objects) // The class needs its templates.

		for _, object := range r.objects {
			object.SetNamespace(s.Namespace)
		}
	}

	command, err := tools.ClusterctlCommand(s.Ctx, t.TempDir(), "generate", "cluster", scenario.Cluster, "--from", "../../../templates/sim/"+file,
		"--target-namespace", s.Namespace, "--kubernetes-version", "v1.34.4", "--control-plane-machine-count", "1", "--worker-machine-count", "2")
	s.Expect(err).NotTo(HaveOccurred())

	command.Env = append(command.Env, "TALOS_VERSION=v1.14.0")

	generated, err := command.Output()
	s.Expect(err).NotTo(HaveOccurred())
	r.add("%s", generated)

	if withClass {
		r.set(r.last("SimClusterTemplate"), "/spec/template/spec/fidelity", "Full")
		r.set(r.last("TalosControlPlaneTemplate"), "/spec/template/spec/nodeOperations/allowDowntime", "true")
	} else {
		r.set(r.last("SimCluster"), "/spec/fidelity", "Full")
		r.set(r.last(controlPlaneGroup), "/spec/nodeOperations/allowDowntime", "true")
	}

	return r
}

func (r *repository) pick(values ...string) string { return values[r.IntN(len(values))] }

func (r *repository) add(format string, args ...any) {
	objects, err := management.DecodeYAML(fmt.Appendf([]byte("---\n"), format, args...))
	r.s.Expect(err).NotTo(HaveOccurred())

	for _, object := range objects {
		object.SetNamespace(r.s.Namespace)
	}

	r.objects = append(r.objects, objects...)
}

func (r *repository) clone() repository {
	own := *r
	own.objects = nil
	own.onWorkers = r.IntN(2) == 0

	for _, object := range r.objects {
		own.objects = append(own.objects, object.DeepCopy())
	}

	return own
}

// last returns the newest object of a kind, or nil.
func (r *repository) last(kind string) *unstructured.Unstructured {
	for _, object := range slices.Backward(r.objects) {
		if object.GetKind() == kind {
			return object
		}
	}

	return nil
}

func (r *repository) hasClass() bool { return r.last("ClusterClass") != nil }

// set writes a YAML value at a JSON Pointer.
func (r *repository) set(object *unstructured.Unstructured, pointer, value string) {
	operation, err := yaml.YAMLToJSON(fmt.Appendf(nil, "[{op: add, path: %q, value: %s}]", pointer, value))
	r.s.Expect(err).NotTo(HaveOccurred())

	patch, err := jsonpatch.DecodePatch(operation)
	r.s.Expect(err).NotTo(HaveOccurred())

	content, err := object.MarshalJSON()
	r.s.Expect(err).NotTo(HaveOccurred())

	content, err = patch.ApplyWithOptions(content, &jsonpatch.ApplyOptions{EnsurePathExistsOnAdd: true})
	r.s.Expect(err).NotTo(HaveOccurred())
	r.s.Expect(object.UnmarshalJSON(content)).To(Succeed())
}

func (r *repository) setOnWorkers(pointer, value string) {
	if r.hasClass() {
		r.set(r.last("Cluster"), clusterWorkers+pointer, value)
	} else {
		r.set(r.last(workerGroup), "/spec"+pointer, value)
	}
}

// setKubernetes leaves no worker behind, because the edit cannot be reverted.
func (r *repository) setKubernetes(version string) {
	r.setStrategies(r.controlPlaneStrategy, r.pick(withSurge, withoutSurge))

	if r.hasClass() {
		r.set(r.last("Cluster"), "/spec/topology/version", version)

		return
	}

	r.set(r.last(controlPlaneGroup), "/spec/version", version)
	r.set(r.last(workerGroup), "/spec/template/spec/version", version)
}

// rotate copies the newest template of a kind, and puts the copy's name in a reference.
func (r *repository) rotate(kind, owner, reference string) *unstructured.Unstructured {
	template := r.last(kind).DeepCopy()
	template.SetName(fmt.Sprintf("template-%d", r.Uint32()))
	r.objects = append(r.objects, template)
	r.set(r.last(owner), reference+"/name", template.GetName())

	return template
}

func (r *repository) setBootstrap(pointer, value string) {
	const spec = "/spec/template/spec"

	switch {
	case r.hasClass() && r.onWorkers:
		r.set(r.rotate("TalosConfigTemplate", "ClusterClass", classWorkers+"/bootstrap/templateRef"), spec+pointer, value)
	case r.hasClass():
		r.set(r.rotate("TalosControlPlaneTemplate", "ClusterClass", "/spec/controlPlane/templateRef"), spec+"/talosConfigSpec"+pointer, value)
	case r.onWorkers:
		r.set(r.rotate("TalosConfigTemplate", workerGroup, spec+"/bootstrap/configRef"), spec+pointer, value)
	default:
		r.set(r.last(controlPlaneGroup), "/spec/talosConfigSpec"+pointer, value)
	}
}

func (r *repository) rotateInfrastructure() *unstructured.Unstructured {
	const kind = "SimMachineTemplate"

	switch {
	case r.hasClass() && r.onWorkers:
		return r.rotate(kind, "ClusterClass", classWorkers+"/infrastructure/templateRef")
	case r.hasClass():
		// Cluster API would give the template a new name on a revert, so the Machine would stay outdated.
		r.setStrategies("RollingUpdate", r.workerStrategy)

		return r.rotate(kind, "ClusterClass", "/spec/controlPlane/machineInfrastructure/templateRef")
	case r.onWorkers:
		return r.rotate(kind, workerGroup, "/spec/template/spec/infrastructureRef")
	default:
		return r.rotate(kind, controlPlaneGroup, "/spec/machineTemplate/spec/infrastructureRef")
	}
}

const (
	withSurge    = "{type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"
	withoutSurge = "{type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}"
)

// pickStrategies has no OnDelete with a class, where a revert creates yet another template.
func (r *repository) pickStrategies() {
	if r.hasClass() {
		r.setStrategies(r.pick("RollingUpdate", "InPlace"), r.pick(withSurge, withoutSurge))
	} else {
		r.setStrategies(r.pick("RollingUpdate", "InPlace", "InPlace, inPlace: {fallback: Replace}"), r.pick(withSurge, withoutSurge, "{type: OnDelete}"))
	}
}

func (r *repository) setStrategies(controlPlane, workers string) {
	r.controlPlaneStrategy = controlPlane
	r.workerStrategy = workers
	r.setOnWorkers("/rollout/strategy", workers)

	if r.hasClass() {
		r.set(r.last("Cluster"), "/spec/topology/variables/1/value", controlPlane)
	} else {
		r.set(r.last(controlPlaneGroup), "/spec/rollout/strategy", "{type: "+controlPlane+"}")
	}
}

func (r *repository) withStrategiesOf(other repository) repository {
	own := r.clone()
	own.setStrategies(other.controlPlaneStrategy, other.workerStrategy)

	return own
}

func (r *repository) write(t *testing.T) string {
	t.Helper()

	content, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": r.objects})
	r.s.Expect(err).NotTo(HaveOccurred())

	path := filepath.Join(t.TempDir(), "cluster.json")
	r.s.Expect(os.WriteFile(path, content, 0o600)).To(Succeed())

	return path
}

// apply creates the new objects. Like Flux, it updates the others only if all pass a dry run. The Cluster goes before
// its class, so that a rollout starts with the new strategy.
func (r *repository) apply(applied repository) error {
	known := min(len(applied.objects), len(r.objects))

	for _, object := range r.objects[known:] {
		if err := r.s.Client.Create(r.s.Ctx, object.DeepCopy()); err != nil {
			return err
		}
	}

	for _, options := range [][]client.PatchOption{{client.DryRunAll}, nil} {
		for i, object := range slices.Backward(r.objects[:known]) {
			if reflect.DeepEqual(object, applied.objects[i]) {
				continue
			}

			if err := r.s.Client.Patch(r.s.Ctx, object.DeepCopy(), client.MergeFrom(applied.objects[i]), options...); err != nil {
				return err
			}
		}
	}

	return nil
}
