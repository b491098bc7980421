// SPDX-License-Identifier: Apache-2.0

package consents

import (
	"strings"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// Retired is an annotation with which an earlier release took a consent.
type Retired struct {
	Key, Value string
	Kind       Kind
}

var retiredAnnotations = []Retired{
	{Key: controlplanev1.OverwriteDisksAnnotation, Kind: OverwriteDisks},
	{Key: controlplanev1.AcceptDisksAnnotation, Kind: LostVolume},
	{Key: controlplanev1.EraseVolumesAnnotation, Kind: EraseVolumes},
	{Key: controlplanev1.InsistAnnotation, Kind: Insist},
	{Key: controlplanev1.EtcdLostAnnotation, Kind: EtcdLost},
	{Key: controlplanev1.EraseFormerMembersAnnotation, Kind: FormerMember},
}

// RetiredIn returns the retired annotations that are set.
func RetiredIn(annotations map[string]string) (found []Retired) {
	for _, retired := range retiredAnnotations {
		if value, set := annotations[retired.Key]; set {
			retired.Value = value
			found = append(found, retired)
		}
	}

	// With a UID instead of a term, this annotation is standing policy.
	if value := annotations[controlplanev1.TakeOverAnnotation]; strings.HasPrefix(value, "term-") {
		found = append(found, Retired{Key: controlplanev1.TakeOverAnnotation, Value: value, Kind: TakeOver})
	}

	return found
}

// entries returns an entry for each subject, so that each can end by itself.
func (r Retired) entries() (entries Record) {
	if r.Kind == LostVolume {
		return Record{{Kind: LostVolume}}
	}

	for subject := range strings.SplitSeq(r.Value, ",") {
		if subject = strings.TrimSpace(subject); subject != "" {
			entries = append(entries, Entry{Kind: r.Kind, Subjects: []string{subject}})
		}
	}

	return entries
}
