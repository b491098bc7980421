// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"bytes"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/ptr"
	kubeadmbootstrapv1 "sigs.k8s.io/cluster-api/api/bootstrap/kubeadm/v1beta2"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/certs"
	capicontroller "sigs.k8s.io/cluster-api/util/controller"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/cluster-api/util/secret"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/controller/objects"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/internal/core/phases"
	"github.com/maesh-dev/ichor/internal/core/secrets"
)

var secretGVK = capicontroller.StructuredObject(corev1.SchemeGroupVersion, "Secret")

// ensureKubeconfig maintains the admin kubeconfig unless it is user-managed. It is renewed at half its lifetime, and
// when the CA or endpoint changes.
func (r maintainer) ensureKubeconfig(ctx context.Context, seen *observation) error {
	endpoint := apiendpoint.InUse(seen.cluster)
	if !endpoint.IsValid() {
		return nil
	}

	authority, err := r.authority(ctx, seen)
	if authority == nil || err != nil {
		return err
	}

	key := client.ObjectKey{Namespace: seen.cluster.Namespace, Name: secret.Name(seen.cluster.Name, secret.Kubeconfig)}
	existing := &corev1.Secret{}

	err = r.client.Get(ctx, key, existing)

	switch {
	case apierrors.IsNotFound(err):
		return r.createKubeconfig(ctx, seen, authority, key)
	case err != nil:
		return fmt.Errorf("secret %s: %w", key.Name, err)
	case existing.Type != clusterv1.ClusterSecretType:
		return nil
	}

	return r.renewKubeconfig(ctx, seen, authority, existing)
}

// authority returns the Kubernetes CA Secret, or nil if it is not usable.
func (r maintainer) authority(ctx context.Context, seen *observation) (*corev1.Secret, error) {
	if seen.bundle == nil || seen.secretsErr != nil {
		return nil, nil //nolint:nilerr // The CertificatesAvailable condition reports the error.
	}

	// A missing one will be derived from the bundle, and a watch reports that.
	found, err := objects.FindSecret(ctx, r.client, client.ObjectKey{Namespace: seen.cluster.Namespace, Name: secret.Name(seen.cluster.Name, secret.ClusterCA)})
	if found == nil || err != nil {
		return nil, err
	}

	// During a CA rotation, wait until the Secret matches the bundle's phase, or the kubeconfig would trust only one CA.
	state := seen.caRotation()
	if state.Outdates(seen.cluster.Name, found) || (state.Phase == phases.Accept && bytes.Equal(found.Data[secret.TLSCrtDataName], state.Accepted)) {
		return nil, nil
	}

	return found, nil
}

// caRotation returns the state of the CA rotation. It ignores a parse error, which CertificatesAvailable reports.
func (o *observation) caRotation() (state secrets.Rotation) {
	if o.bundle != nil {
		state, _ = secrets.RotationOf(o.bundle)
	}

	return state
}

func (r maintainer) createKubeconfig(ctx context.Context, seen *observation, authority *corev1.Secret, key client.ObjectKey) error {
	// An unlabeled user Secret is only in the metadata cache.
	unlabelled := &metav1.PartialObjectMetadata{}
	unlabelled.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Secret"))

	if err := r.metadata.Get(ctx, key, unlabelled); !apierrors.IsNotFound(err) {
		return err
	}

	content, err := newKubeconfig(seen.cluster, authority, seen.caRotation())
	if err != nil {
		return fmt.Errorf("secret %s: %w", key.Name, err)
	}

	owner := *metav1.NewControllerRef(seen.controlPlane, controlplanev1.GroupVersion.WithKind(talosControlPlaneKind))
	created := kubeconfig.GenerateSecretWithOwner(client.ObjectKeyFromObject(seen.cluster), content, owner)

	if err := r.client.Create(ctx, created); err != nil {
		if apierrors.IsAlreadyExists(err) {
			return nil // the cache update triggers another reconcile
		}

		return fmt.Errorf("secret %s: create: %w", key.Name, secrets.RedactAPIError(err))
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, secretGVK, created.ResourceVersion)
	r.recorder.Eventf(seen.controlPlane, created, corev1.EventTypeNormal, eventKubeconfigCreated, actionKubeconfig,
		"Created admin kubeconfig Secret %s", created.Name)

	return nil
}

