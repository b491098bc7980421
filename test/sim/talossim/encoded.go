// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/cosi-project/runtime/pkg/resource"
	"github.com/cosi-project/runtime/pkg/resource/protobuf"
	"github.com/cosi-project/runtime/pkg/state"
)

// encodedState serves each version of a resource from its first encoding, which is most of the cost of a query.
type encodedState struct {
	state.CoreState

	// destroyed counts the destroyed resources, because a recreated one repeats its versions.
	destroyed *atomic.Int64

	// known holds the last encoding of each resource, by its identity.
	known sync.Map
}

type encoding struct {
	destroyed int64
	version   uint64
	resource  resource.Resource
}

func (s *encodedState) Get(ctx context.Context, pointer resource.Pointer, options ...state.GetOption) (resource.Resource, error) {
	destroyed := s.destroyed.Load()

	found, err := s.CoreState.Get(ctx, pointer, options...)
	if err != nil {
		return nil, err
	}

	return s.encode(found, destroyed), nil
}

func (s *encodedState) List(ctx context.Context, kind resource.Kind, options ...state.ListOption) (resource.List, error) {
	destroyed := s.destroyed.Load()

	list, err := s.CoreState.List(ctx, kind, options...)
	for i, found := range list.Items {
		list.Items[i] = s.encode(found, destroyed)
	}

	return list, err
}

func (s *encodedState) encode(r resource.Resource, destroyed int64) resource.Resource {
	version := r.Metadata().Version().Value()

	stored, _ := s.known.Load(identity(r))
	if last, ok := stored.(encoding); ok && last.destroyed == destroyed && last.version == version {
		return last.resource
	}

	encoded, err := protobuf.FromResource(r)
	if err != nil {
		return r // the server reports the error
	}

	s.known.Store(identity(r), encoding{destroyed, version, encoded})

	return encoded
}
