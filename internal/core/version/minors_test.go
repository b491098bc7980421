// SPDX-License-Identifier: Apache-2.0

package version

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"github.com/siderolabs/talos/pkg/machinery/gendata"

	"github.com/maesh-dev/ichor/test/framework/check"
)

func missingFacts(row facts) (missing []string) {
	for field, value := range reflect.ValueOf(row).Fields() {
		if value.IsZero() {
			missing = append(missing, field.Name+": "+field.Tag.Get("find"))
		}
	}

	return missing
}

func TestEveryTalosMinorStatesEveryFact(t *testing.T) {
	check.EqualIn(t, "rows in minors.go", len(Supported()), len(minors))

	for _, contract := range Supported() {
		for _, fact := range missingFacts(contract.Talos().facts()) {
			t.Errorf("Talos %s in minors.go lacks %s", contract, fact)
		}
	}
}

func TestEmptyRowLacksEveryFact(t *testing.T) {
	g := NewWithT(t)
	g.Expect(missingFacts(facts{})).To(HaveLen(reflect.TypeFor[facts]().NumField()))
	g.Expect(missingFacts(facts{})).To(HaveEach(MatchRegexp(`^\w+: .+`)), "each fact needs a find tag")
}

func TestNewestRowMatchesMachinery(t *testing.T) {
	g, newest := NewWithT(t), Newest().Talos()
	tags, _ := ImageTagsOf("")

	g.Expect(gendata.VersionTag).To(HavePrefix("%s.", Newest()))
	g.Expect(strings.TrimPrefix(constants.DefaultEtcdVersion, "v")).To(HavePrefix(EtcdOf(newest)+"."), "review etcd and its flags in minors.go")
	g.Expect([]string{tags.CoreDNS, tags.Etcd, tags.Flannel, tags.NetworkPolicies}).To(Equal([]string{
		constants.DefaultCoreDNSVersion, constants.DefaultEtcdVersion, constants.FlannelVersion, constants.KubeNetworkPoliciesVersion,
	}), "add the images of Talos %s to minors.go", gendata.VersionTag)
}

func TestEveryMinorVersionOnTheWayHasAnIntermediateRelease(t *testing.T) {
	g, supported := NewWithT(t), Supported()
	first, last := supported[0].Talos(), supported[len(supported)-1].Talos()

	for minor := first.Minor() + 1; minor < last.Minor(); minor++ {
		g.Expect(IntermediateTalos(minor, nil)).To(WithTransform(Talos.Minor, Equal(minor)), "viaTalos in minors.go")
	}

	oldest, _, err := kubernetesRange(first)
	g.Expect(err).NotTo(HaveOccurred())

	newest, err := NewestKubernetes(last)
	g.Expect(err).NotTo(HaveOccurred())

	for minor := newest.Minor() - 1; int(minor) > oldest; minor-- { //nolint:gosec // A minor version is small.
		g.Expect(IntermediateKubernetes(minor, nil)).To(WithTransform(Kubernetes.Minor, Equal(minor)), "viaKubernetes in minors.go")
	}
}

func TestBackportedFieldNeedsTheTalosPatchReleaseThatAddedIt(t *testing.T) {
	t.Parallel()

	for talos, want := range map[string]string{"v1.12.8": "needs Talos v1.12.9", "v1.12.9": "<nil>", "v1.13.3": "needs Talos v1.13.4", "v1.13.4": "<nil>"} {
		check.Contains(t, fmt.Sprint(CheckDocument(mustTalos(talos), "OOMConfig", "/strictCgroupClassOrdering")), want)
	}

	for talos, want := range map[string]bool{"v1.13.5": false, "v1.13.6": true} {
		if err := CheckDocument(mustTalos(talos), "v1alpha1", "/machine/kubelet/extraArgs/v/1"); (err == nil) != want {
			t.Errorf("list of arguments on %s: got %v", talos, err)
		}
	}
}
