// SPDX-License-Identifier: Apache-2.0

package scheduler

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/upgradepath"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// addSkew blocks each Machine whose Kubernetes upgrade would violate the version skew policy. It compares a new API
// server with all kubelet versions, and a worker's new kubelet with the oldest API server.
func (s *pass) addSkew(v *clusterView) {
	kubelets := sets.New[string]()
	for i := range v.allMachines {
		kubelets.Insert(scope.NodeInfo(&v.allMachines[i]).KubeletVersion)
	}

	oldestAPIServer := s.oldestAPIServer(v)

	for i := range v.Machines {
		m := &v.Machines[i]
		object := v.machineByName[m.Name]

		switch {
		case m.Work().Component == "":
		case m.ControlPlane:
			m.Skew = checkSkew(s.ControlPlaneVersion(), sets.List(kubelets)...)
		default:
			m.Skew = checkSkew(oldestAPIServer, s.Path.KubeletFor(upgradepath.ReportedVersions(object), upgradepath.KubernetesOf(s.TCP, object)))
		}
	}
}

// oldestAPIServer returns the version that all API servers have reached. A Machine that is upgraded in place gets that
// version, and the status with it, only after its second pass.
func (s *pass) oldestAPIServer(v *clusterView) string {
	target := s.ControlPlaneVersion()
	inSecondPass := map[string]bool{}

	for i := range v.Machines {
		if m := &v.Machines[i]; m.ControlPlane && m.Work().FollowsAPIServers() {
			inSecondPass[m.Name] = true
		}
	}

	behind := func(m clusterv1.Machine) bool {
		return util.IsControlPlaneMachine(&m) && m.Spec.Version != target && !inSecondPass[m.Name]
	}

	if len(inSecondPass) == 0 || slices.ContainsFunc(v.allMachines, behind) {
		target = s.TCP.Status.Version
	}

	return cmp.Or(s.Path.OldestAPIServer(), target)
}

// checkSkew ignores versions that cannot be parsed.
func checkSkew(apiServer string, kubelets ...string) nodeops.Blocker {
	for _, each := range kubelets {
		server, serverErr := version.ParseKubernetes(apiServer)
		kubelet, kubeletErr := version.ParseKubernetes(each)

		if serverErr != nil || kubeletErr != nil {
			continue
		}

		if err := version.CheckSkew(server, kubelet); err != nil {
			return nodeops.Blocked(controlplanev1.UpgradeUnsupportedReason, "%v", err)
		}
	}

	return nodeops.Blocker{}
}
