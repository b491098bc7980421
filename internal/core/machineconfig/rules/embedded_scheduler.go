// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	componentbasev1alpha1 "k8s.io/component-base/config/v1alpha1"
	kubeproxyv1alpha1 "k8s.io/kube-proxy/config/v1alpha1"
	schedulerv1 "k8s.io/kube-scheduler/config/v1"
	"k8s.io/utils/ptr"
)

// checkScheduler reimplements the scheduler's static startup checks, which no Kubernetes library exports.
func checkScheduler(object map[string]any) []fieldProblem {
	configuration, problems := decodeEmbedded[schedulerv1.KubeSchedulerConfiguration](object)
	if configuration == nil {
		return problems
	}

	problems = slices.Concat(problems,
		inRange("/percentageOfNodesToScore", configuration.PercentageOfNodesToScore, 0, 100),
		inRange("/parallelism", configuration.Parallelism, 1, 1<<20),
		inRange("/podInitialBackoffSeconds", configuration.PodInitialBackoffSeconds, 1, 1<<20),
		inRange("/podMaxBackoffSeconds", configuration.PodMaxBackoffSeconds, 1, 1<<20),
		schedulerProfiles(configuration.Profiles),
		leaderElection(configuration.LeaderElection),
	)

	initial := configuration.PodInitialBackoffSeconds
	if longest := configuration.PodMaxBackoffSeconds; initial != nil && longest != nil && *longest < *initial {
		problems = append(problems, fieldProblem{"/podMaxBackoffSeconds", fmt.Errorf("is less than podInitialBackoffSeconds, which is %d", *initial)})
	}

	for i, extender := range configuration.Extenders {
		if server, err := url.Parse(extender.URLPrefix); err != nil || server.Host == "" {
			problems = append(problems, fieldProblem{fmt.Sprintf("/extenders/%d/urlPrefix", i), errors.New("must be a URL, such as https://extender.example.com/scheduler")})
		}

		if extender.PrioritizeVerb != "" && extender.Weight <= 0 {
			problems = append(problems, fieldProblem{fmt.Sprintf("/extenders/%d/weight", i), errors.New("must be 1 or more when prioritizeVerb is set")})
		}
	}

	return problems
}

func schedulerProfiles(profiles []schedulerv1.KubeSchedulerProfile) []fieldProblem {
	var problems []fieldProblem

	names := map[string]bool{}

	for i, profile := range profiles {
		at := fmt.Sprintf("/profiles/%d", i)
		problems = append(problems, inRange(at+"/percentageOfNodesToScore", profile.PercentageOfNodesToScore, 0, 100)...)

		name := ptr.Deref(profile.SchedulerName, "")
		if name == "" && len(profiles) > 1 {
			problems = append(problems, fieldProblem{at + "/schedulerName", errors.New("must be set when there are several profiles")})

			continue
		}

		name = cmp.Or(name, "default-scheduler")
		if names[name] {
			problems = append(problems, fieldProblem{at + "/schedulerName", fmt.Errorf("is %s as in another profile: pods choose a profile by this name", name)})
		}

		names[name] = true
	}

	return problems
}

// leaderElection requires retryPeriod < renewDeadline < leaseDuration. It skips unset values, whose defaults agree.
func leaderElection(election componentbasev1alpha1.LeaderElectionConfiguration) []fieldProblem {
	lease := election.LeaseDuration.Duration
	renew := election.RenewDeadline.Duration
	retry := election.RetryPeriod.Duration

	switch {
	case lease < 0 || renew < 0 || retry < 0:
		return []fieldProblem{{"/leaderElection", errors.New("has a negative duration")}}
	case lease != 0 && renew != 0 && renew >= lease:
		return []fieldProblem{{"/leaderElection/renewDeadline", fmt.Errorf("must be shorter than leaseDuration, which is %s", lease)}}
	case renew != 0 && retry != 0 && retry >= renew:
		return []fieldProblem{{"/leaderElection/retryPeriod", fmt.Errorf("must be shorter than renewDeadline, which is %s", renew)}}
	default:
		return nil
	}
}

// checkProxy reimplements kube-proxy's static startup checks, which no Kubernetes library exports.
func checkProxy(object map[string]any) []fieldProblem {
	configuration, problems := decodeEmbedded[kubeproxyv1alpha1.KubeProxyConfiguration](object)
	if configuration == nil {
		return problems
	}

	problems = slices.Concat(problems,
		oneOf("/mode", string(configuration.Mode), "nftables", "iptables", "ipvs"),
		oneOf("/detectLocalMode", string(configuration.DetectLocalMode), "ClusterCIDR", "NodeCIDR", "BridgeInterface", "InterfaceNamePrefix"),
		inRange("/oomScoreAdj", configuration.OOMScoreAdj, -1000, 1000),
		inRange("/iptables/masqueradeBit", configuration.IPTables.MasqueradeBit, 0, 31),
		inRange("/nftables/masqueradeBit", configuration.NFTables.MasqueradeBit, 0, 31),
		listenAddress("/healthzBindAddress", configuration.HealthzBindAddress),
		listenAddress("/metricsBindAddress", configuration.MetricsBindAddress),
	)

	if address := configuration.BindAddress; address != "" && !isIP(address) {
		problems = append(problems, fieldProblem{"/bindAddress", errAddress})
	}

	if configuration.ClusterCIDR != "" {
		for part := range strings.SplitSeq(configuration.ClusterCIDR, ",") {
			problems = append(problems, cidr("/clusterCIDR", part)...)
		}
	}

	for i, each := range configuration.NodePortAddresses {
		if each != "primary" {
			problems = append(problems, cidr(fmt.Sprintf("/nodePortAddresses/%d", i), each)...)
		}
	}

	return problems
}

func cidr(field, text string) []fieldProblem {
	if _, err := netip.ParsePrefix(text); err == nil {
		return nil
	}

	return []fieldProblem{{field, errors.New("is not a valid CIDR: write it as 10.244.0.0/16")}}
}

func listenAddress(field, text string) []fieldProblem {
	if host, _, err := net.SplitHostPort(text); text == "" || (err == nil && isIP(host)) {
		return nil
	}

	return []fieldProblem{{field, errors.New("must be an IP address and a port, such as 0.0.0.0:10249")}}
}
