// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/validation"
	kubeletv1beta1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/cpuset"
	"k8s.io/utils/ptr"
)

// kubeletRules reimplements the kubelet's machine-independent startup checks, which no Kubernetes library exports.
// Machinery rejects the fields that Talos manages.
var kubeletRules = []func(*kubeletv1beta1.KubeletConfiguration) []fieldProblem{
	kubeletPolicies, kubeletRanges, kubeletImages, kubeletEviction, kubeletReservations, kubeletDurations, kubeletNames, kubeletTaints,
}

// kubeletFlagRules lists cross-field rules with the kubelet flags that override their fields. A rule is skipped if one
// of its flags is set, because the config alone is then inconclusive.
var kubeletFlagRules = []struct {
	rule  func(*kubeletv1beta1.KubeletConfiguration) []fieldProblem
	flags []string
}{
	{kubeletManagers, []string{
		"cpu-manager-policy", "cpu-manager-policy-options", "eviction-hard", "kube-reserved", "memory-manager-policy", "reserved-cpus", "reserved-memory",
		"system-reserved",
	}},
	{kubeletCgroups, []string{"cgroups-per-qos", "enforce-node-allocatable"}},
}

// kubeletCheck returns a validator for the kubelet config that takes the kubelet's flags into account.
func kubeletCheck(documents []config.Document) func(map[string]any) []fieldProblem {
	return func(object map[string]any) []fieldProblem {
		configuration, problems := decodeEmbedded[kubeletv1beta1.KubeletConfiguration](object)
		if configuration == nil {
			return problems
		}

		for _, rule := range kubeletRules {
			problems = append(problems, rule(configuration)...)
		}

		isFlag := func(flag string) bool {
			return slices.ContainsFunc(kubeletComponent.argumentsIn(documents), func(kubelet arguments) bool { return kubelet.has(flag) })
		}

		for _, each := range kubeletFlagRules {
			if !slices.ContainsFunc(each.flags, isFlag) {
				problems = append(problems, each.rule(configuration)...)
			}
		}

		return append(problems, kubeletShutdown(configuration, func(field string) bool { _, set := object[field]; return set })...)
	}
}

func oneOf(field, value string, allowed ...string) []fieldProblem {
	if value == "" || slices.Contains(allowed, value) {
		return nil
	}

	return []fieldProblem{{field, fmt.Errorf("is %q: set one of %s", value, strings.Join(allowed, ", "))}}
}

func kubeletPolicies(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	problems := slices.Concat(
		oneOf("/cpuManagerPolicy", c.CPUManagerPolicy, "none", "static"),
		oneOf("/memoryManagerPolicy", c.MemoryManagerPolicy, "None", "Static"),
		oneOf("/topologyManagerPolicy", c.TopologyManagerPolicy, "none", "best-effort", "restricted", "single-numa-node"),
		oneOf("/topologyManagerScope", c.TopologyManagerScope, "container", "pod"),
		oneOf("/hairpinMode", c.HairpinMode, "promiscuous-bridge", "hairpin-veth", "none"),
		oneOf("/memorySwap/swapBehavior", c.MemorySwap.SwapBehavior, "NoSwap", "LimitedSwap"),
		oneOf("/configMapAndSecretChangeDetectionStrategy", string(c.ConfigMapAndSecretChangeDetectionStrategy), "Get", "Cache", "Watch"),
		oneOf("/logging/format", c.Logging.Format, "text", "json"),
		oneOf("/tlsMinVersion", c.TLSMinVersion, "VersionTLS10", "VersionTLS11", "VersionTLS12", "VersionTLS13"),
		oneOf("/cgroupDriver", c.CgroupDriver, "cgroupfs", "systemd"),
	)

	if c.RunOnce {
		problems = append(problems, fieldProblem{"/runOnce", errors.New("the kubelet no longer has this mode: remove it")})
	}

	if ptr.Deref(c.EnableSystemLogQuery, false) && !ptr.Deref(c.EnableSystemLogHandler, true) {
		problems = append(problems, fieldProblem{"/enableSystemLogQuery", errors.New("needs enableSystemLogHandler")})
	}

	return problems
}

func inRange[N int32 | int64](field string, value *N, least, most N) []fieldProblem {
	if value == nil || (*value >= least && *value <= most) {
		return nil
	}

	return []fieldProblem{{field, fmt.Errorf("is %d: set a number from %d to %d", *value, least, most)}}
}

func atLeast[N int32 | int64](field string, value *N, least N) []fieldProblem {
	if value == nil || *value >= least {
		return nil
	}

	return []fieldProblem{{field, fmt.Errorf("is %d: set %d or more", *value, least)}}
}

