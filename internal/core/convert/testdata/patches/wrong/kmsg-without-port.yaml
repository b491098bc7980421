# Where to send is not whole.
# contract: v1.14
# machine-type: worker
# want: KmsgLogConfig
# want: port
apiVersion: v1alpha1
kind: KmsgLogConfig
name: vector
url: udp://vector.corp.example.com/
