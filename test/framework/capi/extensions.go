// SPDX-License-Identifier: Apache-2.0

package capi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	runtimecatalog "sigs.k8s.io/cluster-api/api/runtime/catalog"
	runtimehooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"
	runtimeclient "sigs.k8s.io/cluster-api/exp/runtime/client"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// extensions calls runtime extensions, because Cluster API does not export its own client. It ignores settings and
// failure policies. Source: Cluster API, internal/runtime/client.
type extensions struct {
	reader client.Reader

	mu      sync.Mutex
	ready   bool
	configs map[string]*runtimev1.ExtensionConfig
}

func newExtensions(reader client.Reader) *extensions {
	return &extensions{reader: reader, configs: map[string]*runtimev1.ExtensionConfig{}}
}

func (e *extensions) WarmUp(list *runtimev1.ExtensionConfigList) error {
	e.mu.Lock()
	defer e.mu.Unlock()

	for _, config := range list.Items {
		e.configs[config.Name] = &config
	}

	e.ready = true

	return nil
}

func (e *extensions) IsReady() bool {
	e.mu.Lock()
	defer e.mu.Unlock()

	return e.ready
}

func (e *extensions) Register(config *runtimev1.ExtensionConfig) error {
	return e.WarmUp(&runtimev1.ExtensionConfigList{Items: []runtimev1.ExtensionConfig{*config.DeepCopy()}})
}

func (e *extensions) Unregister(config *runtimev1.ExtensionConfig) error {
	e.mu.Lock()
	defer e.mu.Unlock()

	delete(e.configs, config.Name)

	return nil
}

func (e *extensions) Discover(ctx context.Context, config *runtimev1.ExtensionConfig) (*runtimev1.ExtensionConfig, error) {
	response := &runtimehooksv1.DiscoveryResponse{}
	if err := call(ctx, config, runtimehooksv1.Discovery, "", &runtimehooksv1.DiscoveryRequest{}, response); err != nil {
		return nil, err
	}

	config = config.DeepCopy()
	config.Status.Handlers = nil

	for _, handler := range response.Handlers {
		config.Status.Handlers = append(config.Status.Handlers, runtimev1.ExtensionHandler{
			Name: handler.Name + "." + config.Name, RequestHook: runtimev1.GroupVersionHook(handler.RequestHook),
		})
	}

	return config, nil
}

// handlers returns the ExtensionConfigs that serve a hook, by the name of their handler.
func (e *extensions) handlers(hook runtimecatalog.Hook) map[string]*runtimev1.ExtensionConfig {
	e.mu.Lock()
	defer e.mu.Unlock()

	found := map[string]*runtimev1.ExtensionConfig{}

	for _, config := range e.configs {
		for _, handler := range config.Status.Handlers {
			if handler.RequestHook.Hook == runtimecatalog.HookName(hook) {
				found[handler.Name] = config
			}
		}
	}

	return found
}

// GetAllExtensions returns the handlers whose ExtensionConfig selects the namespace of an object.
func (e *extensions) GetAllExtensions(ctx context.Context, hook runtimecatalog.Hook, object client.Object) ([]string, error) {
	handlers := e.handlers(hook)

	for name, config := range handlers {
		namespace := &corev1.Namespace{}
		if err := e.reader.Get(ctx, client.ObjectKey{Name: object.GetNamespace()}, namespace); err != nil {
			return nil, err
		}

		selector, err := metav1.LabelSelectorAsSelector(config.Spec.NamespaceSelector)
		if err != nil {
			return nil, err
		}

		if !selector.Matches(labels.Set(namespace.Labels)) {
			delete(handlers, name)
		}
	}

	return slices.Sorted(maps.Keys(handlers)), nil
}

// CallAllExtensions returns the last handler's response, which is enough while Ichor is the only extension.
func (e *extensions) CallAllExtensions(
	ctx context.Context, hook runtimecatalog.Hook, object client.Object, request runtimehooksv1.RequestObject, response runtimehooksv1.ResponseObject,
) error {
	response.SetStatus(runtimehooksv1.ResponseStatusSuccess)

	names, err := e.GetAllExtensions(ctx, hook, object)
	if err != nil {
		return err
	}

	for _, name := range names {
		if err := e.CallExtension(ctx, hook, object, name, request, response); err != nil {
			return err
		}
	}

	return nil
}

func (e *extensions) CallExtension(
	ctx context.Context, hook runtimecatalog.Hook, _ client.Object, name string,
	request runtimehooksv1.RequestObject, response runtimehooksv1.ResponseObject, _ ...runtimeclient.CallExtensionOption,
) error {
	config := e.handlers(hook)[name]
	if config == nil {
		return fmt.Errorf("extension handler %s is not registered", name)
	}

	return call(ctx, config, hook, strings.TrimSuffix(name, "."+config.Name), request, response)
}

func call(ctx context.Context, config *runtimev1.ExtensionConfig, hook runtimecatalog.Hook, handler string, request any, response runtimehooksv1.ResponseObject) error {
	server, err := rest.UnversionedRESTClientFor(&rest.Config{
		Host: config.Spec.ClientConfig.URL, TLSClientConfig: rest.TLSClientConfig{CAData: config.Spec.ClientConfig.CABundle},
		Timeout: runtimehooksv1.DefaultHandlersTimeoutSeconds * time.Second, ContentConfig: rest.ContentConfig{NegotiatedSerializer: clientgoscheme.Codecs},
	})
	if err != nil {
		return err
	}

	body, err := json.Marshal(request)
	if err != nil {
		return err
	}

	version := runtimehooksv1.GroupVersion
	path := runtimecatalog.GVHToPath(runtimecatalog.GroupVersionHook{Group: version.Group, Version: version.Version, Hook: runtimecatalog.HookName(hook)}, handler)

	if body, err = server.Post().AbsPath(path).Body(body).DoRaw(ctx); err != nil {
		return err
	}

	if err := json.Unmarshal(body, response); err != nil || response.GetStatus() == runtimehooksv1.ResponseStatusSuccess {
		return err
	}

	return errors.New(response.GetMessage())
}
