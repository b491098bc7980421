// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/configpatcher"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	sigsyaml "sigs.k8s.io/yaml"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
	"github.com/maesh-dev/ichor/test/framework/golden"
)

func object(spec bootstrapv1.TalosStorageSpec) *bootstrapv1.TalosStorage {
	return &bootstrapv1.TalosStorage{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "s"}, Spec: spec}
}

func quantity(s string) *resource.Quantity { return new(resource.MustParse(s)) }

func mustPrepare(t *testing.T, spec bootstrapv1.TalosStorageSpec, contract version.Contract) storage.Preparation {
	t.Helper()

	preparation, err := storage.Prepare(object(spec), contract)
	check.NoError(t, err)

	return preparation
}

const nvme = `disk.transport == "nvme" && !system_disk`

// prepared are valid TalosStorage specs whose generated Talos documents are compared with a golden file.
var prepared = map[string]bootstrapv1.TalosStorageSpec{
	"v1-default": {Preset: bootstrapv1.StoragePresetLonghornV1},
	"v1-directory": {
		Preset: bootstrapv1.StoragePresetLonghornV1, Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDirectory},
		NodeTags: []string{"storage", "fast"}, DiskTags: []string{"ssd", "example.com/nvme"}, StorageReserved: quantity("10Gi"),
	},
	"v1-partition": {
		Preset: bootstrapv1.StoragePresetLonghornV1,
		Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme},
	},
	"v1-partition-sized-encrypted": {
		Preset: bootstrapv1.StoragePresetLonghornV1,
		Volume: bootstrapv1.StorageVolume{
			Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MinSize: "10GiB", MaxSize: "500GiB", Filesystem: bootstrapv1.StorageFilesystemExt4,
			Encryption: bootstrapv1.StorageEncryption{Keys: []bootstrapv1.StorageEncryptionKey{
				{Slot: new(int32(0)), Source: bootstrapv1.StorageEncryptionKeyTPM},
				{Slot: new(int32(1)), Source: bootstrapv1.StorageEncryptionKeyKMS, KMSEndpoint: "https://kms.example.com:4443"},
				{Slot: new(int32(2)), Source: bootstrapv1.StorageEncryptionKeyNodeID},
			}},
		},
	},
	"v1-disk": {
		Preset: bootstrapv1.StoragePresetLonghornV1,
		Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: nvme},
	},
	"v1-several": {
		Preset: bootstrapv1.StoragePresetLonghornV1, DiskTags: []string{"nvme"},
		Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MaxSize: "500GiB", Grow: bootstrapv1.Enabled},
		AdditionalDisks: []bootstrapv1.StorageDisk{{
			Name: "hdd", Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumeDisk, DiskSelector: "disk.rotational"},
			DiskTags: []string{"hdd"}, StorageReserved: quantity("1Gi"),
		}},
	},
	"v2-partition": {
		Preset: bootstrapv1.StoragePresetLonghornV2,
		Volume: bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MaxSize: "80%"},
	},
}

// prepared holds sample TalosStorage specs. For each of them and each contract, the generated documents, labels and
// annotations must match a golden file, so that every change to a node's config is reviewed.
func TestGeneratedStorageConfigMatchesGoldenFiles(t *testing.T) {
	t.Parallel()

	for name, spec := range prepared {
		for _, contract := range version.Supported() {
			t.Run(name+"/"+contract.String(), func(t *testing.T) {
				t.Parallel()

				got := describe(t, mustPrepare(t, spec, contract))
				golden.Compare(t, filepath.Join("testdata", name+"."+contract.String()+".yaml"), got)
			})
		}
	}
}

func describe(t *testing.T, preparation storage.Preparation) string {
	t.Helper()

	node, err := sigsyaml.Marshal(map[string]any{
		"nodeLabels": preparation.NodeLabels, "nodeAnnotations": preparation.NodeAnnotations,
		"diskPath": preparation.DiskPath, "warnings": preparation.Warnings,
	})
	check.NoError(t, err)

	return string(node) + "---\n" + string(encode(t, preparation))
}

