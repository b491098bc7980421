// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// planted is the value of the samples' secrets.
const planted = "hunter2"

// sample is one of the real-world patches in internal/core/convert/testdata/patches; see its README.md.
type sample struct {
	file                  string
	about                 string
	contract, machineType string
	want                  []string
}

func readSample(t *testing.T, file string) sample {
	t.Helper()

	data, err := os.ReadFile(file)
	check.NoError(t, err)

	s := sample{file: file}

	for line := range strings.Lines(strings.TrimPrefix(string(data), "\xef\xbb\xbf")) {
		text, comment := strings.CutPrefix(strings.TrimSpace(line), "#")
		if !comment {
			break
		}

		key, value, _ := strings.Cut(strings.TrimSpace(text), ": ")

		switch value = strings.TrimSpace(value); key {
		case "contract":
			s.contract = value
		case "machine-type":
			s.machineType = value
		case "want":
			s.want = append(s.want, value)
		default:
			if s.about == "" {
				s.about = text
			}
		}
	}

	if s.about == "" {
		t.Error("the first line must say what the file is for")
	}

	_, err = version.ParseContract(s.contract)
	check.NoError(t, err)

	return s
}

func (s sample) convert(secrets string) (code int, out, told string) {
	args := []string{"convert", "-f", s.file, "--contract", s.contract, "--secrets-file", secrets, "--name", "sample"}
	if s.machineType != "" {
		args = append(args, "--machine-type", s.machineType)
	}

	return runCLI(args...)
}

// Talos patches of the kinds that users write are sorted into three folders, each with its own check. Those in "good"
// must convert, render and validate, those in "warned" must convert with a warning, and those in "wrong" must be
// rejected with a helpful error.
func TestRealWorldPatchesConvertOrAreRejectedHelpfully(t *testing.T) {
	t.Parallel()

	for sort, verify := range map[string]func(*testing.T, sample){"good": checkGood, "warned": checkWarned, "wrong": checkWrong} {
		files, err := filepath.Glob(filepath.Join("..", "core", "convert", "testdata", "patches", sort, "*.yaml"))
		check.NoError(t, err)

		if len(files) == 0 {
			t.Errorf("there are no files in %s", sort)
		}

		for _, file := range files {
			t.Run(sort+"/"+strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
				t.Parallel()
				verify(t, readSample(t, file))
			})
		}
	}
}

func checkGood(t *testing.T, s sample) {
	t.Helper()

	if len(s.want) > 0 {
		t.Error("want is for what is wrong")
	}

	secrets := filepath.Join(t.TempDir(), "secret.yaml")

	code, out, told := s.convert(secrets)
	if code != ExitFine {
		t.Fatalf("got exit status %d:\n%s", code, told)
	}

	if strings.Contains(out+told, planted) {
		t.Errorf("a secret is shown:\n%s%s", told, out)
	}

	secret, err := os.ReadFile(secrets)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}

	if code, out, told := runWithInput(s.cluster(t, out, string(secret)), "validate", "-f", "-"); code != ExitFine {
		t.Errorf("validate: got exit status %d:\n%s%s", code, told, out)
	}
}

// cluster returns the manifests of a cluster with one machine of the sample's type, the converted patch and its Secret.
func (s sample) cluster(t *testing.T, converted, secret string) string {
	t.Helper()

	var patch bootstrapv1.TalosConfigPatch
	check.NoError(t, yaml.UnmarshalStrict([]byte(converted), &patch))

	patch.Spec.ClusterName = "sample"

	contract, err := version.ParseContract(s.contract)
	check.NoError(t, err)

	kubernetes, err := version.NewestKubernetes(contract.Talos())
	check.NoError(t, err)

	if pinned, ok := machineconfig.ParsePatch(&patch).Kubernetes(); ok {
		kubernetes = pinned
	}

	labels := "{}"
	install := ""
	if s.machineType == "controlplane" {
		labels = `{cluster.x-k8s.io/control-plane: ""}`
	}

	if strings.Contains(converted, "unattendedInstallConfig:") {
		install = fmt.Sprintf(", install: {disk: /dev/sda, image: 'registry.example.com/installer:%s'}", contract.Talos())
	}

	encoded, err := yamlsyntax.Marshal(patch)
	check.NoError(t, err)

	return fmt.Sprintf(`apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: sample}
spec: {controlPlaneEndpoint: {host: 192.0.2.10, port: 6443}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: machine-1, labels: %s}
spec:
  clusterName: sample
  version: %s
  bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: machine-1}}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: Metal3Machine, name: machine-1}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfig
metadata: {name: machine-1}
spec: {configContract: %s%s}
---
%s---
%s`, labels, kubernetes, s.contract, install, encoded, secret)
}

func checkWrong(t *testing.T, s sample) {
	t.Helper()

	secrets := filepath.Join(t.TempDir(), "secret.yaml")

	code, out, told := s.convert(secrets)
	if code != ExitFindings && code != ExitUsage {
		t.Errorf("got exit status %d", code)
	}

	check.EqualIn(t, "standard output", "", out)

	if _, err := os.Stat(secrets); !os.IsNotExist(err) {
		t.Error("a Secret is written")
	}

	checkMessages(t, s, told)
}

// checkWarned checks input that converts with a warning or a note.
func checkWarned(t *testing.T, s sample) {
	t.Helper()

	code, _, told := s.convert(filepath.Join(t.TempDir(), "secret.yaml"))
	check.EqualIn(t, "exit status", ExitFine, code)

	checkMessages(t, s, told)
}

func checkMessages(t *testing.T, s sample, told string) {
	t.Helper()

	if strings.Contains(told, planted) {
		t.Errorf("a secret is shown:\n%s", told)
	}

	if len(s.want) == 0 {
		t.Error("want is missing")
	}

	// Mask the file name, which describes the mistake and could match the expected message.
	told = strings.ReplaceAll(told, s.file, "F")

	for _, want := range s.want {
		check.Contains(t, told, want)
	}
}
