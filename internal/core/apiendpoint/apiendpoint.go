// SPDX-License-Identifier: Apache-2.0

// Package apiendpoint records which control-plane endpoint the nodes of a Cluster use. That differs from the Cluster's
// spec from an edit until the move has switched the nodes.
package apiendpoint

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/phases"
)

// ProbeName is that of the TCPProbeConfig with which each node tests the new endpoint.
const ProbeName = "ichor-new-endpoint"

// URL returns the default spelling of an endpoint.
func URL(endpoint clusterv1.APIEndpoint) string {
	return "https://" + net.JoinHostPort(strings.Trim(endpoint.Host, "[]"), strconv.Itoa(int(endpoint.Port)))
}

// Parse returns the endpoint of a URL, or the zero value if that is invalid.
func Parse(spelled string) clusterv1.APIEndpoint {
	parsed, err := url.Parse(spelled)
	if err != nil || parsed.Scheme != "https" {
		return clusterv1.APIEndpoint{}
	}

	port, _ := strconv.ParseInt(cmp.Or(parsed.Port(), "443"), 10, 32) // url.Parse has checked the digits.

	return clusterv1.APIEndpoint{Host: parsed.Hostname(), Port: int32(port)}
}

// Spells reports whether a URL is a spelling of an endpoint.
func Spells(spelled string, endpoint clusterv1.APIEndpoint) bool {
	return URL(Parse(spelled)) == URL(endpoint)
}

// Record is the value of EndpointAnnotation. Its URLs are spelled as in the nodes' configs, where they also name the
// issuer of service account tokens.
type Record struct {
	// Cluster is NAMESPACE/NAME. The record does not apply to a copy of the object under another name.
	Cluster string `json:"cluster"`

	// InUse is the endpoint of the configs. Other is the new one during Accept, and the old one from Issue on.
	InUse string `json:"inUse"`
	Other string `json:"other,omitempty"`

	phases.Progress

	// Reverted is true if the move goes back to where it began. Users names what still had Other after the switch.
	Reverted bool   `json:"reverted,omitempty"`
	Users    string `json:"users,omitempty"`
}

func key(cluster *clusterv1.Cluster) string { return cluster.Namespace + "/" + cluster.Name }

// Of returns the record of a Cluster. It is zero if that is missing or invalid, until it is read from the nodes again.
func Of(cluster *clusterv1.Cluster) (record Record) {
	stored, found := cluster.Annotations[controlplanev1.EndpointAnnotation]
	if !found || json.Unmarshal([]byte(stored), &record) != nil {
		return Record{}
	}

	complete := Parse(record.InUse).IsValid() && (!record.Running() || Parse(record.Other).IsValid())
	if record.Cluster != key(cluster) || !record.Valid() || !complete {
		return Record{}
	}

	return record
}

// Store sets the annotation of a Cluster.
func (r Record) Store(cluster *clusterv1.Cluster) {
	r.Cluster = key(cluster)
	encoded, _ := json.Marshal(r) // It has only plain values.
	metav1.SetMetaDataAnnotation(&cluster.ObjectMeta, controlplanev1.EndpointAnnotation, string(encoded))
}

// InUse returns the endpoint that the nodes and all clients are to use now.
func InUse(cluster *clusterv1.Cluster) clusterv1.APIEndpoint {
	if record := Of(cluster); record.Differs(cluster.Spec.ControlPlaneEndpoint) {
		return Parse(record.InUse)
	}

	return cluster.Spec.ControlPlaneEndpoint
}

// Differs reports whether the nodes are known to use another endpoint.
func (r Record) Differs(endpoint clusterv1.APIEndpoint) bool {
	return r.InUse != "" && !Spells(r.InUse, endpoint)
}

// Overlap is what a move adds to the configs.
type Overlap struct {
	// Accepted is the URL that works besides the one in use, or empty. With Probed, each node tests it.
	Accepted string `json:",omitempty"`
	Probed   bool   `json:",omitempty"`
}

// Overlap returns that of the current phase.
func (r Record) Overlap() Overlap {
	if r.Phase == phases.Drop {
		return Overlap{}
	}

	return Overlap{Accepted: r.Other, Probed: r.Phase == phases.Accept}
}

// Next returns the record in the following phase. target is the URL that a move starts for.
func (r Record) Next(target string, now time.Time) Record {
	switch r.Phase {
	case phases.Accept:
		r.InUse, r.Other = r.Other, r.InUse
	case phases.Issue:
	case phases.Drop:
		return Record{InUse: r.InUse}
	default:
		r.Other = target
	}

	r.Progress = r.Progress.Next(now)

	return r
}

// Abandons reports whether the user no longer wants the endpoint that the move leads to, and it can turn back.
func (r Record) Abandons(wanted clusterv1.APIEndpoint) bool {
	return (r.Phase == phases.Accept && !Spells(r.Other, wanted)) || (r.Phase == phases.Issue && Spells(r.Other, wanted))
}

// Back returns the record of a move that turns back. Before the switch, it only drops the new endpoint.
func (r Record) Back(now time.Time) Record {
	if r.Phase == phases.Accept {
		return Record{InUse: r.InUse, Other: r.Other, Progress: phases.Enter(phases.Drop, now), Reverted: true}
	}

	return Record{InUse: r.Other, Other: r.InUse, Progress: phases.Enter(phases.Issue, now), Reverted: !r.Reverted}
}
