// SPDX-License-Identifier: Apache-2.0

// Package offers finds the questions that a Cluster's objects ask, and follows the TalosConsents that answer them. It
// is not pure, and only reads.
package offers

import (
	"context"
	"fmt"
	"slices"

	"github.com/siderolabs/gen/xslices"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/disruption"
	"github.com/maesh-dev/ichor/internal/adapter/history"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/former"
	"github.com/maesh-dev/ichor/internal/core/holder"
)

// Find returns the offer of an ID, and whether the Cluster makes that now.
func Find(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, id string) (consents.Offer, bool, error) {
	plan, err := disruption.ReadPlan(ctx, reader, cluster)
	if err != nil {
		return consents.Offer{}, false, err
	}

	machines := &clusterv1.MachineList{}
	if err := reader.List(ctx, machines, client.InNamespace(cluster.Namespace), client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}); err != nil {
		return consents.Offer{}, false, fmt.Errorf("list the Machines of Cluster %s: %w", cluster.Name, err)
	}

	members, _ := former.Read(tcp.Annotations) // Its reconciler reports an invalid list.
	heldElsewhere := cluster.Annotations[controlplanev1.HeldElsewhereAnnotation]
	messages := slices.Concat([]string{plan.Message, tcp.Status.Plan.Message, heldElsewhere}, messagesOf(tcp.Status.Conditions), members.Offers())

	for i := range plan.Nodes {
		messages = append(messages, plan.Nodes[i].Message)
	}

	names := make([]string, len(machines.Items))

	for i := range machines.Items {
		names[i] = machines.Items[i].Name
		messages = append(messages, messagesOf(machines.Items[i].Status.Conditions)...)
	}

	offer, found := consents.Find(id, messages, names)

	return offer, found, nil
}

func messagesOf(conditions []metav1.Condition) []string {
	return xslices.Map(conditions, func(condition metav1.Condition) string { return condition.Message })
}

// Deferred reports whether a pause keeps the consent with an ID from being delivered. A take-over is the way out of
// Ichor's own pause, so that one does not defer it.
func Deferred(cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane, id string) bool {
	endsPause := holder.PausedByIchor(cluster) && consents.KindOf(id) == consents.TakeOver

	return annotations.IsPaused(cluster, tcp) && !endsPause
}

// NewConsent returns the TalosConsent that accepts an ID. The Cluster owns it, so that clusterctl move takes it along.
func NewConsent(cluster *clusterv1.Cluster, id string) *controlplanev1.TalosConsent {
	return &controlplanev1.TalosConsent{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, GenerateName: id + "-",
			Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
			}},
		},
		Spec: controlplanev1.TalosConsentSpec{ClusterName: cluster.Name, ID: id},
	}
}

// HistoryID returns the ID of the history entry that a TalosConsent gets if its question is still asked.
func HistoryID(consent *controlplanev1.TalosConsent) string {
	return "consent/" + consent.Name + "/" + string(consent.UID)
}

// Recorded reports whether a TalosConsent is in the Cluster's history. One that is deleted without that was rejected.
func Recorded(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, consent *controlplanev1.TalosConsent) (bool, error) {
	entries, err := history.List(ctx, reader, cluster)

	return slices.ContainsFunc(entries, func(entry controlplanev1.HistoryEntry) bool { return entry.ID == HistoryID(consent) }), err
}
