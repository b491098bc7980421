// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"testing"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
)

func TestEtcdMemberIsBrokenOnlyIfItNeitherJoinsNorLeaves(t *testing.T) {
	machines := readiness{joining: sets.New("new"), leaving: sets.New("old")}

	for machine, want := range map[string]status{"new": statusJoining, "old": statusDeleting, "other": {toneBad, "Not responding"}} {
		t.Run(machine, func(t *testing.T) {
			NewWithT(t).Expect(machines.etcdRow(fleet.EtcdMember{Machine: machine, Problem: "its node has no etcd"}).Status).To(Equal(want))
		})
	}
}