// renewKubeconfig makes the control plane own the kubeconfig Secret, and regenerates it when due.
func (r maintainer) renewKubeconfig(ctx context.Context, seen *observation, authority, existing *corev1.Secret) error {
	wanted := existing.DeepCopy()
	owner := *metav1.NewControllerRef(seen.controlPlane, controlplanev1.GroupVersion.WithKind(talosControlPlaneKind))

	// A restored Secret has an old owner UID. Cluster API also creates this Secret without a control-plane provider.
	if !util.HasExactOwnerRef(wanted.OwnerReferences, owner) {
		if live, err := controlPlaneIsLive(ctx, r.live, seen.controlPlane); err != nil || !live {
			return err
		}

		if controller := metav1.GetControllerOf(wanted); controller != nil {
			wanted.OwnerReferences = util.RemoveOwnerRef(wanted.OwnerReferences, *controller)
		}

		wanted.OwnerReferences = util.EnsureOwnerRef(wanted.OwnerReferences, owner)
	}

	why := clustersecrets.KubeconfigRenewalReason(existing.Data[secret.KubeconfigDataName], seen.cluster, authority, seen.caRotation(), r.clock.Now())

	switch {
	case why != "" && ptr.Deref(existing.Immutable, false):
		return fmt.Errorf("secret %s: %s, but the Secret is immutable: delete it to regenerate it", existing.Name, why)
	case why != "":
		content, err := newKubeconfig(seen.cluster, authority, seen.caRotation())
		if err != nil {
			return fmt.Errorf("secret %s: %w", existing.Name, err)
		}

		wanted.Data = map[string][]byte{secret.KubeconfigDataName: content}
	case util.HasExactOwnerRef(existing.OwnerReferences, owner):
		return nil
	}

	err := r.client.Patch(ctx, wanted, objects.IfUnchanged(existing))

	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return nil // the cache update triggers another reconcile
	case err != nil:
		return fmt.Errorf("secret %s: renew: %w", existing.Name, secrets.RedactAPIError(err))
	}

	r.deferrer.DeferNextReconcileUntilCacheUpToDate(seen.controlPlane, secretGVK, wanted.ResourceVersion)

	if why != "" {
		r.recorder.Eventf(seen.controlPlane, wanted, corev1.EventTypeNormal, eventKubeconfigRenewed, actionKubeconfig,
			"Renewed the kubeconfig in Secret %s: %s", wanted.Name, why)
	}

	return nil
}

func newKubeconfig(cluster *clusterv1.Cluster, authority *corev1.Secret, state secrets.Rotation) ([]byte, error) {
	certificate, err := certs.DecodeCertPEM(authority.Data[secret.TLSCrtDataName])
	if err != nil || certificate == nil {
		return nil, fmt.Errorf("secret %s: key %q: not a certificate", authority.Name, secret.TLSCrtDataName)
	}

	key, err := certs.DecodePrivateKeyPEM(authority.Data[secret.TLSKeyDataName])
	if err != nil || key == nil {
		return nil, fmt.Errorf("secret %s: key %q: not a private key", authority.Name, secret.TLSKeyDataName)
	}

	// The key type of Talos' own kubeconfig. The default, RSA, would dominate the cost of each probe of an API server.
	keyType := kubeconfig.KeyEncryptionAlgorithm(kubeadmbootstrapv1.EncryptionAlgorithmECDSAP256)

	config, err := kubeconfig.New(cluster.Name, serverOf(cluster), certificate, key, keyType)
	if err != nil {
		return nil, fmt.Errorf("generate kubeconfig: %w", err)
	}

	entry := config.Clusters[cluster.Name]
	entry.CertificateAuthorityData = state.TrustedKubernetesCAs(entry.CertificateAuthorityData)

	return clientcmd.Write(*config)
}

func serverOf(cluster *clusterv1.Cluster) string {
	return "https://" + apiendpoint.InUse(cluster).String()
}
