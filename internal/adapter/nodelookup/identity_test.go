// SPDX-License-Identifier: Apache-2.0

package nodelookup_test

import (
	"cmp"
	"testing"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/yaml"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/nodelookup"
	"github.com/maesh-dev/ichor/test/framework/check"
)

const (
	uuidOfA = "01234567-89ab-cdef-0123-456789abcdef"
	otherID = "fedcba98-7654-3210-fedc-ba9876543210"

	nodes = `
- {metadata: {name: stale}, status: {addresses: [{address: 192.0.2.1}]}}
- metadata: {name: a}
  status: {addresses: [{address: 192.0.2.1}], nodeInfo: {systemUUID: ` + uuidOfA + `}, conditions: [{type: Ready, status: "True"}]}
- {metadata: {name: b}, spec: {providerID: "sim://b"}, status: {addresses: [{address: "2001:db8::2"}]}}
- {metadata: {name: c}, spec: {providerID: "ichor:///c"}}`

	sent = `"phase": "Provisioning", "claim": {"machineName": "m"}`
)

func parse[T any](t *testing.T, text string) (parsed T) {
	t.Helper()

	if err := yaml.Unmarshal([]byte(text), &parsed); err != nil {
		t.Fatal(err)
	}

	return parsed
}

// A Machine's Node is found by its link, provider ID, name, address or hostname, or by what its TalosHost records. A
// Node of another Machine or of other hardware must not match. Node a has the address 192.0.2.1 and uuidOfA, Node b has
// 2001:db8::2 and the provider ID sim://b, and Node c has the provider ID of host c. The record sent shows that the
// host got the config of Machine m. want is the Node's name, if any.
func TestNodeIsFoundByEveryIdentity(t *testing.T) {
	const atB = `status: {addresses: [{type: InternalIP, address: "2001:DB8:0::2"}]}`

	for name, test := range map[string]struct{ machine, host, record, others, want string }{
		"nothing is known":  {},
		"link":              {machine: "status: {nodeRef: {name: gone}}", want: "gone"},
		"provider ID":       {machine: `spec: {providerID: "sim://b"}`, want: "b"},
		"Machine name":      {machine: "metadata: {name: a}", want: "a"},
		"Machine address":   {machine: atB, want: "b"},
		"Machine hostname":  {machine: "status: {addresses: [{type: Hostname, address: A.example.org}]}", want: "a"},
		"host provider ID":  {host: "metadata: {name: c}", record: sent, want: "c"},
		"host address":      {host: "spec: {address: 192.0.2.1}", record: sent, want: "a"},
		"host UUID":         {record: sent + `, "systemUUID": "` + uuidOfA + `"`, want: "a"},
		"reported name":     {host: "spec: {address: 192.0.2.1}", record: sent + `, "nodeName": "b"`, want: "b"},
		"an invalid record": {host: "spec: {address: 192.0.2.1}", record: "?", want: "a"},

		"a host without the config":    {host: "spec: {address: 192.0.2.1}", record: `"phase": "Claimed", "claim": {"machineName": "m"}`},
		"another Machine's host":       {host: "spec: {address: 192.0.2.1}", record: `"phase": "Provisioned", "claim": {"machineName": "x"}`},
		"linked to another Machine":    {machine: atB, others: "[{status: {nodeRef: {name: b}}}]"},
		"another Machine's, unlinked":  {machine: atB, others: `[{spec: {providerID: "sim://b"}}]`},
		"a clone":                      {record: sent + `, "nodeName": "new", "systemUUID": "` + uuidOfA + `"`},
		"same name on other hardware":  {record: sent + `, "nodeName": "a", "systemUUID": "` + otherID + `"`},
		"other UUID, but same address": {host: "spec: {address: 192.0.2.1}", record: sent + `, "systemUUID": "` + otherID + `"`, want: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			machine := parse[clusterv1.Machine](t, test.machine)
			host := parse[infrastructurev1.TalosHost](t, test.host)
			machine.Name = cmp.Or(machine.Name, "m")

			if test.record != "" {
				host.Annotations = map[string]string{infrastructurev1.RecordAnnotation: "{" + test.record + "}"}
			}

			identity := nodelookup.Of(&machine, &host, parse[[]clusterv1.Machine](t, test.others))
			check.EqualIn(t, name, test.want, identity.Find(parse[[]corev1.Node](t, nodes)))
		})
	}
}

// A Machine counts as configured (the map's value) once it has a provider ID or bootstrap data. On a TalosHost,
// bootstrap data is not enough: the host's record must show that the config was sent.
func TestOnlyAMachineThatCannotHaveBootedIsUnconfigured(t *testing.T) {
	const onHost = "spec: {bootstrap: {dataSecretName: m}, infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev}}"

	for text, want := range map[string]bool{"spec: {}": false, "spec: {providerID: a}": true, "spec: {bootstrap: {dataSecretName: m}}": true, onHost: false} {
		t.Run(text, func(t *testing.T) {
			machine := parse[clusterv1.Machine](t, text)
			check.EqualIn(t, text, want, nodelookup.Of(&machine, nil, nil).Configured)
		})
	}

	machine := parse[clusterv1.Machine](t, onHost)
	host := &infrastructurev1.TalosHost{}
	machine.Name = "m"
	host.Annotations = map[string]string{infrastructurev1.RecordAnnotation: "{" + sent + "}"}
	check.Equal(t, true, nodelookup.Of(&machine, host, nil).Configured)
}
