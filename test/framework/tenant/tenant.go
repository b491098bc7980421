// SPDX-License-Identifier: Apache-2.0

// Package tenant has the inputs with which one team could take the memory or the workers of the managers from all others.
package tenant

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	machineconfigv1alpha1 "github.com/maesh-dev/ichor/api/machineconfig/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/builder"
)

const largeValue = 900_000

var large = map[string]string{"size": "large"}

func configMap(name, value string) (*corev1.ConfigMap, machineconfigv1alpha1.ValueSource) {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string]string{"value": value}},
		machineconfigv1alpha1.ValueSource{ConfigMapKeyRef: &machineconfigv1alpha1.ConfigMapKeyReference{Name: name, Key: "value"}}
}

// RepeatedReference returns the patch references, which uses a value of 900 KB 64 times.
func RepeatedReference(cluster string, role bootstrapv1.MachineRole) builder.These {
	object, source := configMap("large", strings.Repeat("x", largeValue))
	environment := &machineconfigv1alpha1.EnvironmentConfig{VariablesFrom: map[string]machineconfigv1alpha1.ValueSource{}}

	for i := range 64 {
		environment.VariablesFrom[fmt.Sprint("V", i)] = source
	}

	document := machineconfigv1alpha1.Document{Kind: "EnvironmentConfig", EnvironmentConfig: environment}

	return append(builder.These{object}, builder.Patch(cluster, "references", document).Role(role).Objects()...)
}

// Aliases returns the patch aliases, whose manifest of 150 KB expands to 400 MB.
func Aliases(cluster string, role bootstrapv1.MachineRole) builder.These {
	var manifest strings.Builder

	manifest.WriteString("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: large, namespace: default}\ndata:\n  a: &a " + strings.Repeat("x", 100_000) + "\n")

	for i := range 4000 {
		fmt.Fprintf(&manifest, "  k%d: *a\n", i)
	}

	object, source := configMap("aliases", manifest.String())
	document := machineconfigv1alpha1.Document{
		Kind: "KubeInlineManifestConfig", KubeInlineManifestConfig: &machineconfigv1alpha1.KubeInlineManifestConfig{Name: "large", ManifestFrom: &source},
	}

	return append(builder.These{object}, builder.Patch(cluster, "aliases", document).Role(role).Objects()...)
}

// SilentFactory starts an Image Factory that never responds, and returns 50 TalosClusterConfigs that use it. The caller stops it.
func SilentFactory() (configs builder.These, stop func()) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		_, _ = io.Copy(io.Discard, request.Body) // Only then does the server notice a closed connection.

		<-request.Context().Done()
	}))

	for i := range 50 {
		config := &bootstrapv1.TalosClusterConfig{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("silent", i)}}
		config.Spec.ClusterName = config.Name
		config.Spec.Talos.Version = "v1.14.7"
		config.Spec.Talos.Schematic.ExtraKernelArgs = []string{"quiet"}
		config.Spec.Talos.ImageFactory.URL = server.URL
		configs = append(configs, config)
	}

	return configs, func() {
		_ = server.Listener.Close() // It is closed only here.
		server.CloseClientConnections()
	}
}

// CreateLargeDaemonSets creates DaemonSets of 900 KB each that run no pod, and returns a gate that is closed only by
// the last of them.
func CreateLargeDaemonSets(ctx context.Context, workload client.Client, count int) (controlplanev1.Gate, error) {
	pod := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: large},
		Spec:       corev1.PodSpec{NodeSelector: large, Containers: []corev1.Container{{Name: "a", Image: "a", Args: []string{strings.Repeat("x", largeValue)}}}},
	}

	var name string

	for i := range count {
		name = fmt.Sprintf("large%03d", i)

		err := workload.Create(ctx, &appsv1.DaemonSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: large},
			Spec:       appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: large}, Template: pod},
		})
		if err != nil {
			return controlplanev1.Gate{}, err
		}
	}

	return controlplanev1.Gate{
		Name: "large", Expression: fmt.Sprintf("object.metadata.name != %q", name), Message: "all were read",
		Object: controlplanev1.GateObject{APIVersion: "apps/v1", Kind: "DaemonSet", Namespace: metav1.NamespaceDefault, Selector: &metav1.LabelSelector{MatchLabels: large}},
	}, nil
}
