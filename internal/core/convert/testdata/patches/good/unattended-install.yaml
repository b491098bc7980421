# Installs to the smaller NVMe, whatever it is called, from our own image factory.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: UnattendedInstallConfig
installer:
  image: factory.corp.example.com/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:v1.14.1
provisioning:
  diskSelector:
    match: disk.transport == "nvme" && disk.size < 600u * GB
  wipe: true
