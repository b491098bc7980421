// SPDX-License-Identifier: Apache-2.0

package hosts_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func readyHost(name string) *infrastructurev1.TalosHost {
	host := &infrastructurev1.TalosHost{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"role": "worker"}}}
	host.Spec.FailureDomain = "rack1"
	host.Status.Conditions = []metav1.Condition{hosts.Status{Reason: infrastructurev1.AvailableReason}.Condition()}

	return host
}

func withRole(role string) hosts.Request {
	return hosts.Request{HostSelection: infrastructurev1.HostSelection{HostSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"role": role}}}}
}

func TestOnlyAnAvailableMatchingHostIsChosen(t *testing.T) {
	namedIn := func(name, domain string) hosts.Request {
		return hosts.Request{HostSelection: infrastructurev1.HostSelection{HostName: name}, FailureDomain: domain}
	}

	type host = *infrastructurev1.TalosHost

	for name, test := range map[string]struct {
		request hosts.Request
		change  func(host)

		// problem is the reason why the host is not chosen, or empty if it is.
		problem string
	}{
		"by label":             {request: withRole("worker")},
		"by name":              {request: namedIn("h", "rack1")},
		"other label":          {request: withRole("storage"), problem: "matches role=storage; add one, or free one"},
		"other name":           {request: namedIn("x", ""), problem: "is named x"},
		"other failure domain": {request: namedIn("h", "rack2"), problem: "in failure domain rack2"},
		"invalid selector":     {request: withRole("a b"), problem: "spec.hostSelector is invalid"},
		"not probed":           {request: withRole("worker"), change: func(h host) { h.Status.Conditions = nil }, problem: "add one"},
		"edited since":         {request: withRole("worker"), change: func(h host) { h.Generation++ }, problem: "add one"},
		"being deleted":        {request: withRole("worker"), change: func(h host) { h.DeletionTimestamp = &metav1.Time{Time: start} }, problem: "add one"},
		"paused":               {request: withRole("worker"), change: func(h host) { h.Annotations = map[string]string{clusterv1.PausedAnnotation: ""} }, problem: "add one"},
		"retained": {
			request: withRole("worker"), change: func(h host) {
				h.Status.Conditions[0] = hosts.Status{Reason: infrastructurev1.RetainedReason, Message: "Reset it"}.Condition()
			},
			problem: "see the Ready condition of h (Retained). Reset it",
		},
	} {
		t.Run(name, func(t *testing.T) {
			candidate := readyHost("h") // It has the label role=worker, and is in the failure domain rack1.
			if test.change != nil {
				test.change(candidate)
			}

			chosen, status := test.request.Choose("m", []host{candidate})
			if (chosen != nil) != (test.problem == "") || !strings.Contains(status.Message, test.problem) {
				t.Errorf("%s: chosen: %t, message %q", name, chosen != nil, status.Message)
			}
		})
	}
}

func TestMachinesPreferDifferentHosts(t *testing.T) {
	const count = 100

	var all []*infrastructurev1.TalosHost
	for i := range count {
		all = append(all, readyHost(fmt.Sprint("host-", i)))
	}

	preferred := map[string]bool{}

	for i := range count {
		chosen, _ := withRole("worker").Choose(fmt.Sprint("machine-", i), all)
		preferred[chosen.Name] = true
	}

	// The Machines must spread over at least half of the 100 hosts. Uniformly random choices would give about 63 distinct hosts.
	if len(preferred) < count/2 {
		t.Errorf("%d Machines prefer only %d hosts", count, len(preferred))
	}
}

func TestClaimedHostCannotBeClaimedAgain(t *testing.T) {
	host := readyHost("h")

	check.NoError(t, hosts.Claim(host, claim, infrastructurev1.HostClaimed))

	if err := hosts.Claim(host, infrastructurev1.HostClaim{HostMachineName: "other"}, infrastructurev1.HostClaimed); err == nil {
		t.Error("the second claim succeeded")
	}
}
