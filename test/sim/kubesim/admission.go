// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/utils/ptr"
)

// phase is the resource that configures the webhooks of an admission phase.
type phase string

const (
	mutating   phase = "mutatingwebhookconfigurations.admissionregistration.k8s.io"
	validating phase = "validatingwebhookconfigurations.admissionregistration.k8s.io"

	webhookTimeout = 10 * time.Second
)

// webhook is an admission webhook, or a validating admission policy. Its selectors are ignored, and one that names a
// Service is unreachable.
type webhook struct {
	registrationv1.ValidatingWebhook

	phase      phase
	client     *http.Client
	conditions []cel.Program

	// validations are those of a policy.
	validations []policyCheck

	// invalid is the error with which an expression failed to compile.
	invalid error
}

func (s *Server) readWebhooks() []*webhook {
	var all []*webhook

	for _, p := range []phase{mutating, validating} {
		for _, object := range s.all(string(p)) {
			for _, configured := range as[registrationv1.ValidatingWebhookConfiguration](object.Unstructured).Webhooks {
				config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
				config.RootCAs.AppendCertsFromPEM(configured.ClientConfig.CABundle)

				transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute}
				w := &webhook{ValidatingWebhook: configured, phase: p, client: &http.Client{Transport: transport, Timeout: webhookTimeout}}
				w.compileConditions()
				all = append(all, w)
			}
		}
	}

	return append(s.readAdmissionPolicies(), all...)
}

func (w *webhook) compileConditions() {
	for _, condition := range w.MatchConditions {
		w.conditions = append(w.conditions, w.compile(condition.Expression))
	}
}

var celEnv = sync.OnceValues(func() (*cel.Env, error) {
	// Of the authorizer, it has only authorizer.requestResource.check(VERB).allowed(), as a lookup in a map.
	check := cel.BinaryBinding(func(allowed, verb ref.Val) ref.Val { return allowed.(traits.Indexer).Get(verb) })
	allowed := cel.UnaryBinding(func(verdict ref.Val) ref.Val { return verdict })

	return cel.NewEnv(cel.OptionalTypes(), cel.Variable("object", cel.DynType), cel.Variable("oldObject", cel.DynType), cel.Variable("request", cel.DynType),
		cel.Variable("authorizer", cel.DynType),
		cel.Function("check", cel.MemberOverload("check", []*cel.Type{cel.DynType, cel.StringType}, cel.BoolType, check)),
		cel.Function("allowed", cel.MemberOverload("allowed", []*cel.Type{cel.BoolType}, cel.BoolType, allowed)))
})

// compile returns nil and sets invalid if it fails.
func (w *webhook) compile(expression string) cel.Program {
	env, err := celEnv()
	if err != nil {
		w.invalid = err

		return nil
	}

	ast, issues := env.Compile(expression)
	if issues.Err() != nil {
		w.invalid = issues.Err()

		return nil
	}

	program, err := env.Program(ast)
	w.invalid = cmp.Or(w.invalid, err)

	return program
}

// evaluatesTo reports whether an expression has the value for a request.
func evaluatesTo(value bool, program cel.Program, r *request, operation admissionv1.Operation, object, old *unstructured.Unstructured) bool {
	if program == nil {
		return false
	}

	result, _, err := program.Eval(map[string]any{
		"object": ptr.Deref(object, unstructured.Unstructured{}).Object, "oldObject": ptr.Deref(old, unstructured.Unstructured{}).Object,
		"request":    map[string]any{"userInfo": map[string]any{"username": r.user.Username}, "operation": string(operation), "dryRun": r.dryRun(), "options": r.options},
		"authorizer": func() any { return map[string]any{"requestResource": r.allowedVerbs()} },
	})

	return err == nil && result.Value() == value
}

