# The shared address is the document's name, and the hostname does not do.
# contract: v1.14
# machine-type: controlplane
# want: Layer2VIPConfig
# want: valid IP address
apiVersion: v1alpha1
kind: Layer2VIPConfig
name: api.home.arpa
link: eth0
