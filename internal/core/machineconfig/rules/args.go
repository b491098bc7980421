// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// component describes a component that Talos runs and its reserved flags. Machinery accepts these flags, but they stop
// Talos from starting the component, replace the cluster's certificates, keys or data, or bypass a field that Talos
// rejects in the component's config file.
type component struct {
	// denied are the flags on Talos' deny lists that select certificates, keys, config files or data. Nothing overrides them.
	denied []string

	// legacyDenied and modernDenied are denied in only one document format.
	legacyDenied, modernDenied []string

	// flags are the other reserved flags.
	flags []string

	// usual holds the values that Talos sets for some reserved flags. Repeating them is harmless.
	usual map[string]string

	// cluster maps flags to the Cluster fields that determine their values.
	cluster map[string]string

	// known lists all flags of a Kubernetes component.
	known string

	// removed lists the flags that it no longer has.
	removed removals

	// open rejects values of an allowed legacy flag that bypass access control or endanger data.
	open func(flag string, values []string) error

	// legacy and modern return the extra arguments from the respective document format.
	legacy        func(*v1alpha1.MachineConfig, *v1alpha1.ClusterConfig) meta.Args
	legacyPointer string
	modern        func(config.Document) (meta.Args, bool)
}

// Cluster fields that the flags of several components must match.
const (
	podNetworks     = "spec.clusterNetwork.pods"
	serviceNetworks = "spec.clusterNetwork.services"
	serviceDomain   = "spec.clusterNetwork.serviceDomain"
)

// kernelDefaultsFlag is set by Talos except in a container, where it cannot set the required kernel parameters.
const kernelDefaultsFlag = "protect-kernel-defaults"

var errManagedFlag = errors.New("is managed by Talos, and changing it can disconnect or expose the machine: remove it")

// tunableFlags override a Talos default without stopping the component.
var tunableFlags = []string{
	"client-cert-file", "client-key-file", "hostname-override", "kubeconfig", "master", "peer-client-cert-file", "peer-client-key-file",
	"pod-manifest-path", "resolv-conf", "rotate-certificates",
}

// dataFlags make etcd look for its data elsewhere. With a config file, etcd ignores all flags, including data-dir.
var dataFlags = []string{"config-file", "wal-dir"}

// membershipFlags decide which cluster an etcd member starts or joins.
var membershipFlags = []string{"force-new-cluster", "initial-cluster", "initial-cluster-state"}

// managedFlagError returns the error for a reserved flag, under the rule that fits the harm of overriding it.
func managedFlagError(flag string, inContainer bool) error {
	switch {
	case slices.Contains(tunableFlags, flag), flag == kernelDefaultsFlag && !inContainer:
		return withRule(RiskyFlag, errors.New("overrides a value that Talos manages: remove it unless the override is intended"))
	case slices.Contains(dataFlags, flag):
		return withRule(DataLoss, errors.New("can make etcd start without its existing data: remove it"))
	case strings.HasPrefix(flag, "cluster-signing-"):
		return errors.New("cannot be combined with cluster-signing-cert-file, which Talos sets, so the controller manager would not start: remove it")
	case slices.Contains(membershipFlags, flag):
		return withRule(DataLoss, errors.New("is managed by Talos, and changing it can split etcd into separate clusters: remove it"))
	default:
		return errManagedFlag
	}
}

// misspelledRule returns the rule for a misspelled flag. A protected flag keeps its own, stricter rule.
func (a arguments) misspelledRule(flag string) ID {
	switch name := canonicalFlag(flag); {
	case slices.Contains(a.denied, name):
		return ClusterSecret
	case slices.Contains(a.flags, name) && slices.Contains(dataFlags, name):
		return DataLoss
	case slices.Contains(membershipFlags, name), name == noFsyncFlag, name == quorumCheckFlag:
		return DataLoss
	default:
		return ComponentFlag
	}
}

func canonicalFlag(flag string) string {
	name, _, _ := strings.Cut(flag, "=")

	return strings.ReplaceAll(strings.ToLower(strings.TrimLeft(name, "-")), "_", "-")
}

