// SPDX-License-Identifier: Apache-2.0

package inventory_test

import (
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
	controlplanecrd "github.com/maesh-dev/ichor/config/controlplane/crd"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/inventory"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const cluster = `apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: edge}
spec:
  controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}
---
`

// machineSpec returns a Machine spec that references a bootstrap config.
func machineSpec(kind, name string) string {
	return "{clusterName: edge, version: 1.36.1, bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: " + kind + ", name: " + name + "}}}"
}

func owned(kind, name string) string {
	return "apiVersion: cluster.x-k8s.io/v1beta2\nkind: " + kind + "\nmetadata: {name: " + name + "}\nspec:\n  clusterName: edge\n" +
		"  template: {metadata: {labels: {pool: gpu}}, spec: " + machineSpec("TalosConfigTemplate", "t") + "}\n---\n"
}

const template = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigTemplate\nmetadata: {name: t}\nspec: {template: {spec: {configContract: v1.14}}}\n---\n"

const config = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfig\nmetadata: {name: c}\nspec: {configContract: v1.14}\n---\n"

func machine(name, spec string) string {
	return "apiVersion: cluster.x-k8s.io/v1beta2\nkind: Machine\nmetadata: {name: " + name + "}\nspec: " + spec + "\n---\n"
}

func load(t *testing.T, content string) *manifest.Set {
	t.Helper()
	g := NewWithT(t)

	rules, err := admission.Load(bootstrapcrd.Bases(), controlplanecrd.Bases())
	g.Expect(err).NotTo(HaveOccurred())

	set, err := manifest.Load(manifest.Files{Names: []string{manifest.Stdin}, Stdin: strings.NewReader(content)}, "default", rules)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(set.Problems).To(BeEmpty())

	return set
}

func subjectsOf(t *testing.T, set *manifest.Set) []*inventory.Subject {
	t.Helper()

	subjects, _, err := inventory.Subjects(set)
	check.NoError(t, err)

	return subjects
}

// Subjects lists everything that gets a machine config: each Machine and MachinePool, and for a MachineDeployment or
// MachineSet the Machine that it would create, named "-template". Machines without a TalosConfig are returned
// separately.
func TestMachinesAndTemplatesAreListedForRendering(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	pool := strings.Replace(owned("MachinePool", "pool"), machineSpec("TalosConfigTemplate", "t"), machineSpec("TalosConfig", "c"), 1)
	set := load(t, cluster+template+config+owned("MachineDeployment", "md")+owned("MachineSet", "ms")+pool+
		machine("m", machineSpec("TalosConfig", "c"))+
		machine("kubeadm", "{clusterName: edge, bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: KubeadmConfig, name: k}}}")+
		machine("by-hand", "{clusterName: edge, bootstrap: {dataSecretName: data}}"))

	subjects, others, err := inventory.Subjects(set)
	g.Expect(err).NotTo(HaveOccurred())

	var names []string
	for _, subject := range subjects {
		names = append(names, subject.Ref.Kind+" "+subject.Machine.Name)
	}

	g.Expect(names).To(Equal([]string{"Machine m", "MachineDeployment md-template", "MachinePool pool", "MachineSet ms-template"}))
	g.Expect(others).To(HaveExactElements(HaveField("Name", "kubeadm"), HaveField("Name", "by-hand")))

	// The template's Machine gets the version, labels and TalosConfig that Cluster API would give it.
	deployment := subjects[1]
	g.Expect(deployment.Machine.KubernetesVersion).To(Equal("v1.36.1"), "Cluster API adds the v")
	g.Expect(deployment.Machine.Kind).To(Equal(machineconfig.KindMachine))
	g.Expect(deployment.Machine.InfrastructureName).To(Equal("md-template"))
	g.Expect(deployment.Machine.Labels).To(Equal(map[string]string{
		"pool": "gpu", clusterv1.ClusterNameLabel: "edge", clusterv1.MachineDeploymentNameLabel: "md",
	}))
	g.Expect(deployment.TalosConfig.Name).To(Equal("md-template"))
	g.Expect(deployment.TalosConfig.Spec.ConfigContract).To(Equal("v1.14"))
	g.Expect(set.MachineDeployments[0].Spec.Template.Labels).To(HaveLen(1), "what was read must not change")

	g.Expect(subjects[2].Machine.Kind).To(Equal(machineconfig.KindMachinePool))
}

// The machine that a TalosControlPlane would create has the control-plane role and the template's settings. Errors in
// it are attributed to the TalosControlPlane's fields.
func TestControlPlaneTemplateIsRenderedAsAControlPlaneMachine(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	controlPlane := `apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata: {name: cp}
spec:
  replicas: 3
  version: v1.36.1
  machineTemplate:
    metadata: {labels: {site: lab}}
    spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: Metal3MachineTemplate, name: cp}}
  talosConfigSpec: {configContract: v1.14}
