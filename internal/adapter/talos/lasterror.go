// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/api/common"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// logTail is the number of log lines that are searched for a component's error.
	logTail = 50

	// maxQuoted is the length of a quoted error, in bytes.
	maxQuoted = 400
)

// quoteErrors adds to each failing service and static pod the last error from its log. It adds none if it cannot read
// the node's config, which it needs to mask secrets.
func (s *session) quoteErrors(ctx context.Context, node *Node) {
	if !slices.ContainsFunc(node.Services, Service.failing) && !slices.ContainsFunc(node.StaticPods, func(p StaticPod) bool { return p.Crashing }) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, s.nodes.cluster.timeout/4)
	defer cancel()

	redact, err := s.redactor(ctx)
	if err != nil {
		return
	}

	for i, service := range node.Services {
		if service.failing() {
			node.Services[i].Error = quote(logOfEvent(service.lastFailure), redact)
		}
	}

	for i, pod := range node.StaticPods {
		if !pod.Crashing {
			continue
		}

		if last := quote(s.podLog(ctx, pod), redact); last != "" {
			node.StaticPods[i].lastError = last
			node.StaticPods[i].Problem = "it keeps exiting: " + last
		}
	}
}

// quote returns the last error of a log as one short line. It masks secrets before and after extracting that error,
// because the extraction unescapes text.
func quote(log string, redact func(string) string) string {
	return prose.ShortenTo(prose.InLine(redact(lastError(redact(log)))), maxQuoted)
}

// redactor returns a function that masks the secrets of the node's config and all concealed values. It opens an admin
// session, because only that role may read the config.
func (s *session) redactor(ctx context.Context) (func(string) string, error) {
	privileged, err := s.nodes.try(ctx, s.m, s.route, admin)
	if err != nil {
		return nil, err
	}
	defer privileged.close()

	config, _, err := privileged.configs(ctx)
	if err != nil {
		return nil, err
	}

	if s.nodes.secretValues != nil {
		values, err := s.nodes.secretValues(ctx)
		if err != nil {
			return nil, err
		}

		s.nodes.Conceal(values...)
	}

	cluster := s.nodes.cluster
	cluster.mu.Lock()
	concealed := slices.Collect(maps.Keys(cluster.concealed))
	cluster.mu.Unlock()

	return merge.Redactor(config, concealed...)
}

// Conceal masks values in all log errors that are reported from now on. The node's config is not enough for that: it
// does not show which values came from Secrets, and a failed container's log outlasts a reverted config.
func (n *Nodes) Conceal(values ...string) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()

	if n.cluster.concealed == nil {
		n.cluster.concealed = map[string]bool{}
	}

	for _, value := range values {
		n.cluster.concealed[value] = true
	}
}

// podLog returns the log tail of a pod's last exited container. The status is up to 15 seconds old, so the kubelet may
// have removed that container. Another one may be running normally, so its log counts only if it ends with an error.
func (s *session) podLog(ctx context.Context, pod StaticPod) string {
	id := "kube-system/" + pod.Name + ":" + pod.Component

	if log := s.containerLog(ctx, id+":"+pod.exited); log != "" {
		return log
	}

	log := strings.TrimSpace(s.containerLog(ctx, id))
	if _, isError := parseLogLine(log[strings.LastIndex(log, "\n")+1:]); isError {
		return log
	}

	return ""
}

// containerLog returns the end of a container's log, or "" on error. Unlike s.call, it keeps a failed connection.
func (s *session) containerLog(ctx context.Context, id string) string {
	var log strings.Builder

	stream, err := s.conn.machine.Logs(s.outgoing(ctx), &machineapi.LogsRequest{
		Namespace: constants.K8sContainerdNamespace, Driver: common.ContainerDriver_CRI, Id: id, TailLines: logTail,
	})
	if err != nil || receive(&log, stream) != nil {
		return ""
	}

	return log.String()
}

// lastLog matches the end of the event with which Talos reports that a service exited. Source: Talos,
// internal/app/machined/pkg/system/runner/containerd.
var lastLog = regexp.MustCompile(`\(last log (".*")\)$`)

// logOfEvent returns the log lines that a service event quotes, or else the event.
func logOfEvent(event string) string {
	if match := lastLog.FindStringSubmatch(event); match != nil {
		if log, err := strconv.Unquote(match[1]); err == nil && log != "" {
			return log
		}
	}

	return event
}

var (
	// criPrefix starts each line of a container's log, and klogPrefix each line of a Kubernetes component's.
	criPrefix  = regexp.MustCompile(`^\d{4}-\S+ std(out|err) [FP] ?`)
	klogPrefix = regexp.MustCompile(`^([IWEF])\d{4} [\d:.]+ +\d+ \S+\] `)

	commandFailed = regexp.MustCompile(`^"command failed" err=(".*")$`)
)

// lastError returns the last error of a log, or its last line. It drops times and process IDs, which change on restart.
func lastError(log string) string {
	var last, lastErr string

	for line := range strings.Lines(log) {
		text, isError := parseLogLine(line)
		last = cmp.Or(text, last)

		if isError {
			lastErr = text
		}
	}

	return cmp.Or(lastErr, last)
}

// isInformational reports whether a Kubernetes component has logged a line at a level below error.
func isInformational(line string) bool {
	line = criPrefix.ReplaceAllString(strings.TrimSpace(line), "")
	_, isError := parseLogLine(line)

	return !isError && (klogPrefix.MatchString(line) || json.Valid([]byte(line)))
}

func parseLogLine(line string) (text string, isError bool) {
	line = criPrefix.ReplaceAllString(strings.TrimSpace(line), "")

	var structured struct{ Msg, Err string }
	if json.Unmarshal([]byte(line), &structured) == nil {
		return cmp.Or(structured.Err, structured.Msg), structured.Err != ""
	}

	prefix := klogPrefix.FindStringSubmatch(line)
	if prefix == nil {
		text, isError = strings.CutPrefix(line, "Error: ")

		return text, isError || strings.HasPrefix(line, "panic: ")
	}

	text = line[len(prefix[0]):]
	if match := commandFailed.FindStringSubmatch(text); match != nil {
		if unquoted, err := strconv.Unquote(match[1]); err == nil {
			text = unquoted
		}
	}

	return text, prefix[1] == "E" || prefix[1] == "F"
}
