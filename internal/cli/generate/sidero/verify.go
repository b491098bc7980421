// SPDX-License-Identifier: Apache-2.0

package sidero

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/convert"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/rules"
	"github.com/maesh-dev/ichor/internal/core/version"
)

// verify compares Ichor's config with the old one as node operations would, and then validates it.
func (t *translation) verify(o *object) error {
	in := t.input
	in.References = t.references()
	in.TalosConfig = &bootstrapv1.TalosConfig{ObjectMeta: metav1.ObjectMeta{Name: o.name()}, Spec: bootstrapv1.TalosConfigSpec{PatchRefs: t.spec.PatchRefs}}
	in.TalosConfig.Spec.Install = t.spec.Install

	// Allow every validation rule, so that none prevents the comparison.
	lenient := t.result.Patch.DeepCopy()
	lenient.Annotations = map[string]string{bootstrapv1.AllowAnnotation: strings.Trim(fmt.Sprint(rules.All()), "[]")}
	in.Patches = []*machineconfig.Patch{machineconfig.ParsePatch(lenient)}

	rendered, err := machineconfig.Unvalidated(in)
	if err != nil {
		return err
	}

	if err = t.compare(rendered); err != nil {
		return err
	}

	in.Patches = []*machineconfig.Patch{machineconfig.ParsePatch(t.result.Patch)}
	in.Strict = true
	in.Descriptive = true
	in.Cluster = t.withRealNetwork(in.Cluster)
	config, err := machineconfig.Render(in)

	for _, each := range machineconfig.Errors(err) {
		each.Source = machineconfig.Source{}
		if !t.dependsOnVariable(each) {
			t.rejections = append(t.rejections, each.Error())
		}
	}

	t.warnings = append(t.warnings, slices.DeleteFunc(config.Warnings, placeholder.MatchString)...)

	return nil
}

// withRealNetwork returns a copy of sample with the input Cluster's network. Values with variables are left unset.
func (s surroundings) withRealNetwork(sample *clusterv1.Cluster) *clusterv1.Cluster {
	literal := func(field string) []string { return slices.DeleteFunc(s.network(field), placeholder.MatchString) }

	cluster := sample.DeepCopy()
	cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = literal("pods/cidrBlocks")
	cluster.Spec.ClusterNetwork.Services.CIDRBlocks = literal("services/cidrBlocks")
	cluster.Spec.ClusterNetwork.ServiceDomain = strings.Join(literal("serviceDomain"), "")

	return cluster
}

func (t *translation) references() machineconfig.References {
	objects := map[machineconfig.ObjectKey]machineconfig.Object{}

	if secret := t.result.Secret.DeepCopy(); secret != nil {
		manifest.MergeStringData(secret)
		objects[machineconfig.ObjectKey{Kind: machineconfigv1alpha1.SourceSecret, Name: secret.Name}] = machineconfig.SecretObject(secret)
	}

	if configMap := t.result.ConfigMap; configMap != nil {
		objects[machineconfig.ObjectKey{Kind: machineconfigv1alpha1.SourceConfigMap, Name: configMap.Name}] = machineconfig.ConfigMapObject(configMap)
	}

	return machineconfig.NewReferences(objects)
}

// compare fails for each difference between the old config and Ichor's. An added image only causes a warning.
func (t *translation) compare(rendered []byte) error {
	old, err := convert.Encode(t.patched)
	before, beforeErr := configchange.Parse(old)
	after, afterErr := configchange.Parse(rendered)

	if err = errors.Join(err, beforeErr, afterErr); err != nil {
		return err
	}

	var errs []error

	for _, change := range configchange.Diff(before, after, version.Newest().Talos(), configchange.Node{}).Effective() {
		if change.Type == configchange.Added && strings.HasSuffix(change.String(), "/image") {
			t.warnings = append(t.warnings, fmt.Sprintf("%s now follows the Kubernetes version of the Machine; "+
				"the old patches removed it, so that Talos used its default version", change))

			continue
		}

		errs = append(errs, fmt.Errorf("%s would be %s, because Ichor manages it and no patch can keep the old result: make the old patches leave it alone",
			change, strings.ToLower(string(change.Type))))
	}

	return errors.Join(errs...)
}

// dependsOnVariable reports whether a validation error may be due to a placeholder or sample that stands in for a
// ${VARIABLE}: the error quotes a placeholder, or concerns a field or document that has such a stand-in.
func (t *translation) dependsOnVariable(err *machineconfig.Error) bool {
	putsPlaceholderInField := func(leaf merge.Leaf) bool {
		return leaf.ID.String() == err.Document && merge.Within(leaf.Pointer, err.Field) && placeholder.MatchString(leaf.Value.Reveal())
	}

	mayCauseError := func(s sample) bool {
		inDocument := s.kind != merge.LegacyKind && strings.HasPrefix(err.Document, s.kind)
		inField := err.Field != "" && merge.Within(merge.JoinPointer(s.path), err.Field)

		return inDocument || inField
	}

	return placeholder.MatchString(err.Error()) || slices.ContainsFunc(merge.New(t.patched).Leaves(), putsPlaceholderInField) || slices.ContainsFunc(t.samples, mayCauseError)
}
