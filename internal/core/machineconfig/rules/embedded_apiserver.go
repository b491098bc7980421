// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/apis/apiserver/install"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	apiserverv1beta1 "k8s.io/apiserver/pkg/apis/apiserver/v1beta1"
	apiservervalidation "k8s.io/apiserver/pkg/apis/apiserver/validation"
	"k8s.io/apiserver/pkg/apis/audit"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	auditvalidation "k8s.io/apiserver/pkg/apis/audit/validation"
	authenticationcel "k8s.io/apiserver/pkg/authentication/cel"
	authorizationcel "k8s.io/apiserver/pkg/authorization/cel"
	podsecurityapi "k8s.io/pod-security-admission/admission/api"
	podsecurityv1 "k8s.io/pod-security-admission/admission/api/v1"
	podsecurityvalidation "k8s.io/pod-security-admission/admission/api/validation"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// The compilers are created lazily, because they are expensive and most configs have no expressions.
var (
	claimCompiler = sync.OnceValue(authenticationcel.NewDefaultCompiler)
	matchCompiler = sync.OnceValue(authorizationcel.NewDefaultCompiler)
)

// serverConfigs applies the API server's defaults and converts to its internal types.
var serverConfigs = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	install.Install(scheme)

	return scheme
})

// checkKind validates the apiVersion and kind of an embedded config that Talos passes on unchanged.
func checkKind(object map[string]any, kind string, apiVersions ...string) []fieldProblem {
	var problems []fieldProblem

	if apiVersion, _ := object["apiVersion"].(string); !slices.Contains(apiVersions, apiVersion) {
		problems = append(problems, fieldProblem{"/apiVersion", fmt.Errorf("must be %s", apiVersions[0])})
	}

	if object["kind"] != kind {
		problems = append(problems, fieldProblem{"/kind", fmt.Errorf("must be %s", kind)})
	}

	return problems
}

// checkAuditPolicy runs the API server's startup validation and, like Talos, rejects unknown fields.
func checkAuditPolicy(object map[string]any) []fieldProblem {
	problems := checkKind(object, "Policy", auditv1.SchemeGroupVersion.String())

	policy, wrong := decodeEmbedded[auditv1.Policy](object)
	if problems = append(problems, wrong...); policy == nil {
		return problems
	}

	if len(policy.Rules) == 0 {
		problems = append(problems, fieldProblem{"/rules", errors.New("must have a rule: the API server does not start with a policy that has none")})
	}

	internal := &audit.Policy{}
	if err := auditv1.Convert_v1_Policy_To_audit_Policy(policy, internal, nil); err != nil {
		return append(problems, fieldProblem{err: err})
	}

	return append(problems, problemsOf(auditvalidation.ValidatePolicy(internal))...)
}

// checkPodSecurity runs the admission plugin's startup validation.
func checkPodSecurity(object map[string]any) []fieldProblem {
	const group = "pod-security.admission.config.k8s.io/"

	problems := checkKind(object, "PodSecurityConfiguration", group+"v1", group+"v1beta1", group+"v1alpha1")

	configuration, wrong := decodeEmbedded[podsecurityv1.PodSecurityConfiguration](object)
	if problems = append(problems, wrong...); configuration == nil {
		return problems
	}

	podsecurityv1.SetDefaults_PodSecurityDefaults(&configuration.Defaults)

	internal := &podsecurityapi.PodSecurityConfiguration{}
	if err := podsecurityv1.Convert_v1_PodSecurityConfiguration_To_api_PodSecurityConfiguration(configuration, internal, nil); err != nil {
		return append(problems, fieldProblem{err: err})
	}

	return append(problems, problemsOf(podsecurityvalidation.ValidatePodSecurityConfiguration(internal))...)
}

// authenticationCheck returns the API server's startup validation. It ignores apiVersion and kind, which Talos
// overwrites. A JWT authenticator must not accept the cluster's service account tokens.
func authenticationCheck(documents []config.Document) func(map[string]any) []fieldProblem {
	return func(object map[string]any) []fieldProblem {
		configuration, problems := decodeEmbedded[apiserverv1beta1.AuthenticationConfiguration](object)
		if configuration == nil {
			return problems
		}

		if anonymous := configuration.Anonymous; anonymous != nil && anonymous.Enabled && len(anonymous.Conditions) == 0 {
			problems = append(problems, fieldProblem{"/anonymous", withRule(AnonymousAuth, errors.New("allows unauthenticated requests on every path: list individual paths, such as "+
				"conditions: [{path: /livez}], or set enabled to false"))})
		}

		serverConfigs().Default(configuration)

		internal := &apiserver.AuthenticationConfiguration{}
		if err := serverConfigs().Convert(configuration, internal, nil); err != nil {
			return append(problems, fieldProblem{err: err})
		}

		var compiler authenticationcel.Compiler
		if len(internal.JWT) > 0 {
			compiler = claimCompiler()
		}

		return append(problems, problemsOf(apiservervalidation.ValidateAuthenticationConfiguration(compiler, internal, serviceAccountIssuers(documents)))...)
	}
}

