// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	kjson "sigs.k8s.io/json"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/core/lists"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
	"github.com/maesh-dev/ichor/internal/core/text/yamlsyntax"
)

// Problem is an error or warning found by checking one object in isolation.
type Problem struct {
	Object  *Object
	Field   string
	Message string

	// Warning is true if the object is still accepted.
	Warning bool
}

// Set holds the loaded objects, grouped by kind. Objects with errors are excluded.
type Set struct {
	Clusters           []*clusterv1.Cluster
	ClusterClasses     []*clusterv1.ClusterClass
	Machines           []*clusterv1.Machine
	MachinePools       []*clusterv1.MachinePool
	MachineSets        []*clusterv1.MachineSet
	MachineDeployments []*clusterv1.MachineDeployment

	TalosConfigs         []*bootstrapv1.TalosConfig
	TalosConfigTemplates []*bootstrapv1.TalosConfigTemplate
	TalosClusterConfigs  []*bootstrapv1.TalosClusterConfig
	TalosConfigPatches   []*bootstrapv1.TalosConfigPatch
	TalosStorages        []*bootstrapv1.TalosStorage

	TalosControlPlanes         []*controlplanev1.TalosControlPlane
	TalosControlPlaneTemplates []*controlplanev1.TalosControlPlaneTemplate

	// TalosNodes are in a dump of a management cluster, for which the web view shows the plan.
	TalosNodes []*controlplanev1.TalosNode

	TalosHosts                []*infrastructurev1.TalosHost
	TalosHostMachineTemplates []*infrastructurev1.TalosHostMachineTemplate

	Secrets []*corev1.Secret

	// ConfigMaps may be referenced by patches.
	ConfigMaps []*corev1.ConfigMap

	// Problems of single objects, in the order of the input.
	Problems []Problem

	// Ignored lists the objects that do not affect machine configs.
	Ignored []*Object

	// Live is set if the objects come from a cluster. They have no locations, and Object does not return them.
	Live bool

	all     []*Object
	objects map[Ref]*Object

	// generations is filled only for objects from an API server.
	generations map[Ref]int64
	files       []string
	encrypted   []*Object

	generated   []*Object
	resolutions map[Ref]Resolution
}

// FileNames returns the files that were read, in order.
func (s *Set) FileNames() []string { return s.files }

// All returns every object that was read, in order, including those that are ignored.
func (s *Set) All() []*Object { return s.all }

// Object finds an object that was read or generated, with or without problems.
func (s *Set) Object(ref Ref) *Object { return s.objects[ref] }

// Generation returns the metadata.generation of an object from an API server, or 0 if the set does not have it.
func (s *Set) Generation(ref Ref) int64 { return s.generations[ref] }

// Locate returns the position of an object's field in the files, or nil if they do not have the object.
func (s *Set) Locate(ref Ref, path string) *Location {
	if object := s.objects[ref]; object != nil {
		return new(object.At(path))
	}

	return nil
}

// ClusterConfigOf returns a Cluster's TalosClusterConfig, or nil. Rendering reports a selection error.
func (s *Set) ClusterConfigOf(cluster *clusterv1.Cluster) *bootstrapv1.TalosClusterConfig {
	config, _ := machineconfig.SelectClusterConfig(cluster, In(s.TalosClusterConfigs, cluster.Namespace))

	return config
}

// Ciphertext returns a digest of the still encrypted objects that could be ref: its name matches, or is encrypted too.
func (s *Set) Ciphertext(ref Ref) string {
	digest := sha256.New()

	for _, object := range s.encrypted {
		if nameless := object.Name == "" || strings.HasPrefix(object.Name, "ENC["); nameless || object.Ref == ref {
			_, _ = fmt.Fprint(digest, object.content) // A hash never fails.
		}
	}

	return hex.EncodeToString(digest.Sum(nil))
}

// Failed reports whether any object has an error.
func (s *Set) Failed() bool {
	return slices.ContainsFunc(s.Problems, func(problem Problem) bool { return !problem.Warning })
}

