// SPDX-License-Identifier: Apache-2.0

package rotator

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/consents"
	"github.com/maesh-dev/ichor/internal/core/nodeops/rotation"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// taskTimeout ends one attempt at a task, which the next pass repeats.
	taskTimeout = 2 * time.Minute

	// tokensPollInterval is how often the kubelets are read while they renew the tokens of their pods.
	tokensPollInterval = 30 * time.Second
)

// outcome is that of an attempt at a task. It is the zero value if the task is done.
type outcome struct {
	waitsFor  string
	needsUser bool
	err       error
}

// perform attempts the decision's task, and records it if it is done.
func (s *Rotator) perform(ctx context.Context, r *rotation.Rotation, decision rotation.Decision) (rotation.Decision, error) {
	progress := &r.State.Progress
	if r.Has(secrets.Endpoint) {
		progress = &r.Move.Progress
	}

	switch result := s.attempt(ctx, r, decision.Task, progress); {
	case result.err != nil:
		s.WakeScheduler(restartPollInterval)

		return retrying(decision, result.err), nil //nolint:nilerr // The plan reports it.
	case result.waitsFor != "":
		return r.Waits(result.waitsFor, result.needsUser), nil
	}

	*progress = progress.After(decision.Task)

	if r.Has(secrets.Endpoint) {
		return decision, s.storeMove(ctx, r.Move)
	}

	_, err := s.storeRotation(ctx, secrets.Step{Progress: *progress})

	return decision, err
}

func (s *Rotator) attempt(ctx context.Context, r *rotation.Rotation, task phases.Task, progress *phases.Progress) outcome {
	switch task {
	case rotation.TakeSnapshot:
		return outcome{waitsFor: strings.TrimPrefix(s.Snapshots.Since(ctx, progress.Since), "waiting for ")}
	case rotation.AwaitConsent:
		return outcome{waitsFor: rotation.ConsentWait(r.Move, consents.Read(s.TCP.Annotations)), needsUser: true}
	case rotation.AwaitTokens:
		s.WakeScheduler(tokensPollInterval)

		return outcome{waitsFor: rotation.TokensWait(progress.Tokens, slices.Collect(maps.Values(s.Talos.KubeletStarts(ctx))), s.Clock.Now())}
	}

	ctx, cancel := context.WithTimeout(ctx, taskTimeout)
	defer cancel()

	server, err := workload.NewAPIServer(ctx, s.Client, s.Key, "")
	if err != nil {
		return outcome{err: err}
	}

	switch task {
	case rotation.VerifyEndpoint:
		s.WakeScheduler(restartPollInterval)

		return s.verifyEndpoint(ctx, server, r.Move)
	case rotation.RestartNetwork:
		return s.restartNetwork(ctx, server, r, progress.Since)
	case rotation.SurveyPods:
		return s.surveyPods(ctx, server, r, progress)
	case rotation.RewriteSecrets:
		return s.rewriteSecrets(ctx, server)
	case rotation.ReissueTokenSecrets:
		return outcome{err: server.ReissueTokenSecrets(ctx, secrets.ServiceAccountKey.In(s.Bundle).KeyID())}
	default:
		return outcome{err: server.RevokeLeftovers(ctx, r.State.FormerBootstrapTokens)}
	}
}

func (s *Rotator) restartNetwork(ctx context.Context, server *workload.APIServer, r *rotation.Rotation, since time.Time) outcome {
	var newHost string
	if r.Has(secrets.Endpoint) {
		newHost = apiendpoint.Parse(r.Move.InUse).Host
	}

	restarting, err := server.RestartNetwork(ctx, newHost, since, s.Clock.Now())
	if len(restarting) == 0 || err != nil {
		return outcome{err: err}
	}

	s.WakeScheduler(restartPollInterval)

	return outcome{waitsFor: "the restart of " + prose.Names(restarting)}
}

// surveyPods notes when all pods will have new tokens, and which still name the old endpoint.
func (s *Rotator) surveyPods(ctx context.Context, server *workload.APIServer, r *rotation.Rotation, progress *phases.Progress) outcome {
	var oldHost string
	if r.Has(secrets.Endpoint) {
		oldHost = apiendpoint.Parse(r.Move.Other).Host
	}

	survey, err := server.Survey(ctx, oldHost)
	progress.Tokens = rotation.RenewalFrom(s.Clock.Now(), survey.TokenLifetime)
	r.Move.Users = prose.Names(survey.Users)

	return outcome{err: err}
}

// rewriteSecrets handles one page in each pass. After a restart of the manager it begins again, which writes nothing twice.
func (s *Rotator) rewriteSecrets(ctx context.Context, server *workload.APIServer) outcome {
	position := &s.Memory.Rewritten
	if position.Version != s.BundleSecret.ResourceVersion {
		*position = scope.Position{Version: s.BundleSecret.ResourceVersion}
	}

	next, err := server.RewriteSecrets(ctx, position.Continue)
	position.Continue = next

	if err != nil || next == "" {
		return outcome{err: err}
	}

	s.WakeScheduler(0)

	return outcome{waitsFor: "all Secrets to be encrypted with the new key"}
}
