// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// embedded is a component's config inside the machine config. Talos accepts it without validation. If it is invalid,
// the component fails to start or ignores settings, and the Machine shows no reason.
type embedded struct {
	document merge.ID
	pointer  string
	object   map[string]any
	check    func(map[string]any) []fieldProblem
}

type fieldProblem struct {
	// field is a JSON Pointer within the config, or "" if unknown.
	field string
	err   error
}

// podSecurity is the only admission plugin that Talos configures, and the only one that is validated here.
const podSecurity = "PodSecurity"

// invalidEmbeddedConfigs finds embedded configs that differ from the base and that their components would reject.
func (m *Machine) invalidEmbeddedConfigs(documents []config.Document) []Finding {
	present := embeddedIn(documents)
	if len(present) == 0 {
		return nil
	}

	base := map[address]map[string]any{}
	for _, each := range embeddedIn(m.Base) {
		base[address{each.document, each.pointer}] = each.object
	}

	var findings []Finding

	for _, each := range present {
		if was, ok := base[address{each.document, each.pointer}]; ok && reflect.DeepEqual(was, each.object) {
			continue
		}

		for _, wrong := range each.check(each.object) {
			found := Finding{Document: each.document, Err: wrong.err}
			if wrong.field != "" {
				found.Field = each.pointer + wrong.field
			}

			findings = append(findings, found)
		}
	}

	return append(findings, duplicateAuthorizers(documents)...)
}

func embeddedIn(documents []config.Document) []embedded {
	var all []embedded

	for _, document := range documents {
		add := func(pointer string, object map[string]any, check func(map[string]any) []fieldProblem) {
			if object != nil {
				all = append(all, embedded{merge.IDOf(document), pointer, object, check})
			}
		}

		switch typed := document.(type) {
		case *v1alpha1.Config:
			addLegacy(typed, kubeletCheck(documents), add)
		case *k8s.KubeletConfigV1Alpha1:
			add("/config", typed.KubeletConfig.Object, kubeletCheck(documents))
		case *k8s.KubeSchedulerConfigV1Alpha1:
			add("/config", typed.PodConfig.Object, checkScheduler)
		case *k8s.KubeProxyConfigV1Alpha1:
			add("/config", typed.ProxyConfig.Object, checkProxy)
		case *k8s.KubeCredentialProviderConfigV1Alpha1:
			add("/configuration", typed.CredentialProviderConfig.Object, checkCredentialProviders)
		case *k8s.KubeAuditPolicyConfigV1Alpha1:
			add("/configuration", typed.AuditConfig.Object, checkAuditPolicy)
		case *k8s.KubeAuthenticationConfigV1Alpha1:
			add("/configuration", typed.AuthConfig.Object, authenticationCheck(documents))
		case *k8s.KubeAuthorizerConfigV1Alpha1:
			add("/webhook", typed.AuthorizerWebhook.Object, checkAuthorizerWebhook)
		case *k8s.KubeAdmissionControlConfigV1Alpha1:
			if typed.MetaName == podSecurity {
				add("/configuration", typed.PluginConfig.Object, checkPodSecurity)
			}
		}
	}

	return all
}

func addLegacy(document *v1alpha1.Config, kubelet func(map[string]any) []fieldProblem, add func(string, map[string]any, func(map[string]any) []fieldProblem)) {
	machine := orEmpty(document.MachineConfig)
	cluster := orEmpty(document.ClusterConfig)
	server := orEmpty(cluster.APIServerConfig)

	add("/machine/kubelet/extraConfig", orEmpty(machine.MachineKubelet).KubeletExtraConfig.Object, kubelet)
	add("/machine/kubelet/credentialProviderConfig", orEmpty(machine.MachineKubelet).KubeletCredentialProviderConfig.Object, checkCredentialProviders)
	add("/cluster/scheduler/config", orEmpty(cluster.SchedulerConfig).SchedulerConfig.Object, checkScheduler)
	add("/cluster/apiServer/auditPolicy", server.AuditPolicyConfig.Object, checkAuditPolicy)

	for i, plugin := range server.AdmissionControlConfig {
		if plugin.PluginName == podSecurity {
			add(fmt.Sprintf("/cluster/apiServer/admissionControl/%d/configuration", i), plugin.PluginConfiguration.Object, checkPodSecurity)
		}
	}

	for i, authorizer := range server.AuthorizationConfigConfig {
		add(fmt.Sprintf("/cluster/apiServer/authorizationConfig/%d/webhook", i), authorizer.AuthorizerWebhook.Object, checkAuthorizerWebhook)
	}
}

// decodeEmbedded decodes strictly, rejecting unknown fields and wrong types. Errors omit the values.
func decodeEmbedded[T any](object map[string]any) (*T, []fieldProblem) {
	data, err := json.Marshal(object)
	if err != nil {
		return nil, []fieldProblem{{err: errors.New("has a map with non-string keys")}}
	}

	into := new(T)

	unknown, err := kjson.UnmarshalStrict(data, into)
	if err != nil {
		return nil, []fieldProblem{wrongType(data, new(T), err)}
	}

	var problems []fieldProblem

	for _, each := range unknown {
		wrong := fieldProblem{err: errors.New("is an unknown field and would be rejected or ignored: correct or remove it")}

		if at, ok := each.(kjson.FieldError); ok { //nolint:errorlint // the list's own elements, as its documentation says
			wrong.field = merge.FieldPointer(at.FieldPath())
		}

		problems = append(problems, wrong)
	}

	return into, problems
}

// wrongType identifies the field with a type mismatch, which the strict decoder's error does not expose.
func wrongType(data []byte, into any, err error) fieldProblem {
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](json.Unmarshal(data, into)); ok {
		kind, _, _ := strings.Cut(mismatch.Value, " ")

		return fieldProblem{err: fmt.Errorf("%s must be %s, not a value of type %s", mismatch.Field, describeType(mismatch.Type), kind)}
	}

	return fieldProblem{err: fmt.Errorf("has a value that cannot be read: %w", err)}
}

func describeType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string (quoted if it looks like a number)"
	case reflect.Slice, reflect.Array:
		return "a list"
	case reflect.Map, reflect.Struct:
		return "a map"
	case reflect.Float32, reflect.Float64:
		return "a number"
	default:
		return "a whole number"
	}
}

// problemsOf converts Kubernetes validation errors. It omits the values, which may be long or secret.
func problemsOf(errs field.ErrorList) []fieldProblem {
	problems := make([]fieldProblem, 0, len(errs))

	for _, each := range errs {
		words := each.Type.String()
		words = strings.ToLower(words[:1]) + words[1:]
		detail := each.Detail

		// URL parse errors quote their input.
		if value, ok := each.BadValue.(string); ok && merge.HasUserInfo(value) {
			detail = "must be a URL without a user"
		}

		if each.Type == field.ErrorTypeDuplicate {
			detail = "a patch appends to the list of the base config and earlier layers: remove the repeated entry"
			if each.BadValue == metav1.NamespaceSystem {
				detail = "the base config already has kube-system, and lists append: remove it from the patch"
			}
		}

		if detail != "" {
			words += ": " + detail
		}

		problems = append(problems, fieldProblem{merge.FieldPointer(each.Field), errors.New(words)})
	}

	return problems
}
