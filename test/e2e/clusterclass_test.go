// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/internal/cli/load/topology"
	"github.com/maesh-dev/ichor/test/framework/tier"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

func classGuide(heading string) string {
	return strings.Join(codeBlocks("docs/how-to/clusterclass.md", heading, "sh"), "")
}

func (r *reader) usesTheHostsClass() {
	r.run("kubectl delete taloshosts --all")
	network := r.bootHosts(talossim.Options{Kubernetes: true})

	r.follow(append(quickStart("Describe the cluster"), classGuide("On plain machines"))...)
	r.eventually("kubectl get machines -o jsonpath={..nodeInfo.kubeletVersion}").Should(Equal("v1.36.1 v1.36.1"))
	Expect(r.run("kubectl get machinehealthchecks -o name")).To(BeEmpty())

	machinesAndBoots := func() []string {
		ids := strings.Fields(r.run("kubectl get machines -o jsonpath={.items[*].metadata.uid}"))
		for _, node := range network.Nodes() {
			ids = append(ids, node.BootID())
		}

		return ids
	}
	before := machinesAndBoots()

	By("raising the topology's version")
	r.follow(classGuide("Upgrade"))
	r.eventually("kubectl get machines -o jsonpath={..nodeInfo.kubeletVersion}").Should(Equal("v1.36.2 v1.36.2"))
	r.run("kubectl wait machines --all --for=condition=UpToDate --timeout=3m", "kubectl wait cluster my-cluster --for=condition=Available --timeout=3m")
	Expect(machinesAndBoots()).To(Equal(before))

	// Resetting the hosts takes a minute, and the quick start has covered it.
	if !tier.Long {
		return
	}

	By("deleting the cluster")
	r.follow(quickStart("Delete the cluster")...)
	r.eventually("kubectl get taloshosts -o jsonpath={..phase}").Should(Equal("Available Available Available"))
}

// expandsTheProxmoxClass compares the class with the plain template, which other tests boot and check against the
// provider's CRDs.
func (r *reader) expandsTheProxmoxClass() {
	commands := quickStart("Proxmox")[1]
	exports := strings.Join(regexp.MustCompile(`(?m)^export .*\n`).FindAllString(commands, -1), "") +
		"export ALLOWED_NODES=[pve1,pve2] BRIDGE=vmbr7 TEMPLATE_VMID=107 NUM_SOCKETS=2 BOOT_VOLUME_DEVICE=virtio0"
	generate := func(block, files string) []*unstructured.Unstructured {
		return must(management.DecodeYAML([]byte(r.follow(exports, line(block, "clusterctl generate"), "for f in "+files+"; do cat $f; printf '\\n---\\n'; done"))))
	}
	plain := generate(commands, "my-cluster.yaml")
	input := generate(classGuide("On Proxmox"), "my-cluster.yaml clusterclass-ichor-proxmox.yaml")

	for _, object := range input {
		object.SetNamespace("default")
	}

	Expect(r.home.Client().Create(context.Background(), ofKind(input, "ClusterClass"), client.DryRunAll, client.FieldValidation("Strict"))).To(Succeed())

	cluster := &clusterv1.Cluster{}
	class := &clusterv1.ClusterClass{}
	Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(ofKind(input, "Cluster").Object, cluster)).To(Succeed())
	Expect(runtime.DefaultUnstructuredConverter.FromUnstructured(ofKind(input, "ClusterClass").Object, class)).To(Succeed())

	result := topology.Expand(cluster, class, func(ref clusterv1.ClusterClassTemplateReference) *unstructured.Unstructured {
		return ofKind(input, ref.Kind)
	})
	Expect(result.Errors).To(BeEmpty())
	Expect(result.Unchecked).To(BeEmpty())

	expanded := slices.Concat(result.Objects, input)

	for _, kind := range []string{"ProxmoxCluster", "ProxmoxMachineTemplate", "TalosControlPlane", "TalosConfigTemplate", "TalosClusterConfig", "TalosConfigPatch"} {
		got, want := ofKind(expanded, kind).Object, ofKind(plain, kind).Object

		// The control plane refers to its machine template by a generated name.
		unstructured.RemoveNestedField(got, "spec", "machineTemplate")
		unstructured.RemoveNestedField(want, "spec", "machineTemplate")
		Expect(must(json.Marshal(got["spec"]))).To(MatchJSON(must(json.Marshal(want["spec"]))), kind)
	}
}

// ofKind returns a copy of the first object of a kind.
func ofKind(objects []*unstructured.Unstructured, kind string) *unstructured.Unstructured {
	return objects[slices.IndexFunc(objects, func(object *unstructured.Unstructured) bool { return object.GetKind() == kind })].DeepCopy()
}
