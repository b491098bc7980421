// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/management"
)

// Size limits. A CRD is stored and served whole, and client-side apply duplicates it in an annotation.
const (
	maxPatchCRD = 262_144
	maxCRD      = 65_536
	patchCRD    = "talosconfigpatches.bootstrap.ichor.maesh.dev"
)

const sysctl = "documents: [{kind: SysctlConfig, sysctlConfig: {params: {vm.swappiness: '1'}}}]"

func TestSchemaRejectsInvalidObjects(t *testing.T) {
	t.Parallel()

	cases := map[string]struct {
		kind, spec string

		// want is a substring of the expected error, or empty if the object is accepted.
		want string
	}{
		"address claim with a dash":                 {kind: "TalosConfig", spec: "addressClaims: [{name: a-b, poolRef: {apiGroup: a, kind: A, name: a}}]", want: "spec.addressClaims[0].name"},
		"TalosConfig without anything":              {kind: "TalosConfig", spec: "{}"},
		"disk and diskSelector":                     {kind: "TalosConfig", spec: "install: {disk: /dev/sda, diskSelector: system_disk}", want: "exactly one of disk and diskSelector"},
		"neither disk nor diskSelector":             {kind: "TalosConfig", spec: "install: {wipe: true}", want: "exactly one of disk and diskSelector"},
		"disk that is no path":                      {kind: "TalosConfig", spec: "install: {disk: sda}", want: "spec.install.disk"},
		"contract with a patch number":              {kind: "TalosConfig", spec: "configContract: v1.13.2", want: "spec.configContract"},
		"contract without v":                        {kind: "TalosConfig", spec: "configContract: '1.13'", want: "spec.configContract"},
		"unknown platform":                          {kind: "TalosConfig", spec: "platform: vmware", want: "Metal"},
		"unknown hostname source":                   {kind: "TalosConfig", spec: "hostname: {source: DNS}", want: "MachineName"},
		"the same patch twice":                      {kind: "TalosConfig", spec: "patchRefs: [{name: a}, {name: a}]", want: "Duplicate"},
		"cluster config without a target":           {kind: "TalosClusterConfig", spec: "talos: {version: v1.14.1}", want: "exactly one of clusterName and clusterSelector"},
		"cluster config for name and labels":        {kind: "TalosClusterConfig", spec: "{clusterName: a, clusterSelector: {}}", want: "exactly one of clusterName and clusterSelector"},
		"cluster config for every cluster":          {kind: "TalosClusterConfig", spec: "clusterSelector: {}"},
		"Talos version that floats":                 {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: latest}}", want: "spec.talos.version"},
		"Talos version without v":                   {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {version: 1.14.1}}", want: "spec.talos.version"},
		"schematic that is none":                    {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {schematicID: abc}}", want: "spec.talos.schematicID"},
		"pool with a version, cluster without":      {kind: "TalosClusterConfig", spec: "{clusterName: a, talos: {pools: [{name: p, machineSelector: {}, version: v1.14.1}]}}", want: "a pool version requires spec.talos.version"},
		"registry host with a scheme":               {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: 'https://docker.io'}]}", want: "spec.registries[0].host"},
		"registry twice":                            {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io}, {host: docker.io}]}", want: "Duplicate"},
		"username without a Secret":                 {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io, username: u}]}", want: "username needs authSecretRef"},
		"password in a mirror's URL":                {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io, endpoints: [{url: 'https://u:p@m.example.com'}]}]}", want: "spec.registries[0].endpoints[0].url"},
		"credentials in a Secret without a name":    {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io, authSecretRef: {}}]}", want: "spec.registries[0].authSecretRef: Invalid value: name must be set"},
		"authority in a Secret without a name":      {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io, tls: {caSecretRef: {}}}]}", want: "spec.registries[0].tls.caSecretRef: Invalid value: name must be set"},
		"client in a Secret with an empty name":     {kind: "TalosClusterConfig", spec: "{clusterName: a, registries: [{host: docker.io, tls: {clientCertificateSecretRef: {name: ''}}}]}", want: "spec.registries[0].tls.clientCertificateSecretRef: Invalid value: name must be set"},
		"trust roots in a Secret without a name":    {kind: "TalosClusterConfig", spec: "{clusterName: a, acceptedCAsSecretRef: {}}", want: "spec.acceptedCAsSecretRef: Invalid value: name must be set"},
		"secrets bundle in a Secret without a name": {kind: "TalosClusterConfig", spec: "{clusterName: a, secretsRef: {name: ''}}", want: "spec.secretsRef: Invalid value: name must be set"},
		"secrets bundle for every cluster":          {kind: "TalosClusterConfig", spec: "{clusterSelector: {}, secretsRef: {name: s}}", want: "secretsRef needs clusterName: a secrets bundle belongs to one cluster"},
		"references with names":                     {kind: "TalosClusterConfig", spec: "{clusterName: a, secretsRef: {name: bundle}, acceptedCAsSecretRef: {name: s}, registries: [{host: docker.io, authSecretRef: {name: s}, tls: {caSecretRef: {name: s}, clientCertificateSecretRef: {name: s}}}]}"},
		"manifests without URLs":                    {kind: "TalosClusterConfig", spec: "{clusterName: a, network: {cni: {type: Manifests}}}", want: "urls must be set with type Manifests"},
		"URLs without manifests":                    {kind: "TalosClusterConfig", spec: "{clusterName: a, network: {cni: {type: None, urls: ['https://a.example.com']}}}", want: "urls must be set with type Manifests"},
		"KubePrism port that is too high":           {kind: "TalosClusterConfig", spec: "{clusterName: a, network: {kubePrismPort: 70000}}", want: "spec.network.kubePrismPort"},
		"KubePrism off":                             {kind: "TalosClusterConfig", spec: "{clusterName: a, network: {kubePrismPort: 0}}"},
		"endpoints and address types":               {kind: "TalosClusterConfig", spec: "{clusterName: a, talosAPI: {endpoints: [lb], addressTypes: [InternalIP]}}", want: "endpoints excludes addressTypes"},
		"patch of nothing":                          {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a}", want: "at least one of documents and deletions"},
		"patch without a layer":                     {kind: "TalosConfigPatch", spec: "{clusterName: a, " + sysctl + "}", want: "spec.layer"},
		"patch by reference":                        {kind: "TalosConfigPatch", spec: "{layer: Pool, " + sysctl + "}"},
		"patch for name and labels":                 {kind: "TalosConfigPatch", spec: "{layer: Pool, clusterName: a, clusterSelector: {}, " + sysctl + "}", want: "exclude each other"},
		"machines of no cluster":                    {kind: "TalosConfigPatch", spec: "{layer: Pool, machineSelector: {matchLabels: {a: b}}, " + sysctl + "}", want: "machineSelector needs clusterName or clusterSelector"},
		"layer Role without a role":                 {kind: "TalosConfigPatch", spec: "{layer: Role, clusterName: a, " + sysctl + "}", want: "role must be set with layer Role"},
		"role in another layer":                     {kind: "TalosConfigPatch", spec: "{layer: Pool, role: Worker, clusterName: a, " + sysctl + "}", want: "role must be set with layer Role"},
		"kind and field that differ":                {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: SysctlConfig, timeSyncConfig: {}}]}", want: "documents[0]"},
		"two fields in a document":                  {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: SysctlConfig, sysctlConfig: {}, timeSyncConfig: {}}]}", want: "documents[0]"},
		"document that Talos does not have":         {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: SysctlsConfig}]}", want: "Unsupported value"},
		"deletion by a path without a slash":        {kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, deletions: [{kind: Config, path: machine.token}]}", want: "spec.deletions[0].path"},
		"token in a patch": {
			kind: "TalosConfigPatch", spec: "{layer: Cluster, clusterName: a, documents: [{kind: Config, config: {machine: {token: abcdef.s3cr3t}}}]}",
			want: "machine.token: Forbidden: cluster secret; it comes from the secrets bundle",
		},
		"storage without a target":             {kind: "TalosStorage", spec: "preset: longhorn-v1", want: "exactly one of clusterName and clusterSelector"},
		"unknown storage":                      {kind: "TalosStorage", spec: "{clusterName: a, preset: ceph}", want: "longhorn-v1"},
		"directory with a selector":            {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Directory, diskSelector: system_disk}}", want: "type Directory has none of"},
		"partition without a selector":         {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Partition}}", want: "diskSelector must be set with type Partition or Disk"},
		"whole disk with a size":               {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Disk, diskSelector: '!system_disk', minSize: 1GiB}}", want: "type Disk uses the whole disk"},
		"network key without an endpoint":      {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, volume: {type: Disk, diskSelector: '!system_disk', encryption: {keys: [{slot: 0, source: KMS}]}}}", want: "kmsEndpoint must be set with source KMS"},
		"healthy replicas by a word":           {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, reboot: {minHealthyElsewhere: Most}}", want: "minHealthyElsewhere must be Auto or a number"},
		"healthy replicas by Talos' own count": {kind: "TalosStorage", spec: "{clusterName: a, preset: longhorn-v1, reboot: {minHealthyElsewhere: Auto}}"},
	}

	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectSchemaVerdict(t, tc.kind, tc.spec, tc.want)
		})
	}
}

