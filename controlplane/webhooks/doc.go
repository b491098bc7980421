// SPDX-License-Identifier: Apache-2.0

// Package webhooks implements the control-plane provider's validating webhooks and their update rules; internal/core/validation
// has the single-object checks. There is no defaulting, so the topology controller's dry runs compare what users wrote.
// Schema rules cover the scale subresource, which needs no webhook. The only mutation keeps Ichor's records in a replaced object.
package webhooks
