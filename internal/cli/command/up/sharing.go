// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// An unreachable node can delay the start of a run by firstSurveyTimeout, and each step of a repair by surveyTimeout.
const (
	firstSurveyTimeout = 10 * time.Second
	surveyTimeout      = 2 * time.Second
)

// open locks the local state, and updates it from the copy that the workload cluster stores.
func (o Options) open(ctx context.Context) error {
	if err := o.Share.Find(ctx); err != nil {
		return err
	}

	if adoptsAgain := o.Share.TakeOver && !o.State.Created && o.Folder.hasControlPlaneMachines(); adoptsAgain {
		o.Share.IgnoreCopy()
	}

	if !o.State.Created && !o.Share.HasCopy() {
		if err := o.checkFirstRun(ctx); err != nil {
			return err
		}
	}

	if err := o.State.Lock(Command); err != nil {
		return err
	}

	if err := o.Share.Join(ctx, !o.DryRun); err != nil {
		o.State.Unlock()

		return err
	}

	return nil
}

func (o Options) checkFirstRun(ctx context.Context) error {
	for _, sibling := range o.State.Siblings() {
		_, _ = fmt.Fprintf(o.Out, "Note: %s holds the secrets of a Cluster %s with another endpoint. To move that cluster, run this command once with its endpoint, and then edit the endpoint\n",
			sibling, o.Folder.Cluster.Name)
	}

	if err := o.Share.CheckVacant(); err != nil {
		return err
	}

	return o.checkNew(ctx)
}

// hold makes this run the cluster's holder. An unreachable cluster cannot confirm that this state is the latest, so the
// run then needs --take-over, unless this state was the last holder and knows each node's running config.
func (r *run) hold(ctx context.Context) error {
	standing := r.Share.Standing()

	var err error
	if !r.DryRun {
		err = r.Share.Hold(ctx, r.server.Export, r.lose)
	}

	unreachable, offline := errors.AsType[*share.UnreachableError](err)
	if err != nil && !offline {
		return err
	}

	r.unknown = r.unknownConfigs(ctx, firstSurveyTimeout, func(nodeops.State) bool { return true })
	changed := slices.Sorted(maps.Keys(r.unknown))

	const cannotKnow = "Cluster %s cannot confirm that this state is the latest (%v), and "

	name := r.Folder.Cluster.Name

	switch remedy := remedyForOldState(standing); {
	case offline && !standing.LastHolder && !r.Share.TakeOver:
		return errors.Join(refusef(cannotKnow+"another computer has used it after this one: %s", name, unreachable, remedy), r.Share.Abandon())
	case offline && len(changed) > 0 && !r.Share.TakeOver:
		return errors.Join(refusef(cannotKnow+"the config of %s was changed from elsewhere: %s", name, unreachable, prose.Names(changed), remedy), r.Share.Abandon())
	case offline && standing.Shared:
		r.printf("Note: "+cannotKnow+"another computer may have used it since. This run stops if one changes a node\n", name, unreachable)
	}

	// The last holder repairs drift, as a management cluster does. Any other state may be the one that is out of date.
	if r.State.Foreign || (standing.Shared && !standing.Confirmed) {
		r.overwritten = changed
	} else if len(changed) > 0 {
		r.printf("Note: the config of %s was changed from elsewhere, and is treated as drift\n", prose.Names(changed))
	}

	return nil
}

// remedyForOldState returns advice for an outdated state. It omits --take-over if that would restore a revoked CA.
func remedyForOldState(standing share.Standing) string {
	if standing.OtherCA {
		return "its Kubernetes CA has been rotated. Get the new secrets file from the computer that did so, and pass it with --secrets-file"
	}

	return "run the command on the computer that ran it last. If that is not possible and no other run is active, add --take-over"
}

