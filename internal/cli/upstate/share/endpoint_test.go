// SPDX-License-Identifier: Apache-2.0

package share

import (
	"errors"
	"slices"
	"testing"

	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
	"github.com/maesh-dev/ichor/internal/cli/upstate/share/statekey"
	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
	"github.com/maesh-dev/ichor/test/framework/nodeopstest"
)

func TestSessionTriesTheEndpointInUseBeforeTheFolders(t *testing.T) {
	g := NewWithT(t)
	edited := &clusterv1.Cluster{Spec: clusterv1.ClusterSpec{ControlPlaneEndpoint: clusterv1.APIEndpoint{Host: "new.example.com", Port: 6443}}}
	stored := edited.DeepCopy()
	apiendpoint.Record{InUse: "https://old.example.com:6443"}.Store(stored)

	state := &local.State{Dir: t.TempDir()}
	g.Expect((&Session{State: state, Cluster: edited}).followEndpoint(stored)).To(Succeed())

	var tried []string

	bundle, _ := nodeopstest.OpenBundle(nodeopstest.NewBundleSecret())
	next := &Session{State: state, Cluster: edited, Given: statekey.New(*bundle.Certs.K8s)}
	next.Connect = func(cluster *clusterv1.Cluster, _ statekey.CA) (client.Client, error) {
		tried = append(tried, cluster.Spec.ControlPlaneEndpoint.Host)

		return nil, errors.New("it is down")
	}

	g.Expect(next.Find(t.Context())).To(Succeed())
	g.Expect(slices.Compact(tried)).To(HaveExactElements("old.example.com", "new.example.com"))
	g.Expect(next.atEndpoint().Spec.ControlPlaneEndpoint.Host).To(Equal("old.example.com"))
}
