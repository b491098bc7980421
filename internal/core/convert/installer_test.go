// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
)

var (
	schematicID   = strings.Repeat("0f", 32)
	talosSettings = regexp.MustCompile(`set spec.talos of the TalosClusterConfig to (\{.*\});`)
)

func installPatch(image string) string {
	return "machine: {install: {image: " + strconv.Quote(image) + "}}"
}

// settingsOf returns the spec.talos that convert suggests in its notes, or "".
func settingsOf(result *convert.Result) string {
	for _, note := range result.Notes {
		if match := talosSettings.FindStringSubmatch(note.Message); match != nil {
			return match[1]
		}
	}

	return ""
}

func imageOf(g Gomega, settings string) string {
	var spec bootstrapv1.TalosSpec
	g.Expect(json.Unmarshal([]byte(settings), &spec)).To(Succeed())

	image, _ := machineconfig.Talos{Version: spec.Version, SchematicID: spec.SchematicID, Installer: spec.Installer}.InstallerImage() // empty without a version

	return image
}

// A known installer image is removed from the patch and becomes Talos settings, which want gives as JSON. If want is
// empty, settings cannot express the image, so it stays in the patch with a note.
func TestKnownInstallerImagesConvertToVersionSchematicAndPlatform(t *testing.T) {
	t.Parallel()

	for image, want := range map[string]string{
		"ghcr.io/siderolabs/installer:v1.13.2":                       `{"version":"v1.13.2","installer":{"platform":"metal"}}`,
		"ghcr.io/siderolabs/installer:v1.9.5":                        `{"installer":{"platform":"metal"}}`,
		"factory.talos.dev/installer/" + schematicID + ":v1.12.6":    `{"version":"v1.12.6","schematicID":"` + schematicID + `","installer":{"platform":"metal"}}`,
		"ghcr.io/siderolabs/installer:latest":                        "",
		"ghcr.io/siderolabs/installer:v1.13.2-4-gabcdef-dirty":       "",
		"ghcr.io/siderolabs/installer:v1.13.2@sha256:" + schematicID: "",
		"ghcr.io/example/installer:v1.13.2":                          "",
	} {
		t.Run(image, func(t *testing.T) {
			g := NewWithT(t)
			got := mustConvert(t, installPatch(image))
			g.Expect(settingsOf(got)).To(Equal(want), image)
			g.Expect(got.Empty()).To(Equal(want != ""), image)

			if want == "" {
				g.Expect(got.Notes).To(ConsistOf(withMessage(`^a\.yaml:1: .*/machine/install/image: .*stays in the patch`)))
			}
		})
	}
}

// Every installer image that Ichor derives from settings converts back to settings that yield the same image.
func TestDerivedInstallerImagesSurviveARoundTrip(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	random := rand.New(rand.NewPCG(1, 0)) //nolint:gosec // reproducible input
	oneOf := func(values ...string) string { return values[random.IntN(len(values))] }

	for range 100 {
		image, err := machineconfig.Talos{
			Version:     fmt.Sprintf("v1.%d.%d%s", 12+random.IntN(3), 1+random.IntN(12), oneOf("", "", "-rc.1")),
			SchematicID: fmt.Sprintf("%064x", random.Uint64()),
			Installer: bootstrapv1.InstallerSpec{
				Registry:   oneOf("", "factory.example.com", "192.0.2.1:5000/mirror/installer"),
				Platform:   oneOf("metal", "nocloud", "digital-ocean"),
				SecureBoot: bootstrapv1.EnabledState(oneOf("", string(bootstrapv1.Enabled))),
			},
		}.InstallerImage()
		g.Expect(err).NotTo(HaveOccurred())

		got := mustConvert(t, oneOf(installPatch(image), head("UnattendedInstallConfig", "installer: {image: '"+image+"'}")))
		g.Expect(got.Empty()).To(BeTrue(), image)
		g.Expect(imageOf(g, settingsOf(got))).To(Equal(image))
	}
}

// FuzzInstallerImage checks that an image either stays in the patch or becomes settings with its version and schematic.
func FuzzInstallerImage(f *testing.F) {
	f.Add("ghcr.io/siderolabs/installer:v1.13.2")
	f.Add("factory.talos.dev/aws-installer-secureboot/" + schematicID + ":v1.14.0-rc.1")
	f.Add("registry.example.com/installer:v1")

	f.Fuzz(func(t *testing.T, image string) {
		got, err := convert.Convert(documents(installPatch(image)), options())
		if err != nil {
			return
		}

		g := NewWithT(t)
		settings := settingsOf(got)
		g.Expect(got.Empty()).To(Equal(settings != ""))

		if settings == "" || strings.HasPrefix(image, "ghcr.io/siderolabs/installer:") {
			return
		}

		if derived := imageOf(g, settings); derived != "" {
			g.Expect(derived).To(HaveSuffix(image[strings.LastIndex(image, "/"):]))
		}
	})
}
