// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/loopback"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

const (
	prometheusConfig = `
global: {scrape_interval: 200ms, evaluation_interval: 200ms}
rule_files: [rules.yaml, nodes.yaml]
alerting: {alertmanagers: [{static_configs: [{targets: [%q]}]}]}
scrape_configs: [{job_name: control-plane-ichor, honor_labels: true, static_configs: [{targets: [%q]}]}]
`

	// nodeRules stand for those of a workload cluster.
	nodeRules = `groups: [{name: nodes, rules: [{alert: NodeDown, expr: node_down, for: 1s}]}]`

	// userRoute sends all other alerts to the same chat, at once.
	userRoute = `
  receiver: ichor-chat
  group_by: ["..."]
  group_wait: 0s
  group_interval: 1s
`
)

// chat serves the metrics that a test sets, and receives Alertmanager's messages.
type chat struct {
	mu       sync.Mutex
	metrics  []string
	messages []string
}

func (c *chat) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if r.URL.Path == "/metrics" {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		fmt.Fprintln(w, strings.Join(append([]string{"# no metric"}, c.metrics...), "\n"))

		return
	}

	var message struct {
		Attachments []struct{ Title, Text string }
	}

	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		c.messages = append(c.messages, err.Error())
	}

	for _, attachment := range message.Attachments {
		c.messages = append(c.messages, attachment.Title+": "+attachment.Text)
	}

	fmt.Fprint(w, "ok")
}

func (c *chat) export(series ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.metrics = append(c.metrics, series...)
}

func (c *chat) received() []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	return slices.Clone(c.messages)
}

// startMonitoring runs Prometheus and Alertmanager with the shipped files.
func startMonitoring(t *testing.T) *chat {
	g := NewWithT(t)
	c := &chat{}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)

	ports := &loopback.Reservations{}
	t.Cleanup(func() { g.Expect(ports.Release()).To(Succeed()) })

	port, err := ports.Port()
	g.Expect(err).NotTo(HaveOccurred())

	shipped, err := os.ReadFile(filepath.Join(root, "config", "monitoring", "alertmanager.yaml"))
	g.Expect(err).NotTo(HaveOccurred())

	alertmanager := fmt.Sprint("127.0.0.1:", port)
	directory := t.TempDir()
	adapt := strings.NewReplacer("/etc/alertmanager/secrets/ichor-chat", directory, "\n  receiver: default # stands for your own\n", userRoute)

	for name, content := range map[string]string{
		"alertmanager.yaml": adapt.Replace(string(shipped)),
		"url":               server.URL + "/webhook",
		"prometheus.yaml":   fmt.Sprintf(prometheusConfig, alertmanager, server.Listener.Addr().String()),
		"rules.yaml":        string(shippedRules(g)),
		"nodes.yaml":        nodeRules,
	} {
		g.Expect(os.WriteFile(filepath.Join(directory, name), []byte(content), 0o600)).To(Succeed())
	}

	start(t, directory, "prometheus-alertmanager",
		"--config.file=alertmanager.yaml", "--storage.path=alerts", "--web.listen-address="+alertmanager, "--cluster.listen-address=")
	start(t, directory, "prometheus",
		"--config.file=prometheus.yaml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0", "--rules.alert.resend-delay=1s")

	return c
}

func start(t *testing.T, directory, program string, args ...string) {
	if _, err := exec.LookPath(program); err != nil {
		tier.Missing(t, program+" is not on the PATH; Debian's package of that name has it")
	}

	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = directory
	command.Stderr = t.Output()

	NewWithT(t).Expect(command.Start()).To(Succeed())
	t.Cleanup(func() { _ = command.Wait() }) // The end of the test kills it.
}

// TestRolloutThatIsBlockedOnceHasThreeEventsDespiteRestarts shows that a manager exports these series.
func TestAlertmanagerSendsThreeMessagesForARolloutAndNoneForItsReboot(t *testing.T) {
	g := NewWithT(t)
	g.SetDefaultEventuallyTimeout(time.Minute)

	c := startMonitoring(t)
	event := func(cluster, name, reason string, age time.Duration) string {
		return fmt.Sprintf(`ichor_rollout_event_timestamp_seconds{namespace="team",cluster=%q,event=%q,reason=%q} %d`, cluster, name, reason, time.Now().Add(-age).Unix())
	}

	c.export(event("lab", "RolloutStarted", "", 0), event("old", "RolloutEnded", "", time.Hour), `ichor_node_disrupted{namespace="team",cluster="lab",node="w1"} 1`)
	g.Eventually(c.received).Should(HaveExactElements(HavePrefix("IchorRolloutStarted: A rollout has started in Cluster team/lab.")))

	c.export(`node_down{cluster="lab",node="w1"} 1`, `node_down{cluster="lab",instance="w1"} 1`, event("lab", "RolloutNeedsUser", "MachineLocked", 0))
	g.Eventually(c.received).Should(ContainElement(HavePrefix("IchorRolloutNeedsUser: The rollout in Cluster team/lab needs you (MachineLocked).")))

	c.export(event("lab", "RolloutEnded", "", 0))
	g.Eventually(c.received).Should(ContainElement(HavePrefix("IchorRolloutEnded: The rollout in Cluster team/lab has ended.")))
	g.Consistently(c.received, 3*time.Second).Should(HaveLen(3))

	c.export(`node_down{cluster="lab",node="w2"} 1`, `node_down{cluster="other",node="w1"} 1`)
	g.Eventually(c.received).Should(HaveLen(5), "other nodes still alert")
}
