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

// edit is a change to a machine config. The default node runs Talos 1.14.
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

func (e edit) on113() edit {
	e.talos = talos113

	return e
}

// vary returns the edit that replaces one value in a config with another.
func vary(format, from, to string) edit {
	return edit{from: fmt.Sprintf(format, from), to: fmt.Sprintf(format, to)}
}

func TestDiffListsEachChangeWithItsTypePathAndEffect(t *testing.T) {
	for name, test := range map[string]struct {
		edit
		want string
	}{
		"formatting": {edit: edit{from: "machine: {network: {}, type: worker} # comment", to: "machine:\n  type: 'worker'"}, want: ""},
		"field":      {edit: edit{to: "machine: {sysctls: {a/b: x}}"}, want: "Added Config:/machine/sysctls/a~1b Immediate"},
		"list":       {edit: edit{from: "machine: {files: [{path: /var/x}]}"}, want: "Removed Config:/machine/files Reboot"},
		"document":   {edit: edit{to: "---{kind: NetworkRuleConfig, name: x}"}, want: "Added NetworkRuleConfig/x Try"},
		"authorizer order": {edit: edit{
			from: "---{kind: KubeAuthorizerConfig, name: a}---{kind: KubeAuthorizerConfig, name: b}",
			to:   "---{kind: KubeAuthorizerConfig, name: b}---{kind: KubeAuthorizerConfig, name: a}",
		}, want: "Reordered KubeAuthorizerConfig/a Restart"},
		"default beside a change": {
			edit: vary("---{kind: KubeSchedulerConfig, %s}", "image: a", "image: b, enabled: true"),
			want: "Added KubeSchedulerConfig:/enabled None\nModified KubeSchedulerConfig:/image Restart",
		},
	} {
		var got []string
		for _, change := range test.diff(t) {
			got = append(got, fmt.Sprintf("%s %s %s", change.Type, change, change.Effect))
		}

		check.EqualIn(t, name, test.want, strings.Join(got, "\n"))
	}
}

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
	onUKI := func(e edit) edit { e.node.UKI = true; return e }

	for want, edits := range map[configchange.Effect]map[string]edit{
		configchange.None: {
			"empty lists":             {from: "cluster: {extraManifests: [], inlineManifests: []}", to: "cluster: {}"},
			"empty list of a link":    vary("---{kind: LinkConfig, name: eth0, mtu: 9000%s}", ", routes: []", ""),
			"number without quotes":   vary("machine: {sysctls: {a: %s}}", "1", `"1"`),
			"duration in short form":  vary("---{kind: WatchdogTimerConfig, device: /dev/watchdog0, timeout: %s}", "5m", "5m0s"),
			"order of variables":      vary("---{kind: ExtensionServiceConfig, name: e, environment: [%s]}", "A=1, B=2", "B=2, A=1"),
			"stray field of a pod":    vary("machine: {pods: [{kind: Pod, spec: {hostNetwork: true%s}}]}", ", stray: 1", ""),
			"key on a worker":         vary("machine: {type: worker}\ncluster: {%s}", "secretboxEncryptionSecret: a", ""),
			"size in another unit":    vary(volume, "maxSize: 1024GiB", "maxSize: 1TiB"),
			"volume defaults":         vary(volume, "maxSize: 1GiB", "maxSize: 1GiB, minSize: 100MiB, grow: false"),
			"volume type":             vary("---{kind: UserVolumeConfig, name: v, %s}", "", "volumeType: partition, filesystem: {type: xfs}"),
			"EPHEMERAL defaults":      edit{to: fmt.Sprintf(ephemeral, "provisioning: {grow: true, minSize: 2GiB, diskSelector: {match: system_disk}}")}.on113(),
			"cipher defaults":         vary(fmt.Sprintf(ephemeral, "encryption: {provider: luks2, %s}"), "", "cipher: aes-xts-plain64, keySize: 512"),
			"key order":               vary(fmt.Sprintf(ephemeral, "encryption: {provider: luks2, keys: [%s]}"), "{slot: 0, tpm: {}}, {slot: 1, nodeID: {}}", "{slot: 1, nodeID: {}}, {slot: 0, tpm: {}}"),
			"install defaults":        vary(install, "disk: /dev/sda", "disk: /dev/sda, wipe: false, grubUseUKICmdline: false"),
			"DNS domain default":      vary("cluster: {network: {%s}}", "", "dnsDomain: cluster.local"),
			"moved encryption":        movedEncryption.on113(),
			"encryption moved back":   edit{from: movedEncryption.to, to: movedEncryption.from}.on113(),
			"moved into its document": {from: legacyEncryption + fmt.Sprintf(ephemeral, ""), to: movedEncryption.to},
			"moved hostname":          {from: "machine: {network: {hostname: a}, features: {stableHostname: true}}", to: "---{kind: HostnameConfig, hostname: a}"},
			"moved environment":       {from: "machine: {env: {a: b}}", to: "---{kind: EnvironmentConfig, variables: {a: b}}"},
			"moved password":          edit{from: "machine: {registries: {config: {r: {auth: {password: a}}}}}", to: fmt.Sprintf(auth, "a")}.on113(),
			"moved resolvers":         {from: "machine: {network: {nameservers: [192.0.2.1]}}", to: "---{kind: ResolverConfig, nameservers: [{address: 192.0.2.1}]}"},
			"moved subnets":           {from: "cluster: {network: {dnsDomain: a, podSubnets: [10.0.0.0/16], serviceSubnets: [10.1.0.0/16]}}", to: "---{kind: KubeNetworkConfig, dnsDomain: a, podSubnets: [10.0.0.0/16], serviceSubnets: [10.1.0.0/16]}---{kind: KubeFlannelCNIConfig, backendType: vxlan, backendPort: 4789}"},
			"moved install disk": {
				from: fmt.Sprintf(install, "disk: /dev/sda, grubUseUKICmdline: true"),
				to:   `---{kind: UnattendedInstallConfig, provisioning: {diskSelector: {match: 'disk.dev_path == "/dev/sda"'}, wipe: false}}`,
			},
		},
		configchange.Immediate: {
			"new module":              {to: "---{kind: KernelModuleConfig, name: x}"},
			"new legacy module":       vary(modules, "{name: a}", "{name: a}, {name: b}").on113(),
			"new volume":              {to: "---{kind: UserVolumeConfig, name: v, provisioning: {maxSize: 1GiB}, encryption: " + encryption + "}"},
			"growth stopped":          vary(volume, "maxSize: 1GiB, grow: true", "maxSize: 1GiB"),
			"larger logical volume":   vary(logical, "1GiB", "2GiB"),
			"trim in a new document":  {to: "---{kind: VolumeConfig, name: STATE, trim: {enabled: false}}"},
			"installer image":         {to: fmt.Sprintf(install, "image: x")},
			"registry TLS":            edit{to: "machine: {registries: {config: {r: {tls: {insecureSkipVerify: true}}}}}"}.on113(),
			"udev rule on 1.14":       {to: "machine: {udev: {rules: [x]}}"},
			"argument removed on UKI": onUKI(vary(install, "extraKernelArgs: [a, b]", "extraKernelArgs: [a]")),
		},
		configchange.Restart: {
			"kubelet":              {from: "machine: {kubelet: {extraArgs: {v: '2'}}}"},
			"password on 1.14":     vary(auth, "a", "b"),
			"taint":                vary("---{kind: KubeNodeConfig, %s}", "", "taints: {a: NoSchedule}"),
			"time":                 {to: "machine: {time: {disabled: true}}"},
			"API server SAN":       {to: "cluster: {apiServer: {certSANs: [a]}}"},
			"admission order":      vary("cluster: {apiServer: {admissionControl: [%s]}}", "{name: a}, {name: b}", "{name: b}, {name: a}"),
			"move with a new flag": {from: "machine: {kubelet: {image: a, registerWithFQDN: true}}", to: "---{kind: KubeNodeConfig, registerWithFQDN: true}---{kind: KubeletConfig, image: a, extraArgs: {v: '2'}}"},
		},
		configchange.Try: {
			"Talos API SAN":        {to: "machine: {certSANs: [a]}"},
			"bond mode":            vary("---{kind: BondConfig, name: b, bondMode: %s}", "active-backup", "802.3ad"),
			"move with new server": {from: "machine: {network: {nameservers: [192.0.2.1]}}", to: "---{kind: ResolverConfig, nameservers: [{address: 192.0.2.2}]}"},
		},
		configchange.Reboot: {
			"etcd":                  {to: "cluster: {etcd: {extraArgs: {a: b}}}"},
			"trusted root":          {to: "---{kind: TrustedRootsConfig, name: x, certificates: pem}"},
			"password on 1.13":      vary(auth, "a", "b").on113(),
			"udev rule on 1.13":     edit{to: "machine: {udev: {rules: [x]}}"}.on113(),
			"module removed":        {from: "---{kind: KernelModuleConfig, name: x}"},
			"module parameter":      vary(modules, "{name: a}", "{name: a, parameters: [b]}"),
			"larger growing volume": vary(volume, "minSize: 1GiB, maxSize: 1GiB, grow: true", "minSize: 2GiB, maxSize: 2GiB, grow: true"),
			"growth enabled":        vary(volume, "maxSize: 1GiB", "maxSize: 1GiB, grow: true"),
			"EPHEMERAL limit gone":  {from: fmt.Sprintf(ephemeral, "provisioning: {maxSize: 9GiB}")},
			"both forms removed":    {from: "machine: {env: {a: b}}---{kind: EnvironmentConfig, variables: {a: b}}"},
			// Moving the settings adds a VolumeConfig for EPHEMERAL. Talos 1.14 then mounts that volume with nosuid and nodev, which needs a reboot.
			"moved encryption on 1.14": movedEncryption,
		},
		configchange.Reinstall: {"kernel argument": {to: fmt.Sprintf(install, "extraKernelArgs: [x]")}},
		configchange.Impossible: {
			"volume removed":           {from: fmt.Sprintf(volume, "maxSize: 1GiB")},
			"larger fixed volume":      vary(volume, "maxSize: 1GiB", "maxSize: 2GiB"),
			"smaller growing volume":   vary(volume, "maxSize: 2GiB, grow: true", "maxSize: 1GiB, grow: true"),
			"smaller logical volume":   vary(logical, "2GiB", "1GiB"),
			"new EPHEMERAL limit":      {to: fmt.Sprintf(ephemeral, "provisioning: {maxSize: 9GiB}")},
			"encryption enabled":       {to: movedEncryption.to},
			"encryption disabled":      {from: legacyEncryption},
			"keys without a provider":  {to: "machine: {systemDiskEncryption: {state: {keys: [{slot: 0, nodeID: {}}]}}}"},
			"install disk":             {to: fmt.Sprintf(install, "disk: x")},
			"hostname":                 {to: "machine: {network: {hostname: x}}"},
			"move with a new hostname": {from: "machine: {network: {hostname: a}}", to: "---{kind: HostnameConfig, hostname: b}"},
			"FQDN in a new document":   {to: "---{kind: KubeNodeConfig, registerWithFQDN: true}"},
			"argument added on UKI":    onUKI(vary(install, "extraKernelArgs: [a]", "extraKernelArgs: [a, b]")),
		},
	} {
		for name, e := range edits {
			changes := e.diff(t)
			if got := changes.Effect(); got != want || len(changes) == 0 {
				t.Errorf("%s: got %s at %v, want %s", name, got, changes.Effective().Paths(), want)
			}

			if obstacle := changes.Obstacle(); (obstacle != "") != (want == configchange.Impossible) || strings.HasSuffix(obstacle, " ") {
				t.Errorf("%s: obstacle %q", name, obstacle)
			}
		}
	}
}

