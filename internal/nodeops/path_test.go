// SPDX-License-Identifier: Apache-2.0

package nodeops_test

import (
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/machineconfig"
	"github.com/maesh-dev/ichor/internal/nodeops"
	"github.com/maesh-dev/ichor/internal/version"
)

func versions(talos, kubernetes string) nodeops.Versions {
	return nodeops.Versions{Talos: must(version.ParseTalos(talos)), Kubernetes: must(version.ParseKubernetes(kubernetes))}
}

// journey is the input of a path, with one control-plane node and one worker.
type journey struct {
	spec                 controlplanev1.TalosControlPlaneSpec
	controlPlane, worker nodeops.PathNode
}

func newJourney(runs, wants nodeops.Versions) *journey {
	j := &journey{
		controlPlane: nodeops.PathNode{Name: "cp", ControlPlane: true, Runs: runs, Wants: wants},
		worker:       nodeops.PathNode{Name: "w", Runs: runs, Wants: wants},
	}
	j.spec.Version, j.spec.Rollout.Strategy.Type = wants.Kubernetes.String(), controlplanev1.InPlaceRollout
	j.spec.NodeOperations.UpgradePath.Mode = controlplanev1.StepwiseUpgradePath

	return j
}

func (j *journey) path() *nodeops.Path {
	return new(nodeops.NewPath(&j.spec, []nodeops.PathNode{j.controlPlane, j.worker}))
}

func TestPathOrdersTheHopsWithinBothSupportMatrices(t *testing.T) {
	recent, old := versions("v1.12.11", "v1.35.4"), versions("v1.12.11", "v1.30.4")
	newest, modest := versions("v1.14.1", "v1.37.0"), versions("v1.14.1", "v1.33.1")

	for name, test := range map[string]struct {
		runs, wants nodeops.Versions
		change      func(*journey)
		want        string
	}{
		"up to date":  {newest, newest, nil, `^$`},
		"no opt-in":   {recent, newest, func(j *journey) { j.spec.NodeOperations.UpgradePath.Mode = "" }, `^$`},
		"Talos first": {recent, newest, nil, `^Talos v1.13.9 -> Talos v1.14.1 -> Kubernetes v1.36.3 -> Kubernetes v1.37.0$`},
		"interleaved": {old, modest, nil, `^Kubernetes v1.31.14 -> Talos v1.13.9 -> Kubernetes v1.32.11 -> Talos v1.14.1 -> Kubernetes v1.33.1$`},
		"explicit releases": {recent, newest, func(j *journey) {
			j.spec.NodeOperations.UpgradePath.TalosVersions = []string{"v1.13.4", "v1.14.0"}
			j.spec.NodeOperations.UpgradePath.KubernetesVersions = []string{"1.36.1"}
		}, `^Talos v1.13.4 -> Talos v1.14.1 -> Kubernetes v1.36.1 -> Kubernetes v1.37.0$`},
		"a begun Kubernetes hop goes first": {versions("v1.13.9", "v1.35.4"), newest, func(j *journey) {
			j.controlPlane.Entering = must(version.ParseKubernetes("v1.36.3"))
		}, `^Kubernetes v1.36.3 -> Talos v1.14.1 -> Kubernetes v1.37.0$`},
		"etcd is too old for Talos 1.14": {versions("v1.13.0", "v1.33.1"), modest, nil, `^Talos v1.13.9 -> Talos v1.14.1$`},
		"a worker has no etcd": {versions("v1.13.1", "v1.33.1"), modest, func(j *journey) {
			j.worker.Runs = versions("v1.13.0", "v1.33.1")
		}, `^Talos v1.14.1$`},
		"a hop whose etcd is too old": {recent, versions("v1.14.1", "v1.35.4"), func(j *journey) {
			j.spec.NodeOperations.UpgradePath.TalosVersions = []string{"v1.13.0"}
		}, `blocked: .*talosVersions: the etcd of Talos v1.13.0`},
		"workers catch up": {versions("v1.14.1", "v1.36.3"), newest, func(j *journey) {
			j.worker.Runs.Kubernetes = recent.Kubernetes
		}, `^Kubernetes v1.36.3 -> Kubernetes v1.37.0$`},
		"Talos does not support the target": {
			recent, versions("v1.13.9", "v1.37.0"), nil,
			`^Talos v1.13.9 -> Kubernetes v1.36.3 -> blocked: cp: .*only supports Kubernetes 1.31 to 1.36`,
		},
		"a worker lags too far": {versions("v1.14.1", "v1.33.1"), newest, func(j *journey) {
			j.worker.Wants = j.worker.Runs
		}, `Kubernetes v1.36.3 -> blocked: w: kubelet v1.33.1 is too old`},
		"a worker asks for more than the control plane": {modest, modest, func(j *journey) { j.worker.Wants = newest }, `^blocked: w: .*raise spec.version`},
		"replacements would skip Talos hops":            {old, modest, func(j *journey) { j.spec.Rollout.Strategy.Type = "" }, `^blocked: .*to InPlace$`},
	} {
		j := newJourney(test.runs, test.wants)
		if test.change != nil {
			test.change(j)
		}

		NewWithT(t).Expect(j.path().String()).To(MatchRegexp(test.want), name)
	}
}

