// SPDX-License-Identifier: Apache-2.0

package apiendpoint_test

import (
	"testing"
	"time"

	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/maesh-dev/ichor/internal/core/apiendpoint"
)

const (
	old   = "https://[fd00::1]:6443"
	moved = "https://api.example.com"
)

func TestRecordDecidesTheEndpointOnlyOfItsOwnCluster(t *testing.T) {
	g := NewWithT(t)
	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: "team", Name: "shop"}}
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "api.example.com", Port: 443}
	g.Expect(apiendpoint.InUse(cluster)).To(Equal(cluster.Spec.ControlPlaneEndpoint))

	apiendpoint.Record{InUse: old}.Store(cluster)
	g.Expect(apiendpoint.InUse(cluster)).To(Equal(clusterv1.APIEndpoint{Host: "fd00::1", Port: 6443}))

	cluster.Namespace = "copy"
	g.Expect(apiendpoint.InUse(cluster)).To(Equal(cluster.Spec.ControlPlaneEndpoint))
}

func TestMoveTurnsBackUntilItDrops(t *testing.T) {
	g := NewWithT(t)
	now := time.Now()
	third := apiendpoint.Parse("https://third.example.com")

	accepting := apiendpoint.Record{InUse: old}.Next(moved, now)
	g.Expect(accepting.Overlap()).To(Equal(apiendpoint.Overlap{Accepted: moved, Probed: true}))
	g.Expect(accepting.Abandons(apiendpoint.Parse(moved + ":443"))).To(BeFalse())
	g.Expect(accepting.Abandons(third)).To(BeTrue())
	g.Expect(accepting.Back(now).Next("", now)).To(Equal(apiendpoint.Record{InUse: old}))

	switched := accepting.Next("", now)
	g.Expect(switched.Overlap()).To(Equal(apiendpoint.Overlap{Accepted: old}))
	g.Expect(switched.Abandons(third)).To(BeFalse(), "both are in use until this move has ended")
	g.Expect(switched.Abandons(apiendpoint.Parse(old))).To(BeTrue())
	g.Expect(switched.Back(now)).To(And(HaveField("InUse", old), HaveField("Other", moved), HaveField("Reverted", true)))

	dropping := switched.Next("", now)
	g.Expect(dropping.Overlap()).To(BeZero())
	g.Expect(dropping.Abandons(apiendpoint.Parse(old))).To(BeFalse())
	g.Expect(dropping.Next("", now)).To(Equal(apiendpoint.Record{InUse: moved}))
}