func encode(t *testing.T, preparation storage.Preparation) []byte {
	t.Helper()

	provider, err := container.New(preparation.Documents...)
	check.NoError(t, err)

	data, err := provider.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
	check.NoError(t, err)

	return data
}

// The documents generated from a TalosStorage are decoded strictly, merged into a full config and validated, for both
// machine types.
func TestTalosAcceptsTheGeneratedStorageConfig(t *testing.T) {
	t.Parallel()

	for name, spec := range prepared {
		for _, contract := range version.Supported() {
			t.Run(name+"/"+contract.String(), func(t *testing.T) {
				t.Parallel()

				preparation := mustPrepare(t, spec, contract)
				patch, err := configpatcher.LoadPatch(encode(t, preparation))
				check.NoError(t, err)

				for _, machineType := range []machine.Type{machine.TypeControlPlane, machine.TypeWorker} {
					merged, err := configpatcher.Apply(configpatcher.WithConfig(base(t, contract, machineType)), []configpatcher.Patch{patch})
					check.NoError(t, err)

					data, err := merged.Bytes()
					check.NoError(t, err)

					provider, err := configloader.NewFromBytes(data)
					check.NoError(t, err)

					_, err = provider.ValidateAsClient(cloud{})
					check.NoError(t, err, machineType)
				}

				for _, document := range preparation.Documents {
					check.NoError(t, version.CheckDocument(contract.Talos(), document.Kind()))
				}
			})
		}
	}
}

type cloud struct{}

func (cloud) String() string        { return "cloud" }
func (cloud) RequiresInstall() bool { return false }
func (cloud) InContainer() bool     { return false }

func base(t *testing.T, contract version.Contract, machineType machine.Type) config.Provider {
	t.Helper()

	bundle, err := secrets.NewBundle(secrets.NewClock(), contract.Machinery(), secrets.WithECDSAServiceAccountKey())
	check.NoError(t, err)

	input, err := generate.NewInput("c", "https://192.0.2.1:6443", "1.35.1",
		generate.WithVersionContract(contract.Machinery()), generate.WithSecretsBundle(bundle), generate.WithSkipUnattendedInstallConfig(true))
	check.NoError(t, err)

	provider, err := input.Config(machineType)
	check.NoError(t, err)

	return provider
}

// The Longhorn annotations that Ichor generates must pass the check that it applies to those of users.
func TestGeneratedLonghornAnnotationsAreValid(t *testing.T) {
	t.Parallel()

	for name, spec := range prepared {
		t.Run(name, func(t *testing.T) {
			preparation := mustPrepare(t, spec, version.Newest())

			check.NoError(t, storage.CheckDisksConfig(preparation.NodeAnnotations[storage.LonghornDisksConfigAnnotation]), name)

			if tags, found := preparation.NodeAnnotations[storage.LonghornNodeTagsAnnotation]; found {
				check.NoError(t, storage.CheckNodeTags(tags), name)
			}
		})
	}
}

// Tags are a set: an API client may reorder them, and a reordering must not change a node's config.
func TestStorageConfigDoesNotDependOnTheOrderOfTags(t *testing.T) {
	t.Parallel()

	spec := prepared["v1-directory"]
	reordered := spec
	reordered.NodeTags = slices.Clone(spec.NodeTags)
	reordered.DiskTags = slices.Clone(spec.DiskTags)
	slices.Reverse(reordered.NodeTags)
	slices.Reverse(reordered.DiskTags)

	one := mustPrepare(t, spec, version.Newest())
	other := mustPrepare(t, reordered, version.Newest())
	check.Equal(t, describe(t, one), describe(t, other))
}

