# A path where the certificate itself is wanted.
# contract: v1.14
# machine-type: worker
# want: ca
# want: PEM
apiVersion: v1alpha1
kind: RegistryTLSConfig
name: registry.corp.example.com
ca: /etc/ssl/certs/corp.pem
