# Apply these to the workload cluster, with the image of your Rook operator. Its toolbox.sh writes the Ceph config and keyring.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: ceph-ok-to-stop
  namespace: rook-ceph
spec:
  suspend: true
  schedule: "@yearly" # required, but never used
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          containers:
          - name: ceph
            image: docker.io/rook/ceph:v1.20.6
            command:
            - bash
            - -ec
            - |
              /usr/local/bin/toolbox.sh --skip-watch

              # Rook replaces the dots in the names of CRUSH hosts.
              host=${ICHOR_NODE_NAME//./-}
              buckets=$(ceph --connect-timeout 30 osd tree)

              if grep -qE "host $host( |$)" <<<"$buckets"; then
                osds=$(ceph --connect-timeout 30 osd ls-tree "$host")
                [ -z "$osds" ] || ceph --connect-timeout 30 osd ok-to-stop $osds
              fi
            env:
            - name: ROOK_CEPH_USERNAME
              valueFrom:
                secretKeyRef: {name: rook-ceph-mon, key: ceph-username}
            securityContext:
              runAsNonRoot: true
              runAsUser: 2016
              runAsGroup: 2016
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}
              seccompProfile: {type: RuntimeDefault}
            volumeMounts:
            - {name: config, mountPath: /etc/ceph}
            - {name: monitors, mountPath: /etc/rook, readOnly: true}
            - {name: keyring, mountPath: /var/lib/rook-ceph-mon, readOnly: true}
            - {name: override, mountPath: /etc/rook-config-override, readOnly: true}
          volumes:
          - name: config
            emptyDir: {}
          - name: monitors
            configMap:
              name: rook-ceph-mon-endpoints
              items: [{key: data, path: mon-endpoints}]
          - name: keyring
            secret:
              secretName: rook-ceph-mon
              items: [{key: ceph-secret, path: secret.keyring}]
          - name: override
            configMap: {name: rook-config-override, optional: true}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: ceph-wait-for-osds
  namespace: rook-ceph
spec:
  suspend: true
  schedule: "@yearly" # required, but never used
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          containers:
          - name: ceph
            image: docker.io/rook/ceph:v1.20.6
            command:
            - bash
            - -ec
            - |
              /usr/local/bin/toolbox.sh --skip-watch

              # The OSDs start only after the uncordon. Those of a deleted node never do, so the wait is limited.
              while [ "$SECONDS" -lt 300 ] && ceph --connect-timeout 30 health detail | grep OSD_DOWN; do
                sleep 10
              done
            env:
            - name: ROOK_CEPH_USERNAME
              valueFrom:
                secretKeyRef: {name: rook-ceph-mon, key: ceph-username}
            securityContext:
              runAsNonRoot: true
              runAsUser: 2016
              runAsGroup: 2016
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}
              seccompProfile: {type: RuntimeDefault}
            volumeMounts:
            - {name: config, mountPath: /etc/ceph}
            - {name: monitors, mountPath: /etc/rook, readOnly: true}
            - {name: keyring, mountPath: /var/lib/rook-ceph-mon, readOnly: true}
            - {name: override, mountPath: /etc/rook-config-override, readOnly: true}
          volumes:
          - name: config
            emptyDir: {}
          - name: monitors
            configMap:
              name: rook-ceph-mon-endpoints
              items: [{key: data, path: mon-endpoints}]
          - name: keyring
            secret:
              secretName: rook-ceph-mon
              items: [{key: ceph-secret, path: secret.keyring}]
          - name: override
            configMap: {name: rook-config-override, optional: true}
