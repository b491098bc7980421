version: v1alpha1
debug: false
persist: true
machine:
    type: worker
    token: 5py8o6.s9sb0wjxkcsovtij
    ca:
        crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJQekNCOHFBREFnRUNBaEVBbFVsUmY1UytsODFJNWgwbXlIWUlIREFGQmdNclpYQXdFREVPTUF3R0ExVUUKQ2hNRmRHRnNiM013SGhjTk1qWXhNVEF4TURBd01EQXdXaGNOTXpZeE1ESTVNREF3TURBd1dqQVFNUTR3REFZRApWUVFLRXdWMFlXeHZjekFxTUFVR0F5dGxjQU1oQU5xZ2dYdThrWUxaaTM3R3pHejJzVWgraUxpNTZtMzNVR1U3CjNSNEFiYm5zbzJFd1h6QU9CZ05WSFE4QkFmOEVCQU1DQW9Rd0hRWURWUjBsQkJZd0ZBWUlLd1lCQlFVSEF3RUcKQ0NzR0FRVUZCd01DTUE4R0ExVWRFd0VCL3dRRk1BTUJBZjh3SFFZRFZSME9CQllFRkw5TXlrUGZ6UUo2TU05Ywp0Z2d4d3pNRXZkeGJNQVVHQXl0bGNBTkJBTVMvQWFzd0dkamMzV0lmQ0UzTExpY1JZRkg3NXAvQ3RtelJKNDRiClAzTSsxWjJCUVAxMloydDZHdW9BTFRzMGdHVC9RQmVSOHpaMWppWTUvLzV2b3cwPQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
        key: ""
    certSANs: []
    kubelet:
        image: ghcr.io/siderolabs/kubelet:v1.34.2
        defaultRuntimeSeccompProfileEnabled: true
        disableManifestsDirectory: true
    install:
        disk: /dev/sda
        image: registry.example.com/installer:v1
        wipe: false
        grubUseUKICmdline: true
    features:
        diskQuotaSupport: true
        kubePrism:
            enabled: true
            port: 7445
        hostDNS:
            enabled: true
            forwardKubeDNSToHost: true
    nodeLabels:
        node.cluster.x-k8s.io/pool: storage
cluster:
    id: Y4Njfg8q2YDv2K1nQUpgeNtafrU/F8A81WLJ03mFZOk=
    secret: gzLKv/h72GFJieOOpN1yN21ZlLtlbfIz1pCdEt33VhE=
    controlPlane:
        endpoint: https://api.example.com:6443
    clusterName: c1
    network:
        dnsDomain: cluster.local
        podSubnets:
            - 10.244.0.0/16
        serviceSubnets:
            - 10.96.0.0/12
    token: 5wrh9g.udbsblza7ixg8xae
    ca:
        crt: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJpRENDQVMrZ0F3SUJBZ0lRSVNWdWZLRlE4YUhxYnZvSlp6NWZhekFLQmdncWhrak9QUVFEQWpBVk1STXcKRVFZRFZRUUtFd3ByZFdKbGNtNWxkR1Z6TUI0WERUSTJNVEV3TVRBd01EQXdNRm9YRFRNMk1UQXlPVEF3TURBdwpNRm93RlRFVE1CRUdBMVVFQ2hNS2EzVmlaWEp1WlhSbGN6QlpNQk1HQnlxR1NNNDlBZ0VHQ0NxR1NNNDlBd0VICkEwSUFCTk9ncFlFRGZUVGRKV2ZXWXhJb2NkQkQrRVFJNEhSdmhmQndIdlByTE5iWVRDcHg1aUU3ME5Eak9tQUQKazA5b2JEallJVjVKTDhPbk9vR2xUcERGQWtDallUQmZNQTRHQTFVZER3RUIvd1FFQXdJQ2hEQWRCZ05WSFNVRQpGakFVQmdnckJnRUZCUWNEQVFZSUt3WUJCUVVIQXdJd0R3WURWUjBUQVFIL0JBVXdBd0VCL3pBZEJnTlZIUTRFCkZnUVVrY29mVkI3Z1NvL25NMmhOMmFycnFMNFFtTEF3Q2dZSUtvWkl6ajBFQXdJRFJ3QXdSQUlnVkRVVFdyQzcKZFQ4YWI1LzQ0THYrUlMyd2o2RFJzV3ZTOTZrNkE5M0MrOXNDSUd5bWJuQnp0ZGQvYTdaTWRmY3Q3ME1PeU0zSwpLOFNkRUNSK0plOWtudktSCi0tLS0tRU5EIENFUlRJRklDQVRFLS0tLS0K
        key: ""
    discovery:
        enabled: true
        registries:
            kubernetes:
                disabled: true
            service: {}
---
apiVersion: v1alpha1
kind: HostnameConfig
auto: 'off'
hostname: w1
