// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"
)

// kubeletShutdown validates the graceful shutdown periods. Talos defaults both, so setting only one can conflict with
// the other's default.
func kubeletShutdown(c *kubeletv1beta1.KubeletConfiguration, isSet func(string) bool) []fieldProblem {
	const wholeField, criticalField = "shutdownGracePeriod", "shutdownGracePeriodCriticalPods"

	whole := c.ShutdownGracePeriod.Duration
	critical := c.ShutdownGracePeriodCriticalPods.Duration

	var problems []fieldProblem

	checkPeriod := func(field string, period time.Duration) {
		if period != 0 && period < time.Second {
			problems = append(problems, fieldProblem{"/" + field, errors.New("must be 0s, or at least 1s")})
		}
	}
	checkPeriod(wholeField, whole)
	checkPeriod(criticalField, critical)

	if len(problems) > 0 {
		return problems
	}

	if !isSet(wholeField) {
		whole = constants.KubeletShutdownGracePeriod
	}

	if !isSet(criticalField) {
		critical = constants.KubeletShutdownGracePeriodCriticalPods
	}

	if critical > whole {
		field := criticalField
		if !isSet(criticalField) {
			field = wholeField
		}

		problems = append(problems, fieldProblem{"/" + field, fmt.Errorf(
			"%s, which is %s, must not be longer than %s, which is %s and includes it: set both (the Talos defaults are %s and %s)", criticalField, critical,
			wholeField, whole, constants.KubeletShutdownGracePeriodCriticalPods, constants.KubeletShutdownGracePeriod)})
	}

	if len(c.ShutdownGracePeriodByPodPriority) > 0 && (whole > 0 || critical > 0) {
		problems = append(problems, fieldProblem{"/shutdownGracePeriodByPodPriority", fmt.Errorf(
			"cannot be combined with %s and %s, which Talos sets by default: set both to 0s", wholeField, criticalField)})
	}

	return problems
}

// kubeletDurations checks durations and ratios against the kubelet's limits.
func kubeletDurations(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	bounded := func(field string, value time.Duration, least, most time.Duration) {
		if value < least || value > most {
			problems = append(problems, fieldProblem{field, fmt.Errorf("is %s: set a duration from %s to %s", value, least, most)})
		}
	}

	if interval := c.ContainerLogMonitorInterval; interval != nil && interval.Duration < 3*time.Second {
		problems = append(problems, fieldProblem{"/containerLogMonitorInterval", errors.New("must be 3s or more")})
	}

	if period := c.CPUCFSQuotaPeriod; period != nil {
		bounded("/cpuCFSQuotaPeriod", period.Duration, time.Millisecond, time.Second)
	}

	if period := c.CrashLoopBackOff.MaxContainerRestartPeriod; period != nil {
		bounded("/crashLoopBackOff/maxContainerRestartPeriod", period.Duration, time.Second, 300*time.Second)
	}

	if c.ImageMinimumGCAge.Duration < 0 {
		problems = append(problems, fieldProblem{"/imageMinimumGCAge", errors.New("must not be negative")})
	}

	if c.ImageMaximumGCAge.Duration < 0 {
		problems = append(problems, fieldProblem{"/imageMaximumGCAge", errors.New("must not be negative")})
	}

	if factor := c.MemoryThrottlingFactor; factor != nil && (*factor <= 0 || *factor > 1) {
		problems = append(problems, fieldProblem{"/memoryThrottlingFactor", errors.New("must be more than 0, and 1 at most")})
	}

	return problems
}

// kubeletNames validates the addresses, paths and names that the kubelet parses at startup.
func kubeletNames(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	for i, address := range c.ClusterDNS {
		if !isIP(address) {
			problems = append(problems, fieldProblem{fmt.Sprintf("/clusterDNS/%d", i), errAddress})
		}
	}

	for field, address := range map[string]string{"/address": c.Address, "/healthzBindAddress": c.HealthzBindAddress} {
		if address != "" && !isIP(address) {
			problems = append(problems, fieldProblem{field, errAddress})
		}
	}

	if dir := c.PodLogsDir; dir != "" && (!path.IsAbs(dir) || path.Clean(dir) != dir) {
		problems = append(problems, fieldProblem{"/podLogsDir", errors.New("must be an absolute path without // and .., such as /var/log/pods")})
	}

	for i, name := range c.TLSCipherSuites {
		if !isCipher(name) {
			problems = append(problems, fieldProblem{fmt.Sprintf("/tlsCipherSuites/%d", i), fmt.Errorf(
				"is %q, which is not a known cipher suite: use names such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", name)})
		}
	}

	for i, name := range c.AllowedUnsafeSysctls {
		if !isNamespaced(name) {
			problems = append(problems, fieldProblem{fmt.Sprintf("/allowedUnsafeSysctls/%d", i), fmt.Errorf(
				"is %q, which is not namespaced, so the kubelet would not start: use net.*, fs.mqueue.*, kernel.sem, kernel.shm* and kernel.msg*", name)})
		}
	}

	slices.SortFunc(problems, func(a, b fieldProblem) int { return strings.Compare(a.field, b.field) })

	return problems
}

// isNamespaced reports whether a sysctl name or pattern is namespaced per pod.
func isNamespaced(name string) bool {
	prefix, rest, pattern := strings.Cut(strings.ReplaceAll(name, "/", "."), "*")

	// A wildcard is only valid at the end.
	if rest != "" {
		return false
	}

	if strings.HasPrefix(prefix, "net.") || strings.HasPrefix(prefix, "fs.mqueue.") {
		return true
	}

	if pattern {
		return slices.Contains([]string{"kernel.sem", "kernel.shm", "kernel.msg"}, prefix)
	}

	return slices.Contains([]string{
		"kernel.sem", "kernel.shmall", "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced", "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni",
	}, prefix)
}

