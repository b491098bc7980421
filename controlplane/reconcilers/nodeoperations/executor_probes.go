// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/health"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Timeouts of the probes that stay within the cluster, and of those that wait for a registry, a time server or a DNS server.
const (
	probeTimeout         = 3 * time.Second
	outboundProbeTimeout = 5 * time.Second
)

// probeFuncs holds the probes by name. An error means that the probe could not run.
var probeFuncs = map[string]func(*prober, context.Context) (health.Check, error){
	health.ProbeEtcdPorts:     (*prober).etcdPorts,
	health.ProbeTrustdPort:    (*prober).trustdPort,
	health.ProbeAPIPort:       (*prober).apiPort,
	health.ProbeKubeletPort:   (*prober).kubeletPort,
	health.ProbeFlannelPort:   (*prober).flannelPort,
	health.ProbePodTraffic:    (*prober).podTraffic,
	health.ProbeVIP:           (*prober).virtualIP,
	health.ProbeEndpoint:      (*prober).endpoint,
	health.ProbeWrites:        (*prober).writes,
	health.ProbeKubeletAccess: (*prober).kubeletAccess,
	health.ProbeToken:         (*prober).token,
	health.ProbeKubePrism:     (*prober).kubePrism,
	health.ProbePressure:      (*prober).pressure,
	health.ProbeImagePull:     (*prober).imagePull,
	health.ProbeTimeServer:    (*prober).timeServer,
	health.ProbeResolver:      (*prober).resolver,
	health.ProbeKubeletSpec:   (*prober).kubeletSpec,
	health.ProbeSysctls:       (*prober).sysctls,
}

// probeBaseline is what the probes found before a change. It is lost when the manager restarts, and the probes that need it are then
// skipped.
type probeBaseline struct {
	operation string

	// ran holds the probes that could run.
	ran map[string]bool

	// passed holds the probes that query an outside server, which may limit its rate, and that need not do so again.
	passed map[probeRun]bool

	token  workload.Token
	images []string
	routes []podRoute
}

// probeRun is a probe with the hash of the config that was active.
type probeRun struct{ name, config string }

// baseline returns that of a Machine's operation. A retest uses that of the change that failed, which may have been an earlier operation.
func (c *clusterMemory) baseline(machine string, record *nodeops.Record) *probeBaseline {
	c.mu.Lock()
	defer c.mu.Unlock()

	if known := c.baselines[machine]; known == nil || known.operation != record.ID && record.Step != nodeops.StepRetest {
		c.baselines[machine] = &probeBaseline{operation: record.ID, ran: map[string]bool{}, passed: map[probeRun]bool{}}
	}

	return c.baselines[machine]
}

// prober runs the probes of one poll. They run concurrently, and each writes only its own field of the baseline.
type prober struct {
	*operation

	node     talos.Node
	baseline *probeBaseline

	// before is true until the change is applied.
	before bool

	firewall func() (talos.Firewall, error)
}

// runProbes returns a check for each probe of the work, in the steps just before and after the change.
func (o *operation) runProbes(ctx context.Context, node talos.Node) health.Checks {
	record := &o.State.Record
	before := record.Step == nodeops.StepApply || record.Step == nodeops.StepPrepare
	after := record.Step == nodeops.StepTry || record.Step == nodeops.StepVerify || record.Step == nodeops.StepRetest

	if len(record.Work.Probes) == 0 || !before && !after {
		return nil
	}

	shared, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	p := &prober{operation: o, node: node, before: before, baseline: o.shared.baseline(o.machine.Name, record)}
	p.firewall = sync.OnceValues(func() (talos.Firewall, error) { return o.nodes.Firewall(shared, o.machine.Name) })

	var running sync.WaitGroup

	config := nodeops.Hash(o.Node.Active)
	checks := make(health.Checks, len(record.Work.Probes))

	for i, name := range record.Work.Probes {
		if !p.baseline.passed[probeRun{name, config}] || record.Step == nodeops.StepRetest {
			running.Go(func() { checks[i] = p.run(ctx, name) })
		}
	}

	running.Wait()

	// Talos' controllers need a moment to act on a new config.
	inEffect := before || o.Now.Sub(record.Since) > probeTimeout

	for i, name := range record.Work.Probes {
		rateLimited := name == health.ProbeImagePull || name == health.ProbeTimeServer
		p.baseline.passed[probeRun{name, config}] = rateLimited && inEffect && checks[i] == health.Check{}

		if before {
			p.baseline.ran[name] = checks[i].Skipped == ""
		}

		checks[i].Name = name
		checks[i].Probe = true
	}

	return checks
}

