// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share"
)

var (
	editSeeds = flag.Uint64("seeds", 8, "number of random sequences of edits")
	editSeed  = flag.Uint64("seed", 0, "run only the sequence with this seed")
)

const editsPerSeed = 12

// Each seed applies a series of random edits with up, in virtual time, while a simulated user accepts, declines or
// interrupts. The simulated cluster fails the test at any reboot, reset or other disruption that the user did not
// accept for that host. seen verifies that the seeds reached every notable situation.
func TestRandomEditsDisruptOnlyWhatTheUserAcceptedByName(t *testing.T) {
	seen := map[string]int{}

	for seed := range *editSeeds {
		if seed++; *editSeed != 0 && seed != *editSeed {
			continue
		}

		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed, seen)
				commits := []commit{firstCommit()}
				w.up(commits[0], false, false)

				for range editsPerSeed {
					commits = append(commits, commits[len(commits)-1].edit(w.random, commits))
					w.up(commits[len(commits)-1], w.random.IntN(3) > 0, true)
				}
			})
		})
	}

	if t.Log(seen); *editSeed == 0 {
		NewWithT(t).Expect(slices.Collect(maps.Keys(seen))).To(ContainElements(
			"finished", "declined", "interrupted", "asked again", "pruned", "deleted", "installed", "reset", "rebooted", "rotated"))
	}
}

// up runs the command. A fickle user may decline or interrupt it.
func (w *world) up(c commit, prune, fickle bool) {
	ctx, interrupt := context.WithCancel(w.t.Context())
	defer interrupt()

	var shown strings.Builder

	answered := 0
	confirm := func(context.Context) error {
		question := shown.String()[answered:]
		if answered = shown.Len(); strings.Contains(question, "this run also") {
			w.seen["asked again"]++
		}

		if fickle && w.random.IntN(4) == 0 {
			w.seen["declined"]++

			return errors.New("declined")
		}

		w.accepted += question

		return nil
	}

	w.guard = consent.NewGuard("lab")
	w.accepted = ""
	w.interrupt = interrupt
	w.untilInterrupt = -1
	if fickle && w.random.IntN(3) == 0 {
		w.untilInterrupt = w.random.IntN(10)
	}

	r := &run{server: w, client: w.user(), reader: w.api, guard: w.guard, Options: w.options(c, &shown)}
	r.Prune = prune
	r.Confirm = confirm

	var err error

	defer func() { w.t.Logf("%+v, prune %t:\n%s%v\n\n", c, prune, &shown, err) }()

	switch err = r.runAsHolder(ctx); {
	case ctx.Err() != nil:
		w.seen["interrupted"]++
	case err == nil:
		w.seen["finished"]++
	}
}

func (w *world) options(c commit, out io.Writer) Options {
	folder := c.folder(w)

	return Options{
		Folder: folder, State: w.state, Timeout: 5 * time.Second, Out: out, Inspect: w.inspect,
		Share:          &share.Session{State: w.state, Cluster: folder.Cluster, Scheme: w.api.Scheme(), Out: out},
		SystemPods:     func(context.Context, client.Reader, client.ObjectKey) (string, error) { return "", nil },
		RunningConfigs: func(context.Context, client.Reader, *clusterv1.Cluster) map[string]string { return nil },
		Warn:           func() {}, Offer: func(context.Context, string) bool { return false },
	}
}

// commit is one version of the folder.
type commit struct {
	hosts                  []hostFile
	controlPlanes, workers int

	talos, kubernetes, mode, rotation string
	withoutPool                       bool
}

type hostFile struct{ name, role, address, disk string }

