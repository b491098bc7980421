// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/maesh-dev/ichor/internal/core/lists"
)

// Objects are the inputs of a State. The types hold only the fields that Ichor reads, named as in longhorn.io/v1beta2.
type Objects struct {
	// Namespace is where Longhorn is installed.
	Namespace string

	// Dump is true if the objects come from a file, which may omit some of them.
	Dump bool

	// Cached is true if the objects come from watches, which may lag.
	Cached bool

	// ReadAt is when a live read began. It is zero for a dump and for cached objects.
	ReadAt time.Time

	// Age is how far the objects may have lagged behind the cluster when a live read ended.
	Age time.Duration

	// CachedAt is when cached objects were taken from their watches.
	CachedAt time.Time

	KubernetesNodes     []KubernetesNode
	ManagerPods         []ManagerPod
	InstanceManagerPods []Pod

	Nodes            []Node
	Volumes          []Volume
	Replicas         []Replica
	Engines          []Engine
	Attachments      []Attachment
	InstanceManagers []InstanceManager
	BackingImages    []BackingImage
	Shards           []Shard
	ShardGroups      []ShardGroup
	Settings         []Setting
}

// Metadata identifies an object.
type Metadata struct {
	Name              string `json:"name"`
	UID               string `json:"uid"`
	DeletionTimestamp string `json:"deletionTimestamp"`

	Annotations struct {
		// PreviousDisks is the value of PreviousDisksAnnotation, and Rebuild that of RebuildAnnotation.
		PreviousDisks string `json:"controlplane.ichor.maesh.dev/previous-disks"`
		Rebuild       string `json:"controlplane.ichor.maesh.dev/offline-rebuilding"`
	} `json:"annotations"`
}

// GetName returns the name.
func (m Metadata) GetName() string { return m.Name }

func (m Metadata) deleting() bool { return m.DeletionTimestamp != "" }

// Condition is a status condition of a Kubernetes or Longhorn object.
type Condition struct {
	Type   string `json:"type"`
	Status string `json:"status"`
	Reason string `json:"reason"`
}

// Conditions are the status conditions of one object.
type Conditions []Condition

func (c Conditions) get(conditionType string) Condition {
	return lists.First(c, func(condition Condition) bool { return condition.Type == conditionType })
}

func (c Conditions) ready() bool { return c.get("Ready").Status == "True" }

func (c Conditions) schedulable() bool { return c.ready() && c.get("Schedulable").Status == "True" }

// NodeMetadata is the metadata of a Kubernetes Node.
type NodeMetadata struct {
	Metadata `json:",inline"`

	Labels struct {
		// CreateDisk is the value of LonghornCreateDiskLabel.
		CreateDisk string `json:"node.longhorn.io/create-default-disk"`
	} `json:"labels"`
}

// KubernetesNode is a core/v1 Node.
type KubernetesNode struct {
	NodeMetadata `json:"metadata"`

	Spec struct {
		ProviderID    string `json:"providerID"`
		Unschedulable bool   `json:"unschedulable"`
	} `json:"spec"`
	Status struct {
		Conditions Conditions           `json:"conditions"`
		Addresses  []corev1.NodeAddress `json:"addresses"`
		NodeInfo   struct {
			SystemUUID string `json:"systemUUID"`
		} `json:"nodeInfo"`
	} `json:"status"`
}

// Pod is a core/v1 Pod.
type Pod struct {
	Metadata `json:"metadata"`

	Spec struct {
		NodeName string `json:"nodeName"`
	} `json:"spec"`
	Status struct {
		Conditions PodConditions `json:"conditions"`
	} `json:"status"`
}

// ManagerPod is a core/v1 Pod of longhorn-manager.
type ManagerPod struct {
	Metadata `json:"metadata"`

	Spec struct {
		NodeName   string      `json:"nodeName"`
		Containers []Container `json:"containers"`
	} `json:"spec"`
	Status struct {
		Conditions PodConditions `json:"conditions"`
	} `json:"status"`
}

// Container is a container of a Pod.
type Container struct {
	Name  string `json:"name"`
	Image string `json:"image"`
}

// PodConditions are the status conditions of one Pod.
type PodConditions []PodCondition

// PodCondition is a status condition of a Pod.
type PodCondition struct {
	Type               string      `json:"type"`
	Status             string      `json:"status"`
	LastTransitionTime metav1.Time `json:"lastTransitionTime"`
}

