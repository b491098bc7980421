// SPDX-License-Identifier: Apache-2.0

package machineconfig

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/registries"
)

type dockerLogin struct {
	Username      string `json:"username"`
	Password      string `json:"password"`
	Auth          string `json:"auth"`
	IdentityToken string `json:"identitytoken"`
}

// setDockerAuth reads a registry's credentials from a kubernetes.io/dockerconfigjson Secret. Errors never quote it.
func (c *registryCredentials) setDockerAuth(host, name, content string) error {
	var config struct {
		Auths map[string]dockerLogin `json:"auths"`
	}

	if json.Unmarshal([]byte(content), &config) != nil {
		return fmt.Errorf("secret %q has no Docker config under the key %q: create it with kubectl create secret docker-registry", name, corev1.DockerConfigJsonKey)
	}

	logins := loginsFor(host, config.Auths)

	switch {
	case len(logins) == 0:
		return fmt.Errorf("secret %q has no entry for %s under auths: add one, with the port if the host has one", name, host)
	case len(logins) > 1:
		return fmt.Errorf("secret %q has different entries for %s, but a node has one login for each host: keep one", name, host)
	}

	// Docker stores a token together with an auth that has no password.
	switch login := logins[0]; {
	case login.IdentityToken != "":
		c.identityToken = login.IdentityToken
	case login.Auth != "":
		c.auth = login.Auth
	case login.Username != "":
		c.auth = base64.StdEncoding.EncodeToString([]byte(login.Username + ":" + login.Password))
	default:
		return fmt.Errorf("secret %q has no credentials in its entry for %s, as when Docker uses a credential store: add username and password", name, host)
	}

	return nil
}

// loginsFor returns the entry that is named exactly as the host, or else the distinct ones whose URL has that host.
func loginsFor(host string, auths map[string]dockerLogin) []dockerLogin {
	if login, found := auths[host]; found {
		return []dockerLogin{login}
	}

	logins := map[dockerLogin]bool{}

	for server, login := range auths {
		if dockerHost(server) == dockerHost(host) {
			logins[login] = true
		}
	}

	return slices.Collect(maps.Keys(logins))
}

// dockerHost returns the host of a server in a Docker config, with one name for Docker Hub.
func dockerHost(server string) string {
	host, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(server, "https://"), "http://"), "/")
	if host == registries.DockerHubIndex || host == registries.DockerHubEndpoint {
		return registries.DockerHub
	}

	return host
}
