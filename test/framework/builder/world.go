// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// World builds a simulated cluster with standalone control-plane Machines (cp1, cp2, ...) and a MachineDeployment "workers".
type World struct {
	// Name of the Cluster.
	Name string

	// ControlPlanes and Workers count the machines.
	ControlPlanes, Workers int32

	// Light selects machines with an etcd model and no Kubernetes.
	Light bool
}

// Small returns a World with three control-plane machines and two workers.
func Small(name string) World { return World{Name: name, ControlPlanes: 3, Workers: 2} }

// Objects returns the Cluster and its machines.
func (w World) Objects() []client.Object {
	cluster := Cluster(w.Name)
	if w.Light {
		cluster.Light()
	}

	objects := cluster.Objects()

	for i := range w.ControlPlanes {
		objects = append(objects, ControlPlaneMachine(w.Name, fmt.Sprintf("cp%d", i+1)).Objects()...)
	}

	if w.Workers > 0 {
		objects = append(objects, Workers(w.Name, "workers", w.Workers).Objects()...)
	}

	return objects
}
