// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/hostile"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	maxAnswer       = time.Second
	maxAnswerMemory = 100 // MB of extra memory, in the manager and in the API server

	// webhookTimeout bounds the wait for the API server to start calling the webhooks on a busy machine.
	webhookTimeout = 2 * time.Minute

	// digestion is how long the benchmark waits after a patch is accepted, so that the measured memory includes the
	// controllers' work on it.
	digestion = 500 * time.Millisecond
)

// answer is the cost and HTTP status of one admission request.
type answer struct {
	took            time.Duration
	processor       time.Duration // CPU time of both processes
	manager, server float64       // MB above idle
	code            int
}

// measureHostile submits worst-case patches in four ways: to the API server with a schemaless CRD, with the real CRD,
// with the real CRD and the webhook (as users do), and directly to the webhook.
func measureHostile(ctx context.Context, world *scale.World, s sizes) ([]result, error) {
	fleet, err := world.NewFleet(ctx, "hostile")
	if err != nil {
		return nil, err
	}

	manager, err := world.StartManager(ctx, "hostile")
	if err != nil {
		return nil, err
	}

	b, err := newHostileBench(ctx, world, manager, fleet.Namespace, s)
	if err != nil {
		return nil, err
	}

	plain, err := b.all(ctx, way{"API server, schemaless CRD", plainPatch, b.createPlain}, s.hostileTries)
	if err != nil {
		return nil, err
	}

	alone, err := b.all(ctx, way{"API server alone", hostilePatch, b.create}, s.hostileTries)
	if err != nil {
		return nil, err
	}

	if err = b.waitForWebhooks(ctx); err != nil {
		return nil, err
	}

	whole, err := b.all(ctx, way{"API server and manager", hostilePatch, b.create}, s.hostileTries)
	if err != nil {
		return nil, err
	}

	asked, err := b.all(ctx, way{"manager alone", b.review, b.ask}, s.hostileTries)
	if err != nil {
		return nil, err
	}

	kept, err := b.kept(ctx)
	if err != nil {
		return nil, err
	}

	return append(hostileResults(plain, alone, whole, asked), kept...), manager.Stop()
}

// hostileResults returns the worst value of each measurement, and names the patch that caused it. The arguments hold
// the answers by patch name: from the API server with a schemaless CRD (plain), with the real CRD (alone) and with the
// webhook too (whole), and from the webhook directly (asked).
func hostileResults(plain, alone, whole, asked map[string]answer) []result {
	var own, slowest, server, busiest, manages, adds, serves, servesPlain result

	for _, name := range slices.Sorted(maps.Keys(whole)) {
		p := plain[name]
		a := alone[name]
		w := whole[name]
		m := asked[name]
		note := fmt.Sprintf("%s: HTTP status %d", name, w.code)
		took := func(a answer) float64 { return float64(a.took.Milliseconds()) }

		own = worst(own, limited("hostile patches: manager's slowest response", took(m), millis, float64(maxAnswer.Milliseconds()), name))
		slowest = worst(slowest, limited("hostile patches: slowest response", took(w), millis, float64(maxAnswer.Milliseconds()),
			fmt.Sprintf("%s, %.0f ms without the manager", note, took(a))))
		server = worst(server, informational("hostile patches: slowest response of the API server alone", took(a), millis, name))
		busiest = worst(busiest, informational("hostile patches: max CPU time", float64(w.processor.Milliseconds()), millis, note))
		manages = worst(manages, limited("hostile patches: manager's memory", max(w.manager, m.manager), mega, maxAnswerMemory, note))
		adds = worst(adds, limited("hostile patches: API server memory added by the webhook", max(0, w.server-a.server), mega, maxAnswerMemory,
			note))
		serves = worst(serves, informational("hostile patches: API server's memory", max(a.server, w.server), mega, note))
		servesPlain = worst(servesPlain, informational("hostile patches: API server's memory without a schema", p.server, mega, name))
	}

	return []result{own, slowest, server, busiest, manages, adds, serves, servesPlain}
}

func worst(a, b result) result {
	if a.measured > b.measured {
		return a
	}

	return b
}

// hostileBench submits worst-case patches and measures the API server and the manager.
type hostileBench struct {
	world         *scale.World
	manager       *harness.Provider
	server        int // PID
	http, webhook *http.Client
	url, plainURL string
	namespace     string
	specs         map[string]string

	// settling is how long memory use must be stable before the idle memory is measured at the start and end of the run.
	// Between patches, a third of that time is enough.
	settling time.Duration

	managerRest, serverRest   scale.Memory // before the patch
	managerFirst, serverFirst scale.Memory // before the first patch
}

func newHostileBench(ctx context.Context, world *scale.World, manager *harness.Provider, namespace string, s sizes) (*hostileBench, error) {
	b := &hostileBench{world: world, manager: manager, namespace: namespace, settling: s.settling, specs: hostile.Specs()}

	maps.DeleteFunc(b.specs, func(name, _ string) bool { return s.hostile != nil && !s.hostile.MatchString(name) })

	if len(b.specs) == 0 {
		return nil, fmt.Errorf("-patches %s: no hostile patch matches", s.hostile)
	}

	var err error
	if b.server, err = world.PID(tools.KubeAPIServer); err != nil {
		return nil, err
	}

	config := world.Config()
	if b.http, err = rest.HTTPClientFor(config); err != nil {
		return nil, err
	}

	if b.webhook, err = world.WebhookClient(); err != nil {
		return nil, err
	}

	if err = world.InstallCRDs(ctx, plainKind()); err != nil {
		return nil, err
	}

	b.url = fmt.Sprintf("%s/apis/%s/namespaces/%s/talosconfigpatches", config.Host, bootstrapv1.GroupVersion, namespace)
	b.plainURL = fmt.Sprintf("%s/apis/%s/namespaces/%s/talosconfigpatches", config.Host, plainVersion, namespace)

	if err = b.rest(ctx, b.settling); err != nil {
		return nil, err
	}

	b.managerFirst = b.managerRest
	b.serverFirst = b.serverRest

	return b, nil
}

