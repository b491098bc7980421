// SPDX-License-Identifier: Apache-2.0

package rotation

import (
	"slices"
	"time"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// The tasks. Their names are stored: never rename one.
const (
	TakeSnapshot        phases.Task = "TakeSnapshot"
	VerifyEndpoint      phases.Task = "VerifyEndpoint"
	RewriteSecrets      phases.Task = "RewriteSecrets"
	RestartNetwork      phases.Task = "RestartNetwork"
	SurveyPods          phases.Task = "SurveyPods"
	AwaitConsent        phases.Task = "AwaitConsent"
	AwaitTokens         phases.Task = "AwaitTokens"
	ReissueTokenSecrets phases.Task = "ReissueTokenSecrets"
	RevokeLeftovers     phases.Task = "RevokeLeftovers"
)

// tasks are what must be done, in this order, between the last node of a phase and the next phase.
var tasks = []struct {
	phase    phases.Phase
	task     phases.Task
	subjects []secrets.Subject
}{
	{phases.Accept, TakeSnapshot, []secrets.Subject{secrets.EtcdCA, secrets.EncryptionKey}},
	{phases.Accept, VerifyEndpoint, []secrets.Subject{secrets.Endpoint}},
	{phases.Issue, RestartNetwork, []secrets.Subject{secrets.ServiceAccountKey, secrets.Endpoint}},
	{phases.Issue, SurveyPods, []secrets.Subject{secrets.ServiceAccountKey, secrets.Endpoint}},
	{phases.Issue, RewriteSecrets, []secrets.Subject{secrets.EncryptionKey, secrets.RestoredData}},
	{phases.Issue, AwaitConsent, []secrets.Subject{secrets.Endpoint}},
	{phases.Issue, AwaitTokens, []secrets.Subject{secrets.ServiceAccountKey, secrets.Endpoint}},
	{phases.Issue, ReissueTokenSecrets, []secrets.Subject{secrets.ServiceAccountKey, secrets.RestoredData}},
	{phases.Drop, RevokeLeftovers, []secrets.Subject{secrets.KubernetesCA, secrets.AggregatorCA, secrets.BootstrapToken}},
}

// taskWords follow "waiting for".
var taskWords = map[phases.Task]string{
	TakeSnapshot:        "an etcd snapshot",
	VerifyEndpoint:      "a test of the new endpoint",
	RestartNetwork:      "the restart of kube-proxy and the CNI",
	SurveyPods:          "the list of pods",
	RewriteSecrets:      "all Secrets to be encrypted with the new key",
	AwaitConsent:        "your consent",
	AwaitTokens:         "the pods to get new tokens",
	ReissueTokenSecrets: "the Secrets of service accounts to get new tokens",
	RevokeLeftovers:     "the deletion of the old bootstrap tokens and client CAs",
}

// nextTask returns the first task of the current phase that is not done, or "".
func (r *Rotation) nextTask() phases.Task {
	progress := r.progress()

	for _, each := range tasks {
		if each.phase == progress.Phase && slices.ContainsFunc(each.subjects, r.Has) && !slices.Contains(progress.Done, each.task) {
			return each.task
		}
	}

	return ""
}

const (
	// A kubelet replaces a token after 80% of its lifetime, or after a day. Source: Kubernetes, pkg/kubelet/token.
	renewalPercent = 80
	longestRenewal = 24 * time.Hour

	// podSync covers the kubelet's next update of the pod's volumes, and reload the time until a client reads the file again.
	podSync = 2 * time.Minute
	reload  = 90 * time.Second
)

// RenewalFrom returns the period in which all running pods get new tokens. lifetime is that of their longest one.
func RenewalFrom(now time.Time, lifetime time.Duration) phases.Renewal {
	renewal := phases.Renewal{From: now.UTC().Truncate(time.Second)}
	renewal.Until = renewal.From

	if lifetime > 0 {
		renewal.Until = renewal.From.Add(min(lifetime/100*renewalPercent, longestRenewal) + podSync + reload).Truncate(time.Second)
	}

	return renewal
}

// TokensWait returns the wait of AwaitTokens, or "". A kubelet that starts replaces all its tokens at once. starts holds
// when that of each node did, and is zero for one that is unknown.
func TokensWait(renewal phases.Renewal, starts []time.Time, now time.Time) string {
	until := renewal.Until

	if len(starts) > 0 && slices.MinFunc(starts, time.Time.Compare).After(renewal.From) {
		until = slices.MinFunc([]time.Time{until, slices.MaxFunc(starts, time.Time.Compare).Add(reload)}, time.Time.Compare)
	}

	if !now.Before(until) {
		return ""
	}

	return "the kubelets to renew the tokens of running pods, until " + until.UTC().Format(time.RFC3339) + ". To continue sooner, restart each kubelet"
}

// DropQuestion asks whether the old endpoint may go.
func DropQuestion(move apiendpoint.Record) consents.Question {
	return consents.Question{Kind: consents.DropEndpoint, Facts: []string{move.Other, move.InUse, move.Since.UTC().Format(time.RFC3339)}}
}

// ConsentWait returns the wait of AwaitConsent, or "".
func ConsentWait(move apiendpoint.Record, given consents.Record) string {
	question := DropQuestion(move)
	if move.Reverted || given.Covers(question) {
		return ""
	}

	users := "Ichor has found no pod or system ConfigMap that names it"
	if move.Users != "" {
		users = "After the switch, these still named it: " + move.Users
	}

	return "both endpoints work. " + users + ". Ichor cannot see clients outside the cluster. To drop " + move.Other +
		", run " + question.Command() + ". To go back, revert the edit"
}
