# A selector must say yes or no.
# contract: v1.14
# machine-type: worker
# want: match
# want: bool
apiVersion: v1alpha1
kind: UnattendedInstallConfig
installer:
  image: factory.talos.dev/metal-installer/376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba:v1.14.1
provisioning:
  diskSelector:
    match: disk.dev_path
