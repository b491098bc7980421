// SPDX-License-Identifier: Apache-2.0

package kubesim

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// RecordDeprecatedRequest makes the metrics show that a client has requested an API that a release such as "1.36" removes.
func (s *Server) RecordDeprecatedRequest(api schema.GroupVersionResource, removedRelease string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.deprecated = append(s.deprecated, fmt.Sprintf("apiserver_requested_deprecated_apis{group=%q,removed_release=%q,resource=%q,version=%q} 1\n",
		api.Group, removedRelease, api.Resource, api.Version))
}

func (s *Server) metrics() string {
	s.mu.Lock()
	defer s.mu.Unlock()

	return strings.Join(s.deprecated, "")
}
