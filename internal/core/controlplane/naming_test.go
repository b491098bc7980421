// SPDX-License-Identifier: Apache-2.0

package controlplane_test

import (
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// A Machine's name is rendered from the naming template, here with .random set to x7k2p. A name longer than 63
// characters is cut to 58, and .random is appended to keep it unique. CheckNaming must accept each of these templates.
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
		"not a template":                 {template: "{{ .random", wantError: "unclosed action"},
		"nothing random":                 {template: "{{ .cluster.name }}", wantError: "must contain {{ .random }}"},
		"random in a dead branch":        {template: `cp{{ if false }}{{ .random }}{{ end }}`, wantError: "must contain {{ .random }}"},
		"another provider's name":        {template: "{{ .kubeadmControlPlane.name }}-{{ .random }}", wantError: "the variables are .cluster.name, .talosControlPlane.name and .random"},
		"an unknown function":            {template: "{{ lower .random }}", wantError: `function "lower" not defined`},
		"upper case":                     {"CP-{{ .random }}", `it generates the invalid name "CP-aaaaa"`},
		"a dash at the end":              {template: "cp-{{ .random }}-", wantError: `it generates the invalid name "cp-aaaaa-"`},
		"a loop":                         {"{{ range 1000000000000 }}{{ end }}{{ .random }}", "is not allowed"},
		"a loop in an if":                {template: "{{ if true }}x{{ else }}{{ range 9 }}{{ end }}{{ end }}{{ .random }}", wantError: "is not allowed"},
		"very wide format":               {template: `{{ printf "%999999d" 1 }}{{ .random }}`, wantError: "each at most 99 wide"},
		"width from a value":             {template: `{{ printf "%*d" 999999 1 }}{{ .random }}`, wantError: "each at most 99 wide"},
		"a precision":                    {`{{ printf "%.999999d" 1 }}{{ .random }}`, "each at most 99 wide"},
		"a value many times":             {template: `{{ .random | printf "%[1]s%[1]s" | printf "%[1]s%[1]s" }}` + "{{ .random }}", wantError: "each at most 99 wide"},
		"quotes of quotes":               {template: `{{ .random | printf "%#v" | printf "%#v" }}{{ .random }}`, wantError: "each at most 99 wide"},
		"computed format":                {template: `{{ printf (print "%9999" "99d") 1 }}{{ .random }}`, wantError: "each at most 99 wide"},
		"a format in a pipe":             {template: `{{ "%999999d" | printf }}{{ .random }}`, wantError: "each at most 99 wide"},
		"a format in a condition":        {template: `{{ if (printf "%999999d" 1) }}x{{ end }}{{ .random }}`, wantError: "each at most 99 wide"},
		"a format in an else if":         {template: `{{ if false }}{{ else if printf "%999999d" 1 }}x{{ end }}{{ .random }}`, wantError: "each at most 99 wide"},
		"a format in a chain":            {template: `{{ (print (printf "%999999d" 1)).x }}{{ .random }}`, wantError: "each at most 99 wide"},
		"string that doubles":            {template: `{{ "\\" | js | js | js }}{{ .random }}`, wantError: "the function js is not allowed"},
		"a function by its name":         {template: `{{ call html }}{{ .random }}`, wantError: "the function call is not allowed"},
		"a variable":                     {`{{ $x := "x" }}{{ $x }}{{ .random }}`, "custom variables"},
		"a variable that changes":        {template: `{{ if $x := "x" }}{{ $x = print $x $x }}{{ end }}{{ .random }}`, wantError: "custom variables"},
		"a variable that grows to 32 GB": {template: `{{$x:=printf "%999999d" 1}}` + strings.Repeat(`{{$x = print $x $x $x $x $x $x $x $x}}`, 5) + "{{.random}}", wantError: "custom variables"},
		"a with":                         {`{{ with $x := "x" }}{{ $x }}{{ end }}{{ .random }}`, "is not allowed"},
		"11 times 99 characters":         {template: strings.Repeat(`{{ printf "%99s" "x" }}`, 11) + "{{ .random }}", wantError: "the name has more than 1024 characters"},
		"template that calls itself":     {template: `{{ define "x" }}{{ template "x" }}{{ end }}{{ template "x" }}{{ .random }}`, wantError: "not allowed"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			check.ErrorContains(t, controlplane.CheckNaming(tc.template), tc.wantError)
		})
	}
}
