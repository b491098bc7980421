# An attached volume of Longhorn 1.12 with its engine and one of its replicas. The fields follow longhorn-manager's k8s/crds.yaml.
# The benchmark replaces each $NAME.
apiVersion: longhorn.io/v1beta2
kind: Volume
metadata:
  name: $VOLUME
  finalizers: [longhorn.io]
  labels: {longhornvolume: $VOLUME, backup-target: default, recurring-job-group.longhorn.io/default: enabled}
spec:
  Standby: false
  accessMode: rwo
  backingImage: ""
  backupBlockSize: "2097152"
  backupCompressionMethod: lz4
  backupTargetName: default
  dataEngine: v1
  dataLocality: disabled
  dataSource: ""
  disableFrontend: false
  diskSelector: []
  encrypted: false
  freezeFilesystemForSnapshot: ignored
  fromBackup: ""
  frontend: blockdev
  image: docker.io/longhornio/longhorn-engine:v1.12.1
  lastAttachedBy: ""
  migratable: false
  migrationNodeID: ""
  nodeID: $NODE
  nodeSelector: []
  numberOfReplicas: 3
  offlineRebuilding: ignored
  replicaAutoBalance: ignored
  replicaDiskSoftAntiAffinity: ignored
  replicaSoftAntiAffinity: ignored
  replicaZoneSoftAntiAffinity: ignored
  restoreVolumeRecurringJob: ignored
  revisionCounterDisabled: true
  size: "1073741824"
  snapshotDataIntegrity: ignored
  snapshotMaxCount: 250
  snapshotMaxSize: "0"
  staleReplicaTimeout: 30
  unmapMarkSnapChainRemoved: ignored
status:
  actualSize: 52428800
  cloneStatus: {attemptCount: 0, nextAllowedAttemptAt: "", snapshot: "", sourceVolume: "", state: ""}
  conditions:
    - {type: WaitForBackingImage, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: TooManySnapshots, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: Scheduled, status: "True", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: Restore, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
  currentImage: docker.io/longhornio/longhorn-engine:v1.12.1
  currentMigrationNodeID: ""
  currentNodeID: $NODE
  expansionRequired: false
  frontendDisabled: false
  isStandby: false
  kubernetesStatus:
    lastPVCRefAt: ""
    lastPodRefAt: ""
    namespace: default
    pvName: $VOLUME
    pvStatus: Bound
    pvcName: data-$VOLUME
    workloadsStatus: [{podName: database-0, podStatus: Running, workloadName: database, workloadType: StatefulSet}]
  lastBackup: ""
  lastBackupAt: ""
  lastDegradedAt: ""
  ownerID: $NODE
  remountRequestedAt: ""
  restoreInitiated: false
  restoreRequired: false
  robustness: healthy
  shareEndpoint: ""
  shareState: ""
  state: attached
---
apiVersion: longhorn.io/v1beta2
kind: Engine
metadata:
  name: $VOLUME-e-0
  finalizers: [longhorn.io]
  labels: {longhornnode: $NODE, longhornvolume: $VOLUME}
spec:
  active: true
  backupVolume: ""
  dataEngine: v1
  desireState: running
  disableFrontend: false
  frontend: blockdev
  image: docker.io/longhornio/longhorn-engine:v1.12.1
  logRequested: false
  nodeID: $NODE
  replicaAddressMap: {$VOLUME-r-0: "10.244.0.10:10000", $VOLUME-r-1: "10.244.1.10:10000", $VOLUME-r-2: "10.244.2.10:10000"}
  requestedBackupRestore: ""
  requestedDataSource: ""
  revisionCounterDisabled: true
  salvageRequested: false
  snapshotMaxCount: 250
  snapshotMaxSize: "0"
  unmapMarkSnapChainRemovedEnabled: false
  upgradedReplicaAddressMap: {}
  volumeName: $VOLUME
  volumeSize: "1073741824"
status:
  conditions:
    - {type: InstanceCreation, status: "True", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: FilesystemReadOnly, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
  currentImage: docker.io/longhornio/longhorn-engine:v1.12.1
  currentReplicaAddressMap: {$VOLUME-r-0: "10.244.0.10:10000", $VOLUME-r-1: "10.244.1.10:10000", $VOLUME-r-2: "10.244.2.10:10000"}
  currentSize: "1073741824"
  currentState: running
  endpoint: /dev/longhorn/$VOLUME
  instanceManagerName: instance-manager-0123456789abcdef0123456789abcdef
  ip: 10.244.0.10
  isExpanding: false
  lastExpansionError: ""
  lastExpansionFailedAt: ""
  lastRestoredBackup: ""
  logFetched: false
  ownerID: $NODE
  port: 10010
  rebuildStatus: {}
  replicaModeMap: {$VOLUME-r-0: RW, $VOLUME-r-1: RW, $VOLUME-r-2: RW}
  replicaTransitionTimeMap: {$VOLUME-r-0: "2026-01-01T00:00:00Z", $VOLUME-r-1: "2026-01-01T00:00:00Z", $VOLUME-r-2: "2026-01-01T00:00:00Z"}
  salvageExecuted: false
  snapshotMaxCount: 250
  snapshotMaxSize: "0"
  snapshots:
    volume-head: {children: {}, created: "2026-01-01T00:00:00Z", labels: {}, name: volume-head, parent: "", removed: false, size: "52428800", usercreated: false}
  snapshotsError: ""
  started: true
  starting: false
  storageIP: 10.244.0.10
  unmapMarkSnapChainRemovedEnabled: false
---
apiVersion: longhorn.io/v1beta2
kind: Replica
metadata:
  name: $VOLUME-r-$INDEX
  finalizers: [longhorn.io]
  labels: {longhorn.io/backing-image: "", longhorndiskuuid: $DISK, longhornnode: $NODE, longhornvolume: $VOLUME}
spec:
  active: true
  backingImage: ""
  dataDirectoryName: $VOLUME-0123abcd
  dataEngine: v1
  desireState: running
  diskID: $DISK
  diskPath: /var/mnt/longhorn
  engineName: $VOLUME-e-0
  evictionRequested: false
  failedAt: ""
  hardNodeAffinity: ""
  healthyAt: "2026-01-01T00:00:00Z"
  image: docker.io/longhornio/longhorn-engine:v1.12.1
  lastFailedAt: ""
  lastHealthyAt: "2026-01-01T00:00:00Z"
  logRequested: false
  migrationEngineName: ""
  nodeID: $NODE
  rebuildRetryCount: 0
  revisionCounterDisabled: true
  salvageRequested: false
  snapshotMaxCount: 250
  snapshotMaxSize: "0"
  unmapMarkDiskChainRemovedEnabled: false
  volumeName: $VOLUME
  volumeSize: "1073741824"
status:
  conditions:
    - {type: InstanceCreation, status: "True", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: FilesystemReadOnly, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
    - {type: WaitForBackingImage, status: "False", lastProbeTime: "", lastTransitionTime: "2026-01-01T00:00:00Z", message: "", reason: ""}
  currentImage: docker.io/longhornio/longhorn-engine:v1.12.1
  currentState: running
  instanceManagerName: instance-manager-0123456789abcdef0123456789abcdef
  ip: 10.244.0.10
  logFetched: false
  ownerID: $NODE
  port: 10000
  salvageExecuted: false
  started: true
  starting: false
  storageIP: 10.244.0.10
