// SPDX-License-Identifier: Apache-2.0

package compat_test

import (
	"os/exec"
	"regexp"
	"slices"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/tools"
)

var helpFlag = regexp.MustCompile(`(?m)^\s+--([a-z0-9-]+)`)

// The etcd flags that users may set are compared with those of the etcd 3.6 binary.
func TestIchorsListOfEtcdFlagsMatchesTheEtcdBinary(t *testing.T) {
	t.Parallel()

	etcd, err := tools.Path(t.Context(), tools.Etcd)
	check.NoError(t, err)

	help, err := exec.CommandContext(t.Context(), etcd, "--help").CombinedOutput()
	check.NoError(t, err, help)

	var flags []string
	for _, match := range helpFlag.FindAllStringSubmatch(string(help), -1) {
		flags = append(flags, match[1])
	}

	if len(flags) < 100 {
		t.Fatalf("etcd tells of %d flags:\n%s", len(flags), help)
	}

	known := rules.EtcdFlags()

	for _, flag := range flags {
		if !slices.Contains(known, flag) {
			t.Errorf("--%s is a flag of etcd, and not known here", flag)
		}
	}

	for _, flag := range known {
		if slices.Contains(flags, flag) {
			continue
		}

		// etcd's help omits some flags, so pass the flag to the binary, which reports unknown ones.
		out, _ := exec.CommandContext(t.Context(), etcd, "--"+flag+"=%", "--version").CombinedOutput()
		if regexp.MustCompile(`flag provided but not defined: -` + regexp.QuoteMeta(flag) + `\b`).Match(out) {
			t.Errorf("--%s is known here, and no flag of etcd", flag)
		}
	}
}

// Each etcd flag gets the invalid value "%". Whenever the etcd binary's flag parser rejects it, Ichor's validation must
// reject it too, or a patch could keep etcd from starting.
func TestEtcdFlagValueChecksMatchTheBinary(t *testing.T) {
	t.Parallel()

	etcd, err := tools.Path(t.Context(), tools.Etcd)
	check.NoError(t, err)

	for flag, refuses := range rules.EtcdRefuses("%") {
		out, _ := exec.CommandContext(t.Context(), etcd, "--"+flag+"=%", "--version").CombinedOutput()

		// Validation that happens after flag parsing is not covered.
		if regexp.MustCompile(`invalid (boolean )?value "%" for flag -`+regexp.QuoteMeta(flag)+`:`).Match(out) && !refuses {
			t.Errorf("--%s: etcd refuses a value that passes here:\n%.200s", flag, out)
		}
	}
}

// An invalid --cors value keeps etcd from starting, so Ichor must reject exactly the values that the binary does. The
// first four values are valid, and the other seven are not.
func TestIchorRejectsTheSameCORSOriginsAsTheEtcdBinary(t *testing.T) {
	t.Parallel()

	etcd, err := tools.Path(t.Context(), tools.Etcd)
	check.NoError(t, err)

	refused := 0

	for _, origins := range []string{
		"*", "https://ui.example.com:443", "http://10.0.0.1:8080,https://[2001:db8::1]:443", "unix:///run/ui.sock",
		"", "%", "ui.example.com:443", "https://ui.example.com", "https://ui.example.com:443/", "*,https://ui.example.com:443", "ftp://ui.example.com:21",
	} {
		out, _ := exec.CommandContext(t.Context(), etcd, "--cors="+origins, "--version").CombinedOutput()
		refuses := regexp.MustCompile(`invalid value "[^"]*" for flag -cors:`).Match(out)

		if refuses != rules.EtcdRefuses(origins)["cors"] {
			t.Errorf("%q: etcd refuses it: %t:\n%.200s", origins, refuses, out)
		}

		if refuses {
			refused++
		}
	}

	check.Equal(t, 7, refused)
}

func TestIchorsListsOfKubernetesFlagsMatchTheComponentBinaries(t *testing.T) {
	t.Parallel()

	apiServer, controllerManager := rules.KubernetesFlags()

	for name, known := range map[string][]string{tools.KubeAPIServer: apiServer, tools.KubeControllerManager: controllerManager} {
		t.Run(name, func(t *testing.T) {
			program, err := tools.Path(t.Context(), name)
			check.NoError(t, err)

			help, err := exec.CommandContext(t.Context(), program, "--help").CombinedOutput()
			check.NoError(t, err, name, help)

			var flags []string
			for _, match := range regexp.MustCompile(`(?m)^ +(?:-[a-z], )?--([a-z0-9-]+)`).FindAllStringSubmatch(string(help), -1) {
				flags = append(flags, match[1])
			}

			slices.Sort(flags)

			check.EqualIn(t, name, slices.Compact(flags), known)
		})
	}
}