// arguments holds a component's extra arguments in one document, with the denied flags and checks of that format.
type arguments struct {
	component

	document merge.ID
	pointer  string
	args     meta.Args
}

func (a arguments) finding(flag string, err error) Finding {
	return Finding{Document: a.document, Field: a.pointer + jsonpointer.Escape(flag), Err: err}
}

func (a arguments) has(flag string) bool {
	_, set := a.args[flag]

	return set
}

// hasTalosValue reports whether a reserved flag has the value that Talos sets.
func (a arguments) hasTalosValue(flag string) bool {
	usual, ok := a.usual[flag]

	return ok && slices.Equal(a.args.ToMap()[flag], []string{usual})
}

func argumentsOf(documents []config.Document) []arguments {
	return xslices.FlatMap(components, func(each component) []arguments { return each.argumentsIn(documents) })
}

// argumentsIn returns the component's extra arguments in the legacy document, and then those in its own document, if
// any.
func (c component) argumentsIn(documents []config.Document) []arguments {
	legacy := c
	modern := c
	legacy.denied = slices.Concat(c.denied, c.legacyDenied)
	modern.denied = slices.Concat(c.denied, c.modernDenied)
	modern.open = nil

	all := []arguments{{legacy, legacyID, c.legacyPointer, c.legacy(merge.Legacy(documents))}}

	for _, document := range documents {
		if args, ok := c.modern(document); ok {
			all = append(all, arguments{modern, merge.IDOf(document), "/extraArgs/", args})
		}
	}

	return all
}

// managedFlags finds flags that Talos manages, and non-canonical spellings that would evade the other checks.
func managedFlags(merged *merge.Config, inContainer bool) []Finding {
	var findings []Finding

	for _, each := range argumentsOf(merged.Documents()) {
		for _, flag := range slices.Sorted(maps.Keys(each.args)) {
			err := misspelledFlag(flag)

			switch {
			case err != nil:
				err = withRule(each.misspelledRule(flag), err)
			case each.hasTalosValue(flag) && (flag != kernelDefaultsFlag || !inContainer): // It only repeats Talos' own value.
			case slices.Contains(each.denied, flag):
				err = withRule(ClusterSecret, errManagedFlag)
			case slices.Contains(each.flags, flag):
				err = managedFlagError(flag, inContainer)
			case each.cluster[flag] != "":
				err = fromClusterError(each.cluster[flag])
			case each.open != nil:
				err = each.open(flag, each.args.ToMap()[flag])
			}

			if err != nil {
				findings = append(findings, each.finding(flag, err))
			}
		}
	}

	return findings
}

func isLoopback(text string) bool {
	address, err := netip.ParseAddr(text)

	return err == nil && address.IsLoopback()
}

// checkAPIServerFlag finds flags that bypass authorization, or make the API server or its objects inaccessible.
func checkAPIServerFlag(flag string, values []string) error {
	if flag == "bind-address" && slices.ContainsFunc(values, isLoopback) {
		return errors.New("binds the API server to loopback, where kubelets, other machines and load balancers cannot reach it: remove it")
	}

	if flag == "etcd-servers-overrides" {
		return checkEtcdOverrides(values)
	}

	if flag != "authorization-mode" {
		return nil
	}

	for mode := range strings.SplitSeq(strings.Join(values, ","), ",") {
		if mode = strings.TrimSpace(mode); strings.HasPrefix(mode, "Always") {
			return fmt.Errorf("has the mode %s, which bypasses authorization checks: use Node, RBAC and Webhook", mode)
		}
	}

	return nil
}