func TestMachinesKeepTheirKubernetesVersionDuringATalosHop(t *testing.T) {
	g, j := NewWithT(t), newJourney(versions("v1.12.11", "v1.34.3"), versions("v1.14.1", "v1.37.0"))
	path := j.path()

	g.Expect(path.ControlPlaneSpec(&j.spec, "v1.34.3").Version).To(Equal("v1.34.3"))
	g.Expect(path.ControlPlaneSpec(&j.spec, "").Version).To(Equal("v1.34.3"), "a new Machine")
	g.Expect(path.KubeletFor(j.worker.Runs, "v1.37.0")).To(Equal("v1.34.3"))
	g.Expect(path.Waiting("w")).To(And(HaveField("Reason", controlplanev1.OperationQueuedReason), HaveField("Message", ContainSubstring("Talos v1.13.9"))))
	g.Expect(j.spec.Version).To(Equal("v1.37.0"))
}

func TestNodeGetsOnlyTheInstallerOfTheCurrentHop(t *testing.T) {
	g := NewWithT(t)
	bundle := must(secrets.NewBundle(secrets.NewFixedClock(now), config.TalosVersion1_12, secrets.WithECDSAServiceAccountKey()))
	j := newJourney(versions("v1.12.11", "v1.35.4"), versions("v1.14.1", "v1.35.4"))

	assess := func(running string) nodeops.Assessment {
		s := upToDate(bundle)
		s.Input.Contract, s.Input.ClusterConfig.Spec.Talos.Version = must(version.ParseContract("v1.12")), "v1.14.1"
		s.Node.Version, s.Node.Active, s.Node.Persistent = running, must(machineconfig.Render(s.Input)).Bytes, nil
		s.Path = *j.path()

		g.Expect(must(configchange.Parse(s.Node.Active)).KubeletVersion().String()).To(Equal("v1.35.4"))

		return nodeops.Assess(*s)
	}

	first := assess("v1.12.11")
	g.Expect(first.Work.Installer).To(HaveSuffix(":v1.13.9"))

	waiting := assess("v1.13.9")
	g.Expect(waiting.Work.Pending()).To(BeFalse())
	g.Expect(waiting.Supersedes(nodeops.KindUpgrade, first.Work.Goal)).To(BeFalse(), "waiting must not clear a failure")

	j.controlPlane.Runs, j.worker.Runs = versions("v1.13.9", "v1.35.4"), versions("v1.13.9", "v1.35.4")
	g.Expect(assess("v1.13.9").Work.Installer).To(HaveSuffix(":v1.14.1"))

	j.controlPlane.TalosUnverified = true
	g.Expect(assess("v1.13.9").Work.Pending()).To(BeFalse(), "another node has not passed its checks")
}

func TestOnlyControlPlaneNodesGetThePatchReleaseForTheirEtcd(t *testing.T) {
	g, j := NewWithT(t), newJourney(versions("v1.13.0", "v1.35.4"), versions("v1.14.1", "v1.35.4"))

	controlPlane, _ := j.path().TalosFor(j.controlPlane.Runs.Talos, "v1.14.1", true)
	_, workerWaits := j.path().TalosFor(j.worker.Runs.Talos, "v1.14.1", false)

	g.Expect(controlPlane).To(Equal("v1.13.9"))
	g.Expect(workerWaits).To(BeTrue())
}

func TestPlanWarnsOfABadReleaseAheadAndOfALostWorker(t *testing.T) {
	g, j := NewWithT(t), newJourney(versions("v1.12.11", "v1.35.4"), versions("v1.14.1", "v1.37.0"))
	worker := nodeops.Machine{Name: "w", Assessment: nodeops.Assessment{Current: nodeops.System{Version: "v1.12.11"}, UsesISCSI: true}}
	warnings := func() []string { return nodeops.Plan{}.WithPath(j.path(), []nodeops.Machine{worker}).Warnings }

	g.Expect(warnings()).To(BeEmpty(), "a built-in hop is known to be bad")

	j.spec.NodeOperations.UpgradePath.TalosVersions = []string{"v1.13.8"}
	g.Expect(warnings()).To(ConsistOf(MatchRegexp(`^Talos v1.13.8 .*no longer attach.*extensions/issues/1182`)))

	worker.Assessment.UsesISCSI, worker.Unavailable = false, true
	g.Expect(warnings()).To(ConsistOf(MatchRegexp(`To replace w now, set the Kubernetes version .* to v1.35.4,`)))

	j.spec.Version = "v1.35.4"
	g.Expect(warnings()).To(BeEmpty())

	j.spec.NodeOperations.UpgradePath.Mode = ""
	worker.Assessment.UsesISCSI, worker.Assessment.Target.Version = true, "v1.13.8"
	g.Expect(warnings()).To(ConsistOf(HavePrefix("Talos v1.13.8")))
}