// oldCiphers are legacy names that crypto/tls no longer lists but the kubelet and etcd still accept.
var oldCiphers = []string{"TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"}

func isCipher(name string) bool {
	is := func(suite *tls.CipherSuite) bool { return suite.Name == name }

	return slices.Contains(oldCiphers, name) || slices.ContainsFunc(tls.CipherSuites(), is) || slices.ContainsFunc(tls.InsecureCipherSuites(), is)
}

// kubeletManagers checks the startup requirements of the CPU and memory managers.
func kubeletManagers(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	switch {
	case c.CPUManagerPolicy == "static" && !reservesCPU(c):
		problems = append(problems, fieldProblem{"/cpuManagerPolicy", errors.New(
			"is static, which requires reserved CPU: set cpu in kubeReserved or systemReserved, or reservedSystemCPUs")})
	case (c.CPUManagerPolicy == "" || c.CPUManagerPolicy == "none") && len(c.CPUManagerPolicyOptions) > 0:
		problems = append(problems, fieldProblem{"/cpuManagerPolicyOptions", errors.New("needs cpuManagerPolicy static, and the kubelet does not start without it")})
	}

	return append(problems, reservedMemory(c)...)
}

// kubeletCgroups finds conflicts in cgroupsPerQOS and enforceNodeAllocatable.
func kubeletCgroups(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	// The kubelet enforces pods by default, but nothing with an empty list.
	enforcesNothing := slices.Equal(c.EnforceNodeAllocatable, []string{"none"}) ||
		(c.EnforceNodeAllocatable != nil && len(c.EnforceNodeAllocatable) == 0)
	if !ptr.Deref(c.CgroupsPerQOS, true) && !enforcesNothing {
		problems = append(problems, fieldProblem{"/cgroupsPerQOS", errors.New("can be false only with enforceNodeAllocatable: [none]")})
	}

	for _, reservation := range []string{"system-reserved", "kube-reserved"} {
		if slices.Contains(c.EnforceNodeAllocatable, reservation) && slices.Contains(c.EnforceNodeAllocatable, reservation+"-compressible") {
			problems = append(problems, fieldProblem{"/enforceNodeAllocatable", fmt.Errorf("has %s and %s-compressible: remove one", reservation, reservation)})
		}
	}

	return problems
}

// reservesCPU reports whether any CPU is reserved. Talos reserves some by default if systemReserved is empty.
func reservesCPU(c *kubeletv1beta1.KubeletConfiguration) bool {
	if c.ReservedSystemCPUs != "" || len(c.SystemReserved) == 0 {
		return true
	}

	return slices.ContainsFunc([]string{c.SystemReserved["cpu"], c.KubeReserved["cpu"]}, func(value string) bool {
		quantity, err := resource.ParseQuantity(value)

		// Another rule reports invalid quantities.
		return value != "" && (err != nil || quantity.Sign() > 0)
	})
}

// reservedMemory validates the NUMA node reservations, which must add up to the total reserved memory.
func reservedMemory(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	const field = "/reservedMemory"

	if c.MemoryManagerPolicy == "Static" && len(c.ReservedMemory) == 0 {
		return []fieldProblem{{"/memoryManagerPolicy", errors.New("is Static, which needs reservedMemory")}}
	}

	var (
		problems []fieldProblem
		sum      resource.Quantity
	)

	seen := map[string]bool{}

	for i, reserved := range c.ReservedMemory {
		for _, name := range slices.Sorted(maps.Keys(reserved.Limits)) {
			limit := reserved.Limits[name]
			at := fmt.Sprintf("%s/%d/limits/%s", field, i, name)
			key := fmt.Sprintf("%d/%s", reserved.NumaNode, name)

			switch {
			case name != corev1.ResourceMemory && !strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix):
				problems = append(problems, fieldProblem{at, errors.New("cannot be reserved: use memory or hugepages-<size>")})
			case limit.Sign() <= 0:
				problems = append(problems, fieldProblem{at, errors.New("must be greater than zero")})
			case seen[key]:
				problems = append(problems, fieldProblem{at, fmt.Errorf("is reserved on NUMA node %d already", reserved.NumaNode)})
			}

			seen[key] = true

			if name == corev1.ResourceMemory {
				sum.Add(limit)
			}
		}
	}

	want, known := memoryToReserve(c)
	if c.MemoryManagerPolicy != "Static" || len(problems) > 0 || !known || sum.Cmp(want) == 0 {
		return problems
	}

	return []fieldProblem{{field, fmt.Errorf("has %s of memory, and must have %s: as much as kubeReserved, systemReserved and evictionHard together", sum.String(), want.String())}}
}

// memoryToReserve returns the total reserved memory. It returns false if the total depends on a percentage or on Talos'
// role-specific default.
func memoryToReserve(c *kubeletv1beta1.KubeletConfiguration) (resource.Quantity, bool) {
	const defaultEviction = "100Mi"

	var sum resource.Quantity

	if len(c.SystemReserved) == 0 {
		return sum, false
	}

	eviction, set := c.EvictionHard["memory.available"]
	if !set && (len(c.EvictionHard) == 0 || ptr.Deref(c.MergeDefaultEvictionSettings, false)) {
		eviction = defaultEviction
	}

	for _, value := range []string{c.SystemReserved["memory"], c.KubeReserved["memory"], eviction} {
		if value == "" {
			continue
		}

		quantity, err := resource.ParseQuantity(value)
		if err != nil {
			return sum, false
		}

		sum.Add(quantity)
	}

	return sum, true
}