// checkEtcdOverrides validates etcd-servers-overrides. Only events and leases, which are recreated, get no warning.
func checkEtcdOverrides(values []string) (warning error) {
	for override := range strings.SplitSeq(strings.Join(values, ","), ",") {
		resource, servers, _ := strings.Cut(override, "#")

		if strings.Count(resource, "/") != 1 || servers == "" {
			return errors.New("must have the form GROUP/RESOURCE#URL, such as /events#https://192.0.2.1:2379, or the API server does not start")
		}

		if resource != "/events" && resource != "coordination.k8s.io/leases" {
			warning = withRule(RiskyFlag, errors.New("hides the existing objects of its resources, and stores new ones outside Ichor's snapshots: "+
				"use it only for /events and coordination.k8s.io/leases"))
		}
	}

	return warning
}

// tlsMinVersionFlag is the API server's minimum TLS version flag. Talos 1.14 and later set it to TLS 1.3. If the config
// also sets it, even to the same value, Talos neither creates nor updates the API server.
const tlsMinVersionFlag = "tls-min-version"

// serverArgs finds API server flags that only some Talos releases manage.
func (m *Machine) serverArgs(documents []config.Document) []Finding {
	if !m.Talos.Contract().AtLeast(14) {
		return nil
	}

	var findings []Finding

	for _, each := range apiServerComponent.argumentsIn(documents) {
		if each.has(tlsMinVersionFlag) {
			findings = append(findings, each.finding(tlsMinVersionFlag, errors.New("is managed by Talos since 1.14, and setting it stops Talos from configuring the API server: remove it")))
		}
	}

	return findings
}

// anonymousRequests finds anonymous authentication in the legacy document. Up to config contract v1.13, external
// health checks have no alternative, and RBAC still applies. Machinery rejects the flag in the modern document.
func anonymousRequests(patch *merge.Patch) []Finding {
	const flag = "anonymous-auth"

	var findings []Finding

	for _, part := range patch.Documents() {
		values := apiServerComponent.legacy(merge.Legacy([]config.Document{part.Document})).ToMap()[flag]
		if slices.ContainsFunc(values, func(value string) bool { return value != "false" }) {
			findings = append(findings, findingf(part.ID, "/cluster/apiServer/extraArgs/"+flag, "allows unauthenticated requests, with the RBAC permissions of "+
				"system:anonymous and system:unauthenticated: set it to false unless a health check needs it; since config contract v1.14, a "+
				"KubeAuthenticationConfig can open individual paths, such as /livez"))
		}
	}

	return findings
}

// flagName matches the canonical spelling that Talos and these rules compare against. Kubernetes components also accept
// client_ca_file for client-ca-file, and a value embedded in the name. Either would let a reserved flag through.
var flagName = regexp.MustCompile(`^[a-z0-9]+([.-][a-z0-9]+)*$`)

// misspelledFlag rejects a non-canonical flag name and suggests the correct spelling.
func misspelledFlag(flag string) error {
	if flagName.MatchString(flag) {
		return nil
	}

	if strings.Contains(flag, "=") {
		return errors.New("has a value in the flag name: write it as name: value")
	}

	corrected := canonicalFlag(flag)
	if !flagName.MatchString(corrected) {
		return errors.New("is not a valid flag name: use lowercase letters, digits and dashes, without leading dashes")
	}

	return fmt.Errorf("is misspelled: write %s, in lowercase, with dashes between words and no leading dashes", corrected)
}

// labelFlag is the kubelet flag that labels its Node.
const labelFlag = "node-labels"

// labelFlags finds labels in labelFlag that stop the kubelet from starting. In the node label settings, the same labels
// are rejected only on workers.
func labelFlags(documents []config.Document) []Finding {
	var findings []Finding

	for _, kubelet := range kubeletComponent.argumentsIn(documents) {
		for label := range strings.SplitSeq(strings.Join(kubelet.args.ToMap()[labelFlag], ","), ",") {
			if key, _, _ := strings.Cut(label, "="); forbiddenToKubelet(key) {
				findings = append(findings, kubelet.finding(labelFlag, fmt.Errorf("the kubelet does not start with the label %s: put it on the Machine if Cluster API syncs it "+
					"(node-role.kubernetes.io, node-restriction.kubernetes.io), or use another prefix", key)))
			}
		}
	}

	return findings
}
