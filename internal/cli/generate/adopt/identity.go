// SPDX-License-Identifier: Apache-2.0

package adopt

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/siderolabs/crypto/x509"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/container"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/configchange"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

// keepIdentity stores the first control-plane node's CAs and keys that do not fit a secrets bundle in extra Secrets.
func (model *Model) keepIdentity() error {
	first := model.Members[0]
	spec := &model.ClusterConfig.Spec

	documents, err := model.keyDocuments(first)
	if err != nil {
		return first.errorf("read the keys of the cluster: %w", err)
	}

	spec.AcceptedCAsSecretRef = model.addSecret("-accepted-cas", first.acceptedCAs())
	spec.KeyDocumentsSecretRef = model.addSecret("-key-documents", documents)

	return nil
}

// addSecret adds a Secret to the model and returns a reference to it. Without data, it adds none and returns nil.
func (model *Model) addSecret(suffix string, data map[string]string) *corev1.LocalObjectReference {
	if len(data) == 0 {
		return nil
	}

	secret := &corev1.Secret{TypeMeta: TypeOf(corev1.SchemeGroupVersion, machineconfig.KindSecret), ObjectMeta: model.movableMeta(model.Name + suffix), StringData: data}
	model.Secrets = append(model.Secrets, secret)

	return &corev1.LocalObjectReference{Name: secret.Name}
}

// acceptedCAs returns, by key in the Secret, the CAs that a control-plane node trusts but does not issue from.
func (m *Member) acceptedCAs() map[string]string {
	data := map[string]string{}

	add := func(key string, accepted []*x509.PEMEncodedCertificate) {
		for _, each := range accepted {
			data[key] += string(bytes.TrimSpace(each.Crt)) + "\n"
		}
	}

	// The Kubernetes accessors list the issuing CA first.
	add(bootstrapv1.TalosCAKey, m.provider.Machine().Security().AcceptedCAs())
	add(bootstrapv1.KubernetesCAKey, m.provider.K8sAPIServerCAConfig().AcceptedCAs()[1:])
	add(bootstrapv1.AggregatorCAKey, m.provider.K8sAggregatorCAConfig().AcceptedCAs()[1:])

	return data
}

// keyDocuments returns Secret data: the encryption and service account settings that differ from the generated ones.
func (model *Model) keyDocuments(m *Member) (map[string]string, error) {
	base, err := model.base(m)
	if err != nil {
		return nil, err
	}

	var documents []config.Document

	if encryption := configchange.EtcdEncryption(m.provider); !reflect.DeepEqual(encryption, configchange.EtcdEncryption(base)) {
		document := k8s.NewKubeEtcdEncryptionConfigV1Alpha1()
		document.Config.Object = encryption
		documents = append(documents, document)
	}

	if account, found := merge.Find[*k8s.KubeServiceAccountConfigV1Alpha1](m.provider.Documents()); found {
		otherIssuer := account.IssuerURL() != base.K8sServiceAccountConfig().IssuerURL()
		acceptsOthers := len(account.ServiceAccepted.PublicKeys)+len(account.ServiceAccepted.Issuers)+len(account.ServiceAccepted.Audiences) > 0

		if otherIssuer || acceptsOthers {
			documents = append(documents, account)
		}
	}

	if len(documents) == 0 {
		return map[string]string{}, nil
	}

	kept, err := container.New(documents...)
	if err != nil {
		return nil, err
	}

	encoded, err := kept.EncodeString(encoder.WithComments(encoder.CommentsDisabled))

	return map[string]string{bootstrapv1.KeyDocumentsKey: encoded}, err
}

// base returns the config that Ichor generates for a control-plane node from the secrets bundle alone.
func (model *Model) base(m *Member) (config.Config, error) {
	bundle, err := secrets.Decode([]byte(model.Bundle.StringData[secrets.BundleKey]), nil)
	if err != nil {
		return nil, err
	}

	cluster := &clusterv1.Cluster{ObjectMeta: model.Meta(model.Name), Spec: clusterv1.ClusterSpec{ControlPlaneEndpoint: model.Endpoint}}

	base, err := machineconfig.Base(&machineconfig.Input{
		Cluster: cluster, ClusterConfig: model.ClusterConfig, Bundle: bundle, Contract: m.Contract,
		Machine: machineconfig.Machine{ControlPlane: true, KubernetesVersion: m.Kubernetes.String()},
	})
	if err != nil {
		return nil, fmt.Errorf("generate the base config: %w", err)
	}

	return base, nil
}
