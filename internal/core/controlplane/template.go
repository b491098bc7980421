// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"cmp"
	"fmt"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// TemplateRecord is the value of InfrastructureTemplateAnnotation. The digest is recorded because a topology deletes
// the template that it has replaced. The name keeps a Machine up to date if the digest changes by itself, as with a
// provider's new API version.
type TemplateRecord struct{ Name, Digest string }

// String returns the value of the annotation.
func (r TemplateRecord) String() string { return r.Name + "/" + r.Digest }

func templateRecordOf(machine *clusterv1.Machine) TemplateRecord {
	name, digest, _ := strings.Cut(machine.Annotations[controlplanev1.InfrastructureTemplateAnnotation], "/")

	return TemplateRecord{name, digest}
}

// MatchedTemplate returns the template record to store on a Machine, and false unless it is known to match want. A
// recorded digest is kept, because editing a template does not change existing Machines.
func MatchedTemplate(want clusterv1.ContractVersionedObjectReference, stored Stored) (TemplateRecord, bool) {
	_, _, known := clonedFrom(stored)
	if !known || stored.TemplateDigest == "" || infrastructureDifference(want, stored) != nil {
		return TemplateRecord{}, false
	}

	return TemplateRecord{want.Name, cmp.Or(templateRecordOf(stored.Machine).Digest, stored.TemplateDigest)}, true
}

func clonedFrom(stored Stored) (groupKind, name string, known bool) {
	name, hasName := stored.InfrastructureAnnotations[clusterv1.TemplateClonedFromNameAnnotation]
	groupKind, hasKind := stored.InfrastructureAnnotations[clusterv1.TemplateClonedFromGroupKindAnnotation]

	return groupKind, name, hasName && hasKind
}

// infrastructureDifference returns a Difference if the Machine was cloned from another template than want. It returns
// nil if its template is unknown, or has want's kind and either want's name or the same content.
func infrastructureDifference(want clusterv1.ContractVersionedObjectReference, stored Stored) *Difference {
	groupKind, name, known := clonedFrom(stored)
	record := templateRecordOf(stored.Machine)

	sameName := name == want.Name || record.Name == want.Name
	sameContent := record.Digest != "" && record.Digest == stored.TemplateDigest

	if !known || (groupKind == want.GroupKind().String() && (sameName || sameContent)) {
		return nil
	}

	return &Difference{
		infrastructureRef,
		fmt.Sprintf("Created from %s %s, %s %s required", groupKind, name, want.GroupKind(), want.Name), false,
	}
}
