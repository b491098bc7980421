// SPDX-License-Identifier: Apache-2.0

package configchange_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}

	return value
}

// parse expands and parses an abbreviated machine config, in which "---{kind: " starts a document.
func parse(text string) configchange.Config {
	if !strings.Contains(text, "machine:") {
		text = "machine: {}\n" + text
	}

	return must(configchange.Parse([]byte("version: v1alpha1\n" + strings.ReplaceAll(text, "---{", "\n---\n{apiVersion: v1alpha1, "))))
}

var talos113, talos114 = must(version.ParseTalos("v1.13.9")), must(version.ParseTalos("v1.14.1"))

// edit is a change to a machine config. An omitted side is an empty config. The default node runs Talos 1.14.
type edit struct {
	from, to string
	talos    version.Talos
	node     configchange.Node
}

func (e edit) diff(t *testing.T) configchange.Changes {
	t.Helper()

	running, desired := parse(e.from), parse(e.to)
	if !running.Loads() || !desired.Loads() {
		t.Fatalf("Talos would reject a config: %q, %q", e.from, e.to)
	}

	if e.talos.IsZero() {
		e.talos = talos114
	}

	return configchange.Diff(running, desired, e.talos, e.node)
}

func (e edit) onTalos113() edit {
	e.talos = talos113

	return e
}

// changeValue returns the edit that replaces one value in a config with another.
func changeValue(format, from, to string) edit {
	return edit{from: fmt.Sprintf(format, from), to: fmt.Sprintf(format, to)}
}

