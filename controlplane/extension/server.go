// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"errors"

	runtimecatalog "sigs.k8s.io/cluster-api/api/runtime/catalog"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	"sigs.k8s.io/cluster-api/exp/runtime/server"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Extension serves the in-place update hooks.
type Extension struct {
	// Client reads from the cache. Set it before the manager starts.
	Client client.Reader

	server *server.Server
}

// New returns an Extension with its handlers registered.
func New() (*Extension, error) {
	catalog := runtimecatalog.New()
	if err := hooksv1.AddToCatalog(catalog); err != nil {
		return nil, err
	}

	s, err := server.New(server.Options{Catalog: catalog})
	if err != nil {
		return nil, err
	}

	e := &Extension{server: s}

	return e, errors.Join(
		s.AddExtensionHandler(server.ExtensionHandler{Hook: hooksv1.CanUpdateMachine, Name: "can-update-machine", HandlerFunc: e.CanUpdateMachine}),
		s.AddExtensionHandler(server.ExtensionHandler{Hook: hooksv1.CanUpdateMachineSet, Name: "can-update-machine-set", HandlerFunc: e.CanUpdateMachineSet}),
		s.AddExtensionHandler(server.ExtensionHandler{Hook: hooksv1.UpdateMachine, Name: "update-machine", HandlerFunc: e.UpdateMachine}),
	)
}

// Attach wraps the manager's webhook server in the extension server, so that it serves the hooks too.
func (e *Extension) Attach(options *ctrl.Options) {
	e.server.Server, options.WebhookServer = options.WebhookServer, e.server
}

func respond(response hooksv1.ResponseObject, err error) {
	response.SetStatus(hooksv1.ResponseStatusSuccess)

	if err != nil {
		response.SetStatus(hooksv1.ResponseStatusFailure)
		response.SetMessage(err.Error())
	}
}
