// SPDX-License-Identifier: Apache-2.0

package ceph

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// noout keeps Ceph from marking an OSD out once it is down, and so from rebuilding its data.
const noout = "noout"

// Ceph's key-value store records each flag before Ichor sets it. A flag that the user had set gets no key, and so stays.
const (
	nodeKeyPrefix = "ichor/noout/node/"
	clusterKey    = "ichor/noout/cluster"
)

// osdMap is the output of ceph osd dump.
type osdMap struct {
	Flags string `json:"flags"`
	OSDs  []struct {
		ID    int      `json:"osd"`
		State []string `json:"state"`
	} `json:"osds"`
}

// Absence names the node's OSDs, and an OSD elsewhere whose pod is not ready. It runs no command.
func (s *System) Absence(request storage.Request) (absence storage.Absence) {
	clusters, _ := s.clusters() // The verdicts report an error.

	for _, c := range clusters {
		own := names(c.on(request.Node), isOSD)
		if len(own) == 0 {
			continue
		}

		absence.HasOSD = true
		absence.AtRisk = prose.JoinNonEmpty(". ", absence.AtRisk, "The data of Ceph's "+prose.Names(own)+" has one copy fewer")

		away := own
		for _, node := range request.Disrupted {
			away = append(away, names(c.on(node), isOSD)...)
		}

		if down := names(c.daemons, func(d daemon) bool { return isOSD(d) && !d.ready && !slices.Contains(away, d.name) }); len(down) > 0 {
			absence.Failure = "Ceph's " + down[0] + " is down"
		}
	}

	return absence
}

func isOSD(d daemon) bool { return !d.monitor }

// KeepOSDsIn sets noout on each OSD of a node, or removes the flags that it has set. Rook sets that flag on the node's
// failure domain, but only for half an hour.
func (s *System) KeepOSDsIn(node string, keep bool) error {
	return s.change(func(c *cluster) error {
		key := nodeKeyPrefix + node
		if !keep {
			return c.undo(key, func(osds []string) []string { return append([]string{"osd", "rm-noout"}, osds...) })
		}

		osds := names(c.on(node), isOSD)
		if len(osds) == 0 {
			return nil
		}

		unflagged := func(m *osdMap) (missing []string) {
			for _, osd := range m.OSDs {
				if name := fmt.Sprint("osd.", osd.ID); slices.Contains(osds, name) && !slices.Contains(osd.State, noout) {
					missing = append(missing, name)
				}
			}

			return missing
		}

		return c.apply(key, unflagged, "osd", "add-noout")
	})
}

// KeepAllOSDsIn sets the flag noout of each Ceph cluster, or removes it where it has set it.
func (s *System) KeepAllOSDsIn(keep bool) error {
	return s.change(func(c *cluster) error {
		if !keep {
			return c.undo(clusterKey, func([]string) []string { return []string{"osd", "unset", noout} })
		}

		unset := func(m *osdMap) []string {
			if slices.Contains(strings.Split(m.Flags, ","), noout) {
				return nil
			}

			return []string{noout}
		}

		return c.apply(clusterKey, unset, "osd", "set")
	})
}

func (s *System) change(each func(*cluster) error) error {
	clusters, err := s.clusters()

	for _, c := range clusters {
		if failure := each(c); failure != nil {
			err = errors.Join(err, fmt.Errorf("the Ceph cluster in namespace %s: %w", c.namespace, failure))
		}
	}

	return err
}

// apply records under a key what the OSD map lacks, and then runs a command with that as its last arguments.
func (c *cluster) apply(key string, lacks func(*osdMap) []string, command ...string) error {
	var current osdMap
	if problem := c.decode(&current, "osd dump"); problem != nil {
		return errors.New(problem.detail)
	}

	missing := lacks(&current)
	if len(missing) == 0 {
		return nil
	}

	recorded, err := c.recorded(key)
	if err != nil {
		return err
	}

	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, missing))))
	if err := c.must("config-key", "set", key, strings.Join(all, ",")); err != nil {
		return err
	}

	return c.must(append(command, missing...)...)
}

// undo runs the command for what a key has recorded, if anything, and then removes the key.
func (c *cluster) undo(key string, command func(recorded []string) []string) error {
	recorded, err := c.recorded(key)
	if len(recorded) == 0 {
		return err
	}

	if err := c.must(command(recorded)...); err != nil {
		return err
	}

	return c.must("config-key", "rm", key)
}

// recorded returns the list under a key, which is empty if the key does not exist.
func (c *cluster) recorded(key string) ([]string, error) {
	var values map[string]string

	// The argument is a prefix, so that no other key, and none of Ceph's secrets, is read.
	if problem := c.decode(&values, "config-key dump "+key); problem != nil {
		return nil, errors.New(problem.detail)
	}

	return strings.FieldsFunc(values[key], func(r rune) bool { return r == ',' }), nil
}

// must runs a command that changes Ceph, after another has been read. Unlike those, it may print nothing.
func (c *cluster) must(arguments ...string) error {
	command := strings.Join(arguments, " ")

	output, err := c.exec(arguments)
	if err == nil && output.Status == 0 {
		return nil
	}

	if problem := problemOf(command, output, err); problem != nil {
		return errors.New(problem.detail)
	}

	return fmt.Errorf("ceph %s exited with status %d", command, output.Status)
}