func kubeletRanges(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	return slices.Concat(
		atLeast("/maxPods", &c.MaxPods, 0),
		atLeast("/podsPerCore", &c.PodsPerCore, 0),
		atLeast("/podPidsLimit", c.PodPidsLimit, -1),
		atLeast("/maxOpenFiles", &c.MaxOpenFiles, 0),
		atLeast("/kubeAPIQPS", c.KubeAPIQPS, 0),
		atLeast("/kubeAPIBurst", &c.KubeAPIBurst, 0),
		atLeast("/registryPullQPS", c.RegistryPullQPS, 0),
		atLeast("/registryBurst", &c.RegistryBurst, 0),
		atLeast("/eventRecordQPS", c.EventRecordQPS, 0),
		atLeast("/eventBurst", &c.EventBurst, 0),
		atLeast("/nodeLeaseDurationSeconds", &c.NodeLeaseDurationSeconds, 0),
		atLeast("/nodeStatusMaxImages", c.NodeStatusMaxImages, -1),
		inRange("/healthzPort", c.HealthzPort, 0, 65535),
		inRange("/readOnlyPort", &c.ReadOnlyPort, 0, 65535),
		inRange("/oomScoreAdj", c.OOMScoreAdj, -1000, 1000),
		inRange("/iptablesMasqueradeBit", c.IPTablesMasqueradeBit, 0, 31),
		inRange("/iptablesDropBit", c.IPTablesDropBit, 0, 31),
		atLeast("/containerLogMaxFiles", c.ContainerLogMaxFiles, 2),
		atLeast("/containerLogMaxWorkers", c.ContainerLogMaxWorkers, 1),
		checkQuantity("/containerLogMaxSize", c.ContainerLogMaxSize),
	)
}

// Kubelet defaults that the rules depend on.
const (
	imageGCHighThreshold = 85
	imageGCLowThreshold  = 80
)

func kubeletImages(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	problems := slices.Concat(
		inRange("/imageGCHighThresholdPercent", c.ImageGCHighThresholdPercent, 0, 100),
		inRange("/imageGCLowThresholdPercent", c.ImageGCLowThresholdPercent, 0, 100),
		atLeast("/maxParallelImagePulls", c.MaxParallelImagePulls, 1),
	)

	high := ptr.Deref(c.ImageGCHighThresholdPercent, imageGCHighThreshold)
	low := ptr.Deref(c.ImageGCLowThresholdPercent, imageGCLowThreshold)
	if low >= high {
		field := "/imageGCLowThresholdPercent"
		if c.ImageGCLowThresholdPercent == nil {
			field = "/imageGCHighThresholdPercent"
		}

		problems = append(problems, fieldProblem{field, fmt.Errorf(
			"imageGCLowThresholdPercent, which is %d, must be less than imageGCHighThresholdPercent, which is %d", low, high)})
	}

	if ptr.Deref(c.SerializeImagePulls, false) && ptr.Deref(c.MaxParallelImagePulls, 1) > 1 {
		problems = append(problems, fieldProblem{"/maxParallelImagePulls", errors.New("must be 1 while serializeImagePulls is true")})
	}

	if most := c.ImageMaximumGCAge.Duration; most > 0 && most <= c.ImageMinimumGCAge.Duration {
		problems = append(problems, fieldProblem{"/imageMaximumGCAge", errors.New("must be longer than imageMinimumGCAge")})
	}

	return problems
}

var evictionSignals = []string{
	"allocatableMemory.available", "containerfs.available", "containerfs.inodesFree", "imagefs.available", "imagefs.inodesFree",
	"memory.available", "nodefs.available", "nodefs.inodesFree", "pid.available",
}

func kubeletEviction(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	checkField := func(field string, values map[string]string, check func(string) error) {
		for _, signal := range slices.Sorted(maps.Keys(values)) {
			at := field + "/" + jsonpointer.Escape(signal)

			if !slices.Contains(evictionSignals, signal) {
				problems = append(problems, fieldProblem{at, fmt.Errorf("the kubelet has no such signal: use one of %s", strings.Join(evictionSignals, ", "))})
			} else if err := check(values[signal]); err != nil {
				problems = append(problems, fieldProblem{at, err})
			}
		}
	}

	checkField("/evictionHard", c.EvictionHard, checkThreshold)
	checkField("/evictionSoft", c.EvictionSoft, checkThreshold)
	checkField("/evictionMinimumReclaim", c.EvictionMinimumReclaim, checkReclaim)
	checkField("/evictionSoftGracePeriod", c.EvictionSoftGracePeriod, func(period string) error {
		if parsed, err := time.ParseDuration(period); err != nil || parsed < 0 {
			return fmt.Errorf("is %q: set a duration such as 90s", period)
		}

		return nil
	})

	for _, signal := range slices.Sorted(maps.Keys(c.EvictionSoft)) {
		if _, ok := c.EvictionSoftGracePeriod[signal]; !ok && slices.Contains(evictionSignals, signal) {
			problems = append(problems, fieldProblem{
				"/evictionSoft/" + jsonpointer.Escape(signal), errors.New("needs an entry in evictionSoftGracePeriod, and the kubelet does not start without it"),
			})
		}
	}

	return problems
}

