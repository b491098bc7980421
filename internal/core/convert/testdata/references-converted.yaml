apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata:
  name: test
spec:
  documents:
  - config:
      cluster:
        extraManifestHeaders:
          Accept: text/plain
        extraManifestHeadersFrom:
          Authorization:
            secretKeyRef:
              key: cluster.extraManifestHeaders.Authorization
              name: test
        inlineManifests:
        - contentsFrom:
            secretKeyRef:
              key: cluster.inlineManifests.0.contents
              name: test
          name: a
      machine:
        env:
          NO_PROXY: 10.0.0.0/8
        envFrom:
          HTTPS_PROXY:
            secretKeyRef:
              key: machine.env.HTTPS_PROXY
              name: test
        files:
        - contentFrom:
            secretKeyRef:
              key: machine.files.0.content
              name: test
          op: create
          path: /var/etc/secret.yaml
          permissions: 384
        - content: hello
          op: create
          path: /var/etc/plain
        network:
          interfaces:
          - interface: wg0
            wireguard:
              privateKeySecretRef:
                key: machine.network.interfaces.0.wireguard.privateKey
                name: test
        podsFrom:
        - secretKeyRef:
            key: machine.pods.0
            name: test
        registries:
          config:
            ghcr.io:
              auth:
                passwordSecretRef:
                  key: machine.registries.config.ghcr.io.auth.password
                  name: test
                username: me
              tls:
                clientIdentity:
                  crt: Y2VydA==
                  keySecretRef:
                    key: machine.registries.config.ghcr.io.tls.clientIdentity.key
                    name: test
    kind: Config
  - extensionServiceConfig:
      configFiles:
      - contentFrom:
          secretKeyRef:
            key: ExtensionServiceConfig.tailscale.configFiles.0.content
            name: test
        mountPath: /etc/a
      environment:
      - B=c
      environmentFrom:
        A:
          secretKeyRef:
            key: ExtensionServiceConfig.tailscale.environment.A
            name: test
      name: tailscale
    kind: ExtensionServiceConfig
  - kind: KubeStaticPodConfig
    kubeStaticPodConfig:
      name: web
      podFrom:
        secretKeyRef:
          key: KubeStaticPodConfig.web.pod
          name: test
  layer: Cluster
---
apiVersion: v1
kind: Secret
metadata:
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
  name: test
stringData:
  ExtensionServiceConfig.tailscale.configFiles.0.content: |
    url: https://user:hunter2@example.com
  ExtensionServiceConfig.tailscale.environment.A: http://user:hunter2@example.com
  KubeStaticPodConfig.web.pod: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: web
    spec:
      containers:
      - image: nginx
        name: web
  cluster.extraManifestHeaders.Authorization: Bearer hunter2
  cluster.inlineManifests.0.contents: |
    kind: Secret
    apiVersion: v1
    data: {a: hunter2}
  machine.env.HTTPS_PROXY: http://user:hunter2@proxy.example.com:3128
  machine.files.0.content: |
    apiVersion: v1
    kind: Secret
    metadata: {name: a}
    stringData: {password: hunter2}
  machine.network.interfaces.0.wireguard.privateKey: hunter2
  machine.pods.0: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: web
      namespace: kube-system
    spec:
      containers:
      - env:
        - name: TOKEN
          value: hunter2
        image: nginx
        name: web
      hostNetwork: true
  machine.registries.config.ghcr.io.auth.password: hunter2
  machine.registries.config.ghcr.io.tls.clientIdentity.key: hunter2
type: Opaque
