// SPDX-License-Identifier: Apache-2.0

// Package promotion reads what stages.Decide needs, and stores its decision, for the scheduler.
package promotion