// checkThreshold checks a threshold: "500Mi" or "10%".
func checkThreshold(value string) error {
	if number, ok := strings.CutSuffix(value, "%"); ok {
		if percent, err := strconv.ParseFloat(number, 32); err != nil || percent < 0 || percent > 100 {
			return fmt.Errorf("is %q: set a percentage from 0%% to 100%%", value)
		}

		return nil
	}

	if quantity, err := resource.ParseQuantity(value); err != nil || quantity.Sign() <= 0 {
		return fmt.Errorf("is %q: set a positive quantity such as 500Mi, or a percentage such as 10%%", value)
	}

	return nil
}

// checkReclaim validates a minimum reclaim amount, which may be zero.
func checkReclaim(value string) error {
	if quantity, err := resource.ParseQuantity(value); err == nil && quantity.IsZero() {
		return nil
	}

	return checkThreshold(value)
}

func checkQuantity(field, value string) []fieldProblem {
	if quantity, err := resource.ParseQuantity(value); value != "" && (err != nil || quantity.Sign() < 0) {
		return []fieldProblem{{field, fmt.Errorf("is %q: set a quantity such as 500Mi", value)}}
	}

	return nil
}

// reservable lists the resources that the kubelet can reserve.
var reservable = []string{"cpu", "memory", "ephemeral-storage", "pid"}

func kubeletReservations(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	for field, reserved := range map[string]map[string]string{"/systemReserved": c.SystemReserved, "/kubeReserved": c.KubeReserved} {
		for _, name := range slices.Sorted(maps.Keys(reserved)) {
			at := field + "/" + jsonpointer.Escape(name)

			if !slices.Contains(reservable, name) {
				problems = append(problems, fieldProblem{at, fmt.Errorf("the kubelet cannot reserve this: use %s", strings.Join(reservable, ", "))})
			} else if reserved[name] == "" {
				problems = append(problems, fieldProblem{at, errors.New("is empty: set a quantity such as 500Mi")})
			} else {
				problems = append(problems, checkQuantity(at, reserved[name])...)
			}
		}
	}

	if cpus := c.ReservedSystemCPUs; cpus != "" {
		if _, err := cpuset.Parse(cpus); err != nil {
			problems = append(problems, fieldProblem{"/reservedSystemCPUs", fmt.Errorf("is %q: set a list of CPUs such as 0-3,7", cpus)})
		}

		if c.SystemReservedCgroup != "" || c.KubeReservedCgroup != "" {
			problems = append(problems, fieldProblem{"/reservedSystemCPUs", errors.New("cannot be combined with systemReservedCgroup or kubeReservedCgroup")})
		}
	}

	slices.SortFunc(problems, func(a, b fieldProblem) int { return strings.Compare(a.field, b.field) })

	return append(problems, enforcement(c)...)
}

// enforcement validates enforceNodeAllocatable and the cgroups that it requires.
func enforcement(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	needs := map[string]string{
		"pods": "", "none": "",
		"system-reserved": "systemReservedCgroup", "system-reserved-compressible": "systemReservedCgroup",
		"kube-reserved": "kubeReservedCgroup", "kube-reserved-compressible": "kubeReservedCgroup",
	}
	set := map[string]bool{"systemReservedCgroup": c.SystemReservedCgroup != "", "kubeReservedCgroup": c.KubeReservedCgroup != ""}

	for i, value := range c.EnforceNodeAllocatable {
		at := fmt.Sprintf("/enforceNodeAllocatable/%d", i)
		need, known := needs[value]

		switch {
		case !known:
			problems = append(problems, fieldProblem{at, fmt.Errorf("is %q: set one of %s", value, strings.Join(slices.Sorted(maps.Keys(needs)), ", "))})
		case slices.Contains(c.EnforceNodeAllocatable[:i], value):
			problems = append(problems, fieldProblem{at, errors.New("is a duplicate")})
		case value == "none" && len(c.EnforceNodeAllocatable) > 1:
			problems = append(problems, fieldProblem{at, errors.New("none must be the only entry")})
		case need != "" && !set[need]:
			problems = append(problems, fieldProblem{at, fmt.Errorf("needs %s, and the kubelet does not start without it", need)})
		}
	}

	return problems
}

func kubeletTaints(c *kubeletv1beta1.KubeletConfiguration) []fieldProblem {
	var problems []fieldProblem

	effects := []string{string(corev1.TaintEffectNoSchedule), string(corev1.TaintEffectPreferNoSchedule), string(corev1.TaintEffectNoExecute)}

	for i, taint := range c.RegisterWithTaints {
		at := fmt.Sprintf("/registerWithTaints/%d", i)

		if faults := validation.IsQualifiedName(taint.Key); len(faults) > 0 {
			problems = append(problems, fieldProblem{at + "/key", fmt.Errorf("is not a valid taint key: %s", strings.Join(faults, ", "))})
		}

		if faults := validation.IsValidLabelValue(taint.Value); len(faults) > 0 {
			problems = append(problems, fieldProblem{at + "/value", fmt.Errorf("is not a valid taint value: %s", strings.Join(faults, ", "))})
		}

		if !slices.Contains(effects, string(taint.Effect)) {
			problems = append(problems, fieldProblem{at + "/effect", fmt.Errorf("is %q: set one of %s", taint.Effect, strings.Join(effects, ", "))})
		}
	}

	return problems
}
