// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/prometheus/client_golang/prometheus"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/yaml"

	_ "github.com/maesh-dev/ichor/controlplane/setup" // registers the control-plane manager's metrics
	"github.com/maesh-dev/ichor/internal/controller/attention"
	"github.com/maesh-dev/ichor/internal/controller/metrics"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

var (
	descriptor  = regexp.MustCompile(`fqName: "(\w+)".*variableLabels: \{(.*?)\}`)
	queryMetric = regexp.MustCompile(`\b(ichor_\w+?|up)(?:_bucket)?\b`)
	queryLabels = regexp.MustCompile(`by \((.*?)\)|(\w+)(?:=~?|!=)"`)
)

// exportedMetrics returns the labels of each metric of both managers.
func exportedMetrics(g Gomega) map[string][]string {
	labels := map[string][]string{"up": {"job"}} // from Prometheus itself

	for _, metric := range metrics.Table() {
		labels[metric.Name] = nil
		for _, label := range metric.Labels {
			labels[metric.Name] = append(labels[metric.Name], label.Name)
		}
	}

	registry, ok := ctrlmetrics.Registry.(prometheus.Collector)
	g.Expect(ok).To(BeTrue())

	descriptors := make(chan *prometheus.Desc)

	go func() {
		registry.Describe(descriptors)
		(&attention.Collector{}).Describe(descriptors)
		close(descriptors)
	}()

	for d := range descriptors {
		match := descriptor.FindStringSubmatch(d.String())
		labels[match[1]] = strings.Split(match[2], ",")
	}

	return labels
}

func TestMonitoringManifestsReferOnlyToMetricsThatTheManagersExport(t *testing.T) {
	g := NewWithT(t)
	exported := exportedMetrics(g)

	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		content, err := os.ReadFile(filepath.Join(root, "config", "monitoring", file))
		g.Expect(err).NotTo(HaveOccurred())

		var document struct {
			Spec struct {
				Groups []struct{ Rules []struct{ Expr string } }
			}
			Panels []struct{ Targets []struct{ Expr string } }
		}

		g.Expect(yaml.Unmarshal(content, &document)).To(Succeed())

		var queries []struct{ Expr string }

		for _, group := range document.Spec.Groups {
			queries = append(queries, group.Rules...)
		}

		for _, panel := range document.Panels {
			queries = append(queries, panel.Targets...)
		}

		g.Expect(queries).NotTo(BeEmpty(), file)

		for _, query := range queries {
			labels := []string{"le"}

			used := queryMetric.FindAllStringSubmatch(query.Expr, -1)
			g.Expect(used).NotTo(BeEmpty(), query.Expr)

			for _, match := range used {
				g.Expect(exported).To(HaveKey(match[1]), file)
				labels = append(labels, exported[match[1]]...)
			}

			for _, match := range queryLabels.FindAllStringSubmatch(query.Expr, -1) {
				g.Expect(labels).To(ContainElements(strings.Split(match[1]+match[2], ", ")), query.Expr)
			}
		}
	}
}

// shippedRules returns alerts.yaml as a rule file.
func shippedRules(g Gomega) []byte {
	content, err := os.ReadFile(filepath.Join(root, "config", "monitoring", "alerts.yaml"))
	g.Expect(err).NotTo(HaveOccurred())

	var prometheusRule struct{ Spec any }

	g.Expect(yaml.Unmarshal(content, &prometheusRule)).To(Succeed())

	rules, err := yaml.Marshal(prometheusRule.Spec)
	g.Expect(err).NotTo(HaveOccurred())

	return rules
}

func TestAlertsPassPromtool(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		tier.Missing(t, "promtool is not on the PATH; Debian's package prometheus has it")
	}

	g := NewWithT(t)
	directory := t.TempDir()

	g.Expect(os.WriteFile(filepath.Join(directory, "rules.yaml"), shippedRules(g), 0o600)).To(Succeed())
	g.Expect(os.CopyFS(directory, os.DirFS("testdata"))).To(Succeed())

	for _, args := range [][]string{
		{"check", "rules", filepath.Join(directory, "rules.yaml")},
		{"test", "rules", filepath.Join(directory, "alerts_test.yaml")},
	} {
		t.Run(strings.Join(args, " "), func(t *testing.T) {
			g := NewWithT(t)

			output, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput()
			g.Expect(err).NotTo(HaveOccurred(), "%s", output)
		})
	}
}
