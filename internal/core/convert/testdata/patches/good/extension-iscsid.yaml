# Own initiator name for the old SAN.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: iscsid
configFiles:
  - mountPath: /etc/iscsi/initiatorname.iscsi
    content: InitiatorName=iqn.2024-03.com.example.corp:worker-17