func serviceAccountIssuers(documents []config.Document) []string {
	accounts, ok := merge.Find[*k8s.KubeServiceAccountConfigV1Alpha1](documents)
	if !ok {
		return nil
	}

	var issuers []string

	for _, issuer := range append(slices.Clone(accounts.ServiceAccepted.Issuers), accounts.ServiceIssuer.IssuerURL) {
		if issuer.URL != nil {
			issuers = append(issuers, issuer.String())
		}
	}

	return issuers
}

// checkAuthorizerWebhook runs the API server's startup validation, except on the kubeconfig file, which is on the node.
func checkAuthorizerWebhook(object map[string]any) []fieldProblem {
	webhook, problems := decodeEmbedded[apiserverv1.WebhookConfiguration](object)
	if webhook == nil {
		return problems
	}

	if webhook.ConnectionInfo.Type == apiserver.AuthorizationWebhookConnectionInfoTypeInCluster {
		problems = append(problems, fieldProblem{"/connectionInfo/type", errors.New("is InClusterConfig, which the API server cannot use for its own requests: " +
			"use KubeConfigFile, and set kubeConfigFile to a file on the machine")})
	}

	if file := webhook.ConnectionInfo.KubeConfigFile; webhook.ConnectionInfo.Type == apiserver.AuthorizationWebhookConnectionInfoTypeKubeConfigFile {
		if file == nil || !path.IsAbs(*file) {
			problems = append(problems, fieldProblem{"/connectionInfo/kubeConfigFile", errors.New("must be the absolute path of a file on the machine")})
		}

		// The validation below would look for the file here, so give it a connection type without one.
		webhook.ConnectionInfo = apiserverv1.WebhookConnectionInfo{Type: apiserver.AuthorizationWebhookConnectionInfoTypeInCluster}
	}

	// Defaulting is only defined for the whole configuration.
	whole := &apiserverv1.AuthorizationConfiguration{Authorizers: []apiserverv1.AuthorizerConfiguration{{Type: string(apiserver.TypeWebhook), Webhook: webhook}}}
	serverConfigs().Default(whole)

	internal := &apiserver.AuthorizationConfiguration{}
	if err := serverConfigs().Convert(whole, internal, nil); err != nil {
		return append(problems, fieldProblem{err: err})
	}

	var compiler authorizationcel.Compiler
	if len(webhook.MatchConditions) > 0 {
		compiler = matchCompiler()
	}

	return append(problems, problemsOf(apiservervalidation.ValidateWebhookConfiguration(compiler, nil, internal.Authorizers[0].Webhook))...)
}

// duplicateAuthorizers finds invalid authorizer names and duplicates of types that the API server allows only once.
// Talos adds Node and RBAC only if they are missing.
func duplicateAuthorizers(documents []config.Document) []Finding {
	var findings []Finding

	seen := map[string]string{}
	checkField := func(document merge.ID, pointer, kind, name string) {
		if first, duplicate := seen[kind]; duplicate && kind != string(apiserver.TypeWebhook) {
			findings = append(findings, findingf(document, pointer+"/type",
				"an authorizer of type %s already exists, named %s, and the API server accepts only one: remove this one", kind, first))
		}

		seen[kind] = name

		if faults := validation.IsDNS1123Subdomain(name); name != "" && len(faults) > 0 {
			findings = append(findings, Finding{Document: document, Field: pointer + "/name", Err: errors.New("the name may contain only lowercase letters, digits, '-' and '.'")})
		}
	}

	_, cluster := merge.Legacy(documents)
	for i, authorizer := range orEmpty(cluster.APIServerConfig).AuthorizationConfigConfig {
		checkField(legacyID, fmt.Sprintf("/cluster/apiServer/authorizationConfig/%d", i), authorizer.AuthorizerType, authorizer.AuthorizerName)
	}

	for _, authorizer := range merge.FindAll[*k8s.KubeAuthorizerConfigV1Alpha1](documents) {
		checkField(merge.IDOf(authorizer), "", authorizer.AuthorizerType, authorizer.MetaName)
	}

	return findings
}
