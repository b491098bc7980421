// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

const (
	webhookName = "longhorn-webhook-validator"
	webhookPath = "/v1/webhook/validation"

	// webhookTimeout bounds the wait for the API server to call the webhook, and webhookInterval is the poll interval.
	webhookTimeout  = time.Minute
	webhookInterval = 10 * time.Millisecond
)

// webhook is Longhorn's validating webhook.
type webhook struct {
	sim     *Sim
	decoder admission.Decoder
	server  *http.Server

	mu sync.Mutex
	// syncing is how many more updates of Longhorn nodes it rejects with the retryable error that their disks are syncing.
	syncing int
}

// servingCertificate returns the certificate of all webhooks in the process, because key generation would dominate the
// startup time.
var servingCertificate = sync.OnceValues(func() (tls.Certificate, error) {
	certificate, key, err := cert.GenerateSelfSignedCertKey("longhorn-admission-webhook", []net.IP{net.IPv4(127, 0, 0, 1)}, nil)
	if err != nil {
		return tls.Certificate{}, err
	}

	return tls.X509KeyPair(certificate, key)
})

// startWebhook serves the webhook on a loopback address and registers it. Longhorn's own writes are exempt, because the
// model enforces the rules itself.
func (s *Sim) startWebhook(ctx context.Context) (*webhook, error) {
	pair, err := servingCertificate()
	if err != nil {
		return nil, err
	}

	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}

	w := &webhook{sim: s, decoder: admission.NewDecoder(scheme())}

	handler, err := admission.StandaloneWebhook(&admission.Webhook{Handler: w}, admission.StandaloneOptions{})
	if err != nil {
		return nil, err
	}

	w.server = &http.Server{
		Handler: w.unlessDown(handler), ReadHeaderTimeout: time.Minute,
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12},
	}

	go func() { _ = w.server.ServeTLS(listener, "", "") }() // ends with stop

	ca := pem.EncodeToMemory(&pem.Block{Type: cert.CertificateBlockType, Bytes: pair.Certificate[1]})
	configuration := w.configuration("https://"+listener.Addr().String()+webhookPath, ca)

	// Delete any stale configuration from an earlier simulation.
	if err := client.IgnoreNotFound(s.client.Delete(ctx, configuration.DeepCopy())); err != nil {
		return w, err
	}

	if err := s.client.Create(ctx, configuration); err != nil {
		return w, err
	}

	return w, w.awaited(ctx)
}

// awaited waits until the API server has started to call the webhook, which it detects by the rejection of an invalid
// Longhorn node.
func (w *webhook) awaited(ctx context.Context) error {
	return wait.PollUntilContextTimeout(ctx, webhookInterval, webhookTimeout, true, func(ctx context.Context) (bool, error) {
		node := &lh.Node{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.sim.options.Namespace, Name: "probe"},
			Spec:       lh.NodeSpec{AllowScheduling: true, EvictionRequested: true},
		}

		return apierrors.IsInvalid(w.sim.user.Create(ctx, node, client.DryRunAll)), nil
	})
}

func (w *webhook) configuration(url string, ca []byte) *admissionregistrationv1.ValidatingWebhookConfiguration {
	// The webhook receives the requests that Longhorn's does, so that they all fail while no manager runs.
	rule := admissionregistrationv1.RuleWithOperations{
		Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create, admissionregistrationv1.Update},
		Rule: admissionregistrationv1.Rule{
			APIGroups: []string{lh.GroupVersion.Group}, APIVersions: []string{lh.GroupVersion.Version},
			Resources: []string{"nodes", "replicas", "volumes", "volumeattachments", "instancemanagers", "settings"},
		},
	}

	deletions := *rule.DeepCopy()
	deletions.Operations = []admissionregistrationv1.OperationType{admissionregistrationv1.Delete}
	deletions.Resources = []string{"nodes", "replicas", "settings"}

	hook := admissionregistrationv1.ValidatingWebhook{
		Rules:                   []admissionregistrationv1.RuleWithOperations{rule, deletions},
		Name:                    "validator.longhorn.io",
		ClientConfig:            admissionregistrationv1.WebhookClientConfig{URL: new(url), CABundle: ca},
		FailurePolicy:           new(admissionregistrationv1.Fail),
		MatchPolicy:             new(admissionregistrationv1.Exact),
		SideEffects:             new(admissionregistrationv1.SideEffectClassNone),
		AdmissionReviewVersions: []string{"v1"},
		TimeoutSeconds:          new(int32(10)),
		MatchConditions: []admissionregistrationv1.MatchCondition{{
			Name: "not-longhorn", Expression: fmt.Sprintf("request.userInfo.username != %q", w.sim.userName()),
		}},
	}

	return &admissionregistrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: webhookName}, Webhooks: []admissionregistrationv1.ValidatingWebhook{hook},
	}
}

