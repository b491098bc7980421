// SPDX-License-Identifier: Apache-2.0

package ceph

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// timeoutSeconds is enforced with timeout(1), because without a manager ceph hangs despite its own --connect-timeout.
	timeoutSeconds = "15"

	// The exit statuses of ceph for "not yet known" and "no", and that of timeout.
	statusAgain   = 11
	statusBusy    = 16
	statusTimeout = 124
)

// status is the output of ceph status.
type status struct {
	Quorum   []string `json:"quorum_names"`
	Monitors struct {
		Count int `json:"num_mons"`
	} `json:"monmap"`
	Manager struct {
		Available bool `json:"available"`
	} `json:"mgrmap"`
	OSDs struct {
		UpChanged int64 `json:"osd_up_since"`
		InChanged int64 `json:"osd_in_since"`
	} `json:"osdmap"`
	Groups struct {
		States []struct {
			Name string `json:"state_name"`
		} `json:"pgs_by_state"`
	} `json:"pgmap"`
}

// groupsAre returns those of the given states that any placement group has. As in Ceph's own commands, inactive and
// unclean stand for the lack of active and clean.
func (s *status) groupsAre(states ...string) []string {
	present := map[string]bool{}

	for _, state := range s.Groups.States {
		parts := strings.Split(state.Name, "+")
		for _, part := range parts {
			present[part] = true
		}

		present["inactive"] = present["inactive"] || !slices.Contains(parts, "active")
		present["unclean"] = present["unclean"] || !slices.Contains(parts, "clean")
	}

	return slices.DeleteFunc(states, func(state string) bool { return !present[state] })
}

// cleanForRook reports whether all placement groups match Rook's default pgHealthyRegex
// (pkg/daemon/ceph/client/status.go).
func (s *status) cleanForRook() bool {
	harmful := func(part string) bool {
		return !slices.Contains([]string{"clean", "scrubbing", "deep", "snaptrim", "snaptrim_wait"}, part)
	}

	for _, state := range s.Groups.States {
		if rest, active := strings.CutPrefix(state.Name, "active+"); !active || slices.ContainsFunc(strings.Split(rest, "+"), harmful) {
			return false
		}
	}

	return true
}

// tree is the output of ceph osd tree.
type tree struct {
	Nodes []osd `json:"nodes"`
	Stray []osd `json:"stray"`
}

// osd is an entry of the tree. A bucket is neither up nor in.
type osd struct {
	Name     string  `json:"name"`
	Status   string  `json:"status"`
	Reweight float64 `json:"reweight"`
}

func (o osd) up() bool { return o.Status == "up" }
func (o osd) in() bool { return o.Reweight > 0 }

type answer struct {
	storage.Output

	problem *obstacle
}

// commandLine returns a ceph command that uses the operator's own config, as Rook's kubectl plugin does.
func (c *cluster) commandLine(arguments []string) []string {
	return append([]string{"ceph", fmt.Sprintf("--conf=/var/lib/rook/%[1]s/%[1]s.config", c.namespace)}, arguments...)
}

// run runs a command and caches its result. After any failure it runs no more, because each could take a timeout.
func (c *cluster) run(arguments ...string) answer {
	key := strings.Join(arguments, " ")
	if known, found := c.answers[key]; found {
		return known
	}

	for _, earlier := range c.answers {
		if earlier.problem != nil {
			return earlier
		}
	}

	if c.operator == nil {
		return answer{problem: unknown(
			"no pod of %s is ready, so repair it. If you no longer use Ceph, delete the Deployments of its daemons, "+
				"or set spec.nodeOperations.storageChecks.ceph to Ignore", operatorApp)}
	}

	output, err := c.exec(arguments)
	c.answers[key] = answer{output, problemOf(key, output, err)}

	return c.answers[key]
}

func (c *cluster) exec(arguments []string) (storage.Output, error) {
	return c.source.Exec(c.operator, operatorApp, append([]string{"timeout", timeoutSeconds}, c.commandLine(arguments)...))
}

func problemOf(command string, output storage.Output, err error) *obstacle {
	if err != nil {
		return unknown("failed to run ceph in the pod of %s: %s", operatorApp, prose.RootCause(err.Error()))
	}

	// A connection that closes early can look like a success, but each of the commands prints something.
	if output == (storage.Output{}) {
		return unknown("ceph %s gave no answer", command)
	}

	switch output.Status {
	case 0, statusAgain, statusBusy:
		return nil
	case statusTimeout:
		return unknown("ceph %s timed out, so check that a manager runs and that the monitors have a quorum", command)
	}

	// Earlier lines are log messages with timestamps.
	lines := strings.Split(strings.TrimSpace(output.Stderr), "\n")

	return unknown("ceph %s exited with status %d: %s", command, output.Status, prose.ShortenTo(prose.InLine(lines[len(lines)-1]), 200))
}

func (c *cluster) decode(into any, command string) *obstacle {
	a := c.run(strings.Fields(command + " -f json")...)
	if a.problem == nil && json.Unmarshal([]byte(a.Stdout), into) != nil {
		return unknown("ceph %s did not print the expected JSON", command)
	}

	return a.problem
}

// agrees reports whether a check such as ok-to-stop exits with 0. With -f json, safe-to-destroy would set no status.
func (c *cluster) agrees(question string, osds []string) (bool, *obstacle) {
	a := c.run(osdCommand(question, osds)...)

	return a.problem == nil && a.Status == 0, a.problem
}

func osdCommand(verb string, osds []string) []string {
	ids := xslices.Map(osds, func(name string) string { return strings.TrimPrefix(name, "osd.") })

	return append([]string{"osd", verb}, ids...)
}
