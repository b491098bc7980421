// SPDX-License-Identifier: Apache-2.0

package restconfig_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/maesh-dev/ichor/internal/adapter/workload/restconfig"
)

var cluster = client.ObjectKey{Namespace: "team", Name: "c"}

func management(server, user string) client.Reader {
	content := fmt.Appendf(nil, `{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1", %s}}], users: [{name: u, user: {%s}}]}`, server, user)

	return fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "c-kubeconfig"}, Data: map[string][]byte{"value": content},
	}).Build()
}

// management returns a client with a kubeconfig Secret, given extra fields for its cluster and its user. An embedded
// token is accepted both by Read and by Cluster API's own loader through the validating Secrets reader.
func TestKubeconfigWithEmbeddedCredentialsIsAccepted(t *testing.T) {
	g := NewWithT(t)
	reader := management("", "token: embedded")

	g.Expect(restconfig.Read(t.Context(), reader, cluster)).To(HaveField("BearerToken", "embedded"))
	g.Expect(kubeconfig.FromSecret(t.Context(), restconfig.Secrets{Reader: reader}, cluster)).NotTo(BeEmpty())
}

// Whoever can write a kubeconfig Secret must not be able to make the manager read its files or run a command. Both ways
// of loading the Secret reject such fields, without quoting their values. management takes extra fields for the
// kubeconfig's cluster and its user.
func TestKubeconfigWithFilesOrCommandsIsRejected(t *testing.T) {
	file := filepath.Join(t.TempDir(), "private")
	NewWithT(t).Expect(os.WriteFile(file, []byte("token"), 0o600)).To(Succeed())

	for want, reader := range map[string]client.Reader{
		"certificate-authority is not allowed": management("certificate-authority: "+file, ""),
		"tokenFile is not allowed":             management("", "tokenFile: "+file),
		"client-certificate is not allowed":    management("", "client-key-data: YQ==, client-certificate: "+file),
		"client-key is not allowed":            management("", "client-certificate-data: YQ==, client-key: "+file),
		"exec is not allowed":                  management("", "exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: "+file+"}"),
		"auth-provider is not allowed":         management("", "auth-provider: {name: oidc}"),
		"it cannot be read":                    management("", "token: ["+file+"]"),
	} {
		t.Run(want, func(t *testing.T) {
			g := NewWithT(t)
			rejected := And(MatchError(restconfig.ErrInvalid), MatchError(And(ContainSubstring("c-kubeconfig"), ContainSubstring(want), Not(ContainSubstring(file)))))

			g.Expect(restconfig.Read(t.Context(), reader, cluster)).Error().To(rejected)
			g.Expect(kubeconfig.FromSecret(t.Context(), restconfig.Secrets{Reader: reader}, cluster)).Error().To(rejected)
		})
	}
}