// Node is a Longhorn node. It has the name of its Kubernetes Node.
type Node struct {
	Metadata `json:"metadata"`

	Spec struct {
		AllowScheduling   bool                `json:"allowScheduling"`
		EvictionRequested bool                `json:"evictionRequested"`
		Tags              []string            `json:"tags"`
		Disks             map[string]DiskSpec `json:"disks"`
	} `json:"spec"`
	Status struct {
		Conditions Conditions            `json:"conditions"`
		DiskStatus map[string]DiskStatus `json:"diskStatus"`
		Region     string                `json:"region"`
		Zone       string                `json:"zone"`
	} `json:"status"`
}

// DiskSpec configures a disk of a Longhorn node. Sizes are in bytes.
type DiskSpec struct {
	Path              string   `json:"path"`
	Type              string   `json:"diskType"`
	AllowScheduling   bool     `json:"allowScheduling"`
	EvictionRequested bool     `json:"evictionRequested"`
	StorageReserved   int64    `json:"storageReserved"`
	Tags              []string `json:"tags"`
}

// DiskStatus is Longhorn's last sample of a disk. Sizes are in bytes.
type DiskStatus struct {
	Conditions            Conditions       `json:"conditions"`
	UUID                  string           `json:"diskUUID"`
	StorageAvailable      int64            `json:"storageAvailable"`
	StorageScheduled      int64            `json:"storageScheduled"`
	StorageMaximum        int64            `json:"storageMaximum"`
	ScheduledReplica      map[string]int64 `json:"scheduledReplica"`
	ScheduledBackingImage map[string]int64 `json:"scheduledBackingImage"`
}

// Volume is a Longhorn volume.
type Volume struct {
	Metadata `json:"metadata"`

	Spec struct {
		Size                        resource.Quantity `json:"size"`
		NumberOfReplicas            int               `json:"numberOfReplicas"`
		DataLocality                string            `json:"dataLocality"`
		DataEngine                  string            `json:"dataEngine"`
		MigrationNodeID             string            `json:"migrationNodeID"`
		OfflineRebuilding           string            `json:"offlineRebuilding"`
		Standby                     bool              `json:"Standby"`
		NodeSelector                []string          `json:"nodeSelector"`
		DiskSelector                []string          `json:"diskSelector"`
		TopologyRequirement         []TopologyTerm    `json:"topologyRequirement"`
		ReplicaSoftAntiAffinity     string            `json:"replicaSoftAntiAffinity"`
		ReplicaZoneSoftAntiAffinity string            `json:"replicaZoneSoftAntiAffinity"`
		ReplicaDiskSoftAntiAffinity string            `json:"replicaDiskSoftAntiAffinity"`
		DataLayout                  struct {
			Type string `json:"type"`
		} `json:"dataLayout"`
	} `json:"spec"`
	Status struct {
		State                  string `json:"state"`
		OwnerID                string `json:"ownerID"`
		Robustness             string `json:"robustness"`
		CurrentNodeID          string `json:"currentNodeID"`
		CurrentMigrationNodeID string `json:"currentMigrationNodeID"`
		ActualSize             int64  `json:"actualSize"`
		RestoreRequired        bool   `json:"restoreRequired"`
		ExpansionRequired      bool   `json:"expansionRequired"`
		CloneStatus            struct {
			State string `json:"state"`
		} `json:"cloneStatus"`
		KubernetesStatus struct {
			Namespace string     `json:"namespace"`
			PVCName   string     `json:"pvcName"`
			Workloads []Workload `json:"workloadsStatus"`
		} `json:"kubernetesStatus"`
	} `json:"status"`
}

// Workload is the controller of a pod that uses a volume.
type Workload struct {
	Type string `json:"workloadType"`
}

// Attachment is Longhorn's VolumeAttachment. It has the name of its volume.
type Attachment struct {
	Metadata `json:"metadata"`

	Spec struct {
		Tickets map[string]Ticket `json:"attachmentTickets"`
	} `json:"spec"`
}

// Ticket is a request to attach a volume to a node.
type Ticket struct {
	ID     string `json:"id"`
	Type   string `json:"type"`
	NodeID string `json:"nodeID"`
}

// TopologyTerm is a failure domain that a volume's replicas may use (Longhorn 1.13). An empty field matches every node.
type TopologyTerm struct {
	Zone   string `json:"zone"`
	Region string `json:"region"`
}

