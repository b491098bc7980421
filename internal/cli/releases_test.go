// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	. "github.com/onsi/gomega"
)

// plainCluster runs Talos v1.13.9 and Kubernetes v1.35.2.
const plainCluster = diffCases + "add-module/before.yaml"

func TestReleaseThatBreaksISCSIIsReportedOnlyToItsUsers(t *testing.T) {
	const warning = "no longer attach; use a later release (https://github.com/siderolabs/extensions/issues/1182)"

	g := NewWithT(t)
	on := func(talos, extension string) string {
		return edited(t, plainCluster, "v1.13.9", talos+"\n    schematic: {extensions: [siderolabs/"+extension+"]}")
	}

	g.Expect(outputOf("validate", "-f", on("v1.13.8", "iscsi-tools"))).To(ContainSubstring(warning))
	g.Expect(outputOf("validate", "-f", on("v1.13.8", "zfs"))).To(And(ContainSubstring("0 errors"), Not(ContainSubstring("iSCSI"))))
	g.Expect(outputOf("validate", "-f", on("v1.13.9", "iscsi-tools"))).To(And(ContainSubstring("0 errors"), Not(ContainSubstring("iSCSI"))))

	g.Expect(outputOf("diff", "--from", on("v1.13.7", "iscsi-tools"), "-f", on("v1.13.8", "iscsi-tools"))).To(ContainSubstring(warning))
	g.Expect(outputOf("diff", "--from", on("v1.13.7", "iscsi-tools"), "-f", on("v1.13.9", "iscsi-tools"))).To(ContainSubstring("is patched"))
	g.Expect(outputOf("diff", "--from", on("v1.13.7", "zfs"), "-f", on("v1.13.8", "zfs"))).To(And(ContainSubstring(": Upgrade"), Not(ContainSubstring("iSCSI"))))
}

func TestDiffRejectsAnUpgradeOfAnEtcdThatIsTooOld(t *testing.T) {
	g, after := NewWithT(t), edited(t, plainCluster, "v1.13.9", "v1.14.1")

	g.Expect(outputOf("diff", "--from", edited(t, plainCluster, "v1.13.9", "v1.13.0"), "-f", after)).To(MatchRegexp(`Impossible(.|\n)*older than 3.6.11`))
	g.Expect(outputOf("diff", "--from", edited(t, plainCluster, "v1.13.9", "v1.13.1"), "-f", after)).To(
		And(ContainSubstring(": Upgrade"), Not(ContainSubstring("Impossible"))))
}

func TestDiffRejectsAPathThatPooledWorkersWouldBlock(t *testing.T) {
	g := NewWithT(t)
	preview := func(maxUnavailable string) string {
		after := edited(t, plainCluster, "v1.13.9", "v1.14.1", "      version: v1.35.2", "      version: v1.37.0",
			"\n  version: v1.35.2\n", "\n  version: v1.37.0\n"+stepwise,
			"  replicas: 4\n", "  replicas: 2\n  rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: "+maxUnavailable+"}}}\n")

		return outputOf("diff", "--from", edited(t, plainCluster, "v1.13.9", "v1.14.1", "v1.35.2", "v1.33.7"), "-f", after)
	}

	g.Expect(preview("1")).To(And(ContainSubstring("Impossible"), MatchRegexp(`v1.36.3 -> blocked: a hop would leave MachineDeployment lab-workers on .*a second edit`)))
	g.Expect(preview("2")).To(And(ContainSubstring("-> Kubernetes v1.37.0\n"), Not(ContainSubstring("Impossible"))))
}

func TestSettingsThatFailWithAReleaseGetAWarning(t *testing.T) {
	const vip = "{kind: Layer2VIPConfig, layer2VIPConfig: {name: 192.0.2.10, link: eth0}}"

	on := func(release, config string) []string {
		return pairs("v1.14.1", release, vip, "{kind: Config, config: "+config+"}")
	}
	scheduler := func(fields string) string {
		return "{cluster: {scheduler: {config: {apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, " + fields + "}}}}"
	}
	number, plugins := scheduler("parallelism: 8"), scheduler("profiles: [{plugins: {score: {disabled: [{name: ImageLocality}]}}}]")
	installer := on("v1.13.9, configContract: v1.13", "{machine: {install: {disk: /dev/vda, image: 'ghcr.io/siderolabs/installer:v1.13.9'}}}")
	installer = append(installer, "ProxmoxCluster", "OtherCluster") // This installer is for metal, which does not suit Proxmox.

	runCAPICases(t, textOf(t, proxmoxCluster), map[string]capiCase{
		"a number":              {command: "validate --strict", before: on("v1.13.3", number), exit: 1, want: "starts no API server"},
		"a number in a diff":    {before: on("v1.13.0", number), after: pairs("v1.13.0", "v1.13.3"), want: "starts no API server"},
		"no number":             {command: "validate --strict", before: on("v1.13.3", plugins), want: "0 warnings"},
		"the fixed release":     {command: "validate --strict", before: on("v1.13.4", number), want: "0 warnings"},
		"plugins":               {command: "validate --strict", before: on("v1.13.2", plugins), exit: 1, want: "kube-scheduler does not start"},
		"a published installer": {command: "validate --strict", before: installer, want: "0 warnings"},
		"a raised tag":          {command: "validate --strict", before: installer, after: pairs("v1.13.9", "v1.14.1"), exit: 1, want: "default/extra.*not published"},
		"the tag in a diff":     {before: installer, after: pairs("v1.13.9", "v1.14.1"), want: "not published"},
	})
}