// Diff reports each change with its type, its location and what a node needs to apply it (Try: the node may lose its
// network). An edit has the config before and after, where an omitted one is empty and "---" begins a document.
// changeValue builds both from a format and two values.
func TestDiffListsEachChangeWithItsTypePathAndEffect(t *testing.T) {
	type change struct{ Type, Path, Effect string }

	for name, test := range map[string]struct {
		edit
		want []change
	}{
		"formatting": {edit: edit{from: "machine: {network: {}, type: worker} # comment", to: "machine:\n  type: 'worker'"}, want: nil},
		"a field, whose slash is escaped as in a JSON pointer": {edit: edit{to: "machine: {sysctls: {a/b: x}}"}, want: []change{{"Added", "Config:/machine/sysctls/a~1b", "Immediate"}}},
		"list":     {edit: edit{from: "machine: {files: [{path: /var/x}]}"}, want: []change{{"Removed", "Config:/machine/files", "Reboot"}}},
		"document": {edit: edit{to: "---{kind: NetworkRuleConfig, name: x}"}, want: []change{{"Added", "NetworkRuleConfig/x", "Try"}}},
		"authorizer order": {edit: edit{
			from: "---{kind: KubeAuthorizerConfig, name: a}---{kind: KubeAuthorizerConfig, name: b}",
			to:   "---{kind: KubeAuthorizerConfig, name: b}---{kind: KubeAuthorizerConfig, name: a}",
		}, want: []change{{"Reordered", "KubeAuthorizerConfig/a", "Restart"}}},
		"an explicit default has no effect": {
			edit: changeValue("---{kind: KubeSchedulerConfig, %s}", "image: a", "image: b, enabled: true"),
			want: []change{{"Added", "KubeSchedulerConfig:/enabled", "None"}, {"Modified", "KubeSchedulerConfig:/image", "Restart"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []change
			for _, c := range test.diff(t) {
				got = append(got, change{Type: fmt.Sprint(c.Type), Path: c.String(), Effect: c.Effect.String()})
			}

			check.EqualIn(t, name, test.want, got)
		})
	}
}

// Each edit is listed under its expected effect. An omitted from or to is an empty config, and "moved" means between a
// legacy field and its document. None means that only the spelling changes, and Try that the node may lose its network.
// Only Impossible has an obstacle.
func TestDiffClassifiesTheEffectOfEachChange(t *testing.T) {
	const (
		auth      = "---{kind: RegistryAuthConfig, name: r, password: %s}"
		volume    = "---{kind: UserVolumeConfig, name: v, provisioning: {%s}}"
		logical   = "---{kind: LVMLogicalVolumeConfig, name: v, provisioning: {maxSize: %s}}"
		ephemeral = "---{kind: VolumeConfig, name: EPHEMERAL, %s}"
		modules   = "machine: {kernel: {modules: [%s]}}"
		install   = "machine: {install: {%s}}"

		encryption       = "{provider: luks2, keys: [{slot: 0, nodeID: {}}]}"
		legacyEncryption = "machine: {systemDiskEncryption: {ephemeral: " + encryption + "}}"
	)

	movedEncryption := edit{from: legacyEncryption, to: fmt.Sprintf(ephemeral, "encryption: "+encryption)}
	bootedFromUKI := func(e edit) edit { e.node.UKI = true; return e }

	for want, edits := range map[configchange.Effect]map[string]edit{
		configchange.None: {
			"empty lists":                                  {from: "cluster: {extraManifests: [], inlineManifests: []}", to: "cluster: {}"},
			"empty list of a link":                         changeValue("---{kind: LinkConfig, name: eth0, mtu: 9000%s}", ", routes: []", ""),
			"number without quotes":                        changeValue("machine: {sysctls: {a: %s}}", "1", `"1"`),
			"duration in short form":                       changeValue("---{kind: WatchdogTimerConfig, device: /dev/watchdog0, timeout: %s}", "5m", "5m0s"),
			"order of variables":                           changeValue("---{kind: ExtensionServiceConfig, name: e, environment: [%s]}", "A=1, B=2", "B=2, A=1"),
			"an unknown field of a pod":                    changeValue("machine: {pods: [{kind: Pod, spec: {hostNetwork: true%s}}]}", ", stray: 1", ""),
			"a worker does not read the encryption secret": changeValue("machine: {type: worker}\ncluster: {%s}", "secretboxEncryptionSecret: a", ""),
			"size in another unit":                         changeValue(volume, "maxSize: 1024GiB", "maxSize: 1TiB"),
			"volume defaults":                              changeValue(volume, "maxSize: 1GiB", "maxSize: 1GiB, minSize: 100MiB, grow: false"),
			"default volume type and file system":          changeValue("---{kind: UserVolumeConfig, name: v, %s}", "", "volumeType: partition, filesystem: {type: xfs}"),
			"EPHEMERAL defaults":                           edit{to: fmt.Sprintf(ephemeral, "provisioning: {grow: true, minSize: 2GiB, diskSelector: {match: system_disk}}")}.onTalos113(),
			"cipher defaults":                              changeValue(fmt.Sprintf(ephemeral, "encryption: {provider: luks2, %s}"), "", "cipher: aes-xts-plain64, keySize: 512"),
			"key order":                                    changeValue(fmt.Sprintf(ephemeral, "encryption: {provider: luks2, keys: [%s]}"), "{slot: 0, tpm: {}}, {slot: 1, nodeID: {}}", "{slot: 1, nodeID: {}}, {slot: 0, tpm: {}}"),
			"install defaults":                             changeValue(install, "disk: /dev/sda", "disk: /dev/sda, wipe: false, grubUseUKICmdline: false"),
			"DNS domain default":                           changeValue("cluster: {network: {%s}}", "", "dnsDomain: cluster.local"),
			"moved encryption":                             movedEncryption.onTalos113(),
			"encryption moved back":                        edit{from: movedEncryption.to, to: movedEncryption.from}.onTalos113(),
			"moved into its document":                      {from: legacyEncryption + fmt.Sprintf(ephemeral, ""), to: movedEncryption.to},
			"moved hostname":                               {from: "machine: {network: {hostname: a}, features: {stableHostname: true}}", to: "---{kind: HostnameConfig, hostname: a}"},
			"moved environment":                            {from: "machine: {env: {a: b}}", to: "---{kind: EnvironmentConfig, variables: {a: b}}"},
			"moved password":                               edit{from: "machine: {registries: {config: {r: {auth: {password: a}}}}}", to: fmt.Sprintf(auth, "a")}.onTalos113(),
			"moved resolvers":                              {from: "machine: {network: {nameservers: [192.0.2.1]}}", to: "---{kind: ResolverConfig, nameservers: [{address: 192.0.2.1}]}"},
			"moved subnets":                                {from: "cluster: {network: {dnsDomain: a, podSubnets: [10.0.0.0/16], serviceSubnets: [10.1.0.0/16]}}", to: "---{kind: KubeNetworkConfig, dnsDomain: a, podSubnets: [10.0.0.0/16], serviceSubnets: [10.1.0.0/16]}---{kind: KubeFlannelCNIConfig, backendType: vxlan, backendPort: 4789}"},
			"moved sysctl":                                 {from: "machine: {sysctls: {a.b: '1'}}", to: "---{kind: SysctlConfig, params: {a.b: '1'}}"},
			"moved install disk": {
				from: fmt.Sprintf(install, "disk: /dev/sda, grubUseUKICmdline: true"),
				to:   `---{kind: UnattendedInstallConfig, provisioning: {diskSelector: {match: 'disk.dev_path == "/dev/sda"'}, wipe: false}}`,
			},
		},
		configchange.Immediate: {
			"new module":              {to: "---{kind: KernelModuleConfig, name: x}"},
			"new legacy module":       changeValue(modules, "{name: a}", "{name: a}, {name: b}").onTalos113(),
			"new volume":              {to: "---{kind: UserVolumeConfig, name: v, provisioning: {maxSize: 1GiB}, encryption: " + encryption + "}"},
			"growth stopped":          changeValue(volume, "maxSize: 1GiB, grow: true", "maxSize: 1GiB"),
			"larger logical volume":   changeValue(logical, "1GiB", "2GiB"),
			"trim in a new document":  {to: "---{kind: VolumeConfig, name: STATE, trim: {enabled: false}}"},
			"install disk":            changeValue(install, "disk: /dev/sda", "disk: /dev/sdb"),
			"moved and new sysctl":    {from: "machine: {sysctls: {a.b: '1'}}", to: "---{kind: SysctlConfig, params: {a.b: '1', a.c: '1'}}"},
			"installer image":         {to: fmt.Sprintf(install, "image: x")},
			"registry TLS":            edit{to: "machine: {registries: {config: {r: {tls: {insecureSkipVerify: true}}}}}"}.onTalos113(),
			"udev rule on 1.14":       {to: "machine: {udev: {rules: [x]}}"},
			"argument removed on UKI": bootedFromUKI(changeValue(install, "extraKernelArgs: [a, b]", "extraKernelArgs: [a]")),
		},
		configchange.Restart: {
			"kubelet":              {from: "machine: {kubelet: {extraArgs: {v: '2'}}}"},
			"password on 1.14":     changeValue(auth, "a", "b"),
			"taint":                changeValue("---{kind: KubeNodeConfig, %s}", "", "taints: {a: NoSchedule}"),
			"time":                 {to: "machine: {time: {disabled: true}}"},
			"API server SAN":       {to: "cluster: {apiServer: {certSANs: [a]}}"},
			"admission order":      changeValue("cluster: {apiServer: {admissionControl: [%s]}}", "{name: a}, {name: b}", "{name: b}, {name: a}"),
			"move with a new flag": {from: "machine: {kubelet: {image: a, registerWithFQDN: true}}", to: "---{kind: KubeNodeConfig, registerWithFQDN: true}---{kind: KubeletConfig, image: a, extraArgs: {v: '2'}}"},
		},
		configchange.Try: {
			"Talos API SAN":        {to: "machine: {certSANs: [a]}"},
			"bond mode":            changeValue("---{kind: BondConfig, name: b, bondMode: %s}", "active-backup", "802.3ad"),
			"move with new server": {from: "machine: {network: {nameservers: [192.0.2.1]}}", to: "---{kind: ResolverConfig, nameservers: [{address: 192.0.2.2}]}"},
		},
		configchange.Reboot: {
			"etcd":                  {to: "cluster: {etcd: {extraArgs: {a: b}}}"},
			"trusted root":          {to: "---{kind: TrustedRootsConfig, name: x, certificates: pem}"},
			"password on 1.13":      changeValue(auth, "a", "b").onTalos113(),
			"udev rule on 1.13":     edit{to: "machine: {udev: {rules: [x]}}"}.onTalos113(),
			"module removed":        {from: "---{kind: KernelModuleConfig, name: x}"},
			"module parameter":      changeValue(modules, "{name: a}", "{name: a, parameters: [b]}"),
			"larger growing volume": changeValue(volume, "minSize: 1GiB, maxSize: 1GiB, grow: true", "minSize: 2GiB, maxSize: 2GiB, grow: true"),
			"growth enabled":        changeValue(volume, "maxSize: 1GiB", "maxSize: 1GiB, grow: true"),
			"EPHEMERAL limit removed, so it grows at boot": {from: fmt.Sprintf(ephemeral, "provisioning: {maxSize: 9GiB}")},
			"both forms removed":                           {from: "machine: {env: {a: b}}---{kind: EnvironmentConfig, variables: {a: b}}"},
			// Moving the settings adds a VolumeConfig for EPHEMERAL. Talos 1.14 then mounts that volume with nosuid and nodev,
			// which needs a reboot.
			"moved encryption on 1.14": movedEncryption,
		},
		configchange.Reinstall: {"kernel argument": {to: fmt.Sprintf(install, "extraKernelArgs: [x]")}},
		configchange.Impossible: {
			"volume removed":           {from: fmt.Sprintf(volume, "maxSize: 1GiB")},
			"larger fixed volume":      changeValue(volume, "maxSize: 1GiB", "maxSize: 2GiB"),
			"smaller growing volume":   changeValue(volume, "maxSize: 2GiB, grow: true", "maxSize: 1GiB, grow: true"),
			"smaller logical volume":   changeValue(logical, "2GiB", "1GiB"),
			"new EPHEMERAL limit":      {to: fmt.Sprintf(ephemeral, "provisioning: {maxSize: 9GiB}")},
			"encryption enabled":       {to: movedEncryption.to},
			"encryption disabled":      {from: legacyEncryption},
			"keys without a provider":  {to: "machine: {systemDiskEncryption: {state: {keys: [{slot: 0, nodeID: {}}]}}}"},
			"hostname":                 {to: "machine: {network: {hostname: x}}"},
			"move with a new hostname": {from: "machine: {network: {hostname: a}}", to: "---{kind: HostnameConfig, hostname: b}"},
			"FQDN in a new document":   {to: "---{kind: KubeNodeConfig, registerWithFQDN: true}"},
			"argument added on UKI":    bootedFromUKI(changeValue(install, "extraKernelArgs: [a]", "extraKernelArgs: [a, b]")),
		},
	} {
		t.Run(fmt.Sprint(want), func(t *testing.T) {
			for name, e := range edits {
				changes := e.diff(t)
				if got := changes.Effect(); got != want || len(changes) == 0 {
					t.Errorf("%s: got %s at %v, want %s", name, got, changes.Effective().Paths(), want)
				}

				if obstacle := changes.Obstacle(); (obstacle != "") != (want == configchange.Impossible) || strings.HasSuffix(obstacle, " ") {
					t.Errorf("%s: obstacle %q", name, obstacle)
				}
			}
		})
	}
}

// A change of a volume's encryption keys needs a reboot. It is impossible unless a key that opens the volume stays
// unchanged in its slot, because Talos would be locked out. Each case runs for each kind of volume, and losesKey is
// whether VolumesLosingKeys must list that volume.
func TestDiskKeyChangeNeedsARebootAndIsImpossibleUnlessAWorkingKeyStays(t *testing.T) {
	const (
		secret                              = "hunter" // in both passphrases, and never in a message
		passphraseKey, rotatedPassphraseKey = "{slot: 0, static: {passphrase: hunter1}}", "{slot: 0, static: {passphrase: hunter2}}"
		tpmKey                              = "{slot: 1, tpm: {}}"
		bothKeys, lockedOut                 = passphraseKey + "," + tpmKey, "add the new key in another slot"
	)

	tests := map[string]struct {
		from, to         string
		enrollmentFailed bool // Talos opened the volume with slot 0, and failed to enroll the other key
		losesKey         bool
		obstacle         string // part of the reason why it is impossible; without one, a reboot applies it
	}{
		"add a key":                  {from: passphraseKey, to: bothKeys},
		"remove the old key":         {from: bothKeys, to: tpmKey, losesKey: true},
		"replace one of two":         {from: bothKeys, to: rotatedPassphraseKey + "," + tpmKey, losesKey: true},
		"TPM options":                {from: tpmKey, to: "{slot: 1, tpm: {checkSecurebootStatusOnEnroll: true}}"},
		"new passphrase":             {from: passphraseKey, to: rotatedPassphraseKey, losesKey: true, obstacle: lockedOut},
		"add and remove in one step": {from: passphraseKey, to: tpmKey, losesKey: true, obstacle: lockedOut},
		"another slot":               {from: tpmKey, to: "{slot: 2, tpm: {}}", losesKey: true, obstacle: lockedOut},
		"another KMS":                {from: "{slot: 0, kms: {endpoint: a}}", to: "{slot: 0, kms: {endpoint: b}}", losesKey: true, obstacle: lockedOut},
		"new key is not enrolled":    {from: bothKeys, to: tpmKey, enrollmentFailed: true, losesKey: true, obstacle: "Talos failed to enroll"},
		"failed key is removed":      {from: bothKeys, to: passphraseKey, enrollmentFailed: true, losesKey: true},
	}

	for _, form := range []struct{ volumeID, format string }{
		{"STATE", "machine: {systemDiskEncryption: {state: {provider: luks2, keys: [%s]}}}"},
		{"EPHEMERAL", "machine: {systemDiskEncryption: {ephemeral: {provider: luks2, keys: [%s]}}}"},
		{"STATE", "---{kind: VolumeConfig, name: STATE, encryption: {provider: luks2, keys: [%s]}}"},
		{"ETCD", "---{kind: VolumeConfig, name: ETCD, encryption: {provider: luks2, keys: [%s]}}"},
		{"u-v", "---{kind: UserVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
		{"r-v", "---{kind: RawVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
		{"s-v", "---{kind: SwapVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
	} {
		for name, test := range tests {
			t.Run(form.volumeID+"/"+name, func(t *testing.T) {
				e := changeValue(form.format, test.from, test.to)
				want := configchange.Reboot
				if test.enrollmentFailed {
					e.node.FailedKeySyncs = map[string]int{form.volumeID: 0}
				}

				if test.obstacle != "" {
					want = configchange.Impossible
				}

				changes := e.diff(t)
				if got := changes.Obstacle(); changes.Effect() != want || !strings.Contains(got, test.obstacle) || strings.Contains(got, secret) {
					t.Errorf("%s on %s: got %s %q, want %s %q", name, form.volumeID, changes.Effect(), got, want, test.obstacle)
				}

				if got := configchange.VolumesLosingKeys(parse(e.from), parse(e.to), talos114); (strings.Join(got, ",") == form.volumeID) != test.losesKey {
					t.Errorf("%s on %s: volumes that lose a key: %v", name, form.volumeID, got)
				}
			})
		}
	}

	// Two less obvious ways to change a volume's only key are impossible too.
	for name, e := range map[string]edit{
		"lock to STATE": changeValue("---{kind: VolumeConfig, name: EPHEMERAL, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}, %s}]}}", "", "lockToState: true"),
		"move with a new passphrase": {
			from: "machine: {systemDiskEncryption: {state: {provider: luks2, keys: [" + passphraseKey + "]}}}",
			to:   "---{kind: VolumeConfig, name: STATE, encryption: {provider: luks2, keys: [" + rotatedPassphraseKey + "]}}",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := e.diff(t).Obstacle(); !strings.Contains(got, lockedOut) {
				t.Errorf("%s: got %q", name, got)
			}
		})
	}
}

// If Talos machinery cannot load a config, every change counts as significant and no disk encryption key counts as kept.
func TestChangesToAnUnloadableConfigAreClassifiedAsRebootOrImpossible(t *testing.T) {
	const (
		volume    = "---{kind: UserVolumeConfig, name: v, unknownField: true, encryption: {provider: luks2, keys: [%s]}}"
		key, more = "{slot: 0, nodeID: {}}", ", {slot: 1, tpm: {}}"

		addedKey, unknownKind = 0, 1 // indexes of the changes
	)

	running := parse(fmt.Sprintf(volume, key) + "---{kind: UnknownConfig, a: 1}")
	desired := parse(fmt.Sprintf(volume, key+more) + "---{kind: UnknownConfig, a: 2}")

	changes := configchange.Diff(running, desired, talos114, configchange.Node{})
	if len(changes) != 2 || changes[addedKey].Effect != configchange.Impossible || changes[unknownKind].Effect != configchange.Reboot {
		t.Errorf("got %+v", changes)
	}
}

// Some config changes do not reach what already exists in the cluster: turning Flannel off, for example, does not
// delete its DaemonSet. The diff must have a note that tells the user so. changeValue takes a config format, the old
// value and the new one.
func TestDiffNotesChangesThatLeaveExistingKubernetesObjectsAsTheyAre(t *testing.T) {
	const noNote = "no note"

	for name, test := range map[string]struct {
		edit
		want string // part of the note
	}{
		"Flannel off":                         {edit: edit{from: "---{kind: KubeFlannelCNIConfig}"}, want: "Flannel DaemonSet stays"},
		"legacy Flannel off":                  {edit: changeValue("cluster: {network: {%s}}", "dnsDomain: a", "dnsDomain: a, cni: {name: none}"), want: "Flannel DaemonSet stays"},
		"kube-proxy off":                      {edit: changeValue("cluster: {proxy: {image: a, %s}}", "", "disabled: true"), want: "kube-proxy DaemonSet stays"},
		"CoreDNS off":                         {edit: changeValue("---{kind: KubeCoreDNSConfig, enabled: %s}", "true", "false"), want: "CoreDNS Deployment stays"},
		"Talos API off":                       {edit: edit{from: "---{kind: KubeTalosAPIAccessConfig}"}, want: "service accounts"},
		"KubePrism port":                      {edit: changeValue("---{kind: KubePrismConfig, port: %s}", "7445", "7446"), want: "keep their API server address"},
		"node CIDR size":                      {edit: changeValue("---{kind: KubeNetworkConfig, nodeCIDRMaskSizeIPv4: %s}", "24", "25"), want: "keep their pod CIDRs"},
		"kubelet's labels":                    {edit: edit{to: "machine: {kubelet: {extraArgs: {node-labels: a=b}}}"}, want: "registered with"},
		"new manifest":                        {edit: edit{to: "---{kind: KubeInlineManifestConfig, name: m, manifest: a}"}, want: noNote},
		"kube-proxy mode":                     {edit: changeValue("---{kind: KubeProxyConfig, mode: %s}", "ipvs", "nftables"), want: noNote},
		"a worker does not manage kube-proxy": {edit: changeValue("machine: {type: worker}\ncluster: {proxy: {disabled: %s}}", "false", "true"), want: noNote},
	} {
		t.Run(name, func(t *testing.T) {
			if got := cmp.Or(strings.Join(test.diff(t).Notes(), "\n"), noNote); !strings.Contains(got, test.want) {
				t.Errorf("%s: got %q, want %q", name, got, test.want)
			}
		})
	}
}

func TestParseErrorsDoNotQuoteTheConfig(t *testing.T) {
	const secretThatIsNoConfig = "hunter2"

	if _, err := configchange.Parse([]byte(secretThatIsNoConfig)); err == nil || strings.Contains(err.Error(), secretThatIsNoConfig) {
		t.Errorf("got %v", err)
	}
}
