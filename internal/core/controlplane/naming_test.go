// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// .random is x7k2p. A name longer than 63 characters is cut to 58, and .random is appended.
func TestMachineNameFollowsTheTemplate(t *testing.T) {
	t.Parallel()

	long := strings.Repeat("l", 60)
	cases := map[string]struct {
		template, cluster, controlPlane string
		want                            string
	}{
		"no template: the control plane's name and .random": {cluster: "demo", controlPlane: "demo-cp", want: "demo-cp-x7k2p"},
		"variables":              {template: "{{ .cluster.name }}-{{.random}}", cluster: "demo", controlPlane: "cp", want: "demo-x7k2p"},
		"functions and if":       {template: `{{ if eq .cluster.name "demo" }}d{{ else }}{{ .cluster.name }}{{ end }}-{{ printf "%s" .random }}`, cluster: "demo", controlPlane: "cp", want: "d-x7k2p"},
		"slices and formats":     {template: `{{ slice .cluster.name 0 1 }}-{{ .random | printf "%-2s%s" "n-" }}{{ if not (eq (len .random) 5) }}x{{ end }}`, cluster: "demo", controlPlane: "cp", want: "d-n-x7k2p"},
		"too long":               {cluster: "demo", controlPlane: long, want: strings.Repeat("l", 58) + "x7k2p"},
		"too long, random first": {template: "{{ .random }}-{{ .cluster.name }}", cluster: long, controlPlane: "cp", want: "x7k2p-" + strings.Repeat("l", 52) + "x7k2p"},
		"exactly 63 characters":  {template: "{{ .cluster.name }}-{{ .random }}", cluster: long[:57], controlPlane: "cp", want: long[:57] + "-x7k2p"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			got, err := controlplane.MachineName(tc.template, controlplane.Naming{Cluster: tc.cluster, ControlPlane: tc.controlPlane, Random: "x7k2p"})
			check.NoError(t, err, name)
			check.EqualIn(t, name, tc.want, got)
			check.NoError(t, controlplane.CheckNaming(tc.template), name)
		})
	}
}

// A template must yield a valid, random name, and must not be able to exhaust time or memory. The check renders .random as aaaaa.
func TestInvalidNamingTemplateIsRejected(t *testing.T) {
	t.Parallel()

	cases := map[string]struct{ template, wantError string }{
		"not a template":                 {"{{ .random", "unclosed action"},
		"nothing random":                 {"{{ .cluster.name }}", "must contain {{ .random }}"},
		"random in a dead branch":        {`cp{{ if false }}{{ .random }}{{ end }}`, "must contain {{ .random }}"},
		"another provider's name":        {"{{ .kubeadmControlPlane.name }}-{{ .random }}", "the variables are .cluster.name, .talosControlPlane.name and .random"},
		"an unknown function":            {"{{ lower .random }}", `function "lower" not defined`},
		"upper case":                     {"CP-{{ .random }}", `it generates the invalid name "CP-aaaaa"`},
		"a dash at the end":              {"cp-{{ .random }}-", `it generates the invalid name "cp-aaaaa-"`},
		"a loop":                         {"{{ range 1000000000000 }}{{ end }}{{ .random }}", "is not allowed"},
		"a loop in an if":                {"{{ if true }}x{{ else }}{{ range 9 }}{{ end }}{{ end }}{{ .random }}", "is not allowed"},
		"very wide format":               {`{{ printf "%999999d" 1 }}{{ .random }}`, "each at most 99 wide"},
		"width from a value":             {`{{ printf "%*d" 999999 1 }}{{ .random }}`, "each at most 99 wide"},
		"a precision":                    {`{{ printf "%.999999d" 1 }}{{ .random }}`, "each at most 99 wide"},
		"a value many times":             {`{{ .random | printf "%[1]s%[1]s" | printf "%[1]s%[1]s" }}` + "{{ .random }}", "each at most 99 wide"},
		"quotes of quotes":               {`{{ .random | printf "%#v" | printf "%#v" }}{{ .random }}`, "each at most 99 wide"},
		"computed format":                {`{{ printf (print "%9999" "99d") 1 }}{{ .random }}`, "each at most 99 wide"},
		"a format in a pipe":             {`{{ "%999999d" | printf }}{{ .random }}`, "each at most 99 wide"},
		"a format in a condition":        {`{{ if (printf "%999999d" 1) }}x{{ end }}{{ .random }}`, "each at most 99 wide"},
		"a format in an else if":         {`{{ if false }}{{ else if printf "%999999d" 1 }}x{{ end }}{{ .random }}`, "each at most 99 wide"},
		"a format in a chain":            {`{{ (print (printf "%999999d" 1)).x }}{{ .random }}`, "each at most 99 wide"},
		"string that doubles":            {`{{ "\\" | js | js | js }}{{ .random }}`, "the function js is not allowed"},
		"a function by its name":         {`{{ call html }}{{ .random }}`, "the function call is not allowed"},
		"a variable":                     {`{{ $x := "x" }}{{ $x }}{{ .random }}`, "custom variables"},
		"a variable that changes":        {`{{ if $x := "x" }}{{ $x = print $x $x }}{{ end }}{{ .random }}`, "custom variables"},
		"a variable that grows to 32 GB": {`{{$x:=printf "%999999d" 1}}` + strings.Repeat(`{{$x = print $x $x $x $x $x $x $x $x}}`, 5) + "{{.random}}", "custom variables"},
		"a with":                         {`{{ with $x := "x" }}{{ $x }}{{ end }}{{ .random }}`, "is not allowed"},
		"11 times 99 characters":         {strings.Repeat(`{{ printf "%99s" "x" }}`, 11) + "{{ .random }}", "the name has more than 1024 characters"},
		"template that calls itself":     {`{{ define "x" }}{{ template "x" }}{{ end }}{{ template "x" }}{{ .random }}`, "not allowed"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			check.ErrorContains(t, controlplane.CheckNaming(tc.template), tc.wantError)
		})
	}
}
