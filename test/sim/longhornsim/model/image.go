// SPDX-License-Identifier: Apache-2.0

package model

import (
	"time"

	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
)

// syncBackingImages maintains the copies of backing images: the minimum number, not counting evicted ones.
// Source: controller/backing_image_controller.go.
func (s *State) syncBackingImages() {
	for _, image := range sorted(s.BackingImages) {
		if image.Status.DiskFileStatusMap == nil {
			image.Status.DiskFileStatusMap = map[string]lh.BackingImageDiskFileStatus{}
		}

		if image.Spec.DiskFileSpecMap == nil {
			image.Spec.DiskFileSpecMap = map[string]lh.BackingImageDiskFileSpec{}
		}

		s.copyFiles(image)
		s.evictFiles(image)
	}
}

// copyFiles copies the image to the disks that need it, from one that has it.
func (s *State) copyFiles(image *lh.BackingImage) {
	ready := false
	for uuid, file := range image.Status.DiskFileStatusMap {
		ready = ready || (file.State == lh.FileReady && s.diskReady(uuid))
	}

	for _, uuid := range sortedKeys(image.Spec.DiskFileSpecMap) {
		if image.Status.DiskFileStatusMap[uuid].State == lh.FileReady || !ready {
			continue
		}

		key := image.Name + "/" + uuid

		done, begun := s.Reality.moves[key]
		if !begun {
			done = s.Now.Add(s.copyTime(image.Status.RealSize))
			s.Reality.moves[key] = done
			image.Status.DiskFileStatusMap[uuid] = lh.BackingImageDiskFileStatus{State: lh.FileInProgress}
		}

		if s.due(done) {
			delete(s.Reality.moves, key)
			image.Status.DiskFileStatusMap[uuid] = lh.BackingImageDiskFileStatus{State: lh.FileReady}
		}
	}
}

func (s *State) copyTime(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / float64(max(1, s.Reality.Pace.RebuildBytes)) * float64(time.Second))
}

// evictFiles deletes files from evicted disks, once there are enough other copies .
func (s *State) evictFiles(image *lh.BackingImage) {
	staying := 0
	ready := 0
	evicting := ""

	for _, uuid := range sortedKeys(image.Spec.DiskFileSpecMap) {
		if image.Spec.DiskFileSpecMap[uuid].EvictionRequested {
			evicting = uuid

			continue
		}

		staying++

		if image.Status.DiskFileStatusMap[uuid].State == lh.FileReady && s.diskReady(uuid) {
			ready++
		}
	}

	wanted := max(1, image.Spec.MinNumberOfCopies)

	switch {
	case evicting == "":
	case staying < wanted:
		if uuid := s.placeForFile(image); uuid != "" {
			image.Spec.DiskFileSpecMap[uuid] = lh.BackingImageDiskFileSpec{}
		}
	case ready >= wanted:
		delete(image.Spec.DiskFileSpecMap, evicting)
		delete(image.Status.DiskFileStatusMap, evicting)
	}
}

func (s *State) placeForFile(image *lh.BackingImage) string {
	for _, p := range s.places(lh.DataEngineV1, image.Status.RealSize, image.Status.RealSize) {
		if _, has := image.Spec.DiskFileSpecMap[p.uuid]; !has {
			return p.uuid
		}
	}

	return ""
}
