// SPDX-License-Identifier: Apache-2.0

package controlplane

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// BootstrapRecord is the value of BootstrapAnnotation. It names the Machine that bootstraps etcd.
type BootstrapRecord struct {
	Machine string `json:"machine"`

	// Done is true once the Kubernetes API server has responded. From then on nothing is ever bootstrapped.
	Done bool `json:"done,omitempty"`
}

// BootstrapMark is a parsed BootstrapAnnotation. The zero value means that it is absent.
type BootstrapMark struct {
	// Set is true when there is a record, readable or not.
	Set    bool
	Record BootstrapRecord

	// Problem explains why the record is invalid.
	Problem string
}

// Marshal returns the annotation value.
func (r BootstrapRecord) Marshal() string { return marshal(r) }

// BootstrapMarkOf parses the bootstrap annotation of a TalosControlPlane or of a secrets bundle.
func BootstrapMarkOf(annotations map[string]string) BootstrapMark {
	value, set := annotations[controlplanev1.BootstrapAnnotation]

	return ParseBootstrapMark(value, set)
}

// MayBeDone reports whether an API server has responded. An invalid record counts as true.
func (m BootstrapMark) MayBeDone() bool { return m.Record.Done || m.Problem != "" }

// ParseBootstrapMark parses an annotation value. An invalid record counts as set, to prevent a second bootstrap.
func ParseBootstrapMark(value string, set bool) BootstrapMark {
	if !set {
		return BootstrapMark{}
	}

	mark := BootstrapMark{Set: true}

	if err := json.Unmarshal([]byte(value), &mark.Record); err != nil {
		mark.Problem = "it is not a valid JSON record"
	} else if mark.Record.Machine == "" {
		mark.Problem = "it names no machine"
	}

	return mark
}

// LoseEtcd applies an EtcdLoss: it discards the initialized status and any bootstrap record that names machine.
// A record of a later bootstrap names another Machine and stays. Nothing changes while the named Machine exists. If
// there is no record, the consent must name the control plane instead.
func (s *Snapshot) LoseEtcd(machine string) {
	c := &s.ControlPlane
	if machine == "" || slices.ContainsFunc(s.Machines, func(m Machine) bool { return m.Name == machine }) ||
		(!c.Bootstrap.Set && !c.BundleBootstrap.Set && machine != c.Name) {
		return
	}

	for _, mark := range []*BootstrapMark{&c.Bootstrap, &c.BundleBootstrap} {
		if mark.Record.Machine == machine {
			*mark = BootstrapMark{}
		}
	}

	c.Initialized = false
}

// RemediationRecord is the value of the annotations that track a remediation.
type RemediationRecord struct {
	// Machine that was deleted because it was unhealthy.
	Machine string `json:"machine"`

	// Timestamp of the decision, in whole seconds.
	Timestamp time.Time `json:"timestamp"`

	// RetryCount is how many times in a row the replacement was unhealthy itself.
	RetryCount int `json:"retryCount"`
}

// Marshal returns the annotation value.
func (r RemediationRecord) Marshal() string { return marshal(r) }

// ParseRemediationRecord reads the value of an annotation.
func ParseRemediationRecord(value string) (*RemediationRecord, error) {
	r := &RemediationRecord{}
	if err := json.Unmarshal([]byte(value), r); err != nil {
		return nil, fmt.Errorf("parse remediation record: %w", err)
	}

	if r.Machine == "" {
		return nil, errors.New("parse remediation record: it names no machine")
	}

	return r, nil
}

func marshal(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // records hold only strings, numbers and times with four-digit years
	}

	return string(data)
}