// expectSchemaVerdict submits an object. want is a substring of the error that the schema, and not a webhook, must cause.
func expectSchemaVerdict(t *testing.T, kind, spec, want string) {
	t.Helper()

	g := NewWithT(t)
	err := admin.Create(t.Context(), object(kind, "rule", spec), client.FieldValidation("Strict"), client.DryRunAll)
	expectVerdict(g, err, want)
	g.Expect(fmt.Sprint(err)).NotTo(Or(ContainSubstring("admission webhook"), ContainSubstring("s3cr3t")))
}

// The test uses strict field validation, as kubectl does by default.
func TestUnknownFieldsAreErrors(t *testing.T) {
	t.Parallel()

	spec := "{layer: Cluster, clusterName: a, documents: [{kind: SysctlConfig, sysctlConfig: {sysctls: {a: b}}}]}"

	err := admin.Create(t.Context(), object("TalosConfigPatch", "unknown-field", spec), client.FieldValidation("Strict"), client.DryRunAll)
	NewWithT(t).Expect(err).To(MatchError(ContainSubstring(`unknown field "spec.documents[0].sysctlConfig.sysctls"`)))
}

func TestAPIServerAcceptsTheExampleManifests(t *testing.T) {
	t.Parallel()

	files, err := filepath.Glob(filepath.Join(root, "examples", "*", "*.yaml"))
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	accepted := 0

	for _, file := range files {
		data, err := os.ReadFile(file)
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		examples, err := management.DecodeYAML(data)
		NewWithT(t).Expect(err).NotTo(HaveOccurred(), file)

		for _, example := range examples {
			if !strings.HasPrefix(example.GetAPIVersion(), "bootstrap.ichor.maesh.dev/") {
				continue
			}

			if err = admin.Create(t.Context(), example, client.FieldValidation("Strict"), client.DryRunAll); err != nil {
				t.Errorf("%s: %s %s: %v", file, example.GetKind(), example.GetName(), err)
			}

			accepted++
		}
	}

	NewWithT(t).Expect(accepted).NotTo(BeZero(), "no example found")
}

// The test also logs the size of each served CRD.
func TestCRDsStayWithinSizeLimits(t *testing.T) {
	t.Parallel()

	crds := &apiextensionsv1.CustomResourceDefinitionList{}
	NewWithT(t).Expect(admin.List(t.Context(), crds)).To(Succeed())

	crds.Items = slices.DeleteFunc(crds.Items, func(crd apiextensionsv1.CustomResourceDefinition) bool {
		return !strings.HasSuffix(crd.Name, ".ichor.maesh.dev")
	})
	NewWithT(t).Expect(crds.Items).To(HaveLen(10))

	for i := range crds.Items {
		crd := &crds.Items[i]
		crd.ManagedFields = nil

		data, err := json.Marshal(crd)
		NewWithT(t).Expect(err).NotTo(HaveOccurred())

		ceiling := maxCRD
		if crd.Name == patchCRD {
			ceiling = maxPatchCRD
		}

		t.Logf("%s: %d bytes of at most %d", crd.Name, len(data), ceiling)

		if len(data) > ceiling {
			t.Errorf("%s is served as %d bytes, at most %d are allowed", crd.Name, len(data), ceiling)
		}
	}
}
