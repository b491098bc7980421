// SPDX-License-Identifier: Apache-2.0

package model

import (
	"slices"
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// progressSteps is the number of steps in which rebuild progress is reported.
const progressSteps = 4

// deltaPercent is the share of a volume that is copied when a failed replica is reused.
const deltaPercent = 10

// rate returns a volume's rebuild speed in bytes per second, or zero if it is stalled.
func (s *State) rate(volume string) int64 {
	f := s.Reality.Faults
	if f.RebuildStalls[volume] || f.RebuildStalls["*"] {
		return 0
	}

	return s.Reality.Pace.RebuildBytes
}

// grow advances a rebuild by the time since the last step, and schedules the next wake-up.
func (s *State) grow(copying rebuild) rebuild {
	rate := s.rate(copying.volume)
	elapsed := s.Now.Sub(copying.at)
	copying.at = s.Now
	copying.done = min(copying.total, copying.done+int64(elapsed.Seconds()*float64(rate)))

	if rate > 0 && copying.done < copying.total {
		step := max(1, copying.total/progressSteps)
		next := min(copying.total, (copying.done/step+1)*step)
		s.wakeAt(s.Now.Add(time.Duration(float64(next-copying.done)/float64(rate)*float64(time.Second)).Truncate(time.Millisecond) + time.Millisecond))
	}

	return copying
}

// slotFree reports whether a node may start another rebuild (setting concurrent-replica-rebuild-per-node-limit).
func (s *State) slotFree(node string) bool {
	taken := int64(0)

	for name := range s.Reality.rebuilds {
		if r := s.Replicas[name]; r != nil && r.Spec.NodeID == node {
			taken++
		}
	}

	return taken < s.number(SettingConcurrentRebuildPerNode)
}

// beginRebuild starts rebuilding a replica. A previously failed replica keeps most of its data.
func (s *State) beginRebuild(v *lh.Volume, r *lh.Replica) {
	total := v.Status.ActualSize
	if r.Spec.LastHealthyAt != "" {
		total = total * deltaPercent / 100
	}

	s.Reality.rebuilds[r.Name] = s.grow(rebuild{volume: v.Name, total: max(1, total), at: s.Now})
}

// syncRebuilds advances the rebuilds. Each starts when its node has a free slot, and becomes RW when it is complete.
func (s *State) syncRebuilds(v *lh.Volume, e *lh.Engine, replicas []*lh.Replica) {
	hasSource := slices.ContainsFunc(replicas, func(r *lh.Replica) bool { return e.Status.ReplicaModeMap[r.Name] == lh.ModeRW && s.runs(r.Name) })
	e.Status.RebuildStatus = map[string]lh.RebuildStatus{}

	for _, r := range replicas {
		mode := e.Status.ReplicaModeMap[r.Name]
		if mode == lh.ModeRW || mode == lh.ModeERR || r.Spec.FailedAt != "" || !s.runs(r.Name) || !hasSource {
			continue
		}

		if mode == "" {
			if s.isRebuilding(v.Name) || !s.slotFree(r.Spec.NodeID) {
				continue
			}

			s.beginRebuild(v, r)
			e.Status.ReplicaModeMap[r.Name] = lh.ModeWO
		}

		copying := s.Reality.rebuilds[r.Name]
		status := lh.RebuildStatus{IsRebuilding: true, State: "in_progress", Progress: int(copying.done * 100 / max(1, copying.total))}

		if copying.done >= copying.total {
			status = lh.RebuildStatus{State: "complete", Progress: 100}
			e.Status.ReplicaModeMap[r.Name] = lh.ModeRW
			delete(s.Reality.rebuilds, r.Name)
		}

		e.Status.RebuildStatus[address(r)] = status
	}

	if len(e.Status.RebuildStatus) == 0 {
		e.Status.RebuildStatus = nil
	}
}

func (s *State) isRebuilding(volume string) bool {
	for _, copying := range s.Reality.rebuilds {
		if copying.volume == volume {
			return true
		}
	}

	return false
}

func (s *State) runs(name string) bool {
	_, runs := s.Reality.processes[name]

	return runs
}
