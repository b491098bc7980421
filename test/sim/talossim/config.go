// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/validation"
	"github.com/siderolabs/talos/pkg/machinery/nethelpers"

	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/tools"
)

// nodeConfig is a machine configuration that the node accepted.
type nodeConfig struct {
	config.Provider

	raw []byte
}

func (c *nodeConfig) controlPlane() bool { return c.Machine().Type().IsControlPlane() }

func (c *nodeConfig) etcdCA() *x509.PEMEncodedCertificateAndKey {
	if c.Cluster() == nil || c.Cluster().Etcd() == nil {
		return nil
	}
	return c.Cluster().Etcd().CA()
}

// hostname returns the configured hostname, or else the platform's. On bare metal there is none, and Talos derives one
// from the machine's identity if configured to.
func (c *nodeConfig) hostname(n *Node) string {
	if fault := n.Faults().Hostname; fault != "" {
		return fault
	}
	host := c.NetworkHostnameConfig()
	if host != nil && host.Hostname() != "" {
		return host.Hostname()
	}
	if host != nil && n.options.Metal && host.AutoHostname() == nethelpers.AutoHostnameKindStable {
		id := strings.ReplaceAll(n.uuid, "-", "")
		return "talos-" + id[:3] + "-" + id[3:6]
	}
	return n.options.Name
}

// nodename returns the name of the Kubernetes Node.
func (c *nodeConfig) nodename(n *Node) string {
	name := strings.ToLower(c.hostname(n))
	if node := c.K8sNodeConfig(); node != nil && node.RegisterWithFQDN() {
		return name
	}
	short, _, _ := strings.Cut(name, ".")
	return short
}

func (c *nodeConfig) installImage() string {
	if unattended := c.UnattendedInstallConfig(); unattended != nil {
		return unattended.InstallerImage()
	}
	if install := c.Machine().Install(); install != nil {
		return install.Image()
	}
	return ""
}

// runtimeMode selects the platform's validation rules.
type runtimeMode bool

const (
	metal runtimeMode = true
	cloud runtimeMode = false
)

func (m runtimeMode) String() string {
	if m == metal {
		return "metal"
	}
	return "cloud"
}

func (m runtimeMode) RequiresInstall() bool { return m == metal }
func (runtimeMode) InContainer() bool       { return false }

// load checks a config as a node of that version does: strict decoding, validation and Kubernetes version support.
// Older versions use their own machinery.
func (w *World) load(ctx context.Context, image osImage, onMetal bool, raw []byte) (*nodeConfig, []string, error) {
	loaded, warnings, err := validate(ctx, image, onMetal, raw)
	if err != nil {
		return nil, warnings, err
	}
	return loaded, warnings, checkKubernetes(image.version, loaded)
}

// validate runs those checks of load that Talos also runs in the installer and on a stored config. They include the
// Kubernetes version check only from Talos 1.14 on.
func validate(ctx context.Context, image osImage, onMetal bool, raw []byte) (*nodeConfig, []string, error) {
	var warnings []string
	var err error
	mode := runtimeMode(onMetal)
	// make test turns the old validators off, so that it need not build them.
	older := image.version.Contract().Less(version.Newest()) && os.Getenv("ICHOR_TEST_OLD_VALIDATORS") != "false"
	if older {
		if warnings, err = validateWithOlderMachinery(ctx, image.version, mode, raw); err != nil {
			return nil, warnings, err
		}
	}
	provider, err := configloader.NewFromBytes(raw)
	if err != nil {
		return nil, nil, fmt.Errorf("failed to parse config: %w", err)
	}
	if provider.RawV1Alpha1() == nil {
		return nil, nil, errors.New("the applied machine configuration doesn't contain v1alpha1 config")
	}
	if !older {
		// Validate in local mode, which skips the checks that would inspect the test host as if it were the node.
		if warnings, err = provider.ValidateAsClient(mode, validation.WithLocal()); err != nil {
			return nil, warnings, fmt.Errorf("configuration validation failed: %w", err)
		}
	}
	if err := validateForRelease(image.version, provider); err != nil {
		return nil, warnings, fmt.Errorf("configuration validation failed: %w", err)
	}
	loaded := &nodeConfig{Provider: provider, raw: bytes.Clone(raw)}
	if !image.version.Contract().AtLeast(14) {
		return loaded, warnings, nil
	}
	return loaded, warnings, checkKubernetes(image.version, loaded)
}

func checkKubernetes(talos version.Talos, c *nodeConfig) error {
	tag := c.kubernetesVersion()
	if tag == "" {
		return nil
	}
	kubernetes, err := version.ParseKubernetes(tag)
	if err != nil {
		return fmt.Errorf("kubelet image: %w", err)
	}
	return version.CheckKubernetes(talos, kubernetes)
}

// kubernetesVersion returns the kubelet image's tag without a flavor suffix.
func (c *nodeConfig) kubernetesVersion() string {
	kubelet := c.K8sKubeletConfig()
	if kubelet == nil {
		return ""
	}
	name, _, _ := strings.Cut(kubelet.Image(), "@")
	tag := name[strings.LastIndex(name, ":")+1:]
	return strings.TrimSuffix(strings.TrimSuffix(tag, "-fat"), "-slim")
}

// validateWithOlderMachinery validates a config with the machinery of an older Talos.
func validateWithOlderMachinery(ctx context.Context, talos version.Talos, mode runtimeMode, raw []byte) ([]string, error) {
	name := tools.Validator(talos.Contract())
	builder, err := tools.NewBuilder(io.Discard)
	if err != nil {
		return nil, err
	}
	path, err := builder.Path(ctx, name)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, path, "-mode", mode.String())
	cmd.Stdin = bytes.NewReader(raw)
	output, err := cmd.Output()
	var verdict struct {
		OK       bool     `json:"ok"`
		Error    string   `json:"error"`
		Warnings []string `json:"warnings"`
	}
	if jsonErr := json.Unmarshal(output, &verdict); jsonErr != nil {
		return nil, fmt.Errorf("%s: %w", name, errors.Join(err, jsonErr))
	}
	if !verdict.OK {
		return verdict.Warnings, errors.New(verdict.Error)
	}
	return verdict.Warnings, nil
}

type storedConfig struct {
	raw    []byte
	parsed config.Provider
}

// parseStored parses the config on disk, which was validated before it was stored.
func (b *boot) parseStored(raw []byte) (config.Provider, error) {
	if raw == nil {
		return nil, errNoConfig
	}
	if last := b.stored.Load(); last != nil && bytes.Equal(last.raw, raw) {
		return last.parsed, nil
	}

	parsed, err := configloader.NewFromBytes(raw)
	if err == nil {
		b.stored.Store(&storedConfig{raw, parsed})
	}

	return parsed, err
}
