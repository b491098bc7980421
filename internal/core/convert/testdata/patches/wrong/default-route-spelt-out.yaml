# In modern documents the default route has no destination.
# contract: v1.14
# machine-type: worker
# want: /routes/0/destination
# want: omit destination
apiVersion: v1alpha1
kind: LinkConfig
name: eth0
addresses:
  - address: 192.168.1.11/24
routes:
  - destination: 0.0.0.0/0
    gateway: 192.168.1.1