// Load reads the files into a Set, with namespace as the default, and decrypts Secrets in memory if sops can. Invalid
// objects are recorded in Set.Problems. The error joins an UnreadableError for each unreadable input.
func Load(files Files, namespace string, rules *admission.Rules) (*Set, error) {
	inputs, err := files.read()
	built, buildErr := files.build()
	kustomizations, _ := files.Others()
	errs := []error{err, buildErr}
	set := &Set{objects: map[Ref]*Object{}}

	var foreign []string

	for _, input := range slices.Concat(built, inputs) {
		objects, err := input.objects(namespace)
		if err != nil && files.isForeign(input) {
			foreign = append(foreign, input.name)

			continue
		}

		errs = append(errs, err)

		if len(objects) > 0 {
			set.files = append(set.files, input.name)
		}

		admitAll(objects, rules)

		for _, object := range objects {
			if object.GVK.Group == "kustomize.config.k8s.io" {
				kustomizations = append(kustomizations, input.name)
			}

			set.all = append(set.all, object)

			if err := set.add(object, rules); err != nil {
				return nil, err
			}
		}
	}

	files.noteKustomizations(kustomizations)

	if len(foreign) > 0 {
		files.note(fmt.Sprintf("skipped %s without Kubernetes objects: %s", prose.Plural(len(foreign), "file"), prose.InLine(prose.Names(foreign))))
	}

	if err := set.resolve(rules); err != nil {
		return nil, err
	}

	return set, errors.Join(errs...)
}

func (s *Set) problem(object *Object, field, format string, args ...any) {
	s.Problems = append(s.Problems, Problem{Object: object, Field: field, Message: fmt.Sprintf(format, args...)})
}

func (s *Set) reject(object *Object, finding admission.Finding) {
	if finding.Unnamed != "" {
		finding.Message = fmt.Sprintf("line %d: %s", object.At(finding.Unnamed).Line, finding.Message)
	}

	s.problem(object, finding.Field, "%s", finding.Message)
}

func (s *Set) warning(object *Object, field, format string, args ...any) {
	s.Problems = append(s.Problems, Problem{Object: object, Field: field, Message: fmt.Sprintf(format, args...), Warning: true})
}

// add validates an object and adds it to the set. An error means that its CRD is invalid.
func (s *Set) add(object *Object, rules *admission.Rules) error {
	if object.DecryptError != nil && object.hidesContent() && object.GVK.Group == "" {
		s.encrypted = append(s.encrypted, object)
		s.warning(object, "", "is encrypted with SOPS and is treated as absent, because %v", object.DecryptError)

		return nil
	}

	misplaced := wrongGroups(object, rules.Kinds())
	s.Problems = append(s.Problems, misplaced...)

	k, relevant := kindOf(object.GVK)
	if !relevant {
		if len(misplaced) == 0 {
			s.addUnknownKind(object, rules)
		}

		return nil
	}

	if other, twice := s.objects[object.Ref]; twice {
		s.problem(object, "metadata.name", "the object is already defined at %s: remove one of them", other.Location)

		return nil
	}

	s.objects[object.Ref] = object

	if k.strict && object.hadSOPSMetadata && hasCiphertext(object.content) {
		s.problem(object, "", "has values that are encrypted with SOPS, so it cannot be checked: move them to a Secret, and encrypt only data and stringData")

		return nil
	}

	if k.strict {
		findings, err := object.admit(rules)
		if err != nil {
			return err
		}

		for _, finding := range findings {
			s.reject(object, finding)
		}

		if len(findings) > 0 {
			return nil
		}
	}

	s.checkReferences(object)
	s.decode(object, k.strict)

	return nil
}

type kind struct {
	empty  func() metav1.Object
	decode decoder

	// keep adds an object that empty returned to the set.
	keep func(*Set, metav1.Object)

	// strict is true for Ichor's kinds.
	strict bool
}

func kindIn[S any, T interface {
	*S
	metav1.Object
}](strict bool, list func(*Set) *[]T) kind {
	return kind{
		strict: strict,
		empty:  func() metav1.Object { return T(new(S)) },
		decode: func(data []byte, into metav1.Object) ([]error, error) { return kjson.UnmarshalStrict(data, into) },
		keep:   func(s *Set, object metav1.Object) { *list(s) = append(*list(s), object.(T)) },
	}
}