func TestDiskKeyChangeNeedsARebootAndIsImpossibleUnlessAWorkingKeyStays(t *testing.T) {
	const (
		first, second, rotated = "{slot: 0, static: {passphrase: hunter1}}", "{slot: 1, tpm: {}}", "{slot: 0, static: {passphrase: hunter2}}"
		both, lockedOut        = first + "," + second, "add the new key in another slot"
	)

	tests := map[string]struct {
		from, to   string
		failedSync bool
		losesKey   bool
		obstacle   string
	}{
		"add a key":               {from: first, to: both},
		"remove the old key":      {from: both, to: second, losesKey: true},
		"replace one of two":      {from: both, to: rotated + "," + second, losesKey: true},
		"TPM options":             {from: second, to: "{slot: 1, tpm: {checkSecurebootStatusOnEnroll: true}}"},
		"new passphrase":          {from: first, to: rotated, losesKey: true, obstacle: lockedOut},
		"both steps at once":      {from: first, to: second, losesKey: true, obstacle: lockedOut},
		"another slot":            {from: second, to: "{slot: 2, tpm: {}}", losesKey: true, obstacle: lockedOut},
		"another KMS":             {from: "{slot: 0, kms: {endpoint: a}}", to: "{slot: 0, kms: {endpoint: b}}", losesKey: true, obstacle: lockedOut},
		"new key is not enrolled": {from: both, to: second, failedSync: true, losesKey: true, obstacle: "Talos failed to enroll"},
		"failed key is withdrawn": {from: both, to: first, failedSync: true, losesKey: true},
	}

	for _, form := range []struct{ id, format string }{
		{"STATE", "machine: {systemDiskEncryption: {state: {provider: luks2, keys: [%s]}}}"},
		{"EPHEMERAL", "machine: {systemDiskEncryption: {ephemeral: {provider: luks2, keys: [%s]}}}"},
		{"STATE", "---{kind: VolumeConfig, name: STATE, encryption: {provider: luks2, keys: [%s]}}"},
		{"ETCD", "---{kind: VolumeConfig, name: ETCD, encryption: {provider: luks2, keys: [%s]}}"},
		{"u-v", "---{kind: UserVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
		{"r-v", "---{kind: RawVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
		{"s-v", "---{kind: SwapVolumeConfig, name: v, encryption: {provider: luks2, keys: [%s]}}"},
	} {
		for name, test := range tests {
			e, want := vary(form.format, test.from, test.to), configchange.Reboot
			if test.failedSync {
				e.node.FailedKeySyncs = map[string]int{form.id: 0}
			}

			if test.obstacle != "" {
				want = configchange.Impossible
			}

			changes := e.diff(t)
			if got := changes.Obstacle(); changes.Effect() != want || !strings.Contains(got, test.obstacle) || strings.Contains(got, "hunter") {
				t.Errorf("%s on %s: got %s %q, want %s %q", name, form.id, changes.Effect(), got, want, test.obstacle)
			}

			if got := configchange.VolumesLosingKeys(parse(e.from), parse(e.to), talos114); (strings.Join(got, ",") == form.id) != test.losesKey {
				t.Errorf("%s on %s: volumes that lose a key: %v", name, form.id, got)
			}
		}
	}

	for name, e := range map[string]edit{
		"lock to STATE": vary("---{kind: VolumeConfig, name: EPHEMERAL, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}, %s}]}}", "", "lockToState: true"),
		"move with a new passphrase": {
			from: "machine: {systemDiskEncryption: {state: {provider: luks2, keys: [" + first + "]}}}",
			to:   "---{kind: VolumeConfig, name: STATE, encryption: {provider: luks2, keys: [" + rotated + "]}}",
		},
	} {
		if got := e.diff(t).Obstacle(); !strings.Contains(got, lockedOut) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// If Talos machinery cannot load a config, every change counts as significant and no disk encryption key counts as kept.
func TestChangesToAnUnloadableConfigAreClassifiedAsRebootOrImpossible(t *testing.T) {
	const format = "---{kind: UserVolumeConfig, name: v, future: true, encryption: {provider: luks2, keys: [{slot: 0, nodeID: {}}%s]}}---{kind: FutureConfig, a: %d}"

	changes := configchange.Diff(parse(fmt.Sprintf(format, "", 1)), parse(fmt.Sprintf(format, ", {slot: 1, tpm: {}}", 2)), talos114, configchange.Node{})
	if len(changes) != 2 || changes[0].Effect != configchange.Impossible || changes[1].Effect != configchange.Reboot {
		t.Errorf("got %+v", changes)
	}
}

func TestDiffNotesChangesThatLeaveExistingKubernetesObjectsAsTheyAre(t *testing.T) {
	const manifest = "---{kind: KubeInlineManifestConfig, name: m, manifest: %s}"

	for name, test := range map[string]struct {
		edit
		want string
	}{
		"Flannel off":        {edit: edit{from: "---{kind: KubeFlannelCNIConfig}"}, want: "Flannel DaemonSet stays"},
		"legacy Flannel off": {edit: vary("cluster: {network: {%s}}", "dnsDomain: a", "dnsDomain: a, cni: {name: none}"), want: "Flannel DaemonSet stays"},
		"kube-proxy off":     {edit: vary("cluster: {proxy: {image: a, %s}}", "", "disabled: true"), want: "kube-proxy DaemonSet stays"},
		"CoreDNS off":        {edit: vary("---{kind: KubeCoreDNSConfig, enabled: %s}", "true", "false"), want: "CoreDNS Deployment stays"},
		"Talos API off":      {edit: edit{from: "---{kind: KubeTalosAPIAccessConfig}"}, want: "service accounts"},
		"KubePrism port":     {edit: vary("---{kind: KubePrismConfig, port: %s}", "7445", "7446"), want: "keep their API server address"},
		"node CIDR size":     {edit: vary("---{kind: KubeNetworkConfig, nodeCIDRMaskSizeIPv4: %s}", "24", "25"), want: "keep their pod CIDRs"},
		"kubelet's labels":   {edit: edit{to: "machine: {kubelet: {extraArgs: {node-labels: a=b}}}"}, want: "registered with"},
		"new manifest":       {edit: edit{to: fmt.Sprintf(manifest, "a")}, want: ""},
		"kube-proxy mode":    {edit: vary("---{kind: KubeProxyConfig, mode: %s}", "ipvs", "nftables"), want: ""},
		"worker":             {edit: vary("machine: {type: worker}\ncluster: {proxy: {disabled: %s}}", "false", "true"), want: ""},
	} {
		if got := strings.Join(test.diff(t).Notes(), "\n"); !strings.Contains(cmp.Or(got, "no note"), cmp.Or(test.want, "no note")) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestParseErrorsDoNotQuoteTheConfig(t *testing.T) {
	if _, err := configchange.Parse([]byte("hunter2")); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}
