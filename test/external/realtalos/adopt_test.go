// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/gomega"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/site"
)

var (
	talosctlPath  = flag.String("talosctl", "talosctl", "the talosctl that creates the cluster for the step adopt")
	talosctlFlags = flag.String("gen-config", "", "more flags for talosctl gen config, each as one word, such as --config-patch=@FILE")
	vipLink       = flag.String("link", "eth0", "link of the virtual IP in the step adopt")
)

// adoptStep names the step that adopts a cluster created with talosctl. If the -steps flag begins with it, adoption
// replaces the normal cluster creation.
const adoptStep = "adopt"

// adopt creates the cluster as talosctl would, and adopts it without changing a node.
func (r *run) adopt() {
	folder := r.T.TempDir()
	nodes := strings.Join(r.addresses[:4], ",")

	r.createWithTalosctl(folder)

	// fingerprint detects a reboot or an applied config, because either changes the version or update time of a node's
	// config resource.
	fingerprint := func() (string, error) {
		versions, err := r.talosctl(folder, "get", "machineconfig", "v1alpha1", "--nodes", nodes, "-o", "jsonpath={.metadata.version} {.metadata.updated}")

		return strings.Join(slices.Sorted(strings.FieldsSeq(versions)), " "), err
	}

	r.Eventually(func(g Gomega) {
		output, exit := site.CLI("adopt", "--name", cluster, "-n", r.Namespace, "--talosconfig", filepath.Join(folder, "talosconfig"), "--nodes", nodes,
			"--output-dir", filepath.Join(folder, cluster), "--secrets-file", filepath.Join(folder, "secrets.yaml"))
		g.Expect(exit).To(BeZero(), output)
	}).Should(Succeed())

	before, err := fingerprint()
	r.Expect(err).NotTo(HaveOccurred())

	r.Apply(filepath.Join(folder, "secrets.yaml"), filepath.Join(folder, cluster))
	r.controlPlanes, r.workers = 3, 1
	r.settle()
	r.Plans(controlplanev1.PlanUpToDateReason)

	r.Kubectl("annotate", "taloscontrolplanes", cluster+"-control-plane", controlplanev1.NodeOperationsAnnotation+"="+controlplanev1.NodeOperationsEnabledValue)
	r.Consistently(fingerprint, r.observation).Should(Equal(before))
}

func (r *run) createWithTalosctl(folder string) {
	must := func(args ...string) {
		r.Eventually(func() error {
			_, err := r.talosctl(folder, args...)

			return err
		}).Should(Succeed())
	}

	vip := fmt.Sprintf("{apiVersion: v1alpha1, kind: Layer2VIPConfig, name: %q, link: %q}", r.vip, *vipLink)

	must(append([]string{
		"gen", "config", "made_by_talosctl", "https://" + r.vip + ":6443", "--kubernetes-version", *fromKubernetes, "--config-patch-control-plane", vip,
	}, strings.Fields(*talosctlFlags)...)...)

	for i, name := range []string{"c-cp-1", "c-cp-2", "c-cp-3", "c-worker-1"} {
		file := "controlplane.yaml"
		if i == 3 {
			file = "worker.yaml"
		}

		must("apply-config", "--insecure", "--nodes", r.addresses[i], "--file", file,
			"--config-patch", fmt.Sprintf("{apiVersion: v1alpha1, kind: HostnameConfig, auto: 'off', hostname: %s}", name))
	}

	must("config", "endpoint", r.addresses[0])
	must("bootstrap", "--nodes", r.addresses[0])
}

func (r *run) talosctl(folder string, args ...string) (string, error) {
	command := exec.CommandContext(r.Ctx, *talosctlPath, args...)
	command.Dir = folder
	command.Env = append(os.Environ(), "TALOSCONFIG="+filepath.Join(folder, "talosconfig"))

	output, err := command.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("talosctl %s: %w: %s", args[0], err, output)
	}

	return string(output), nil
}