// rest waits for the API server and the manager to release the memory used by the previous patch, and records their idle usage.
func (b *hostileBench) rest(ctx context.Context, settling time.Duration) (err error) {
	if b.serverRest, err = b.world.SettledServerMemory(ctx, settling); err != nil {
		return err
	}

	b.managerRest, err = b.world.SettledMemory(ctx, b.manager, settling)

	return err
}

// kept reports how much the idle memory of the API server and the manager has grown over the run.
func (b *hostileBench) kept(ctx context.Context) ([]result, error) {
	if err := b.rest(ctx, b.settling); err != nil {
		return nil, err
	}

	more := func(first, now scale.Memory) float64 {
		return (float64(now.Own()) - float64(first.Own())) / megabyte
	}

	return []result{
		limited("hostile patches: manager's retained memory", more(b.managerFirst, b.managerRest), mega, maxAnswerMemory, "idle, after all patches"),
		informational("hostile patches: API server's retained memory", more(b.serverFirst, b.serverRest), mega, "idle, after all patches"),
	}, nil
}

// waitForWebhooks installs the webhooks and polls until the API server calls them, which also warms up both processes.
// The invalid patch must pass schema validation, which runs before the webhook.
func (b *hostileBench) waitForWebhooks(ctx context.Context) error {
	if err := b.world.InstallWebhooks(ctx); err != nil {
		return err
	}

	const unknownVariable = `{"layer":"Cluster","clusterName":"a","documents":[{"kind":"UserVolumeConfig",` +
		`"userVolumeConfig":{"name":"v","provisioning":{"diskSelector":{"match":"nothing == 1"}}}}]}`

	var last []byte

	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, webhookTimeout, true, func(ctx context.Context) (bool, error) {
		code, text, err := b.post(ctx, b.url+"?dryRun=All", hostilePatch(unknownVariable))
		last = text

		return code == http.StatusUnprocessableEntity && bytes.Contains(text, []byte("validation.talosconfigpatch.")), err
	})
	if err != nil {
		return fmt.Errorf("wait for the webhook to reject an invalid patch: %w: last response: %.300s", err, last)
	}

	return nil
}

// all measures every worst-case patch with the given submission method.
func (b *hostileBench) all(ctx context.Context, by way, tries int) (map[string]answer, error) {
	answers := map[string]answer{}

	for _, name := range slices.Sorted(maps.Keys(b.specs)) {
		measured, err := b.patch(ctx, by.body(b.specs[name]), tries, by.ask)
		if err != nil {
			return nil, fmt.Errorf("%s: %s: %w", by.name, name, err)
		}

		answers[name] = measured

		progress("%s: %s: %v (CPU %v), manager %.0f MB, API server %.0f MB, status %d", by.name, name,
			measured.took.Round(time.Millisecond), measured.processor, measured.manager, measured.server, measured.code)
	}

	return answers, nil
}

// patch submits a patch repeatedly and returns the median times and peak memory.
func (b *hostileBench) patch(ctx context.Context, patch []byte, tries int, ask func(context.Context, []byte) (int, error)) (answer, error) {
	var (
		took, processor []time.Duration
		worst           answer
	)

	if err := b.rest(ctx, b.settling/3); err != nil {
		return answer{}, err
	}

	for range tries {
		one, err := b.once(ctx, patch, ask)
		if err != nil {
			return answer{}, err
		}

		took = append(took, one.took)
		processor = append(processor, one.processor)
		worst.code = one.code
		worst.manager = max(worst.manager, one.manager)
		worst.server = max(worst.server, one.server)
	}

	worst.took, worst.processor = median(took), median(processor)

	return worst, nil
}

func (b *hostileBench) once(ctx context.Context, patch []byte, ask func(context.Context, []byte) (int, error)) (answer, error) {
	if err := errors.Join(b.world.CollectGarbage(ctx, b.manager), b.world.CollectServerGarbage(ctx)); err != nil {
		return answer{}, err
	}

	managerPeak, serverPeak := scale.WatchPeak(b.manager.PID()), scale.WatchPeak(b.server)

	before, err := b.processorTime()
	if err != nil {
		return answer{}, err
	}

	start := time.Now()

	code, err := ask(ctx, patch)
	if err != nil {
		return answer{}, err
	}

	measured := answer{took: time.Since(start), code: code}

	after, err := b.processorTime()
	if err != nil {
		return answer{}, err
	}

	measured.processor = after - before

	if err = scale.Pause(ctx, digestion); err != nil {
		return measured, err
	}

	manager, err := managerPeak.End()
	if err != nil {
		return measured, err
	}

	server, err := serverPeak.End()
	if err != nil {
		return measured, err
	}

	measured.manager = above(manager, b.managerRest)
	measured.server = above(server, b.serverRest)

	return measured, b.remove(ctx, code)
}

// processorTime returns the combined CPU time of the API server and the manager.
func (b *hostileBench) processorTime() (time.Duration, error) {
	manager, err := scale.ProcessorTime(b.manager.PID())
	if err != nil {
		return 0, err
	}

	server, err := scale.ProcessorTime(b.server)

	return manager + server, err
}

// above returns by how many MB the peak memory exceeds the idle memory.
func above(peak uint64, rest scale.Memory) float64 {
	return max(0, (float64(peak)-float64(rest.Own()))/megabyte)
}
