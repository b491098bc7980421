// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
)

// A component flag that redirects credentials or data is an error or a warning, as its rule's severity says. Each case
// has a config section, the expected rule ("" for none), and space-separated flags that are set one at a time.
// ClusterSecret covers exactly the flags that Talos 1.12 to 1.14 deny.
func TestCredentialAndDataFlagsAreRejectedOrCauseWarnings(t *testing.T) {
	t.Parallel()

	const (
		kubelet   = "machine: {kubelet: {extraArgs: {%s: [a]}}}"
		server    = "cluster: {apiServer: {extraArgs: {%s: [a]}}}"
		manager   = "cluster: {controllerManager: {extraArgs: {%s: [a]}}}"
		scheduler = "cluster: {scheduler: {extraArgs: {%s: [a]}}}"
		proxy     = "cluster: {proxy: {extraArgs: {%s: [a]}}}"
		etcd      = "cluster: {etcd: {extraArgs: {%s: [a]}}}"
	)

	for _, tc := range []struct {
		section string
		rule    rules.ID
		flags   string
	}{
		{kubelet, rules.ClusterSecret, "bootstrap-kubeconfig cert-dir config kubeconfig"},
		{kubelet, rules.ComponentFlag, "client-ca-file config-dir"},
		{server, rules.ClusterSecret, "authorization-config client-ca-file encryption-provider-config etcd-cafile etcd-certfile etcd-keyfile etcd-servers " +
			"kubelet-client-certificate kubelet-client-key proxy-client-cert-file proxy-client-key-file requestheader-client-ca-file " +
			"service-account-key-file service-account-signing-key-file tls-cert-file tls-private-key-file"},
		{server, rules.ComponentFlag, "etcd-servers-overrides"},
		{strings.Replace(server, "[a]", "'/events#https://a:2379,coordination.k8s.io/leases#https://a:2379'", 1), "", "etcd-servers-overrides"},
		{strings.Replace(server, "[a]", "'/events#https://a:2379,/secrets#https://a:2379'", 1), rules.RiskyFlag, "etcd-servers-overrides"},
		{manager, rules.ClusterSecret, "authentication-kubeconfig authorization-kubeconfig cluster-signing-cert-file cluster-signing-key-file " +
			"root-ca-file service-account-private-key-file"},
		{manager, rules.ComponentFlag, "cluster-signing-kubelet-serving-cert-file cluster-signing-legacy-unknown-key-file"},
		{manager, rules.RiskyFlag, "kubeconfig master"},
		{scheduler, rules.ClusterSecret, "authentication-kubeconfig authorization-kubeconfig config kubeconfig"},
		{scheduler, rules.RiskyFlag, "master"},
		{proxy, rules.ClusterSecret, "kubeconfig"},
		{proxy, rules.ComponentFlag, "config"},
		{proxy, rules.RiskyFlag, "master"},
		{etcd, rules.ClusterSecret, "auto-tls cert-file client-cert-auth data-dir key-file peer-auto-tls peer-cert-file peer-client-cert-auth " +
			"peer-key-file peer-trusted-ca-file trusted-ca-file"},
		{etcd, rules.ComponentFlag, "discovery-key"},
		{etcd, rules.DataLoss, "config-file wal-dir wal_dir"},
		{etcd, rules.RiskyFlag, "client-cert-file client-key-file peer-client-cert-file peer-client-key-file"},
	} {
		t.Run(tc.section, func(t *testing.T) {
			for flag := range strings.FieldsSeq(tc.flags) {
				g := NewWithT(t)
				content := fmt.Sprintf(tc.section, flag)
				tagged := HaveSuffix("[rule: " + string(tc.rule) + "]")

				in := input(t, "v1.13", asControlPlane)
				in.Patches = []*machineconfig.Patch{allowing(t, "a", allowNoRule, legacySpec(content))}
				rendered, err := machineconfig.Render(in)

				switch {
				case tc.rule == "":
					g.Expect(err).NotTo(HaveOccurred(), content)
					g.Expect(rendered.Warnings).To(BeEmpty(), content)
				case tc.rule.Severity() == rules.SeverityWarning:
					g.Expect(err).NotTo(HaveOccurred(), content)
					g.Expect(rendered.Warnings).To(ConsistOf(tagged), content)
				default:
					g.Expect(machineconfig.Errors(err)).To(ConsistOf(MatchError(tagged)), content)
				}
			}
		})
	}
}
