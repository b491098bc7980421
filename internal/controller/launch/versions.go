// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	utilversion "k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// The oldest versions that Ichor supports in a management cluster.
const (
	OldestKubernetes = "1.33"
	OldestClusterAPI = "1.13"
)

const versionsTimeout = 10 * time.Second

// logUnsupportedVersions reports a management cluster that is too old. The manager starts anyway, because its webhooks
// and deletion hooks would otherwise block the clusters that it already manages.
func logUnsupportedVersions(ctx context.Context, config *rest.Config, log logr.Logger) {
	var (
		server  version.Info
		openAPI struct {
			Components struct{ Schemas map[string]openAPISchema }
		}
	)

	ctx, cancel := context.WithTimeout(ctx, versionsTimeout)
	defer cancel()

	err := errors.Join(getJSON(ctx, config, "/version", &server), getJSON(ctx, config, "/openapi/v3/apis/"+clusterv1.GroupVersion.String(), &openAPI))

	machine, served := openAPI.Components.Schemas["io.x-k8s.cluster.v1beta2.Machine"]
	if err != nil || !served {
		log.Info("Failed to check the versions of Kubernetes and Cluster API", "err", err)
	}

	if running, err := utilversion.ParseGeneric(server.GitVersion); err == nil && running.LessThan(utilversion.MustParseGeneric(OldestKubernetes)) {
		log.Error(nil, "Unsupported Kubernetes version: upgrade the management cluster to "+OldestKubernetes+" or later", "version", server.GitVersion)
	}

	// Cluster API's Deployment may be unreadable, so infer the version from a field that OldestClusterAPI added.
	if _, recent := machine.Properties["status"].Properties["failureDomain"]; served && !recent {
		log.Error(nil, "Unsupported Cluster API version: upgrade it to "+OldestClusterAPI+" or later")
	}
}

type openAPISchema struct{ Properties map[string]openAPISchema }

func getJSON(ctx context.Context, config *rest.Config, path string, into any) error {
	server, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return err
	}

	body, err := server.RESTClient().Get().AbsPath(path).SetHeader("Accept", "application/json").DoRaw(ctx)
	if err != nil {
		return fmt.Errorf("get %s: %w", path, err)
	}

	return json.Unmarshal(body, into)
}
