// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

const (
	// crdTimeout limits the wait for CRDs. Ichor's are installed with the manager and served within seconds. The
	// Deployments' startup probes allow more time than this.
	crdTimeout      = time.Minute
	crdPollInterval = 250 * time.Millisecond
)

// waitForCRDs returns a RESTMapper provider that waits until the objects' CRDs are served. CRDs and Deployment are
// installed together, so the manager may start first and would otherwise exit and restart with backoff.
func waitForCRDs(ctx context.Context, scheme *runtime.Scheme, objects []client.Object) func(*rest.Config, *http.Client) (meta.RESTMapper, error) {
	return func(config *rest.Config, httpClient *http.Client) (meta.RESTMapper, error) {
		mapper, err := apiutil.NewDynamicRESTMapper(config, httpClient)
		if err != nil {
			return nil, err
		}

		ctx, cancel := context.WithTimeout(ctx, crdTimeout)
		defer cancel()

		for _, object := range objects {
			if err := waitForCRD(ctx, mapper, scheme, object); err != nil {
				return nil, err
			}
		}

		return mapper, nil
	}
}

func waitForCRD(ctx context.Context, mapper meta.RESTMapper, scheme *runtime.Scheme, object client.Object) error {
	kind, err := apiutil.GVKForObject(object, scheme)
	if err != nil {
		return err
	}

	logged := false

	err = wait.PollUntilContextCancel(ctx, crdPollInterval, true, func(context.Context) (bool, error) {
		switch _, err := mapper.RESTMapping(kind.GroupKind(), kind.Version); {
		case err == nil:
			return true, nil
		case !meta.IsNoMatchError(err):
			return false, fmt.Errorf("discover API resources: %w", err)
		}

		if !logged {
			klog.Background().Info("Waiting for the API server to serve a CRD", "kind", kind.Kind, "groupVersion", kind.GroupVersion().String())

			logged = true
		}

		return false, nil
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("wait for CRDs: %s of %s is not served; install Cluster API %s or later and this provider with all their CRDs: %w",
			kind.Kind, kind.GroupVersion(), OldestClusterAPI, err)
	}

	return err
}
