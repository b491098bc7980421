// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// secretValue matches a secret of a generated config, after its key or dash: one line, or a PEM block.
var secretValue = regexp.MustCompile(`(?m)^( *(?:token:|crt:|cert:|key:|id:|secret:|\w+Secret:|clusterID:|privateKey:|-) )(\|\n(?s:.*?)-----END.*|[\w+/=.]{23,})$`)

var placeholders = []string{"${SECRET}", "$SECRET", "<redacted>", "REDACTED", "'********'", "'{{ .secret }}'", "op://vault/talos/secret", "LS0tLS1CRUdJTi..."}

// replaceSecrets replaces each secret for which the function returns a value.
func replaceSecrets(config string, replacement func() string) string {
	return secretValue.ReplaceAllStringFunc(config, func(line string) string {
		if value := replacement(); value != "" {
			return secretValue.FindStringSubmatch(line)[1] + value
		}

		return line
	})
}

// If a machine config has placeholders instead of secrets, convert yields the same patch as with the real secrets, but
// no secrets bundle.
func TestPlaceholdersForSecretsDoNotChangeTheConvertedPatch(t *testing.T) {
	t.Parallel()

	for seed := range uint64(48) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := NewWithT(t)
			random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // reproducible input

			contract := version.Supported()[random.IntN(len(version.Supported()))]
			config := completeConfig(t, contract, []machine.Type{machine.TypeControlPlane, machine.TypeWorker}[seed%2], "/dev/sda")

			// One secret is always replaced with a placeholder, plus none, half or all of the others.
			certain := random.IntN(len(secretValue.FindAllString(config, -1)))
			share := random.IntN(3)
			index := -1

			got := mustConvert(t, replaceSecrets(config, func() string {
				if index++; index != certain && random.IntN(2) >= share {
					return ""
				}

				return placeholders[random.IntN(len(placeholders))]
			}))

			want := mustConvert(t, config)
			g.Expect(want.Notes).NotTo(ContainElement(withMessage("placeholder")))
			g.Expect(got.Notes).To(ContainElement(withMessage("is a placeholder")))
			g.Expect(got.Patch).To(BeComparableTo(want.Patch))
			g.Expect(got.Whole.Bundle).To(BeNil())
			g.Expect(got.Secret).To(BeNil())
			g.Expect(got.Warnings).To(BeEmpty())
		})
	}
}

// FuzzPlaceholder checks that no text in place of the secrets changes the patch, reaches a message, or yields a secrets bundle.
func FuzzPlaceholder(f *testing.F) {
	var configs []string

	for i, contract := range version.Supported() {
		configs = append(configs, completeConfig(f, contract, machine.TypeControlPlane, "/dev/sda"))
		f.Add(uint(i), placeholders[i])
	}

	f.Fuzz(func(t *testing.T, choice uint, text string) {
		g := NewWithT(t)
		config := configs[choice%uint(len(configs))]

		got, err := convert.Convert(documents(replaceSecrets(config, func() string { return strconv.Quote(planted + text) })), options())
		if err != nil {
			g.Expect(strings.Contains(err.Error(), planted)).To(BeFalse(), err.Error())

			return
		}

		g.Expect(fmt.Sprint(got.Notes, got.Warnings)).NotTo(ContainSubstring(planted))
		g.Expect(got.Patch).To(BeComparableTo(mustConvert(t, config).Patch))
		g.Expect(got.Whole.Bundle).To(BeNil())
	})
}

// A user may blank the private keys before sharing a config. Convert must accept a complete config in which every
// "key:" is empty, and note that the keys are placeholders.
func TestEmptyPrivateKeysAreReportedAsPlaceholders(t *testing.T) {
	config := completeConfig(t, version.Supported()[0], machine.TypeControlPlane, "/dev/sda")

	got := mustConvert(t, regexp.MustCompile(`(?m)^( +key:) .*$`).ReplaceAllString(config, `$1 ""`))
	NewWithT(t).Expect(got.Notes).To(ContainElement(withMessage("is a placeholder")))
}
