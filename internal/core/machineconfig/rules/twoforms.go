// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	xmaps "github.com/siderolabs/gen/maps"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/cri"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/modern"
)

// twoForms compares legacy settings with their modern equivalents. Talos rejects movedSettings in both forms. For the
// others, one form wins on the node regardless of layers, so a cluster-wide value could silently override a machine's.
type twoForms struct {
	findings []Finding
}

// conflict records different values for one setting at legacy and other. wins names the form that the node uses, and
// write the recommended form.
func (t *twoForms) conflict(legacy string, other address, wins, write string) {
	place := strings.TrimSpace(other.id.String() + " " + other.pointer)

	t.add(legacy, other, fmt.Errorf("conflicts with %s, and the node uses %s value regardless of layers: write it as %s, where the later layer wins",
		place, wins, write))
}

func (t *twoForms) add(legacy string, twin address, err error) {
	t.findings = append(t.findings, Finding{Document: legacyID, Field: legacy, Err: err, twin: twin})
}

const (
	winsDocument = "the document's"
	winsEither   = "either"
)

// combinedWith returns the legacy setting that Talos combines with the documents of a kind.
func combinedWith(kind string) modern.Setting {
	return lists.First(modern.Settings(), func(setting modern.Setting) bool { return setting.Combined && setting.Kind == kind })
}

// legacyItem returns the pointer of an item in the legacy list that Talos combines with the documents of a kind.
func legacyItem(kind string, index int) string {
	return fmt.Sprintf("%s/%d", combinedWith(kind).Pointer, index)
}

// entries compares a legacy map with that of document id. name normalizes the keys, which may be spelled differently.
func (t *twoForms) entries(legacy map[string]string, id merge.ID, current map[string]string, name func(string) string) {
	setting := combinedWith(id.Kind)

	spellings := xmaps.Map(current, func(key, _ string) (string, string) { return name(key), key })

	for _, key := range slices.Sorted(maps.Keys(legacy)) {
		if other, both := spellings[name(key)]; both && legacy[key] != current[other] {
			t.conflict(setting.Pointer+"/"+jsonpointer.Escape(key), address{id, setting.Field + "/" + jsonpointer.Escape(other)},
				winsDocument, setting.Write)
		}
	}
}

func asIs(key string) string { return key }

// inTwoForms finds settings that have different values in the legacy and modern forms.
func inTwoForms(documents []config.Document) []Finding {
	legacy, ok := merge.Find[*v1alpha1.Config](documents)
	if !ok || legacy.MachineConfig == nil {
		return nil
	}

	t := &twoForms{}

	for _, document := range documents {
		t.compare(legacy, document)
	}

	return t.findings
}

func (t *twoForms) compare(legacy *v1alpha1.Config, document config.Document) {
	machine := legacy.MachineConfig
	id := merge.IDOf(document)

	switch typed := document.(type) {
	case *runtime.SysctlConfigV1Alpha1:
		t.entries(machine.MachineSysctls, id, typed.Params, kernelParameter)
	case *runtime.SysfsConfigV1Alpha1:
		t.entries(machine.MachineSysfs, id, typed.Params, kernelParameter)
	case *runtime.EnvironmentV1Alpha1:
		t.entries(machine.MachineEnv, id, typed.EnvironmentVariables, asIs)
	case *runtime.KernelModuleConfigV1Alpha1:
		t.module(machine, id, typed)
	case *runtime.UdevRulesConfigV1Alpha1:
		t.udev(machine, id, typed)
	case *cri.RegistryMirrorConfigV1Alpha1, *cri.RegistryAuthConfigV1Alpha1, *cri.RegistryTLSConfigV1Alpha1:
		t.registry(machine, id, document)
	case *k8s.KubeStaticPodConfigV1Alpha1:
		t.pod(machine, id, typed)
	case config.NetworkCommonLinkConfig:
		t.link(machine, id, document, typed)
	}
}

func (t *twoForms) registry(machine *v1alpha1.MachineConfig, id merge.ID, document config.Document) {
	host := jsonpointer.Escape(id.Name)
	credentials := combinedWith(cri.RegistryAuthConfig).Pointer + "/" + host

	switch typed := document.(type) {
	case *cri.RegistryMirrorConfigV1Alpha1:
		if mirror := machine.MachineRegistries.RegistryMirrors[id.Name]; mirror != nil && !sameMirror(mirror, typed) {
			t.conflict(combinedWith(id.Kind).Pointer+"/"+host, address{id: id}, winsDocument, id.Kind)
		}
	case *cri.RegistryAuthConfigV1Alpha1:
		if auth := orEmpty(machine.MachineRegistries.RegistryConfig[id.Name]).RegistryAuth; auth != nil && !sameAuth(auth, typed) {
			t.conflict(credentials+"/auth", address{id: id}, winsDocument, id.Kind)
		}
	case *cri.RegistryTLSConfigV1Alpha1:
		if tls := orEmpty(machine.MachineRegistries.RegistryConfig[id.Name]).RegistryTLS; tls != nil && !sameTLS(tls, typed) {
			t.conflict(credentials+"/tls", address{id: id}, winsDocument, id.Kind)
		}
	}
}

