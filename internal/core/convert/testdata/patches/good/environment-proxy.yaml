# Behind the company's proxy.
# contract: v1.14
# machine-type: worker
apiVersion: v1alpha1
kind: EnvironmentConfig
variables:
  http_proxy: http://proxy.corp.example.com:3128
  https_proxy: http://proxy.corp.example.com:3128
  no_proxy: 10.0.0.0/8,192.168.0.0/16,127.0.0.1,localhost,.svc,.cluster.local,.corp.example.com
