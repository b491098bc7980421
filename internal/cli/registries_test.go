// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/crypto/x509"
	sigsyaml "sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// registryTrial is an entry of testdata/registries/sample.yaml, which describes the fields.
type registryTrial struct {
	Image      string          `json:"image"`
	Registries json.RawMessage `json:"registries"`
	Documents  json.RawMessage `json:"documents"`
	Talos      string          `json:"talos"`
	Pod        string          `json:"pod"`
	Unseen     string          `json:"unseen"`
	Finding    string          `json:"finding"`
	Rejected   bool            `json:"rejected"`
}

func (r registryTrial) manifest() string {
	const object = "\n---\n{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: %s, metadata: {name: lab}, spec: {clusterName: lab, %s: %s}}"

	if r.Registries != nil {
		return fmt.Sprintf(object, "TalosClusterConfig", "registries", r.Registries)
	}

	return fmt.Sprintf(object, "TalosConfigPatch", "layer: Cluster, documents", r.Documents)
}

// certificates fills in the placeholders of a manifest, with or without their quotes.
func certificates(t *testing.T) *strings.Replacer {
	t.Helper()

	var pairs []string

	for _, name := range []string{"CA", "OTHER", "CLIENT"} {
		ca, err := x509.NewSelfSignedCertificateAuthority(x509.ECDSA(true))
		check.NoError(t, err)

		for suffix, value := range map[string]string{"_PEM": string(ca.CrtPEM), "_KEY": string(ca.KeyPEM), "_BASE64": base64.StdEncoding.EncodeToString(ca.CrtPEM)} {
			pairs = append(pairs, strconv.Quote(name+suffix), strconv.Quote(value), name+suffix, strconv.Quote(value))
		}
	}

	return strings.NewReplacer(pairs...)
}

// Each trial in the sample records whether Talos and a pod could pull from a registry on a real node with the given
// settings. The validate command must report a finding for every failed pull, unless the settings cannot show the cause
// (Unseen), and must never reject settings that worked.
func TestValidateAgreesWithThePullsOfARealNode(t *testing.T) {
	t.Parallel()

	var sample []registryTrial

	check.NoError(t, sigsyaml.UnmarshalStrict([]byte(textOf(t, "testdata/registries/sample.yaml")), &sample))
	NewWithT(t).Expect(sample).NotTo(BeEmpty())

	cluster := textOf(t, "testdata/registries/cluster.yaml")
	fill := certificates(t)

	for i, trial := range sample {
		t.Run(strconv.Itoa(i+1), func(t *testing.T) {
			t.Parallel()

			g := NewWithT(t)
			code, stdout, stderr := runWithInput(fill.Replace(cluster+trial.manifest()), "validate", "-f", "-")
			output := stderr + stdout

			if fails := trial.Talos != "ok" || trial.Pod != "ok"; fails && trial.Unseen == "" {
				g.Expect(trial.Finding).NotTo(BeEmpty(), "the settings show why the pull fails")
			} else {
				g.Expect(code).To(BeZero(), output)
			}

			g.Expect(code != 0).To(Equal(trial.Rejected), output)

			if trial.Finding == "" {
				g.Expect(output).NotTo(ContainSubstring("[rule:"))
			} else {
				g.Expect(output).To(ContainSubstring(trial.Finding))
			}
		})
	}
}