func (t *twoForms) module(machine *v1alpha1.MachineConfig, id merge.ID, module *runtime.KernelModuleConfigV1Alpha1) {
	for i, each := range orEmpty(machine.MachineKernel).KernelModules {
		if each.ModuleName == module.MetaName && !slices.Equal(each.ModuleParameters, module.ModuleParameters) {
			t.conflict(legacyItem(id.Kind, i), address{id: id}, winsDocument, id.Kind)
		}
	}
}

// udev finds legacy rules that are lost because the document replaces all of them.
func (t *twoForms) udev(machine *v1alpha1.MachineConfig, id merge.ID, document *runtime.UdevRulesConfigV1Alpha1) {
	for i, rule := range orEmpty(machine.MachineUdev).UdevRules {
		if !slices.Contains(document.UdevRules, rule) {
			t.add(legacyItem(id.Kind, i), address{id, "/rules"},
				fmt.Errorf("is ignored, because the node uses only the rules of %s: write it as %s (rules)", id, id.Kind))
		}
	}
}

func sameMirror(a, b config.RegistryMirrorConfig) bool {
	return a.SkipFallback() == b.SkipFallback() && slices.EqualFunc(a.Endpoints(), b.Endpoints(), func(a, b config.RegistryEndpointConfig) bool {
		return a.Endpoint() == b.Endpoint() && a.OverridePath() == b.OverridePath()
	})
}

func sameAuth(a, b config.RegistryAuthConfig) bool {
	return a.Username() == b.Username() && a.Password() == b.Password() && a.Auth() == b.Auth() && a.IdentityToken() == b.IdentityToken()
}

func sameTLS(a, b config.RegistryTLSConfig) bool {
	return a.InsecureSkipVerify() == b.InsecureSkipVerify() && slices.Equal(a.CA(), b.CA()) && reflect.DeepEqual(a.ClientIdentity(), b.ClientIdentity())
}

// pod compares whole pods, which Talos identifies by namespace and name.
func (t *twoForms) pod(machine *v1alpha1.MachineConfig, id merge.ID, document *k8s.KubeStaticPodConfigV1Alpha1) {
	for i, each := range machine.MachinePods {
		if podName(each.Object) == podName(document.PodSpec.Object) && !reflect.DeepEqual(each.Object, document.PodSpec.Object) {
			t.conflict(legacyItem(id.Kind, i), address{id, "/pod"}, winsEither, id.Kind)
		}
	}
}

func podName(pod map[string]any) string {
	metadata, _ := pod["metadata"].(map[string]any)
	namespace, _ := metadata["namespace"].(string)
	name, _ := metadata["name"].(string)

	return cmp.Or(namespace, "default") + "/" + name
}

// link compares single-valued settings. Addresses and routes from both forms are combined.
func (t *twoForms) link(machine *v1alpha1.MachineConfig, id merge.ID, document config.Document, link config.NetworkCommonLinkConfig) {
	_, physical := document.(*network.LinkConfigV1Alpha1)

	for i, device := range orEmpty(machine.MachineNetwork).NetworkInterfaces {
		at := legacyItem(network.LinkKind, i)

		for j, vlan := range device.DeviceVlans {
			if fmt.Sprintf("%s.%d", device.DeviceInterface, vlan.VlanID) == link.Name() {
				t.twoLinks(fmt.Sprintf("%s/vlans/%d", at, j), id)
			}
		}

		if device.DeviceInterface != link.Name() || device.Ignore() {
			continue
		}

		if !physical {
			t.twoLinks(at, id)

			continue
		}

		if mtu, set := link.MTU().Get(); set && device.DeviceMTU != 0 && uint64(device.DeviceMTU) != uint64(mtu) { //nolint:gosec // both are small
			t.conflict(at+"/mtu", address{id, "/mtu"}, winsDocument, id.Kind+" (mtu)")
		}
	}
}

func (t *twoForms) twoLinks(legacy string, id merge.ID) {
	t.add(legacy, address{id: id},
		fmt.Errorf("configures the same link as %s, and the node mixes both: write all of it as %s, where the later layer wins", id, id.Kind))
}

// kernelParameter normalizes a parameter name to slash-separated form. As in sysctl, the first "." or "/" is the
// separator, and the other character is literal.
func kernelParameter(name string) string {
	if at := strings.IndexAny(name, "./"); at < 0 || name[at] == '/' {
		return name
	}

	return swapSeparators(name)
}

var swapSeparators = strings.NewReplacer(".", "/", "/", ".").Replace