`
	g.Expect(inventory.Subjects(load(t, cluster+controlPlane))).To(BeEmpty(), "no Cluster refers to it")

	owner := strings.Replace(cluster, "spec:\n", "spec:\n  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}\n", 1)
	set := load(t, owner+controlPlane)

	subjects, others, err := inventory.Subjects(set)
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(others).To(BeEmpty())
	g.Expect(subjects).To(HaveLen(1))

	subject := subjects[0]
	g.Expect(subject.Ref.String()).To(Equal("TalosControlPlane default/cp"))
	g.Expect(subject.Machine.Name).To(Equal("cp-template"))
	g.Expect(subject.Machine.KubernetesVersion).To(Equal("v1.36.1"))
	g.Expect(subject.Machine.Role()).To(Equal(bootstrapv1.MachineRoleControlPlane))
	g.Expect(subject.Machine.Labels).To(Equal(map[string]string{
		"site": "lab", clusterv1.ClusterNameLabel: "edge", clusterv1.MachineControlPlaneLabel: "", clusterv1.MachineControlPlaneNameLabel: "cp",
	}))
	g.Expect(subject.TalosConfig.Spec.ConfigContract).To(Equal("v1.14"))
	g.Expect(set.TalosControlPlanes[0].Spec.MachineTemplate.ObjectMeta.Labels).To(HaveLen(1), "what was read must not change")

	for _, tc := range []struct{ kind, path, want string }{
		{machineconfig.KindTalosConfig, "spec.install", "spec.talosConfigSpec.install"},
		{machineconfig.KindMachine, "spec.version", "spec.version"},
		{machineconfig.KindMachine, "spec.taints", "spec.machineTemplate.spec.taints"},
		{machineconfig.KindMachine, "metadata.labels", "spec.machineTemplate.metadata.labels"},
	} {
		t.Run(tc.path, func(t *testing.T) {
			g := NewWithT(t)
			ref, path := subject.Object(machineconfig.Source{Kind: tc.kind, Name: "cp-template", Path: tc.path})
			g.Expect(ref.String()).To(Equal("TalosControlPlane default/cp"))
			g.Expect(path).To(Equal(tc.want))
		})
	}

	_, err = inventory.NewRenderer(set).Render(subject, false)
	g.Expect(err).NotTo(HaveOccurred())
}

func TestMissingClusterOrBootstrapConfigIsReported(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct{ in, want string }{
		"the Cluster":             {config + machine("m", machineSpec("TalosConfig", "c")), "Cluster default/edge is not in the input"},
		"the TalosConfig":         {cluster + machine("m", machineSpec("TalosConfig", "d")), "TalosConfig default/d is not in the input"},
		"another kind":            {cluster + config + machine("m", machineSpec("KubeadmConfig", "c")), "KubeadmConfig default/c is not in the input"},
		"the TalosConfigTemplate": {cluster + owned("MachineSet", "ms"), "TalosConfigTemplate default/t is not in the input"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			subjects, _, err := inventory.Subjects(load(t, tc.in))
			g.Expect(subjects).To(BeEmpty())
			g.Expect(err).To(MatchError(ContainSubstring(tc.want)))
		})
	}
}

func TestMachineToRenderIsSelectedByNameOrKind(t *testing.T) {
	t.Parallel()

	subjects := subjectsOf(t, load(t, cluster+template+owned("MachineDeployment", "md")))
	for name, want := range map[string]bool{
		"md": true, "md-template": true, "MachineDeployment/md": true, "machinedeployment/md": true, "default/md": true, "default/md-template": true,
		"Machine/md": false, "other/md": false, "m": false, "": false,
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			g.Expect(subjects[0].Matches(name)).To(Equal(want), name)
		})
	}
}

// For a MachineDeployment, Ichor renders a Machine and TalosConfig that exist in no file. An error in them must point
// to the MachineDeployment or TalosConfigTemplate, at the field that the user wrote. Each case gives the subject, the
// error's source, and the expected object and path.
func TestRenderErrorsAreAttributedToTheManifestObject(t *testing.T) {
	t.Parallel()

	subjects := subjectsOf(t, load(t, cluster+template+config+owned("MachineDeployment", "md")+machine("m", machineSpec("TalosConfig", "c"))))
	plain, templated := subjects[0], subjects[1]

	for name, tc := range map[string]struct {
		subject        *inventory.Subject
		in             machineconfig.Source
		wantRef, wantP string
	}{
		"a Machine":                 {plain, machineconfig.Source{Kind: "Machine", Name: "m", Path: "spec.version"}, "Machine default/m", "spec.version"},
		"a TalosConfig":             {plain, machineconfig.Source{Kind: "TalosConfig", Name: "c", Path: "spec.install"}, "TalosConfig default/c", "spec.install"},
		"the machine to be created": {templated, machineconfig.Source{Kind: "Machine", Name: "md-template", Path: "spec.version"}, "MachineDeployment default/md", "spec.template.spec.version"},
		"its TalosConfig":           {templated, machineconfig.Source{Kind: "TalosConfig", Name: "md-template", Path: "spec.install"}, "TalosConfigTemplate default/t", "spec.template.spec.install"},
		"its TalosConfig itself":    {templated, machineconfig.Source{Kind: "TalosConfig", Name: "md-template"}, "TalosConfigTemplate default/t", ""},
		"something else":            {templated, machineconfig.Source{Kind: "TalosConfigPatch", Name: "p", Path: "spec.documents[0]"}, "TalosConfigPatch default/p", "spec.documents[0]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			ref, path := tc.subject.Object(tc.in)
			g.Expect(ref.String()).To(Equal(tc.wantRef))
			g.Expect(path).To(Equal(tc.wantP))
		})
	}
}

func secret(name, data string) string {
	return "apiVersion: v1\nkind: Secret\nmetadata: {name: " + name + "}\nstringData: " + data + "\n---\n"
}

// An invalid Secret or a missing user-supplied bundle is an error (want) that names its object. If the input has no
// bundle, the render uses a throwaway one. The field allowMissing also permits that for a missing user-supplied bundle.
func TestSecretsBundleIsLoadedOrItsProblemReported(t *testing.T) {
	t.Parallel()

	const byReference = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosClusterConfig\nmetadata: {name: e}\n" +
		"spec: {clusterName: edge, secretsRef: {name: mine}}\n---\n"

	base := cluster + config + machine("m", machineSpec("TalosConfig", "c"))

	for name, tc := range map[string]struct {
		in           string
		allowMissing bool
		want         string
	}{
		"none":                              {in: base},
		"no key":                            {base + secret("edge-talos", "{a: b}"), false, `secret edge-talos: key "bundle" is missing`},
		"no bundle":                         {base + secret("edge-talos", "{bundle: 'a: b'}"), false, `secret edge-talos: key "bundle": secrets bundle: line 1: unknown field`},
		"an incomplete bundle":              {base + secret("edge-talos", "{bundle: 'cluster: {id: a}'}"), false, "Secret edge-talos: secrets bundle: "},
		"a user's that is absent":           {base + byReference, false, `TalosClusterConfig e spec.secretsRef: secret "mine" is not in the input`},
		"a user's that is absent, stand-in": {in: base + byReference, allowMissing: true},
		"a user's that is none":             {base + byReference + secret("mine", "{bundle: 'a: b'}"), false, "secret mine"},
		"a certificate authority in halves": {base + secret("edge-ca", "{tls.crt: nonsense}"), false, "edge-ca"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			set := load(t, tc.in)
			subjects := subjectsOf(t, set)
			renderer := inventory.NewRenderer(set)
			renderer.AllowMissing = tc.allowMissing

			result, err := renderer.Render(subjects[0], false)
			if tc.want == "" {
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(result.ThrowawayBundle).To(BeTrue())

				return
			}

			g.Expect(err).To(MatchError(ContainSubstring(tc.want)))
			g.Expect(machineconfig.Errors(err)).NotTo(BeEmpty(), "the error must name an object")
		})
	}
}

// Without a secrets bundle in the input, each render generates one, so even masked configs differ in public values such
// as certificates. Steady must replace those, so that two renders print the same text.
func TestOutputIsStableWithAGeneratedSecretsBundle(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)

	set := load(t, cluster+config+machine("m", machineSpec("TalosConfig", "c")))
	subjects := subjectsOf(t, set)
	var texts, raw []string

	for range 2 {
		result, err := inventory.NewRenderer(set).Render(subjects[0], false)
		g.Expect(err).NotTo(HaveOccurred())

		masked, err := result.Masked()
		g.Expect(err).NotTo(HaveOccurred())

		raw = append(raw, string(masked))
		texts = append(texts, result.Steady(string(masked)))
	}

	g.Expect(texts[0]).To(Equal(texts[1]))
	g.Expect(raw[0]).NotTo(Equal(raw[1]), "else there is nothing to make steady")
}

// The patch adds a volume for which the system disk has no room. Like the controller, the renderer rejects it for a
// machine that is yet to be created (the MachineDeployment's template), unless a node already runs the patch. Existing
// Machines get only a warning. So does everything read from files (live is false), because files do not show what the
// nodes run.
func TestNewMachineIsCheckedAsTheControllerWould(t *testing.T) {
	t.Parallel()

	const noRoom = "apiVersion: bootstrap.ichor.maesh.dev/v1alpha1\nkind: TalosConfigPatch\nmetadata: {name: volume}\n" +
		"spec: {layer: Cluster, clusterName: edge, documents: [{kind: UserVolumeConfig, " +
		"userVolumeConfig: {name: a, provisioning: {diskSelector: {match: system_disk}, minSize: 1GiB}}}]}\n---\n"

	spec := machineSpec("TalosConfig", "c")
	adopted := config + machine("m", strings.Replace(spec, "bootstrap: {", "bootstrap: {dataSecretName: adopted, ", 1))
	joined := func(inputs string) string {
		return config + machine("m, annotations: {"+bootstrapv1.RunningInputsAnnotation+": '"+inputs+"'}", spec+"\nstatus: {nodeRef: {name: m}}")
	}

	for name, tc := range map[string]struct {
		machines       string
		live, rejected bool
	}{
		"a new cluster":                 {machines: "", live: true, rejected: true},
		"files of a cluster":            {machines: "", live: false, rejected: false},
		"a node runs the patch":         {machines: joined(`[{"kind":"TalosConfigPatch","name":"volume"}]`), live: true, rejected: false},
		"a node does not run the patch": {machines: joined("[]"), live: true, rejected: true},
		"files of an adopted cluster":   {machines: adopted, live: false, rejected: false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)

			set := load(t, cluster+template+noRoom+owned("MachineDeployment", "md")+tc.machines)
			set.Live = tc.live
			subjects := subjectsOf(t, set)
			renderer := inventory.NewRenderer(set)
			renderer.FirstInstall = true

			for _, subject := range subjects {
				if result, err := renderer.Render(subject, false); tc.rejected && subject.Template != "" {
					g.Expect(err).To(MatchError(ContainSubstring("[rule: no-room]")))
				} else {
					g.Expect(result, err).To(HaveField("Warnings", ContainElement(ContainSubstring("[rule: no-room]"))))
				}
			}
		})
	}
}
