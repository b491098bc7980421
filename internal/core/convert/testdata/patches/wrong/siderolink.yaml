# Hands the machine to another manager.
# contract: v1.14
# machine-type: worker
# want: SideroLinkConfig
# want: another manager
apiVersion: v1alpha1
kind: SideroLinkConfig
apiUrl: https://omni.corp.example.com:8090/?jointoken=hunter2Rq7Lx2n
