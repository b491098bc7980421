// SPDX-License-Identifier: Apache-2.0

// Package statekey defines the Secret whose key encrypts the copy of up's state. init and adopt write it to the secrets file.
package statekey

import (
	"crypto/rand"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

const (
	// DataKey is the entry of the Secret that holds the key.
	DataKey = "key"

	// Size is the length of the key in bytes.
	Size = 32
)

// Name returns the name of a cluster's Secret.
func Name(cluster string) string { return cluster + "-state-key" }

// New returns the Secret of a cluster with a random key.
func New(namespace, cluster string) *corev1.Secret {
	key := make([]byte, Size)
	_, _ = rand.Read(key) // It never fails.

	return &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: Name(cluster), Labels: map[string]string{clusterv1.ClusterNameLabel: cluster}},
		Data:       map[string][]byte{DataKey: key},
	}
}
