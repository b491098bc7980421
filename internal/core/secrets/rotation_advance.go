// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/phases"
)

// Step is the input of AdvanceRotation.
type Step struct {
	// Requests start a rotation of their subjects if none is running, with the value of spec.rotate for each.
	Requests map[Subject]string

	// Progress, if it is running, is stored instead of the next phase, to record a task.
	Progress phases.Progress

	// StalePods is recorded when Issue ends.
	StalePods string
}

// Requesting returns the Step that starts the rotation of one subject.
func Requesting(subject Subject, request string) Step {
	return Step{Requests: map[Subject]string{subject: request}}
}

// AdvanceRotation returns a copy of a bundle Secret in the next phase of its rotation, or with a task or Switched recorded.
func AdvanceRotation(object *corev1.Secret, step Step, clock Clock) (*corev1.Secret, error) {
	r, err := RotationOf(object)
	if err != nil {
		return nil, err
	}

	bundle, _, err := FromSecret(object, clock)
	if err != nil {
		return nil, err
	}

	next := object.DeepCopy()

	switch now := clock.Now(); {
	case step.Progress.Running():
		r.Progress = step.Progress
	case r.Phase == phases.Accept:
		next, err = r.swap(next, bundle, now)
	case r.AwaitsSwitch():
		r.Switched = now.UTC().Truncate(time.Second)
	case r.Phase == phases.Issue:
		r.drop(step, now)
	case r.Phase == phases.Drop:
		r.Progress = phases.Progress{}

		if annotation, isCA := finishedAnnotations[r.Subject]; isCA {
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, annotation, r.RequestFor(r.Subject))
		}
	default:
		err = r.start(step, bundle, now)
	}

	if err != nil {
		return nil, err
	}

	next.Data[RotationKey], err = json.Marshal(r)

	return next, err
}

// start begins a rotation with new values.
func (r *Rotation) start(step Step, bundle *Bundle, now time.Time) error {
	subjects := slices.Sorted(maps.Keys(step.Requests))
	if len(subjects) == 0 {
		return errors.New("no rotation is running or requested")
	}

	r.Subject, r.Along = subjects[0], subjects[1:]

	if r.Subject == RestoredData { // the nodes have accepted the former keys since the restore
		r.Progress = phases.Enter(phases.Issue, now)

		return nil
	}

	values, err := newValues(subjects, bundle, now)
	if err != nil {
		return err
	}

	first := values[r.Subject]
	r.Progress = phases.Enter(phases.Accept, now)
	r.New = first.fingerprint()

	switch r.Subject {
	case TalosCA:
		r.Request = step.Requests[TalosCA]
		r.Accepted, r.NewKey, r.StalePods = first.Crt, first.Key, ""
	case KubernetesCA:
		r.KubernetesRequest = step.Requests[KubernetesCA]
		r.Accepted, r.NewKey, r.StalePods = first.Crt, first.Key, ""
		r.Switched = time.Time{}
	default:
		requests := map[Subject]string{}
		maps.Copy(requests, r.KeyRequests)
		maps.Copy(requests, step.Requests)
		r.KeyRequests, r.Others = requests, values
	}

	return nil
}

// swap puts the new values into the bundle of a Secret, and keeps of the old ones what is needed to accept them.
func (r *Rotation) swap(object *corev1.Secret, bundle *Bundle, now time.Time) (_ *corev1.Secret, err error) {
	values := r.Others
	if len(r.Accepted) > 0 {
		values = map[Subject]Value{r.Subject: {Crt: r.Accepted, Key: r.NewKey}}
	}

	r.Progress = r.Next(now)
	r.NewKey = nil
	r.Others = map[Subject]Value{}

	for _, subject := range slices.Sorted(maps.Keys(values)) {
		r.retire(subject, subject.In(bundle))
		bundle = subject.with(bundle, values[subject])
	}

	if _, rotated := values[EtcdCA]; rotated {
		return StoreEtcdCA(object, bundle, bundle.Certs.Etcd)
	}

	object.Data[BundleKey], err = Encode(bundle)

	return object, err
}

func (r *Rotation) retire(subject Subject, old Value) {
	r.Replaced = append(r.Replaced, old.fingerprint())

	switch subject { //nolint:exhaustive // Nothing accepts the others.
	case TalosCA:
		r.Accepted = old.Crt
	case KubernetesCA:
		r.Accepted = old.Crt
		r.FormerKubernetesCAs = append(r.FormerKubernetesCAs, old.Crt)
	case EtcdCA, AggregatorCA:
		r.Others[subject] = Value{Crt: old.Crt}
	case ServiceAccountKey:
		r.Others[subject] = old
	case EncryptionKey:
		r.Others[subject] = old
		r.FormerEncryptionKeys = append(r.FormerEncryptionKeys, old)
	case BootstrapToken:
		r.FormerBootstrapTokens = append(r.FormerBootstrapTokens, old.tokenID())
	}
}

func (r *Rotation) drop(step Step, now time.Time) {
	r.Progress = r.Next(now)
	r.Accepted = nil
	r.Others = nil
	r.Restored = r.Restored && r.Subject != RestoredData
	r.ReadsFormerKeys = r.ReadsFormerKeys && r.Restored

	if r.Subject == KubernetesCA {
		r.StalePods = step.StalePods
	}
}

// MarkRestored edits a bundle Secret for the restore of a snapshot, which may predate any rotation. The tasks of a running
// phase are repeated, and the restore's etcd CA is trusted alone. With formerKeys, the API servers accept all former
// encryption keys.
func MarkRestored(object *corev1.Secret, formerKeys bool) error {
	r, err := RotationOf(object)
	if err != nil || len(r.KeyRequests) == 0 {
		return err
	}

	r.Restored = formerKeys || r.RequestFor(ServiceAccountKey) != ""
	r.ReadsFormerKeys = formerKeys
	r.Done = nil
	delete(r.Others, EtcdCA)
	object.Data[RotationKey], err = json.Marshal(r)

	return err
}
