// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
)

const mirroredCluster = `
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Cluster, metadata: {name: c}, spec: {controlPlaneEndpoint: {host: 192.0.2.1, port: 6443}}}
---
{apiVersion: cluster.x-k8s.io/v1beta2, kind: Machine, metadata: {name: w}, spec: {clusterName: c, version: v1.36.1,
 bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfig, name: w}}}}
---
{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfig, metadata: {name: w}, spec: {platform: Cloud}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: c}
spec:
  clusterName: c
  talos: {version: v1.14.1, installer: {platform: metal}}
  registries:
  - {host: ghcr.io, endpoints: [{url: "https://%[1]s/v2/github", overridePath: true}]}
  - {host: registry.k8s.io, endpoints: [{url: "https://%[1]s"}]}
  - {host: "%[1]s", username: robot, authSecretRef: {name: mirror}, tls: {caSecretRef: {name: mirror}}}
`

const mirrorSecret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: mirror}, stringData: {password: %q, ca.crt: %q}}\n"

// startMirror starts a registry mirror that serves the kubelet image. It requires a token, which it issues for one password.
func startMirror(t *testing.T) *httptest.Server {
	t.Helper()

	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		_, password, _ := request.BasicAuth()

		switch {
		case request.URL.Path == "/token" && password == "right-password":
			_, _ = io.WriteString(w, `{"token": "granted"}`)
		case request.URL.Path == "/token":
			http.Error(w, "wrong password "+password, http.StatusUnauthorized)
		case request.Header.Get("Authorization") != "Bearer granted":
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://`+request.Host+`/token",service="mirror"`)
			w.WriteHeader(http.StatusUnauthorized)
		case request.URL.Path != "/v2/github/siderolabs/kubelet/manifests/v1.36.1":
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)

	return server
}

// The cluster needs three images. Its local mirror requires a password and has only the kubelet's, and no mirror is
// configured for the installer. images --check must name each unavailable image, and report wrong or missing
// credentials without printing them.
func TestImagesCheckReportsImagesThatAMirrorLacks(t *testing.T) {
	g := NewWithT(t)
	mirror := startMirror(t)
	host := mirror.Listener.Addr().String()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: mirror.Certificate().Raw})

	check := func(secret string, exit int) string {
		out, messages := exits(g, exit, "images", "--check", "-f", tempFile(t, fmt.Sprintf(mirroredCluster, host)+secret))

		return out + messages
	}

	g.Expect(strings.Split(check(fmt.Sprintf(mirrorSecret, "right-password", ca), ExitFindings), "\n")).To(HaveExactElements(
		MatchRegexp("^factory.talos.dev/metal-installer/.*: no mirror is configured for factory.talos.dev$"),
		MatchRegexp("^registry.k8s.io/pause:.*: https://%s/v2 lacks it$", host),
		"3 images checked, 2 unavailable", ""))

	g.Expect(check(fmt.Sprintf(mirrorSecret, "stale-password", ca), ExitFindings)).To(And(
		ContainSubstring("check the credentials of host "+host), Not(ContainSubstring("stale-password"))))

	g.Expect(check("", ExitUsage)).To(ContainSubstring("--check needs the registry credentials"))
}

// The mirror has the kubelet's image, but its certificate is from a private CA. The check must fail on that
// certificate, as a node would, until a TrustedRootsConfig adds the CA. The other two images are unavailable either
// way.
func TestImagesCheckTrustsTheConfiguredRootCAs(t *testing.T) {
	const roots = "---\n{apiVersion: bootstrap.ichor.maesh.dev/v1alpha1, kind: TalosConfigPatch, metadata: {name: roots}, spec: {layer: Cluster, clusterName: c, " +
		"documents: [{kind: TrustedRootsConfig, trustedRootsConfig: {name: mirror, certificates: %q}}]}}\n"

	g := NewWithT(t)
	mirror := startMirror(t)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: mirror.Certificate().Raw})
	cluster := strings.Replace(fmt.Sprintf(mirroredCluster, mirror.Listener.Addr()), ", tls: {caSecretRef: {name: mirror}}", "", 1) +
		fmt.Sprintf(mirrorSecret, "right-password", "")

	_, out, _ := runCLI("images", "--check", "-f", tempFile(t, cluster))
	g.Expect(out).To(MatchRegexp("kubelet.*certificate"))

	_, out, _ = runCLI("images", "--check", "-f", tempFile(t, cluster+fmt.Sprintf(roots, ca)))
	g.Expect(out).To(And(ContainSubstring("3 images checked, 2 unavailable"), Not(ContainSubstring("kubelet"))))
}

// Ichor does not know the default images of Talos v1.15.99. The images command omits them with a warning, and --check
// fails until --release-images lists them all and the mirror has them. The mirror lacks only etcd v3.7.98.
func TestImagesOfAnUnknownReleaseAreCheckedOnlyWithTheUsersList(t *testing.T) {
	g := NewWithT(t)
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if strings.HasSuffix(request.URL.Path, "/etcd/manifests/v3.7.98") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(mirror.Close)

	cluster := edited(t, plainCluster, "  talos:\n    version: v1.13.9", `  registries: [{host: "*", endpoints: [{url: "`+mirror.URL+`"}]}]`+"\n  talos:\n    version: v1.15.99")
	check := func(exit int, etcd string) string {
		list := tempFile(t, "ghcr.io/siderolabs/flannel:v0.29.0\nregistry.k8s.io/coredns/coredns:v1.15.0\nregistry.k8s.io/pause:3.11\n"+etcd)
		out, _ := exits(g, exit, "images", "--check", "-f", cluster, "--release-images", "v1.15.99="+list)

		return out
	}

	listed, warnings := exits(g, 0, "images", "-f", cluster)
	g.Expect(listed).To(And(ContainSubstring("kubelet"), Not(MatchRegexp("etcd|pause|coredns|flannel"))))
	g.Expect(warnings).To(MatchRegexp(`etcd, .*pause are left out.* --release-images v1.15.99=FILE`))

	unchecked, _ := exits(g, ExitFindings, "images", "--check", "-f", cluster)
	g.Expect(unchecked).To(And(ContainSubstring("registry.k8s.io/etcd: not checked"), HaveSuffix("0 unavailable; 4 not checked\n")))

	g.Expect(check(ExitFindings, "")).To(HaveSuffix("0 unavailable; 1 not checked\n"))
	g.Expect(check(ExitFindings, "registry.k8s.io/etcd:v3.7.98")).To(MatchRegexp("etcd:v3.7.98: .* lacks it"))
	g.Expect(check(0, "registry.k8s.io/etcd:v3.7.99")).To(HaveSuffix("checked, 0 unavailable\n"))

	g.Expect(outputOf("images", "-f", cluster, "--release-images", cluster)).To(ContainSubstring("must be a Talos version and a file"))
	g.Expect(outputOf("images", "-f", cluster, "--release-images", "v1.15.99="+cluster)).To(ContainSubstring("names none of Talos' default images"))
}
