// SPDX-License-Identifier: Apache-2.0

package up

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
)

var machineName = regexp.MustCompile(`(Machine )?[a-z0-9]([a-z0-9.-]*[a-z0-9])?`)

// hostNamer returns a function that puts a message on one line, and names each Machine in it by its host.
func (s snapshot) hostNamer() func(message string) string {
	names := map[string]string{}

	for i := range s.machines {
		m := &s.machines[i]
		names[m.Name], names["Machine "+m.Name] = consent.HostOf(m), consent.HostOf(m)
	}

	return func(message string) string {
		oneLine := strings.Join(strings.Fields(message), " ")

		return machineName.ReplaceAllStringFunc(oneLine, func(word string) string { return cmp.Or(names[word], word) })
	}
}

func (s snapshot) withHostNames(lines progress) progress {
	rename := s.hostNamer()

	for i := range lines {
		lines[i].detail, lines[i].cause = rename(lines[i].detail), rename(lines[i].cause)
	}

	return lines
}

// withoutNodeNames removes the names of Machines and Nodes from a message.
func (s snapshot) withoutNodeNames(message string) string {
	return machineName.ReplaceAllStringFunc(message, func(word string) string {
		name := strings.TrimPrefix(word, "Machine ")
		if slices.ContainsFunc(s.machines, func(m clusterv1.Machine) bool { return m.Name == name || m.Status.NodeRef.Name == name }) {
			return ""
		}

		return word
	})
}