// kinds are those that affect machine configs, or hold the plan.
var kinds = map[schema.GroupVersionKind]kind{
	clusterv1.GroupVersion.WithKind("Cluster"):                         kindIn(false, func(s *Set) *[]*clusterv1.Cluster { return &s.Clusters }),
	clusterv1.GroupVersion.WithKind("ClusterClass"):                    kindIn(false, func(s *Set) *[]*clusterv1.ClusterClass { return &s.ClusterClasses }),
	clusterv1.GroupVersion.WithKind("Machine"):                         kindIn(false, func(s *Set) *[]*clusterv1.Machine { return &s.Machines }),
	clusterv1.GroupVersion.WithKind("MachinePool"):                     kindIn(false, func(s *Set) *[]*clusterv1.MachinePool { return &s.MachinePools }),
	clusterv1.GroupVersion.WithKind("MachineSet"):                      kindIn(false, func(s *Set) *[]*clusterv1.MachineSet { return &s.MachineSets }),
	clusterv1.GroupVersion.WithKind("MachineDeployment"):               kindIn(false, func(s *Set) *[]*clusterv1.MachineDeployment { return &s.MachineDeployments }),
	bootstrapv1.GroupVersion.WithKind("TalosConfig"):                   kindIn(true, func(s *Set) *[]*bootstrapv1.TalosConfig { return &s.TalosConfigs }),
	bootstrapv1.GroupVersion.WithKind("TalosConfigTemplate"):           kindIn(true, func(s *Set) *[]*bootstrapv1.TalosConfigTemplate { return &s.TalosConfigTemplates }),
	bootstrapv1.GroupVersion.WithKind("TalosClusterConfig"):            kindIn(true, func(s *Set) *[]*bootstrapv1.TalosClusterConfig { return &s.TalosClusterConfigs }),
	bootstrapv1.GroupVersion.WithKind("TalosConfigPatch"):              kindIn(true, func(s *Set) *[]*bootstrapv1.TalosConfigPatch { return &s.TalosConfigPatches }),
	bootstrapv1.GroupVersion.WithKind("TalosStorage"):                  kindIn(true, func(s *Set) *[]*bootstrapv1.TalosStorage { return &s.TalosStorages }),
	controlplanev1.GroupVersion.WithKind("TalosControlPlane"):          kindIn(true, func(s *Set) *[]*controlplanev1.TalosControlPlane { return &s.TalosControlPlanes }),
	controlplanev1.GroupVersion.WithKind("TalosControlPlaneTemplate"):  kindIn(true, func(s *Set) *[]*controlplanev1.TalosControlPlaneTemplate { return &s.TalosControlPlaneTemplates }),
	controlplanev1.GroupVersion.WithKind("TalosNode"):                  kindIn(false, func(s *Set) *[]*controlplanev1.TalosNode { return &s.TalosNodes }),
	infrastructurev1.GroupVersion.WithKind("TalosHost"):                kindIn(true, func(s *Set) *[]*infrastructurev1.TalosHost { return &s.TalosHosts }),
	infrastructurev1.GroupVersion.WithKind("TalosHostMachineTemplate"): kindIn(true, func(s *Set) *[]*infrastructurev1.TalosHostMachineTemplate { return &s.TalosHostMachineTemplates }),
	corev1.SchemeGroupVersion.WithKind("Secret"):                       kindIn(false, func(s *Set) *[]*corev1.Secret { return &s.Secrets }),
	corev1.SchemeGroupVersion.WithKind("ConfigMap"):                    kindIn(false, func(s *Set) *[]*corev1.ConfigMap { return &s.ConfigMaps }),
}

