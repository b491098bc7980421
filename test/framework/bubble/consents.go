// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"fmt"
	"regexp"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/offers"
	"github.com/maesh-dev/ichor/internal/core/consents"
)

// Offered waits until the plan asks for a consent of a kind, and returns its ID. machine is empty for the control plane.
func (c *Cluster) Offered(machine string, kind consents.Kind) (id string) {
	c.T.Helper()

	format := regexp.MustCompile(string(kind) + `-[0-9a-f]{14}`)

	c.RunUntil(fmt.Sprintf("the plan offers %s for %q", kind, machine), func() bool {
		plan := c.Plan()
		if machine == "" {
			id = format.FindString(plan.Message)
		}

		for i := range plan.Nodes {
			if plan.Nodes[i].Machine == machine {
				id = format.FindString(plan.Nodes[i].Message)
			}
		}

		return id != ""
	})

	return id
}

// Accept gives the consent that the plan asks for, and waits until the manager has taken it.
func (c *Cluster) Accept(machine string, kind consents.Kind) {
	c.T.Helper()

	consent := offers.NewConsent(Get(c, ClusterName, &clusterv1.Cluster{}), c.Offered(machine, kind))
	Must(c.API.Create(c.Ctx, consent))
	c.RunUntil("the consent is taken", func() bool { return c.API.Get(c.Ctx, client.ObjectKeyFromObject(consent), consent) != nil })
}

// Consents returns a Machine's unused consents.
func (c *Cluster) Consents(machine string) consents.Record {
	return consents.Read(c.Machine(machine).Annotations)
}

// Insist follows the plan's advice on how to get a change that was taken back.
func (c *Cluster) Insist() {
	c.T.Helper()
	c.Reports(controlplanev1.OperationFailedReason, "To insist on the change")
	c.hasInsisted.Store(true)
	c.Accept("", consents.Insist)
}