func (w *webhook) matches(r *request, operation admissionv1.Operation, object, old *unstructured.Unstructured) bool {
	has := func(values []string, value string) bool {
		return slices.Contains(values, value) || slices.Contains(values, "*")
	}

	ruled := slices.ContainsFunc(w.Rules, func(rule registrationv1.RuleWithOperations) bool {
		return slices.Contains(rule.Operations, registrationv1.OperationType(operation)) && has(rule.APIGroups, r.APIGroup) &&
			slices.Contains(rule.Resources, path.Join(r.Resource, r.Subresource))
	})

	return ruled && !slices.ContainsFunc(w.conditions, func(condition cel.Program) bool { return evaluatesTo(false, condition, r, operation, object, old) })
}

// admit calls the webhooks of a phase, and applies their patches to object.
func (s *Server) admit(r *request, p phase, operation admissionv1.Operation, object, old *unstructured.Unstructured) error {
	s.mu.Lock()
	webhooks := s.webhooks
	s.mu.Unlock()

	r.allowedVerbs = func() map[string]bool { return s.allowedVerbs(r) }

	for _, w := range webhooks() {
		if w.phase != p || !w.matches(r, operation, object, old) {
			continue
		}

		if w.validations != nil {
			if err := w.validate(r, operation, object, old); err != nil {
				return err
			}

			continue
		}

		response, err := w.call(r, operation, object, old)

		switch {
		case err != nil && ptr.Deref(w.FailurePolicy, registrationv1.Fail) == registrationv1.Fail:
			return apierrors.NewInternalError(fmt.Errorf("failed calling webhook %q: %w", w.Name, err))
		case err != nil:
		case !response.Allowed:
			status := ptr.Deref(response.Result, metav1.Status{})
			status.Status = metav1.StatusFailure
			status.Code = max(status.Code, http.StatusBadRequest)
			status.Message = fmt.Sprintf("admission webhook %q denied the request: %s", w.Name, cmp.Or(status.Message, string(status.Reason)))

			return &apierrors.StatusError{ErrStatus: status}
		case len(response.Patch) > 0:
			if err := r.kind.mutate(object, response.Patch); err != nil {
				return apierrors.NewInternalError(err)
			}
		}
	}

	return nil
}

func (k *kind) mutate(object *unstructured.Unstructured, patch []byte) error {
	content, err := object.MarshalJSON()
	if err != nil {
		return err
	}

	if content, err = applyJSONPatch(content, patch); err != nil {
		return err
	}

	if err := object.UnmarshalJSON(content); err != nil {
		return err
	}

	return k.normalize(object)
}

func (w *webhook) call(r *request, operation admissionv1.Operation, object, old *unstructured.Unstructured) (*admissionv1.AdmissionResponse, error) {
	if w.invalid != nil || w.ClientConfig.URL == nil {
		return nil, cmp.Or(w.invalid, errors.New("no endpoints available for its service"))
	}

	embed := func(o *unstructured.Unstructured) runtime.RawExtension {
		if o == nil {
			return runtime.RawExtension{}
		}

		return runtime.RawExtension{Object: o}
	}
	review := &admissionv1.AdmissionReview{
		TypeMeta: metav1.TypeMeta{APIVersion: admissionv1.SchemeGroupVersion.String(), Kind: "AdmissionReview"},
		Request: &admissionv1.AdmissionRequest{
			UID: uuid.NewUUID(), Kind: metav1.GroupVersionKind(r.kind.GroupVersionKind), Name: cmp.Or(object, old).GetName(), Namespace: r.Namespace,
			Resource: metav1.GroupVersionResource{Group: r.APIGroup, Version: r.APIVersion, Resource: r.Resource}, SubResource: r.Subresource,
			Operation: operation, UserInfo: r.user, DryRun: new(r.dryRun()), Object: embed(object), OldObject: embed(old),
		},
	}

	body, err := json.Marshal(review)
	if err != nil {
		return nil, err
	}

	response, err := w.client.Post(*w.ClientConfig.URL, "application/json", bytes.NewReader(body)) //nolint:noctx // The client has a timeout.
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() //nolint:errcheck // It was read.

	if body, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}

	if err := json.Unmarshal(body, review); err != nil || review.Response == nil {
		return nil, fmt.Errorf("its response has the status %s and no verdict", response.Status)
	}

	return review.Response, nil
}
