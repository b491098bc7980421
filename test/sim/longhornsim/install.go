// SPDX-License-Identifier: Apache-2.0

package longhornsim

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

//go:embed config/crd/*.yaml
var crdFiles embed.FS

// CRDs returns Longhorn's CRDs.
func CRDs() ([]*apiextensionsv1.CustomResourceDefinition, error) {
	files, err := fs.Glob(crdFiles, "config/crd/*.yaml")
	if err != nil {
		return nil, err
	}

	crds := make([]*apiextensionsv1.CustomResourceDefinition, len(files))

	for i, file := range files {
		content, err := crdFiles.ReadFile(file)
		if err := errors.Join(err, yaml.UnmarshalStrict(content, &crds[i])); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}

	return crds, nil
}

// crdTimeout bounds the wait for the CRDs, which takes longer on a busy host.
const crdTimeout = time.Minute

func (s *Sim) install(ctx context.Context) (err error) {
	if !s.options.ExistingCRDs {
		if err := s.installCRDs(); err != nil {
			return err
		}
	}

	objects := []client.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
			Name: s.options.Namespace, Labels: map[string]string{"pod-security.kubernetes.io/enforce": "privileged"},
		}},
		// With ServiceAccount admission enabled, pods need a ServiceAccount.
		&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: model.ServiceAccount, Namespace: s.options.Namespace}},
	}

	for name, value := range model.DefaultSettings {
		objects = append(objects, &lh.Setting{
			ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: s.options.Namespace}, Value: cmp.Or(s.options.Settings[name], value),
		})
	}

	for _, object := range objects {
		if err := s.client.Create(ctx, object); client.IgnoreAlreadyExists(err) != nil {
			return err
		}
	}

	if s.options.NoWebhook {
		return nil
	}

	s.hook, err = s.startWebhook(ctx)

	return err
}

// installCRDs installs the CRDs, or updates them.
func (s *Sim) installCRDs() error {
	crds, err := CRDs()
	if err != nil {
		return err
	}

	_, err = envtest.InstallCRDs(s.options.Config, envtest.CRDInstallOptions{
		CRDs: crds, Scheme: scheme(), MaxTime: crdTimeout, PollInterval: 50 * time.Millisecond,
	})

	return err
}