// run fails a probe that cannot run only if it could before the change.
func (p *prober) run(ctx context.Context, name string) health.Check {
	probe, known := probeFuncs[name]

	switch {
	case !known:
		return health.Skips("this release of Ichor does not have the probe")
	case !p.before && slices.Contains(p.State.Record.Before.Failing, name):
		return health.Skips("it already failed before the change")
	}

	timeout := probeTimeout
	if name == health.ProbeImagePull || name == health.ProbeTimeServer || name == health.ProbeResolver {
		timeout = outboundProbeTimeout
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	switch check, err := probe(p, ctx); {
	case err == nil:
		return check
	case !p.before && p.baseline.ran[name]:
		return health.Check{Problem: "the " + name + " probe can no longer run: " + talos.Message(err), Severity: health.Unreadable}
	default:
		return health.Skips("%s", talos.Message(err))
	}
}

// apiServer returns a client for the API server at an address, or for the control-plane endpoint if that is empty.
func (p *prober) apiServer(ctx context.Context, hostPort string) (*workload.APIServer, error) {
	return workload.NewAPIServer(ctx, p.Client, p.key, hostPort)
}

func apiAddress(node talos.Node) string {
	return net.JoinHostPort(node.Host, strconv.Itoa(node.APIServerPort))
}

func (p *prober) kubeletSpec(ctx context.Context) (health.Check, error) {
	return p.nodes.CheckKubeletSpec(ctx, p.machine.Name, p.Node.Active)
}

func (p *prober) sysctls(ctx context.Context) (health.Check, error) {
	return p.nodes.CheckSysctls(ctx, p.machine.Name)
}

func (p *prober) timeServer(ctx context.Context) (health.Check, error) {
	return p.nodes.CheckTimeServers(ctx, p.machine.Name)
}

func (p *prober) resolver(ctx context.Context) (health.Check, error) {
	return p.nodes.CheckResolver(ctx, p.machine.Name)
}

// imagePull requires the images that the node could pull before the change. Others may need a pod's pull secret.
func (p *prober) imagePull(ctx context.Context) (health.Check, error) {
	if p.before {
		samples, err := p.nodes.SampleImages(ctx, p.machine.Name)
		if err != nil {
			return health.Check{}, err
		}

		failures, err := p.nodes.PullFailures(ctx, p.machine.Name, samples)
		if err != nil {
			return health.Check{}, err
		}

		p.baseline.images = slices.DeleteFunc(samples, func(image string) bool { return failures[image] != "" })
		if len(p.baseline.images) > 0 {
			return health.Check{}, nil
		}
	}

	if len(p.baseline.images) == 0 {
		return health.Skips("no image is known that the node could pull before the change"), nil
	}

	failures, err := p.nodes.PullFailures(ctx, p.machine.Name, p.baseline.images)

	var lost []string
	for image, cause := range failures {
		lost = append(lost, image+" ("+cause+")")
	}

	if len(lost) > 0 {
		return health.Fails("the node can no longer pull %s", prose.Names(lost)), err
	}

	return health.Check{}, err
}

func (p *prober) pressure(ctx context.Context) (health.Check, error) {
	server, err := p.apiServer(ctx, "")
	if err != nil {
		return health.Check{}, err
	}

	node, err := server.Node(ctx, p.nodeName(p.machine))
	if err != nil {
		return health.Check{}, err
	}

	return health.Pressure(node), nil
}
