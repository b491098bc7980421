// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// A probable typo in a flag, an etcd flag that the next Talos rejects, and Talos' own warnings do not fail the render,
// but cause a warning. Some warning must contain want, and none may contain not. The machine runs Kubernetes 1.36.
func TestQuestionableSettingsRenderWithANotice(t *testing.T) {
	t.Parallel()

	for name, tc := range map[string]struct {
		contract     string
		controlPlane bool
		document     string
		want, not    string
	}{
		"typo in a flag": {
			contract: "v1.14", controlPlane: true, document: document("KubeAPIServerConfig", "extraArgs: {max-request-inflight: '800'}"),
			want: "KubeAPIServerConfig: /extraArgs/max-request-inflight: is not a known flag in Kubernetes 1.36, and an unknown flag stops the component from starting: did you mean max-requests-inflight?",
		},
		"legacy typo in a flag": {
			contract: "v1.13", document: "{machine: {kubelet: {extraArgs: {rotate-server-certificate: 'true'}}}}",
			want: "Config: /machine/kubelet/extraArgs/rotate-server-certificate: is not a known flag in Kubernetes 1.36, and an unknown flag stops the component from starting: did you mean rotate-server-certificates?",
		},
		"flag of another release": {contract: "v1.13", controlPlane: true, document: "{cluster: {apiServer: {extraArgs: {flag-of-tomorrow: x}}}}", not: "flag-typo"},
		"flags that are known": {
			contract: "v1.13", controlPlane: true, not: "flag-typo",
			document: "{cluster: {apiServer: {extraArgs: {event-ttl: 3h}}, controllerManager: {extraArgs: {bind-address: 0.0.0.0}}, scheduler: {extraArgs: {bind-address: 0.0.0.0, leader-elect: 'true'}}, proxy: {extraArgs: {ipvs-strict-arp: 'true', metrics-bind-address: '0.0.0.0:10249'}}}, machine: {kubelet: {extraArgs: {node-labels: a=b, v: '2'}}}}",
		},
		"flag that the next etcd removed": {
			contract: "v1.13", controlPlane: true, document: "{cluster: {etcd: {extraArgs: {experimental-corrupt-check-time: 4h}}}}",
			want: "Config: /cluster/etcd/extraArgs/experimental-corrupt-check-time: was removed in etcd 3.7, so etcd would not start on Talos 1.14: write corrupt-check-time, which etcd 3.6 and 3.7 both support",
		},
		"gate that the next Talos sets": {
			contract: "v1.13", controlPlane: true, document: "{cluster: {etcd: {extraArgs: {experimental-enable-lease-checkpoint: 'true'}}}}",
			want: "Config: /cluster/etcd/extraArgs/experimental-enable-lease-checkpoint: was removed in etcd 3.7, so etcd would not start on Talos 1.14: remove it, because Talos manages etcd's feature gates since 1.14",
		},
		"flag that the next Talos sets": {
			contract: "v1.12", controlPlane: true, document: "{cluster: {etcd: {extraArgs: {feature-gates: 'SetMemberLocalAddr=true'}}}}",
			want: "Config: /cluster/etcd/extraArgs/feature-gates: is managed by Talos since 1.14, and etcd will not start with it in the config: remove it before the upgrade",
		},
		"flag that both have": {contract: "v1.13", controlPlane: true, document: "{cluster: {etcd: {extraArgs: {corrupt-check-time: 4h}}}}", not: "etcd"},
		"warning from Talos":  {contract: "v1.14", document: document("ImageVerificationConfig", "rules: [{image: library/nginx, deny: true}]"), want: "Talos warns: rule 0: imagePattern \"library/nginx\" cannot match any image"},
		"legacy forms":        {contract: "v1.13", document: "{machine: {files: [{path: /var/a, op: create, content: a, permissions: 0600}]}}", not: "Talos warns"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			patch := talosPatch(t, "a", bootstrapv1.PatchLayerCluster, tc.document)
			in := input(t, tc.contract, tc.controlPlane)
			in.Patches = append(in.Patches, patch)

			config := mustRender(t, in)

			has := func(text string) bool {
				return slices.ContainsFunc(config.Warnings, func(warning string) bool { return strings.Contains(warning, text) })
			}

			if (tc.want != "" && !has(tc.want)) || (tc.not != "" && has(tc.not)) {
				t.Errorf("got %q, want %q and not %q", config.Warnings, tc.want, tc.not)
			}
		})
	}
}