// Longhorn treats a reservation of 0 as unset, and then reserves 30%. A storageReserved of 0 therefore renders like
// none, with a warning that suggests 1 byte, which renders as written.
func TestZeroStorageReservedRendersAsUnsetWithAWarning(t *testing.T) {
	t.Parallel()

	prepare := func(reserved *resource.Quantity) (annotation, warnings string) {
		spec := bootstrapv1.TalosStorageSpec{Preset: bootstrapv1.StoragePresetLonghornV1, StorageReserved: reserved}

		preparation := mustPrepare(t, spec, version.Newest())
		return preparation.NodeAnnotations[storage.LonghornDisksConfigAnnotation], strings.Join(preparation.Warnings, "; ")
	}

	unset, _ := prepare(nil)

	if zero, warnings := prepare(quantity("0")); zero != unset || !strings.Contains(warnings, "30% by default; set it to 1") {
		t.Errorf("0 renders %s with warnings %q, want %s and a warning", zero, warnings, unset)
	}

	if one, warnings := prepare(quantity("1")); !strings.Contains(one, `"storageReserved":1}`) || warnings != "" {
		t.Errorf("1 renders %s with warnings %q", one, warnings)
	}
}

func TestReservingMoreThanTheMinimumVolumeSizeWarns(t *testing.T) {
	t.Parallel()

	preparation := mustPrepare(t, bootstrapv1.TalosStorageSpec{
		Preset:          bootstrapv1.StoragePresetLonghornV1,
		Volume:          bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme, MinSize: "10GiB"},
		StorageReserved: quantity("20Gi"),
	}, version.Newest())

	want := []string{"spec.storageReserved 20Gi is not less than spec.volume.minSize: on a disk of that size Longhorn ignores its disk configuration"}
	check.Equal(t, want, preparation.Warnings)
}