// unlessDown drops connections while no longhorn-manager runs, like a Service without pods.
func (w *webhook) unlessDown(next http.Handler) http.Handler {
	return http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		w.sim.noting.Lock()
		settled := w.sim.settled
		w.sim.noting.Unlock()

		if settled != nil && !settled.WebhookServed() {
			panic(http.ErrAbortHandler)
		}

		next.ServeHTTP(response, request)
	})
}

func (w *webhook) stop(c client.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: webhookName}}

	return errors.Join(client.IgnoreNotFound(c.Delete(ctx, configuration)), w.server.Close())
}

// Handle responds as Longhorn does: Forbidden for retryable requests, and Invalid for others.
func (w *webhook) Handle(ctx context.Context, request admission.Request) admission.Response {
	state, err := w.sim.ownState(ctx)
	if err != nil {
		return admission.Errored(http.StatusInternalServerError, err)
	}

	err = w.validate(state, request)

	var refusal *model.RefusalError

	switch {
	case err == nil:
		return admission.Allowed("")
	case errors.As(err, &refusal) && refusal.Later:
		return answer(http.StatusForbidden, metav1.StatusReasonForbidden, refusal.Message)
	case errors.As(err, &refusal):
		return answer(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, refusal.Message)
	}

	return admission.Errored(http.StatusBadRequest, err)
}

func answer(code int32, reason metav1.StatusReason, message string) admission.Response {
	return admission.Response{AdmissionResponse: admissionv1.AdmissionResponse{
		Result: &metav1.Status{Status: metav1.StatusFailure, Code: code, Reason: reason, Message: message},
	}}
}

// validate applies the rules that Ichor's writes can break.
func (w *webhook) validate(state *model.State, request admission.Request) error {
	switch {
	case request.Resource.Resource == "nodes":
		return w.judgeNode(state, request)
	case request.Resource.Resource == "replicas" && request.Operation == admissionv1.Delete:
		old, _, err := decode[lh.Replica](w.decoder, request)
		if err != nil {
			return err
		}

		return state.CheckReplicaDeletion(old)
	}

	return nil
}

func (w *webhook) judgeNode(state *model.State, request admission.Request) error {
	old, n, err := decode[lh.Node](w.decoder, request)
	if err != nil {
		return err
	}

	switch request.Operation {
	case admissionv1.Create:
		return state.CheckNodeUpdate(&lh.Node{}, n)
	case admissionv1.Delete:
		return state.CheckNodeDeletion(old)
	case admissionv1.Update, admissionv1.Connect:
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.syncing > 0 {
		w.syncing--
		old.Status.DiskStatus = map[string]lh.DiskStatus{"": {}}
	}

	return state.CheckNodeUpdate(old, n)
}

// decode returns the old and new object of a request. An absent one is nil.
func decode[T any, P interface {
	*T
	client.Object
}](decoder admission.Decoder, request admission.Request) (before, after P, err error) {
	if len(request.OldObject.Raw) > 0 {
		before = new(T)
		err = decoder.DecodeRaw(request.OldObject, before)
	}

	if len(request.Object.Raw) > 0 && err == nil {
		after = new(T)
		err = decoder.DecodeRaw(request.Object, after)
	}

	return before, after, err
}