// Anonymous API requests and duplicate keys in a manifest cause a warning that names the patch, document and field, and
// for a manifest the line. Each case has a contract, a document, and the start of the warning, or "" for none.
func TestPatchNoticesGiveTheLocationButNoValues(t *testing.T) {
	t.Parallel()

	const (
		at     = "Cluster layer: TalosConfigPatch p spec.documents[0]: "
		server = "{kind: Config, config: {cluster: {apiServer: {extraArgs: {anonymous-auth: ['%s']}}}}}"
	)

	for name, tc := range map[string]struct{ contract, document, want string }{
		"anonymous requests":    {"v1.13", fmt.Sprintf(server, "true"), at + "Config: /cluster/apiServer/extraArgs/anonymous-auth: allows unauthenticated requests"},
		"no anonymous requests": {"v1.13", fmt.Sprintf(server, "false"), ""},
		"key twice in a legacy manifest": {
			"v1.13", inlineManifest("{}\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: a}\n---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  name: b\n"),
			at + "Config: /cluster/inlineManifests/0/contents: has a duplicate key on line 11, and Talos uses the last one",
		},
		"key twice in a manifest": {
			"v1.14", `{kind: KubeInlineManifestConfig, kubeInlineManifestConfig: {name: a, manifest: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\nkind: Namespace\n"}}`,
			at + "KubeInlineManifestConfig/a: /manifest: has a duplicate key on line 4, and Talos uses the last one",
		},
		"manifests in order": {"v1.13", inlineManifest("---\n{}\n---\n# nothing\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: a}\n"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			in := input(t, tc.contract, asControlPlane)
			in.Patches = append(in.Patches, documentPatch(t, tc.document))

			got := strings.Join(mustRender(t, in).Warnings, "\n")
			if (tc.want == "" && got != "") || !strings.HasPrefix(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// Flags that the next etcd rejects are reported both when the patch is written and when etcd is upgraded. They are not
// if the patch pins its own etcd image or targets no machine that runs etcd.
func TestRemovedEtcdFlagsAreReported(t *testing.T) {
	t.Parallel()

	const (
		flags = "{kind: Config, config: {cluster: {etcd: {%sextraArgs: {experimental-corrupt-check-time: ['4h'], corrupt-check-time: ['4h'], experimental-memory-mlock: ['true']}}}}}"
		place = "TalosConfigPatch p spec.documents[%d]: Config: /cluster/etcd/extraArgs/%s: was removed in etcd 3.7"
	)

	other := "{kind: Config, config: {machine: {sysctls: {vm.max_map_count: '262144'}}}}"

	for name, tc := range map[string]struct {
		spec string
		want []string
	}{
		"removed flags, and one that both versions have": {
			"layer: Cluster, documents: [" + fmt.Sprintf(flags, "") + "]",
			[]string{fmt.Sprintf(place, 0, "experimental-corrupt-check-time"), fmt.Sprintf(place, 0, "experimental-memory-mlock")},
		},
		"in the second document": {
			"layer: Role, role: ControlPlane, documents: [" + other + ", " + fmt.Sprintf(flags, "") + "]",
			[]string{fmt.Sprintf(place, 1, "experimental-corrupt-check-time"), fmt.Sprintf(place, 1, "experimental-memory-mlock")},
		},
		"pinned etcd image": {"layer: Cluster, documents: [" + fmt.Sprintf(flags, "image: 'registry.k8s.io/etcd:v3.6.8', ") + "]", nil},
		"workers":           {"layer: Role, role: Worker, documents: [" + fmt.Sprintf(flags, "") + "]", nil},
		"no etcd settings":  {"layer: Cluster, documents: [" + other + "]", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			p := patch(t, "metadata: {name: p}\nspec: {clusterName: c1, "+tc.spec+"}")

			warnings, _ := p.Review()

			for what, got := range map[string][]string{"of what is gone": p.GoneFlags(), "warnings": warnings} {
				if !slices.EqualFunc(got, tc.want, strings.Contains) {
					t.Errorf("%s: got %q, want %q", what, got, tc.want)
				}
			}
		})
	}
}

// Machines elect the holder of a virtual IP through etcd, which a worker does not run. A cluster-wide patch with one
// therefore causes a warning when a worker is rendered, but not a control-plane machine. Admission (Review) warns too.
// bad is the message prefix that names the patch.
func TestVirtualIPOnAWorkerIsReported(t *testing.T) {
	t.Parallel()

	patch := patch(t, `{metadata: {name: bad}, spec: {clusterName: c1, layer: Cluster, documents: [{kind: Layer2VIPConfig, layer2VIPConfig: {name: 10.0.0.5, link: eth0}}]}}`)

	for controlPlane, want := range map[bool]string{
		true:  "",
		false: bad + "spec.documents[0]: Layer2VIPConfig/10.0.0.5: has no effect on a worker",
	} {
		t.Run(fmt.Sprint(controlPlane), func(t *testing.T) {
			in := input(t, "v1.14", controlPlane)
			in.Patches = append(in.Patches, patch)

			if got := renderWarnings(t, in); (want == "" && got != "") || !strings.HasPrefix(got, want) {
				t.Errorf("control plane %v: got %v, want %q", controlPlane, got, want)
			}
		})
	}

	if warnings, _ := patch.Review(); len(warnings) != 1 || !strings.Contains(warnings[0], "has no effect on a worker") {
		t.Errorf("got warnings %q", warnings)
	}
}