// Replica is one copy of a volume.
type Replica struct {
	Metadata `json:"metadata"`

	Spec struct {
		VolumeName        string `json:"volumeName"`
		NodeID            string `json:"nodeID"`
		HardNodeAffinity  string `json:"hardNodeAffinity"`
		DiskID            string `json:"diskID"`
		Active            bool   `json:"active"`
		HealthyAt         string `json:"healthyAt"`
		FailedAt          string `json:"failedAt"`
		LastHealthyAt     string `json:"lastHealthyAt"`
		LastFailedAt      string `json:"lastFailedAt"`
		EvictionRequested bool   `json:"evictionRequested"`
		RebuildRetryCount int    `json:"rebuildRetryCount"`
		LinkedCloneSource string `json:"linkedCloneSrcReplicaName"`
	} `json:"spec"`
	Status struct {
		CurrentState string `json:"currentState"`
	} `json:"status"`
}

// empty reports whether the replica was never started or is being rebuilt.
func (r *Replica) empty() bool { return r.Spec.HealthyAt == "" && r.Spec.FailedAt == "" }

// unproven reports whether the replica has not served since its last failure. Auto-salvage clears failedAt on such a
// replica, although it may be corrupt. Source: Longhorn's isSafeAsLastReplica.
func (r *Replica) unproven() bool {
	return r.Spec.LastFailedAt != "" && r.Spec.LastHealthyAt <= r.Spec.LastFailedAt
}

// awaitsLocalDisk reports whether data locality binds the replica to a node on which Longhorn has not scheduled it.
func (r *Replica) awaitsLocalDisk() bool {
	return r.empty() && r.Spec.NodeID == "" && r.Spec.HardNodeAffinity != ""
}

// Engine serves an attached volume from its replicas.
type Engine struct {
	Metadata `json:"metadata"`

	Spec struct {
		VolumeName string `json:"volumeName"`
		NodeID     string `json:"nodeID"`
		Active     bool   `json:"active"`
	} `json:"spec"`
	Status struct {
		CurrentState   string            `json:"currentState"`
		ReplicaModeMap map[string]string `json:"replicaModeMap"`
		RebuildStatus  map[string]struct {
			IsRebuilding bool `json:"isRebuilding"`
			Progress     int  `json:"progress"`
		} `json:"rebuildStatus"`
		RestoreStatus map[string]struct {
			IsRestoring bool `json:"isRestoring"`
		} `json:"restoreStatus"`
		PurgeStatus map[string]struct {
			IsPurging bool `json:"isPurging"`
		} `json:"purgeStatus"`
	} `json:"status"`
}

// InstanceManager runs the engine and replica processes of a node. Its pod has the same name.
type InstanceManager struct {
	Metadata `json:"metadata"`

	Spec struct {
		NodeID     string `json:"nodeID"`
		DataEngine string `json:"dataEngine"`
	} `json:"spec"`
	Status struct {
		CurrentState     string `json:"currentState"`
		InstanceReplicas map[string]struct {
			Status struct {
				State string `json:"state"`
			} `json:"status"`
		} `json:"instanceReplicas"`
	} `json:"status"`
}

// BackingImage is a base image of volumes. Its files are keyed by disk UUID.
type BackingImage struct {
	Metadata `json:"metadata"`

	Status struct {
		Files map[string]struct {
			State string `json:"state"`
		} `json:"diskFileStatusMap"`
	} `json:"status"`
}

// Shard is one piece of an erasure-coded volume.
type Shard struct {
	Metadata `json:"metadata"`

	Spec struct {
		ShardGroupName string `json:"shardGroupName"`
		NodeID         string `json:"nodeID"`
	} `json:"spec"`
	Status struct {
		State string `json:"state"`
	} `json:"status"`
}

// ShardGroup holds the shards of an erasure-coded volume.
type ShardGroup struct {
	Metadata `json:"metadata"`

	Spec struct {
		VolumeName   string `json:"volumeName"`
		DataChunks   int    `json:"dataChunks"`
		ParityChunks int    `json:"parityChunks"`
	} `json:"spec"`
	Status struct {
		State             string `json:"state"`
		RebuildInProgress bool   `json:"rebuildInProgress"`
	} `json:"status"`
}

// Setting is a Longhorn setting.
type Setting struct {
	Metadata `json:"metadata"`

	Value string `json:"value"`
}