// decode converts the object to its Go type and adds it to the set, or records a problem. With strict, an unknown field
// is an error. It drops the decoder's messages about a Secret, which could quote a value.
func (s *Set) decode(object *Object, strict bool) {
	k, _ := kindOf(object.GVK)
	into := k.empty()

	data, err := json.Marshal(object.content)
	if err != nil {
		s.problem(object, "", "cannot be encoded")

		return
	}

	unknown, err := k.decode(data, into)
	if err != nil {
		switch advice := yamlsyntax.Leftovers(data); {
		case object.Kind == "Secret":
			s.problem(object, "", "is not a valid Secret: the values of data must be base64, and those of stringData strings")
		case advice != "":
			s.problem(object, "", "does not decode: %v (%s)", err, advice)
		default:
			s.problem(object, "", "does not decode: %v", err)
		}

		return
	}

	for _, each := range unknown {
		message := each.Error()
		if object.Kind == "Secret" {
			message = "has an unknown field: check the indentation of its keys"
		}

		s.Problems = append(s.Problems, Problem{Object: object, Message: message, Warning: !strict})
	}

	if strict && len(unknown) > 0 {
		return
	}

	if into.GetName() == "" {
		s.problem(object, "metadata.name", "must be set")

		return
	}

	if secret, isSecret := into.(*corev1.Secret); isSecret {
		MergeStringData(secret)
	}

	k.keep(s, into)
}

// MergeStringData moves a Secret's StringData into Data, as the API server does when it stores the Secret.
func MergeStringData(secret *corev1.Secret) {
	for key, value := range secret.StringData {
		if secret.Data == nil {
			secret.Data = map[string][]byte{}
		}

		secret.Data[key] = []byte(value)
	}

	secret.StringData = nil
}

// addUnknownKind ignores irrelevant kinds and reports those with a likely wrong kind or apiVersion.
func (s *Set) addUnknownKind(object *Object, rules *admission.Rules) {
	_, known := kinds[clusterv1.GroupVersion.WithKind(object.Kind)]
	intended := intendedKind(object.GVK)
	names, version := kindsOf(object.GVK.Group, rules)

	switch {
	case object.GVK.Group == bootstrapv1.GroupVersion.Group || object.GVK.Group == controlplanev1.GroupVersion.Group,
		slices.Contains(names, object.Kind) && object.GVK.Version != version:
		s.problem(object, "kind", "%s has no kind %s in %s; the kinds are %s of %s",
			object.GVK.Group, object.Kind, object.GVK.Version, strings.Join(names, ", "), version)
	case object.GVK.Group == clusterv1.GroupVersion.Group && object.GVK.Version != clusterv1.GroupVersion.Version && known:
		s.problem(object, "apiVersion", "is %s, which Cluster API does not serve: use %s or %s", object.GVK.GroupVersion(), clusterv1.GroupVersion, v1beta1)
	case intended != "":
		s.problem(object, "kind", "%s has no kind %s: did you mean %s?", object.GVK.GroupVersion(), object.Kind, intended)
	case isOtherProvider(object.GVK):
		s.warning(object, "apiVersion", "is %s, which belongs to another provider: Ichor's kinds are in %s and %s",
			object.GVK.GroupVersion(), bootstrapv1.GroupVersion, controlplanev1.GroupVersion)
	default:
		s.Ignored = append(s.Ignored, object)
	}
}

// isOtherProvider reports whether the kind belongs to another provider and could be mistaken for one of Ichor's.
func isOtherProvider(gvk schema.GroupVersionKind) bool {
	return (gvk.Group == "bootstrap.cluster.x-k8s.io" || gvk.Group == "controlplane.cluster.x-k8s.io") && !strings.HasPrefix(gvk.Kind, "Kubeadm")
}

// kindsOf returns the kinds and the only version of an Ichor API group.
func kindsOf(group string, rules *admission.Rules) (names []string, version string) {
	for _, gvk := range rules.Kinds() {
		if gvk.Group == group {
			names = append(names, gvk.Kind)
			version = gvk.Version
		}
	}

	return names, version
}

// Find returns an object by namespace and name, or nil.
func Find[T metav1.Object](objects []T, namespace, name string) T {
	return lists.First(objects, func(object T) bool { return object.GetName() == name && object.GetNamespace() == namespace })
}

// In returns copies of the objects in a namespace.
func In[S any, T interface {
	*S
	metav1.Object
}](objects []T, namespace string) []S {
	var values []S

	for _, object := range objects {
		if object.GetNamespace() == namespace {
			values = append(values, *object)
		}
	}

	return values
}
