# A MAC address of five bytes.
# contract: v1.14
# machine-type: worker
# want: hardwareAddr
apiVersion: v1alpha1
kind: DummyLinkConfig
name: dummy0
hardwareAddr: 02:00:5e:10:00
