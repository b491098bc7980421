// SPDX-License-Identifier: Apache-2.0

package taloshost

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/hosts"
)

// renderDelay is how long the bootstrap provider usually needs to replace discarded data.
const renderDelay = time.Second

// config returns the bootstrap data that readData has read. It holds secrets.
func (s *scope) config() []byte { return s.data.Data["value"] }

// readData reads the Machine's bootstrap data live, because the cache holds no configs. Data that Ichor rendered counts
// as old unless justRendered is set (see trackData) and the Machine has the host's current values.
func readData(ctx context.Context, live client.Reader, s *scope, justRendered bool) (*corev1.Secret, hosts.Data, error) {
	name := ptr.Deref(s.machine.Spec.Bootstrap.DataSecretName, "")
	secret := &corev1.Secret{}

	switch err := live.Get(ctx, s.key(name), secret); {
	case apierrors.IsNotFound(err):
		return nil, hosts.DataMissing, nil
	case err != nil:
		return nil, hosts.DataMissing, fmt.Errorf("read bootstrap data Secret %s: %w", name, err)
	case len(secret.Data["value"]) == 0:
		return nil, hosts.DataMissing, fmt.Errorf(`read bootstrap data Secret %s: it has no key "value"`, name)
	}

	// Old data gets deleted, which config/infrastructure/policy allows only for data that a TalosConfig owns.
	owner := metav1.GetControllerOf(secret)
	rendered := owner != nil && owner.Kind == "TalosConfig" && strings.HasPrefix(owner.APIVersion, bootstrapv1.GroupVersion.Group+"/")

	if rendered && (!justRendered || hosts.HasOldValuesOf(s.machine, s.host)) {
		return secret, hosts.DataOld, nil
	}

	return secret, hosts.DataCurrent, nil
}

// trackData records whether the host's bootstrap data counts as freshly rendered. That starts when the host is seen
// without data, since any later data is new. It ends once the host has to wait with the data, or the manager restarts.
func (r *Reconciler) trackData(s *scope, before hosts.Record, decision hosts.Decision) {
	key := client.ObjectKeyFromObject(s.host)
	absent := decision.Record.Phase == infrastructurev1.HostAvailable || s.Install.Data == hosts.DataMissing || decision.Call == hosts.DiscardData
	onlyRecordsHostname := decision.Record.Hostname != before.Hostname

	if absent {
		r.renewed.Store(key, true)
	} else if s.Claimant.HasBootstrapData && !onlyRecordsHostname {
		r.renewed.Delete(key)
	}
}

func (r *Reconciler) isRenewed(host *infrastructurev1.TalosHost) bool {
	_, renewed := r.renewed.Load(client.ObjectKeyFromObject(host))

	return renewed
}