func TestInvalidTalosStorageSpecsAreRejected(t *testing.T) {
	t.Parallel()

	partition := func(change func(*bootstrapv1.StorageVolume)) bootstrapv1.TalosStorageSpec {
		volume := bootstrapv1.StorageVolume{Type: bootstrapv1.StorageVolumePartition, DiskSelector: nvme}
		change(&volume)

		return bootstrapv1.TalosStorageSpec{Preset: bootstrapv1.StoragePresetLonghornV1, Volume: volume}
	}
	v2 := func(change func(*bootstrapv1.StorageVolume)) bootstrapv1.TalosStorageSpec {
		spec := partition(change)
		spec.Preset = bootstrapv1.StoragePresetLonghornV2

		return spec
	}
	keys := func(keys ...bootstrapv1.StorageEncryptionKey) bootstrapv1.TalosStorageSpec {
		return partition(func(v *bootstrapv1.StorageVolume) { v.Encryption.Keys = keys })
	}
	nodeID := bootstrapv1.StorageEncryptionKeyNodeID

	// In each case, want lists substrings of the expected error: the field path and the reason.
	for name, tc := range map[string]struct {
		spec bootstrapv1.TalosStorageSpec
		want []string
	}{
		"no preset":        {spec: bootstrapv1.TalosStorageSpec{}, want: []string{"spec.preset", "longhorn-v1 or longhorn-v2"}},
		"unknown preset":   {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn"}, want: []string{`spec.preset: "longhorn"`}},
		"unknown type":     {spec: partition(func(v *bootstrapv1.StorageVolume) { v.Type = "Folder" }), want: []string{"spec.volume.type", "Folder"}},
		"type forgotten":   {spec: partition(func(v *bootstrapv1.StorageVolume) { v.Type = "" }), want: []string{"spec.volume.type: must be set"}},
		"no disk selector": {spec: partition(func(v *bootstrapv1.StorageVolume) { v.DiskSelector = "" }), want: []string{"spec.volume.diskSelector: must be set with type Partition"}},
		"disk selector with a typo": {
			spec: partition(func(v *bootstrapv1.StorageVolume) { v.DiskSelector = `disc.transport == "nvme"` }),
			want: []string{"spec.volume.diskSelector", "disc"},
		},
		"disk selector that is no condition": {
			spec: partition(func(v *bootstrapv1.StorageVolume) { v.DiskSelector = `disk.transport` }), want: []string{"spec.volume.diskSelector", "bool"},
		},
		"device path as selector": {spec: partition(func(v *bootstrapv1.StorageVolume) { v.DiskSelector = `/dev/nvme0n1` }), want: []string{"spec.volume.diskSelector"}},
		"size without a number":   {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MinSize = "large" }), want: []string{`spec.volume.minSize: "large"`, "500GiB"}},
		"size of zero":            {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MinSize = "0GiB" }), want: []string{`spec.volume.minSize: "0GiB"`}},
		"negative size":           {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MaxSize = "-10GiB" }), want: []string{`spec.volume.maxSize: "-10GiB"`}},
		"share of zero":           {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MaxSize = "0%" }), want: []string{`spec.volume.maxSize: "0%"`}},
		"share below one percent": {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MaxSize = "0.5%" }), want: []string{`spec.volume.maxSize: "0.5%"`}},
		"share above 100%":        {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MaxSize = "101%" }), want: []string{`spec.volume.maxSize: "101%"`}},
		"share as minSize":        {spec: partition(func(v *bootstrapv1.StorageVolume) { v.MinSize = "10%" }), want: []string{`spec.volume.minSize: "10%"`}},
		"minSize above maxSize": {
			spec: partition(func(v *bootstrapv1.StorageVolume) {
				v.MinSize = "20GiB"
				v.MaxSize = "10GiB"
			}),
			want: []string{"spec.volume.minSize: 20GiB is more than maxSize 10GiB"},
		},
		"unknown file system":  {spec: partition(func(v *bootstrapv1.StorageVolume) { v.Filesystem = "zfs" }), want: []string{"spec.volume.filesystem"}},
		"slot missing":         {spec: keys(bootstrapv1.StorageEncryptionKey{Source: nodeID}), want: []string{"spec.volume.encryption.keys[0].slot"}},
		"slot out of range":    {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(32)), Source: nodeID}), want: []string{"spec.volume.encryption.keys[0].slot"}},
		"slot used twice":      {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(1)), Source: nodeID}, bootstrapv1.StorageEncryptionKey{Slot: new(int32(1)), Source: nodeID}), want: []string{"spec.volume.encryption.keys[1].slot: 1 is used twice"}},
		"unknown key source":   {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: "Static"}), want: []string{"spec.volume.encryption.keys[0].source"}},
		"KMS without endpoint": {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: "KMS"}), want: []string{"spec.volume.encryption.keys[0].kmsEndpoint"}},
		"KMS over plain HTTP":  {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: "KMS", KMSEndpoint: "http://kms"}), want: []string{"spec.volume.encryption.keys[0].kmsEndpoint"}},
		"token in the query":   {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: "KMS", KMSEndpoint: "https://kms.example.com:4443?token=s3cr3t"}), want: []string{"spec.volume.encryption.keys[0].kmsEndpoint: must be the address"}},
		"endpoint without KMS": {spec: keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: "TPM", KMSEndpoint: "https://kms"}), want: []string{"spec.volume.encryption.keys[0].kmsEndpoint: must not be set with source TPM"}},
		"directory with everything else": {
			spec: partition(func(v *bootstrapv1.StorageVolume) {
				v.Type = bootstrapv1.StorageVolumeDirectory
				v.MinSize = "1GiB"
				v.MaxSize = "2GiB"
				v.Filesystem = "xfs"
				v.Encryption.Keys = []bootstrapv1.StorageEncryptionKey{{Slot: new(int32(0)), Source: nodeID}}
			}),
			want: []string{"spec.volume.diskSelector", "spec.volume.minSize", "spec.volume.maxSize", "spec.volume.filesystem", "spec.volume.encryption", "type Directory"},
		},
		"disk with sizes": {
			spec: partition(func(v *bootstrapv1.StorageVolume) {
				v.Type = bootstrapv1.StorageVolumeDisk
				v.MinSize = "1GiB"
				v.MaxSize = "50%"
			}),
			want: []string{"spec.volume.minSize: must not be set with type Disk", "spec.volume.maxSize: must not be set with type Disk"},
		},
		"disk without selector": {
			spec: partition(func(v *bootstrapv1.StorageVolume) {
				v.Type = bootstrapv1.StorageVolumeDisk
				v.DiskSelector = ""
			}),
			want: []string{"spec.volume.diskSelector: must be set with type Disk"},
		},
		"v2 without volume":     {spec: bootstrapv1.TalosStorageSpec{Preset: bootstrapv1.StoragePresetLonghornV2}, want: []string{"spec.volume.type: must be Partition with preset longhorn-v2"}},
		"v2 in a directory":     {spec: v2(func(v *bootstrapv1.StorageVolume) { v.Type = bootstrapv1.StorageVolumeDirectory }), want: []string{"spec.volume.type: must be Partition"}},
		"v2 with a file system": {spec: v2(func(v *bootstrapv1.StorageVolume) { v.Filesystem = "xfs" }), want: []string{"spec.volume.filesystem: must not be set with preset longhorn-v2"}},
		"v2 with encryption": {spec: v2(func(v *bootstrapv1.StorageVolume) {
			v.Encryption = keys(bootstrapv1.StorageEncryptionKey{Slot: new(int32(0)), Source: nodeID}).Volume.Encryption
		}), want: []string{"spec.volume.encryption: must not be set with preset longhorn-v2"}},
		"v2 with a bad selector":  {spec: v2(func(v *bootstrapv1.StorageVolume) { v.DiskSelector = "true &&" }), want: []string{"spec.volume.diskSelector"}},
		"node tag with a space":   {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", NodeTags: []string{"ok", "not ok"}}, want: []string{`spec.nodeTags[1]: "not ok"`}},
		"disk tag twice":          {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", DiskTags: []string{"ssd", "ssd"}}, want: []string{`spec.diskTags[1]: "ssd" is given twice`}},
		"empty tag":               {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", DiskTags: []string{""}}, want: []string{"spec.diskTags[0]"}},
		"bad namespace":           {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", Namespace: "Longhorn"}, want: []string{`spec.namespace: "Longhorn"`}},
		"negative reservation":    {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", StorageReserved: quantity("-1Gi")}, want: []string{"spec.storageReserved: -1Gi"}},
		"a fraction of a byte":    {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", StorageReserved: quantity("100m")}, want: []string{"spec.storageReserved: 100m"}},
		"more than a disk can be": {spec: bootstrapv1.TalosStorageSpec{Preset: "longhorn-v1", StorageReserved: quantity("1e30")}, want: []string{"spec.storageReserved: 1e30"}},
		"all of it is reserved": {spec: func() bootstrapv1.TalosStorageSpec {
			s := partition(func(v *bootstrapv1.StorageVolume) { v.MaxSize = "10GiB" })
			s.StorageReserved = quantity("10Gi")
			return s
		}(), want: []string{"spec.storageReserved: 10Gi is not less than spec.volume.maxSize"}},
		"errors are reported together": {spec: func() bootstrapv1.TalosStorageSpec {
			s := partition(func(v *bootstrapv1.StorageVolume) {
				v.DiskSelector = ""
				v.MinSize = "x"
			})
			s.DiskTags = []string{"a b"}
			return s
		}(), want: []string{"spec.volume.diskSelector", "spec.volume.minSize", "spec.diskTags[0]"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			for _, contract := range version.Supported() {
				preparation, err := storage.Prepare(object(tc.spec), contract)
				if err == nil {
					t.Fatalf("%s: accepted: %+v", contract, preparation)
				}

				for _, part := range tc.want {
					check.ErrorContains(t, err, part)
				}

				for _, fault := range storage.Errors(err) {
					if fault.Storage != object(tc.spec).Name || !strings.HasPrefix(fault.Field, "spec.") || strings.HasPrefix(fault.Err.Error(), "spec.") {
						t.Errorf("%s: storage %q, field %q, words %q: each must say its part and no other", contract, fault.Storage, fault.Field, fault.Err)
					}
				}
			}
		})
	}
}

func TestStorageConfigNeedsAConfigContract(t *testing.T) {
	if _, err := storage.Prepare(object(prepared["v1-default"]), version.Contract{}); err == nil {
		t.Error("an unset contract is accepted")
	}
}
