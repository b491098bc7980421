// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/consents"
)

// EtcdLoss asks whether to give up the etcd that was bootstrapped on a Machine. Without a bootstrap record, name is
// that of the control plane.
func EtcdLoss(name string) consents.Question {
	return consents.Question{Kind: consents.EtcdLost, Subjects: []string{name}}
}

func etcdLostAdvice(p *planner) string {
	question := EtcdLoss(p.ControlPlane.Name)
	if record, _ := p.record(); record != nil {
		question = EtcdLoss(record.Machine)
	}

	return "give up the data of " + question.List() + ", and bootstrap a new, empty etcd cluster: run " + question.Command()
}

// serverGone asks whether the API server that has responded at the endpoint is permanently gone.
func (c *ControlPlane) serverGone() consents.Question {
	return consents.Question{Kind: consents.ServedElsewhere, Subjects: []string{c.ServedEndpoint}}
}

// restoreCanceled asks whether to end the restore at its current step. The steps put different things at stake.
func (c *ControlPlane) restoreCanceled() consents.Question {
	return consents.Question{Kind: consents.CancelRestore, Facts: []string{c.RestoreProgress}}
}

// SpendConsents updates the annotations of the control plane. It forgets an API server that the user has declared gone,
// ends a canceled restore, and removes the consent to lose etcd once another has served.
func (c *ControlPlane) SpendConsents(annotations map[string]string) {
	if consents.Read(annotations).Covers(c.serverGone()) {
		delete(annotations, controlplanev1.ServedElsewhereAnnotation)
	}

	if consents.Read(annotations).Covers(c.restoreCanceled()) {
		delete(annotations, controlplanev1.EtcdRestoreAnnotation)
	}

	consents.Remove(annotations, consents.ServedElsewhere, consents.All)
	consents.Remove(annotations, consents.CancelRestore, consents.All)

	// LoseEtcd has discarded the records of the lost etcd. A restore reads its own entry until it ends.
	if c.Bootstrap.Record.Done && c.BundleBootstrap.Record.Done && !c.Restoring {
		consents.Remove(annotations, consents.EtcdLost, consents.All)
	}
}
