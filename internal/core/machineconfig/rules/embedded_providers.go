// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	kubeletv1 "k8s.io/kubelet/config/v1"
)

// checkCredentialProviders mirrors the kubelet's startup validation.
func checkCredentialProviders(object map[string]any) []fieldProblem {
	const group = "kubelet.config.k8s.io/"

	problems := checkKind(object, "CredentialProviderConfig", group+"v1", group+"v1beta1", group+"v1alpha1")

	configuration, wrong := decodeEmbedded[kubeletv1.CredentialProviderConfig](object)
	if problems = append(problems, wrong...); configuration == nil {
		return problems
	}

	if len(configuration.Providers) == 0 {
		return append(problems, fieldProblem{"/providers", errors.New("must have a provider: the kubelet does not start without one")})
	}

	names := map[string]bool{}

	for i, provider := range configuration.Providers {
		at := fmt.Sprintf("/providers/%d", i)
		problems = append(problems, checkCredentialProvider(at, provider)...)

		if names[provider.Name] {
			problems = append(problems, fieldProblem{at + "/name", errors.New("is the name of another provider too")})
		}

		names[provider.Name] = true
	}

	return problems
}

func checkCredentialProvider(at string, provider kubeletv1.CredentialProvider) []fieldProblem {
	const group = "credentialprovider.kubelet.k8s.io/"

	var problems []fieldProblem

	if name := provider.Name; name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/ ") {
		problems = append(problems, fieldProblem{at + "/name", errors.New("must be the file name of the provider binary")})
	}

	if !slices.Contains([]string{group + "v1", group + "v1beta1", group + "v1alpha1"}, provider.APIVersion) {
		problems = append(problems, fieldProblem{at + "/apiVersion", fmt.Errorf("must be %sv1", group)})
	}

	if len(provider.MatchImages) == 0 {
		problems = append(problems, fieldProblem{at + "/matchImages", errors.New("must have a pattern of images")})
	}

	for i, pattern := range provider.MatchImages {
		if strings.Contains(pattern, "://") {
			problems = append(problems, fieldProblem{fmt.Sprintf("%s/matchImages/%d", at, i), errors.New("must be a pattern of hosts and paths without a scheme")})
		}
	}

	if provider.DefaultCacheDuration == nil || provider.DefaultCacheDuration.Duration < 0 {
		problems = append(problems, fieldProblem{at + "/defaultCacheDuration", errors.New("must be set to a duration such as 12h")})
	}

	if tokens := provider.TokenAttributes; tokens != nil {
		if tokens.ServiceAccountTokenAudience == "" {
			problems = append(problems, fieldProblem{at + "/tokenAttributes/serviceAccountTokenAudience", errors.New("must be set")})
		}

		if tokens.RequireServiceAccount == nil {
			problems = append(problems, fieldProblem{at + "/tokenAttributes/requireServiceAccount", errors.New("must be set")})
		}
	}

	return problems
}
