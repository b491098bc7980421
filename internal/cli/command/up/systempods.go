// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// withSystemPods adds a waiting line if a new cluster, unless adopted, lacks only its system pods. It fails after the
// timeout, and records that later runs must not wait, because the pods may need something that the user installs.
func (f *follower) withSystemPods(ctx context.Context, s snapshot, lines progress) (progress, error) {
	if !f.run.State.Starting || len(lines.pending()) > 0 {
		return lines, nil
	}

	var awaited string

	if !s.adopted() {
		var err error
		if awaited, err = f.run.SystemPods(ctx, f.run.client, client.ObjectKeyFromObject(s.cluster)); err != nil {
			awaited = err.Error()
		}
	}

	f.podsAwaited = cmp.Or(f.podsAwaited, time.Now())

	if awaited != "" && time.Since(f.podsAwaited) < f.run.Timeout {
		return append(lines, line{name: s.cluster.Name, step: "Waiting for its system pods", detail: awaited, factual: true, activity: working}), nil
	}

	f.run.State.Starting = false

	if err := f.run.State.Save(); err != nil || awaited == "" {
		return lines, err
	}

	return lines, refusef("the nodes of Cluster %s are ready, but after %s its system pods still wait: %s", s.cluster.Name, f.run.Timeout, awaited)
}
