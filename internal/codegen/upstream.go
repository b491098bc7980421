// SPDX-License-Identifier: Apache-2.0

package main

// The generator reads these packages as source to type machinery's free-form fields. The imports keep their modules in
// the build list, which pins their versions.
import (
	_ "github.com/opencontainers/runtime-spec/specs-go"
	_ "k8s.io/apiserver/pkg/apis/apiserver/v1"
	_ "k8s.io/apiserver/pkg/apis/audit/v1"
	_ "k8s.io/kube-proxy/config/v1alpha1"
	_ "k8s.io/kube-scheduler/config/v1"
	_ "k8s.io/kubelet/config/v1"
	_ "k8s.io/kubelet/config/v1beta1"
	_ "k8s.io/pod-security-admission/admission/api/v1"
)
