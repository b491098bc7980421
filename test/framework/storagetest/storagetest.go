// SPDX-License-Identifier: Apache-2.0

// Package storagetest has the objects of local volumes and of Rook, and a storage.Source that serves them without an API server.
package storagetest

import (
	"cmp"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

// Object is a Kubernetes object.
type Object interface {
	runtime.Object
	metav1.Object
}

// Source implements storage.Source.
type Source struct {
	Objects []Object

	// Err fails each list.
	Err error

	// Run runs a command in any pod.
	Run func(command []string) (storage.Output, error)
}

// Nodes implements storage.Source.
func (s *Source) Nodes() ([]corev1.Node, error) {
	list := &corev1.NodeList{}
	err := s.List(list, "")

	return list.Items, err
}

// Volumes implements storage.Source.
func (s *Source) Volumes(keep func(*corev1.PersistentVolume) bool) ([]corev1.PersistentVolume, error) {
	list := &corev1.PersistentVolumeList{}
	err := s.List(list, "")

	return slices.DeleteFunc(list.Items, func(pv corev1.PersistentVolume) bool { return !keep(&pv) }), err
}

// List implements storage.Source.
func (s *Source) List(into runtime.Object, selector string) error {
	parsed, err := labels.Parse(selector)
	if err := cmp.Or(s.Err, err); err != nil {
		return err
	}

	var items []runtime.Object

	for _, object := range s.Objects {
		sameKind := reflect.TypeOf(object).String()+"List" == reflect.TypeOf(into).String()
		if sameKind && parsed.Matches(labels.Set(object.GetLabels())) {
			items = append(items, object)
		}
	}

	return meta.SetList(into, items)
}

// Exec implements storage.Source.
func (s *Source) Exec(_ *corev1.Pod, _ string, command []string) (storage.Output, error) {
	return s.Run(command)
}

// Remove deletes the objects with these names.
func (s *Source) Remove(names ...string) {
	s.Objects = slices.DeleteFunc(s.Objects, func(object Object) bool { return slices.Contains(names, object.GetName()) })
}

// Node returns a ready Node.
func Node(name string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}

	return node
}

// Affinity requires a label with one of the values.
func Affinity(key string, values ...string) *corev1.VolumeNodeAffinity {
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{
		{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}}},
	}}}
}

// LocalVolume returns the volume pv-NAME of the StorageClass local-path, and its claim default/NAME.
func LocalVolume(name, node string) (*corev1.PersistentVolume, *corev1.PersistentVolumeClaim) {
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}

	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv-" + name}, Spec: corev1.PersistentVolumeSpec{
		Capacity: size, AccessModes: modes, StorageClassName: "local-path", NodeAffinity: Affinity(corev1.LabelHostname, node),
		PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/var/local/" + name}},
		ClaimRef:               &corev1.ObjectReference{Namespace: metav1.NamespaceDefault, Name: name},
	}}

	return volume, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name}, Spec: corev1.PersistentVolumeClaimSpec{
		VolumeName: volume.Name, AccessModes: modes, StorageClassName: new("local-path"), Resources: corev1.VolumeResourceRequirements{Requests: size},
	}}
}
