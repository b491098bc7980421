// SPDX-License-Identifier: Apache-2.0

package nodeops

import "github.com/maesh-dev/ichor/internal/core/consents"

// Insistence asks whether to keep the config changes of the revision, although Ichor would take them back.
func (r Revision) Insistence() consents.Question {
	return consents.Question{Kind: consents.Insist, Subjects: []string{string(r)}}
}
