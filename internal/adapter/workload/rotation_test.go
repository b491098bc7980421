// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"encoding/base64"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestOnlyTokensOfAnotherKeyAreReissued(t *testing.T) {
	g := NewWithT(t)
	signedBy := func(key string) *corev1.Secret {
		token := base64.RawURLEncoding.EncodeToString([]byte(`{"kid":"`+key+`"}`)) + ".claims.signature"

		return &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: key}, Type: corev1.SecretTypeServiceAccountToken,
			Data: map[string][]byte{corev1.ServiceAccountTokenKey: []byte(token)},
		}
	}

	server := &APIServer{client: fake.NewClientset(signedBy("old"), signedBy("new"))}
	g.Expect(server.ReissueTokenSecrets(t.Context(), "new")).To(Succeed())
	g.Expect(server.client.CoreV1().Secrets("shop").Get(t.Context(), "old", metav1.GetOptions{})).To(HaveField("Data", BeEmpty()))
	g.Expect(server.client.CoreV1().Secrets("shop").Get(t.Context(), "new", metav1.GetOptions{})).To(HaveField("Data", HaveLen(1)))
}

func TestOnlyTheWholeAddressCountsAsAUseOfAnEndpoint(t *testing.T) {
	system := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
	}

	for host, used := range map[string]bool{"192.0.2.10": true, "192.0.2.1": false} {
		g := NewWithT(t)
		server := &APIServer{client: fake.NewClientset(&appsv1.DaemonSet{ObjectMeta: system("kube-proxy")}, &appsv1.DaemonSet{ObjectMeta: system("calico-node")},
			&corev1.ConfigMap{ObjectMeta: system("kubeconfig-in-cluster"), Data: map[string]string{"kubeconfig": "server: https://192.0.2.10:6443"}})}

		survey, err := server.Survey(t.Context(), host)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(len(survey.Users) > 0).To(Equal(used))

		restarting, err := server.RestartNetwork(t.Context(), host, nodeopstest.Now, nodeopstest.Now)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(restarting).To(ContainElement(ContainSubstring("calico-node")))
		g.Expect(len(restarting) == 2).To(Equal(used))
		g.Expect(server.RestartNetwork(t.Context(), host, nodeopstest.Now, nodeopstest.Now.Add(time.Hour))).To(BeEmpty(), "each is restarted once")
	}
}
