// SPDX-License-Identifier: Apache-2.0

package support

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/cli/inspect/analysis"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

const (
	// The limits of the logs of all nodes, and of one.
	allNodeLogBytes = 32 << 20
	nodeLogBytes    = 4 << 20

	// concurrentNodes is high, because a node that is off holds its slot until the connection times out.
	concurrentNodes = 64

	// progressSteps is how often the progress is printed.
	progressSteps = 10
)

// dumped is the result for one node.
type dumped struct {
	*talos.Dump

	err error
}

func (c *collector) addNodes(ctx context.Context, machines []clusterv1.Machine) {
	pool := talos.NewPool(talos.Options{})
	defer pool.Close()

	nodes, err := analysis.Connect(ctx, c.reader, pool, c.cluster, analysis.Locate(ctx, c.reader, machines))
	if err != nil {
		c.note("the nodes", err)

		return
	}

	names := nodes.Machines()

	for i, node := range c.dumpAll(ctx, nodes, names) {
		if node.err == nil {
			node.err = c.addNode(names[i], node.Dump)
		}

		c.note("node "+names[i], node.err)
	}
}

// dumpAll returns a result for each name, in their order.
func (c *collector) dumpAll(ctx context.Context, nodes *talos.Nodes, names []string) []dumped {
	var (
		group errgroup.Group
		mu    sync.Mutex
		done  int
	)

	c.report("Reading the nodes")
	group.SetLimit(concurrentNodes)

	results := make([]dumped, len(names))

	for i, name := range names {
		group.Go(func() error {
			results[i] = dumpNode(ctx, nodes, name, min(nodeLogBytes, allNodeLogBytes/len(names)))

			mu.Lock()
			defer mu.Unlock()

			if done++; done%(len(names)/progressSteps+1) == 0 || done == len(names) {
				c.report("  %d of %d", done, len(names))
			}

			return nil
		})
	}

	_ = group.Wait() // The results hold the errors.

	return results
}

func dumpNode(ctx context.Context, nodes *talos.Nodes, name string, logBytes int) dumped {
	limited, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()

	found, err := nodes.Dump(limited, name, logBytes)
	if err != nil && ctx.Err() != nil {
		err = errTimeUp
	}

	return dumped{found, err}
}

// addNode adds a node's files. It adds none if it cannot decode the config, which tells what the node's secrets are.
func (c *collector) addNode(name string, node *talos.Dump) error {
	config := c.secrets.addConfig(node.Config)
	if config == nil {
		return errors.New("this version of Ichor cannot decode its machine config, and so cannot mask its secrets")
	}

	masked, err := config.EncodeMasked()
	if err != nil {
		return errors.New("its machine config cannot be masked") // The error may quote it.
	}

	// This also masks what only looks like a key, such as one of an earlier config.
	redact, err := merge.Redactor(node.Config)
	if err != nil {
		return err
	}

	directory := "nodes/" + name + "/"

	c.files = append(c.files,
		file{directory + "config.yaml", func(m masker) ([]byte, error) { return m.config(masked) }},
		file{directory + "services.yaml", func(m masker) ([]byte, error) {
			for i := range node.Status.Services {
				event := &node.Status.Services[i].LastEvent // It can quote the log.
				*event = redact(m.log(*event))
			}

			return m.encode(node.Status)
		}},
	)

	for _, id := range slices.Sorted(maps.Keys(node.Logs)) {
		c.files = append(c.files, file{directory + url.PathEscape(id) + ".log", func(m masker) ([]byte, error) {
			return []byte(redact(m.log(node.Logs[id]))), nil
		}})
	}

	for _, gap := range node.Gaps {
		c.note("a part of node "+name, gap)
	}

	return nil
}
