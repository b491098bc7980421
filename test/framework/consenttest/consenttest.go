// SPDX-License-Identifier: Apache-2.0

// Package consenttest answers the question in a message without a manager.
package consenttest

import (
	"regexp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/consents"
)

var command = regexp.MustCompile(`ichor accept ([a-z0-9-]+)`)

// ID returns the first ID that a message offers, or "".
func ID(message string) string {
	if match := command.FindStringSubmatch(message); match != nil {
		return match[1]
	}

	return ""
}

// Accepting returns the annotations of an object whose user has accepted what a message offers. machine is empty for
// the control plane. They are empty if the message offers nothing for that object.
func Accepting(message, machine string) map[string]string {
	object := &metav1.ObjectMeta{Annotations: map[string]string{}}

	if offer, found := consents.Find(ID(message), []string{message}, []string{machine}); found && offer.Machine == machine {
		consents.Add(object, offer.Entry, time.Time{})
	}

	return object.Annotations
}

// Recording returns the annotations of an object with consents.
func Recording(entries ...consents.Entry) map[string]string {
	annotations := map[string]string{}
	consents.Record(entries).Store(annotations)

	return annotations
}