func firstCommit() commit {
	c := commit{controlPlanes: 1, workers: 2, talos: "v1.13.8", kubernetes: "v1.35.4", mode: "mode: Automatic"}
	for i, role := range []string{"cp", "cp", "cp", "worker", "worker", "worker"} {
		c.hosts = append(c.hosts, hostFile{fmt.Sprint("host-", i), role, fmt.Sprint("192.0.2.", i+1), "/dev/sda"})
	}

	return c
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (c commit) edit(random *rand.Rand, history []commit) commit {
	c.hosts = slices.Clone(c.hosts)
	i := random.IntN(len(c.hosts))
	one, other := &c.hosts[i], &c.hosts[random.IntN(len(c.hosts))]

	switch random.IntN(12) {
	case 0:
		one.name += "-renamed"
	case 1:
		one.address, other.address = other.address, one.address
	case 2, 3:
		return pick(random, history...)
	case 4, 5:
		if one.role == "worker" {
			c.workers = max(0, c.workers-random.IntN(2))
		}

		if len(c.hosts) > 1 {
			c.hosts = slices.Delete(c.hosts, i, i+1)
		}
	case 6:
		c.mode = pick(random, "mode: Automatic", "mode: PlanOnly", "configChanges: Report", replacePool)
		c.kubernetes = pick(random, "v1.35.4", "v1.35.5")
	case 7:
		c.talos = pick(random, "v1.13.8", "v1.13.9")
	case 8:
		c.rotation = fmt.Sprintf("rotate: {talosCA: request-%d}, ", len(history))
	case 9:
		one.disk = pick(random, "/dev/sda", "/dev/sdb")
		c.workers = 3
	case 10:
		c.controlPlanes = pick(random, 1, 3)
		c.workers = random.IntN(4)
	case 11:
		c.withoutPool = !c.withoutPool
	}

	return c
}

const clusterManifests = `
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: lab, namespace: ns}, spec: {
 controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}, controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: cp}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosClusterConfig, metadata: {name: lab, namespace: ns},
 spec: {clusterName: lab, talos: {version: %s, configContract: v1.13, installer: {platform: metal}}}}
---
{apiVersion: controlplane.ichor.maesh.dev/v1alpha1, kind: TalosControlPlane,
 metadata: {name: cp, namespace: ns, annotations: {controlplane.ichor.maesh.dev/node-operations: Enabled}},
 spec: {%sreplicas: %d, version: %s, nodeOperations: {%s}, talosConfigSpec: {platform: Metal}, rollout: {strategy: {type: InPlace}},
  machineTemplate: {spec: {infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: cp}}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHostMachineTemplate, metadata: {name: cp, namespace: ns},
 spec: {template: {spec: {hostSelector: {matchLabels: {role: cp}}}}}}
`

const poolManifests = `---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: MachineDeployment, metadata: {name: worker, namespace: ns},
 spec: {rollout: {strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}},
  clusterName: lab, replicas: %d, template: {spec: {clusterName: lab, version: %s,
  bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: worker}},
  infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: worker}}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigTemplate, metadata: {name: worker, namespace: ns}, spec: {template: {spec: {platform: Metal}}}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHostMachineTemplate, metadata: {name: worker, namespace: ns},
 spec: {template: {spec: {hostSelector: {matchLabels: {role: worker}}}}}}
`

const hostManifests = `---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: %[1]s, namespace: ns},
 spec: {layer: Machine, clusterName: lab, machineSelector: {matchLabels: {infrastructure.ichor.maesh.dev/host: %[1]s}},
  documents: [{kind: Config, config: {machine: {install: {disk: %[4]s}}}}]}}
---
{apiVersion: infrastructure.ichor.maesh.dev/v1alpha1, kind: TalosHost, metadata: {name: %[1]s, namespace: ns, labels: {role: %[2]s}}, spec: {address: %[3]s}}
`

func (c commit) folder(g Gomega) *Folder {
	manifests := fmt.Appendf(nil, clusterManifests, c.talos, c.rotation, c.controlPlanes, c.kubernetes, c.mode)
	if !c.withoutPool {
		manifests = fmt.Appendf(manifests, poolManifests, c.workers, c.kubernetes)
	}

	for _, host := range c.hosts {
		manifests = fmt.Appendf(manifests, hostManifests, host.name, host.role, host.address, host.disk)
	}

	set, err := manifest.Load(manifest.Files{Names: []string{"-"}, Stdin: strings.NewReader("---" + string(manifests))}, "ns", admission.Embedded())
	g.Expect(err).NotTo(HaveOccurred())

	folder, err := NewFolder("lab", "secrets.yaml", set)
	g.Expect(err).NotTo(HaveOccurred())

	return folder
}
