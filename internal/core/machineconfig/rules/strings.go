// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/hardware"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime/extensions"
	"github.com/siderolabs/talos/pkg/machinery/config/types/security"
)

var (
	errPEM      = withRule(IneffectiveValue, errors.New("has no certificate: write it in PEM, with its BEGIN and END lines"))
	errDevice   = withRule(IneffectiveValue, errors.New("is not a device path: use an absolute path, such as /dev/watchdog0"))
	errClock    = errors.New("is not a clock device: use an absolute path, such as /dev/ptp0")
	errVariable = withRule(IneffectiveValue, errors.New("is not a valid environment variable: write it as NAME=value"))
	errMount    = errors.New("is not an absolute path: start it with /, such as /usr/local/etc/nut/upsmon.conf")
)

// textValues validates formatted strings that Talos passes on unchecked.
func (s *valueChecker) textValues(document config.Document) {
	switch typed := document.(type) {
	case *security.TrustedRootsConfigV1Alpha1:
		if typed.Certificates != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(typed.Certificates)) {
			s.add("/certificates", errPEM)
		}
	case *security.ImageVerificationConfigV1Alpha1:
		for i, rule := range typed.ConfigRules {
			s.verification(fmt.Sprintf("/rules/%d", i), rule)
		}
	case *extensions.ServiceConfigV1Alpha1:
		s.extension(typed)
	case *hardware.PCIDriverRebindConfigV1Alpha1:
		if typed.MetaName != "" && !pciAddress.MatchString(typed.MetaName) {
			s.add("/name", withRule(IneffectiveValue, errors.New("is not a PCI address: write it as lspci -D prints it, such as 0000:04:00.0")))
		}
	case *runtime.WatchdogTimerV1Alpha1:
		if typed.WatchdogDevice != "" && !isDevice(typed.WatchdogDevice) {
			s.add("/device", errDevice)
		}
	case *k8s.KubeFlannelCNIConfigV1Alpha1:
		s.flannel(typed.FlannelBackendType)
	case *network.TimeSyncConfigV1Alpha1:
		s.each("/ptp/devices", orEmpty(typed.TimePTP).Devices, isDevice, errClock)
	}
}

func (s *valueChecker) extension(service *extensions.ServiceConfigV1Alpha1) {
	for i, file := range service.ServiceConfigFiles {
		if file.ConfigFileMountPath != "" && !path.IsAbs(file.ConfigFileMountPath) {
			s.add(fmt.Sprintf("/configFiles/%d/mountPath", i), errMount)
		}
	}

	s.each("/environment", service.ServiceEnvironment, assignment.MatchString, errVariable)
}

// flannelBackends lists Flannel's backends, the default first.
var flannelBackends = []string{"vxlan", "host-gw", "wireguard", "ipip", "ipsec", "udp", "alloc", "extension", "ali-vpc", "tencent-vpc"}

func (s *valueChecker) flannel(backend string) {
	if backend != "" && !slices.Contains(flannelBackends, backend) {
		s.add("/backendType", fmt.Errorf("is %q, which Flannel does not support, so pods would have no network: vxlan is usual, others are %s",
			backend, strings.Join(flannelBackends[1:], ", ")))
	}
}

func isDevice(name string) bool { return strings.HasPrefix(path.Clean(name), "/dev/") }

var (
	pciAddress = regexp.MustCompile(`^[0-9a-fA-F]{4}:[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7]$`)
	assignment = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*=`)
)

func (s *valueChecker) verification(pointer string, rule security.ImageVerificationRuleV1Alpha1) {
	if keyless := rule.RuleKeylessVerifier; keyless != nil {
		if _, err := regexp.Compile(keyless.KeylessSubjectRegex); err != nil {
			s.add(pointer+"/keyless/subjectRegex", fmt.Errorf("is not a valid regular expression, so no image would be accepted: %w", err))
		}
	}

	if key := rule.RulePublicKeyVerifier; key != nil && key.ConfigCertificate != "" {
		if block, _ := pem.Decode([]byte(key.ConfigCertificate)); block == nil {
			s.add(pointer+"/publicKey/certificate", withRule(InvalidValue, errPEM))
		}
	}
}
