machine:
  env:
    HTTPS_PROXY: http://user:hunter2@proxy.example.com:3128
    NO_PROXY: 10.0.0.0/8
  files:
    - path: /var/etc/secret.yaml
      op: create
      permissions: 0o600
      content: |
        apiVersion: v1
        kind: Secret
        metadata: {name: a}
        stringData: {password: hunter2}
    - {path: /var/etc/plain, op: create, content: hello}
  pods:
    - apiVersion: v1
      kind: Pod
      metadata: {name: web, namespace: kube-system}
      spec:
        hostNetwork: true
        containers: [{name: web, image: nginx, env: [{name: TOKEN, value: hunter2}]}]
  registries:
    config:
      ghcr.io:
        auth: {username: me, password: hunter2}
        tls:
          clientIdentity: {crt: Y2VydA==, key: aHVudGVyMg==}
  network:
    interfaces:
      - interface: wg0
        wireguard: {privateKey: hunter2}
cluster:
  extraManifestHeaders: {Authorization: Bearer hunter2, Accept: text/plain}
  inlineManifests:
    - name: a
      contents: |
        kind: Secret
        apiVersion: v1
        data: {a: hunter2}
---
apiVersion: v1alpha1
kind: ExtensionServiceConfig
name: tailscale
environment: [A=http://user:hunter2@example.com, B=c]
configFiles: [{content: "url: https://user:hunter2@example.com\n", mountPath: /etc/a}]
---
apiVersion: v1alpha1
kind: KubeStaticPodConfig
name: web
pod:
  apiVersion: v1
  kind: Pod
  metadata: {name: web}
  spec: {containers: [{name: web, image: nginx}]}
