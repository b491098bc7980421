// SPDX-License-Identifier: Apache-2.0

package health_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/configchange"
	"github.com/maesh-dev/ichor/internal/nodeops/health"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func TestHealthProbesAreSelectedByChangedFieldsAndMachineRole(t *testing.T) {
	change := func(kind string, path ...string) configchange.Change {
		return configchange.Change{Kind: kind, Path: path, Effect: configchange.Restart}
	}
	apiServer := []string{health.ProbeEndpoint, health.ProbeKubeletAccess, health.ProbeToken}

	for name, c := range map[string]struct {
		change       configchange.Change
		controlPlane bool
		want         []string
	}{
		"a label":                       {change: change("KubeNodeConfig", "labels", "a"), controlPlane: true},
		"another spelling of a value":   {change: configchange.Change{Kind: "KubeletConfig", Effect: configchange.None}},
		"the API server, on a worker":   {change: change("Config", "cluster", "apiServer", "certSANs")},
		"an API server flag":            {change("KubeAPIServerConfig", "extraArgs", "a"), true, apiServer},
		"the legacy API server port":    {change("Config", "cluster", "controlPlane", "localAPIServerPort"), true, append([]string{health.ProbeAPIPort}, apiServer...)},
		"the node IP":                   {change("KubeNodeConfig", "nodeIP", "validSubnets"), false, []string{health.ProbePressure, health.ProbeKubeletSpec}},
		"the document with the node IP": {change("KubeNodeConfig"), false, []string{health.ProbePressure, health.ProbeKubeletSpec}},
		"a legacy mirror":               {change("Config", "machine", "registries", "mirrors", "*"), false, []string{health.ProbeImagePull}},
		"a worker's firewall":           {change("NetworkRuleConfig"), false, []string{health.ProbeKubeletPort, health.ProbeFlannelPort, health.ProbePodTraffic}},
	} {
		check.EqualIn(t, name, c.want, health.ProbesFor(configchange.Changes{c.change}, c.controlPlane))
	}
}

func TestNodePressureOrANewEvictionFailsAChange(t *testing.T) {
	since := time.Unix(1000, 0)
	node := func(status corev1.ConditionStatus) *corev1.Node {
		return &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
			{Type: corev1.NodeReady, Status: corev1.ConditionTrue}, {Type: corev1.NodeMemoryPressure, Status: status},
		}}}
	}
	pod := func(reason, conditionReason string, after time.Duration) []corev1.Pod {
		return []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "apps", Name: "web"}, Status: corev1.PodStatus{
			Reason:     reason,
			Conditions: []corev1.PodCondition{{Type: corev1.DisruptionTarget, Reason: conditionReason, LastTransitionTime: metav1.NewTime(since.Add(after))}},
		}}}
	}
	calm, byKubelet := node(corev1.ConditionFalse), corev1.PodReasonTerminationByKubelet

	for name, c := range map[string]struct {
		node *corev1.Node
		pods []corev1.Pod
		want string
	}{
		"pressure":                     {node(corev1.ConditionTrue), nil, "its Node reports MemoryPressure"},
		"a new eviction":               {calm, pod("Evicted", byKubelet, time.Second), "its kubelet evicted Pod apps/web"},
		"an earlier eviction":          {calm, pod("Evicted", byKubelet, -time.Second), ""},
		"a pod over its storage limit": {calm, pod("Evicted", "", time.Second), ""},
		"a graceful shutdown":          {calm, pod("Terminated", byKubelet, time.Second), ""},
	} {
		got := health.Pressure(c.node, c.pods, since)
		check.EqualIn(t, name, c.want, got.Problem)
		check.EqualIn(t, name+": crashing", c.want != "", got.Severity == health.Crashing)
	}
}

func TestPodThatTheKubeletKillsFailsAChange(t *testing.T) {
	for name, c := range map[string]struct {
		uid          types.UID
		reason, want string
	}{
		"over the pod limit":       {"ran", "OutOfpods", "its kubelet killed Pod apps/web (OutOfpods)"},
		"with a forbidden sysctl":  {"ran", "SysctlForbidden", "its kubelet killed Pod apps/web (SysctlForbidden)"},
		"failed before the change": {"other", "OutOfpods", ""},
		"failed by itself":         {"ran", "", ""},
		"past its own deadline":    {"ran", "DeadlineExceeded", ""},
	} {
		pod := corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "apps", Name: "web", UID: c.uid}, Status: corev1.PodStatus{Phase: corev1.PodFailed, Reason: c.reason},
		}

		got := health.Killed(sets.New[types.UID]("ran"), []corev1.Pod{pod})
		check.EqualIn(t, name, c.want, got.Problem)
		check.EqualIn(t, name+": crashing", c.want != "", got.Severity == health.Crashing)
	}
}