// unknownConfigs returns, by host, the config hashes that the considered Machines run and this state did not apply.
func (r *run) unknownConfigs(ctx context.Context, timeout time.Duration, considered func(nodeops.State) bool) map[string]string {
	if !r.State.Created {
		return nil
	}

	survey, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	running := r.RunningConfigs(survey, r.client, r.Folder.Cluster)
	machines, _ := analysis.ListMachines(ctx, r.client, r.Folder.Cluster) // The run ends if its API server fails.
	unknown := map[string]string{}

	for i := range machines {
		m := &machines[i]
		state, _ := nodeops.StateOf(m) // The plan reports an unreadable state.
		hash := running[m.Name]
		inSync := nodeops.ConfigHash(m.Annotations[bootstrapv1.RunningHashAnnotation])
		known := []nodeops.ConfigHash{inSync, state.History.AppliedConfig, state.Record.Before.ConfigHash}

		// The previous config may be back: Talos reverts an unconfirmed change, and Ichor a harmful one.
		if state.Running() || state.History.AppliedConfig != inSync {
			known = append(known, state.History.Trial.LastGoodConfig)
		}

		if hash != "" && inSync != "" && considered(state) && !slices.Contains(known, nodeops.ConfigHash(hash)) {
			unknown[consent.HostOf(m)] = hash
		}
	}

	return unknown
}

// announce runs before a controller stores a record of its next action, and copies that record to the workload cluster.
// If that is unreachable, it checks that no other run has changed a node. An error rejects the write.
func (r *run) announce(ctx context.Context, key string, content []byte) error {
	err := r.Share.Announce(ctx, key, content)
	if _, offline := errors.AsType[*share.UnreachableError](err); !offline {
		return err
	}

	// Read the nodes twice, because one read could mistake an operation of this run for a change from elsewhere.
	changed := r.changedElsewhere(ctx)
	if len(changed) > 0 {
		changed = r.changedElsewhere(ctx)
	}

	if len(changed) > 0 {
		err = refusef("the config of %s was changed from elsewhere while the Kubernetes API was unreachable, so this run has stopped: "+
			"make sure that only one run is active, and repeat it with --take-over", prose.Names(changed))
		r.Share.Retract(key)
		r.lose(err)

		return err
	}

	// A record on a TalosHost announces an install or a reset, after which this state must override the cluster's copy.
	if strings.HasPrefix(key, local.KeyOf(infrastructurev1.GroupVersion.WithResource("taloshosts").GroupResource(), "", "")) {
		return r.Share.Prevail()
	}

	return nil
}

// changedElsewhere returns the hosts that have got an unknown config during this run.
func (r *run) changedElsewhere(ctx context.Context) []string {
	unknown := r.unknownConfigs(ctx, surveyTimeout, func(state nodeops.State) bool { return !state.Record.Work.Reboots() })
	maps.DeleteFunc(unknown, func(host, hash string) bool { return r.unknown[host] == hash })

	return slices.Sorted(maps.Keys(unknown))
}

// supplyCA stores the secrets file's Kubernetes CA for a new cluster, so that others with that file can reach it.
func (r *run) supplyCA(ctx context.Context) error {
	key := r.Share.Given
	cluster := r.Folder.Cluster
	userSuppliesBundle := slices.ContainsFunc(r.Folder.Set.TalosClusterConfigs, func(c *bootstrapv1.TalosClusterConfig) bool { return c.Spec.SecretsRef != nil })

	if key == nil || userSuppliesBundle {
		return nil
	}

	err := r.client.Get(ctx, client.ObjectKey{Namespace: cluster.Namespace, Name: secrets.BundleName(cluster.Name)}, &corev1.Secret{})
	if !apierrors.IsNotFound(err) {
		return secrets.RedactAPIError(err)
	}

	ca := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: secret.Name(cluster.Name, secret.ClusterCA), Labels: map[string]string{clusterv1.ClusterNameLabel: cluster.Name},
		},
		Type: clusterv1.ClusterSecretType, Data: map[string][]byte{corev1.TLSCertKey: key.CA.Crt, corev1.TLSPrivateKeyKey: key.CA.Key},
	}

	return secrets.RedactAPIError(client.IgnoreAlreadyExists(r.client.Create(ctx, ca)))
}
