// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"

	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

var (
	errClusterSecret   = errors.New("belongs to the cluster's secrets bundle: no patch may change it")
	errClusterIdentity = errors.New("comes from the Cluster and the Machine: no patch may change it")
	errForeignManager  = errors.New("hands the machine over to another manager: no patch may set it")
)

// ownerErrors maps each owner to the error for a patch that changes its fields.
var ownerErrors = map[machineconfigv1alpha1.Owner]error{
	machineconfigv1alpha1.OwnerSecretsBundle:  errClusterSecret,
	machineconfigv1alpha1.OwnerCluster:        errClusterIdentity,
	machineconfigv1alpha1.OwnerAnotherManager: errForeignManager,
}

// protectedLeaf is a value of the legacy document that only the base may set. The schema rejects it too; this holds
// even where the schema has a hole. A merged `machine.token` would validate, and the node would join with it.
type protectedLeaf struct {
	pointer string
	err     error

	// index is the field's reflection index path in Talos' type.
	index []int
}

// protectedLeaves lists the fields that the API declares as owned.
var protectedLeaves = leavesOf(machineconfigv1alpha1.OwnedFields())

// protectedKinds lists the kinds that the API forbids in patches. Their documents must match the base exactly.
var protectedKinds = errorsOfDeniedKinds(machineconfigv1alpha1.DeniedKinds())

// leavesOf resolves the fields in Talos' type. A missing field means that the tables do not match the machinery
// version, so it panics rather than leave the field unprotected.
func leavesOf(fields []machineconfigv1alpha1.OwnedField) []protectedLeaf {
	return xslices.Map(fields, func(field machineconfigv1alpha1.OwnedField) protectedLeaf {
		index, ok := indexOf(reflect.TypeFor[v1alpha1.Config](), strings.Split(field.Pointer, "/")[1:])
		if field.Kind != machineconfigv1alpha1.KindConfig || !ok || ownerErrors[field.Owner] == nil {
			panic(fmt.Sprintf("%s %s of %s cannot be protected", field.Kind, field.Pointer, field.Owner))
		}

		return protectedLeaf{field.Pointer, ownerErrors[field.Owner], index}
	})
}

func errorsOfDeniedKinds(kinds []string) map[string]error {
	found := make(map[string]error, len(kinds))

	for _, kind := range kinds {
		denied, _ := machineconfigv1alpha1.Denied(kind)

		if found[kind] = ownerErrors[denied.Owner]; found[kind] == nil {
			panic(fmt.Sprintf("%s of %s cannot be protected", kind, denied.Owner))
		}
	}

	return found
}

// indexOf converts a path of YAML names to a struct field index path.
func indexOf(t reflect.Type, names []string) ([]int, bool) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}

	if len(names) == 0 {
		return nil, true
	}

	if t.Kind() != reflect.Struct {
		return nil, false
	}

	for field := range t.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name == names[0] {
			below, ok := indexOf(field.Type, names[1:])

			return append(slices.Clone(field.Index), below...), ok
		}
	}

	return nil, false
}

// value returns the leaf's value in the legacy document, which may be nil. A field with an unset parent is unset.
func (l protectedLeaf) value(document *v1alpha1.Config) any {
	root := reflect.ValueOf(orEmpty(document)).Elem()

	field, err := root.FieldByIndexErr(l.index)
	if err != nil { // a parent is nil
		field = reflect.Zero(root.Type().FieldByIndex(l.index).Type)
	}

	return field.Interface()
}

// protectedInEveryContract lists the protected leaves present in every contract, whose ancestors can never be deleted.
// Ancestors of other protected leaves are checked per machine at render time.
var protectedInEveryContract = []string{"/machine/type", "/machine/token", "/machine/ca"}

// forbiddenDeletion rejects a deletion that is forbidden on every machine.
func forbiddenDeletion(id merge.ID, pointer string) error {
	if err := Protected(id, pointer); err != nil || id.Kind != merge.LegacyKind {
		return err
	}

	for _, leaf := range protectedInEveryContract {
		if strings.HasPrefix(leaf, pointer+"/") {
			return fmt.Errorf("has %s, which no patch may remove: delete the other fields one by one", leaf)
		}
	}

	return nil
}

// protected finds protected fields and documents that differ from the base.
func (m *Machine) protected(merged *merge.Config) []Finding {
	var findings []Finding

	now := merged.Documents()
	legacyBase, _ := merge.Find[*v1alpha1.Config](m.Base)
	legacyNow, _ := merge.Find[*v1alpha1.Config](now)

	for _, leaf := range protectedLeaves {
		if !reflect.DeepEqual(leaf.value(legacyBase), leaf.value(legacyNow)) {
			findings = append(findings, Finding{Document: legacyID, Field: leaf.pointer, Err: leaf.err})
		}
	}

	before, after := protectedDocuments(m.Base), protectedDocuments(now)

	for id := range before {
		if _, ok := after[id]; !ok {
			findings = append(findings, Finding{Document: id, Err: protectedKinds[id.Kind]})
		}
	}

	for id, document := range after {
		if !reflect.DeepEqual(before[id], document) {
			findings = append(findings, Finding{Document: id, Err: protectedKinds[id.Kind]})
		}
	}

	sortFindings(findings)

	return findings
}

func protectedDocuments(documents []config.Document) map[merge.ID]config.Document {
	found := map[merge.ID]config.Document{}

	for _, document := range documents {
		if id := merge.IDOf(document); protectedKinds[id.Kind] != nil {
			found[id] = document
		}
	}

	return found
}

// FromBundle reports whether a value comes from the secrets bundle: it is protected, and not a cluster identity field.
func FromBundle(id merge.ID, pointer string) bool {
	return protectedKinds[id.Kind] != nil || (id.Kind == merge.LegacyKind && slices.ContainsFunc(protectedLeaves, func(leaf protectedLeaf) bool {
		return errors.Is(leaf.err, errClusterSecret) && merge.Within(pointer, leaf.pointer)
	}))
}

// Protected returns the reason why no patch may change a value, or nil if patches may change it.
func Protected(id merge.ID, pointer string) error {
	if err := protectedKinds[id.Kind]; err != nil {
		return err
	}

	for _, leaf := range protectedLeaves {
		if id.Kind == merge.LegacyKind && merge.Within(pointer, leaf.pointer) {
			return leaf.err
		}
	}

	return nil
}
