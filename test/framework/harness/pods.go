// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/maesh-dev/ichor/internal/adapter/management"
	"github.com/maesh-dev/ichor/test/framework/loopback"
	"github.com/maesh-dev/ichor/test/sim/certmanager"
	"github.com/maesh-dev/ichor/test/sim/pods"
)

// shownLines is how many log lines ShowLogs prints.
const shownLines = 50

// startPods begins to issue certificates and to run Pods.
func (mc *ManagementCluster) startPods(ctx context.Context) error {
	components, err := management.ParseComponents(certmanager.CRDs)
	if err != nil {
		return err
	}
	if err := mc.InstallCRDs(ctx, components.CRDs...); err != nil {
		return err
	}
	stop, err := certmanager.Start(ctx, mc.Config())
	if err != nil {
		return err
	}
	mc.parts = append(mc.parts, stop)

	runner, err := pods.Start(ctx, pods.Options{
		Config: mc.Config(), Images: mc.options.Images, Proxy: mc.egress.url,
		Dir: filepath.Join(mc.dir, "pods"), LogDir: mc.logDir,
		ReservePort: mc.ports.Port, ReserveExclusive: loopback.WaitForPort,
	})
	if err != nil {
		return err
	}
	mc.parts = append(mc.parts, runner.Stop)
	mc.pods = runner
	endpoint := resolver(runner.Endpoint)
	mc.egress.resolve.Store(&endpoint)
	return nil
}

// KillPod kills a Pod's process to simulate a crash. It is restarted as by a kubelet.
func (mc *ManagementCluster) KillPod(ctx context.Context, name types.NamespacedName) error {
	if mc.pods == nil {
		return errors.New("the management cluster runs no Pods: name their images in its Options")
	}
	return mc.pods.Kill(ctx, name)
}

// ShowLogs writes the end of every log, of components and of Pods.
func (mc *ManagementCluster) ShowLogs(to io.Writer) error {
	logs, err := filepath.Glob(filepath.Join(mc.logDir, "*.log"))
	if err != nil {
		return err
	}
	for _, log := range logs {
		content, err := os.ReadFile(log)
		if err != nil {
			return err
		}
		lines := strings.Split(strings.TrimRight(string(content), "\n"), "\n")
		_, err = fmt.Fprintf(to, "end of %s:\n%s\n", filepath.Base(log), strings.Join(lines[max(0, len(lines)-shownLines):], "\n"))
		if err != nil {
			return err
		}
	}
	return nil
}

// PodLog returns the output of a Pod's process since its last start.
func (mc *ManagementCluster) PodLog(name types.NamespacedName) (string, error) {
	content, err := os.ReadFile(filepath.Join(mc.logDir, name.Namespace+"_"+name.Name+".log"))
	return string(content), err
}
