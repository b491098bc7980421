# Registry settings, drawn with seed 1, and what a real node did with them: Talos v1.14.0-rc.1 in container mode, with containerd 2.1.9.
# Only one server had the image. Earlier ones on its route lacked it or were down, and all others were down.
#
#   image                  The registry host in the image's name.
#   registries, documents  spec.registries of the TalosClusterConfig, or the documents of a TalosConfigPatch.
#   talos, pod             The result of Talos' ImagePull and of CRI's PullImage: ok, or a part of the error. That is often the first endpoint's.
#   unseen                 The cause of a failure that the settings alone do not show. Model-labelled.
#   finding, rejected      A part of what validate reports, and whether that is an error.
- image: docker.io
  registries: [{host: docker.io, endpoints: [{url: "https://m1.example/v2"}]}, {host: "*", tls: {caSecretRef: {name: ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: connection refused
  finding: TLS settings for a wildcard
- image: docker.io
  documents: [{kind: Config, config: {machine: {registries: {config: {"https://registry-1.docker.io": {auth: {username: puller, passwordSecretRef: {name: password, key: password}}}}}}}}]
  talos: 401 Unauthorized
  pod: 401 Unauthorized
  finding: is not a registry host
- image: ghcr.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: ghcr.io, endpoints: [{url: "http://m1.example/repository/hub"}], skipFallback: true}}]
  talos: no basic auth credentials
  pod: no basic auth credentials
  unseen: the server needs a login
- image: ghcr.io
  documents: [{kind: RegistryAuthConfig, registryAuthConfig: {name: ghcr.io, username: puller, passwordSecretRef: {name: password, key: password}}}]
  talos: ok
  pod: ok
- image: ghcr.io
  registries: [{host: ghcr.io, endpoints: [{url: "https://192.0.2.11:5000/v2/proxy", overridePath: true}], skipFallback: true}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the server has a private CA
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: docker.io, endpoints: [{url: "https://m1.example"}, {url: "https://m1.example"}, {url: "https://m2.example:5000/v2/proxy", overridePath: true}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: m1.example, username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "m2.example:5000", username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: registry-1.docker.io, identityTokenSecretRef: {name: token, key: identityToken}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: m1.example, ca: CA_PEM}}]
  talos: ok
  pod: ok
  finding: repeats an endpoint
- image: docker.io
  registries: [{host: "*", endpoints: [{url: "https://m1.example/v2/proxy", overridePath: true}], skipFallback: true, authSecretRef: {name: token}}]
  talos: 401 Unauthorized
  pod: 401 Unauthorized
  finding: of a wildcard are
- image: ghcr.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {"*": {endpoints: ["http://m1.example/"]}}, config: {ghcr.io: {auth: {authSecretRef: {name: auth, key: auth}}}, m1.example: {tls: {insecureSkipVerify: true}}}}}}}]
  talos: TLS config specified for non-HTTPS registry
  pod: ok
  finding: uses HTTP although
  rejected: true
- image: ghcr.io
  registries: [{host: ghcr.io, endpoints: [{url: "http://m1.example"}], skipFallback: true}, {host: m1.example, authSecretRef: {name: unencoded-auth}}]
  talos: illegal base64 data
  pod: illegal base64 data
  finding: is not the base64
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "https://m1.example/v2/proxy", overridePath: true}, {url: "https://m1.example/v2/proxy", overridePath: true}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: registry-1.docker.io, username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: registry-1.docker.io, insecureSkipVerify: true}}]
  talos: ok
  pod: connection refused
  finding: repeats an endpoint
- image: ghcr.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {ghcr.io: {endpoints: ["https://m1.example/v2/proxy"], overridePath: true}}, config: {m1.example: {auth: {username: puller, passwordSecretRef: {name: password, key: password}}}}}}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the server has a private CA
- image: "r.example:5000"
  registries: [{host: r.example, username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the image has a port in its host
- image: docker.io
  registries: [{host: "*", endpoints: [{url: "https://192.0.2.11:5000/v2/proxy", overridePath: true}], skipFallback: true}, {host: "192.0.2.11", username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  finding: is contacted without
- image: ghcr.io
  registries: [{host: "*", endpoints: [{url: "https://192.0.2.11:5000/v2/proxy", overridePath: true}, {url: "https://192.0.2.11:5000/v2/proxy", overridePath: true}, {url: "http://192.0.2.12/repository/hub"}], skipFallback: true}, {host: "192.0.2.11:5000", tls: {caSecretRef: {name: ca}}}]
  talos: ok
  pod: connection refused
  finding: repeats an endpoint
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: docker.io, endpoints: [{url: "https://m1.example"}, {url: "https://m2.example/v2/proxy", overridePath: true}], skipFallback: true}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: m1.example, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: m1.example, insecureSkipVerify: true, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: m2.example, ca: CA_PEM, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}]
  talos: invalid auth config
  pod: no basic auth credentials
  finding: have no username
- image: "r.example:5000"
  registries: [{host: "r.example:5000", endpoints: [{url: "https://192.0.2.11:5000"}, {url: "https://m2.example:5000"}], tls: {caSecretRef: {name: other-ca}}}, {host: "192.0.2.11:5000", username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}, clientCertificateSecretRef: {name: client}}}, {host: "m2.example:5000", tls: {insecureSkipVerify: true, clientCertificateSecretRef: {name: client}}}]
  talos: connection refused
  pod: connection refused
  finding: pods fall back
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "https://m1.example:5000"}]}}]
  talos: ok
  pod: ok
- image: r.example
  registries: [{host: "*", endpoints: [{url: "https://m1.example/repository/hub"}], skipFallback: true}, {host: m1.example, username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: other-ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the CA is another one
- image: ghcr.io
  registries: [{host: ghcr.io, endpoints: [{url: "https://m1.example"}], authSecretRef: {name: token}, tls: {caSecretRef: {name: ca}}}, {host: m1.example, tls: {caSecretRef: {name: other-ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the CA is another one
  finding: pods fall back
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: docker.io, endpoints: [{url: "http://m1.example:5000/"}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "m1.example:5000", username: puller, passwordSecretRef: {name: password, key: password}}}]
  talos: ok
  pod: ok
- image: ghcr.io
  registries: [{host: ghcr.io, skipFallback: true}, {host: m1.example, username: puller, authSecretRef: {name: password}, tls: {insecureSkipVerify: true}}]
  talos: no resolve hosts
  pod: connection refused
  finding: leaves Talos no endpoint
  rejected: true
- image: docker.io
  registries: [{host: docker.io, endpoints: [{url: "https://m1.example/v2/proxy", overridePath: true}]}, {host: registry-1.docker.io, username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}}}, {host: m1.example, tls: {insecureSkipVerify: true}}]
  talos: ok
  pod: ok
  finding: pods pull from
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "https://m1.example/repository/hub"}], skipFallback: true}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: m1.example, authSecretRef: {name: auth, key: auth}}}]
  talos: ok
  pod: ok
- image: "r.example:5000"
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {"r.example:5000": {endpoints: ["http://m1.example:5000/repository/hub", "https://m2.example:5000/repository/hub"], skipFallback: true}}, config: {"m1.example:5000": {auth: {authSecretRef: {name: auth, key: auth}}, tls: {insecureSkipVerify: true}}, "m2.example:5000": {tls: {ca: CA_BASE64, clientIdentity: {crt: CLIENT_BASE64, keySecretRef: {name: client, key: tls.key}}}}}}}}}]
  talos: TLS config specified for non-HTTPS registry
  pod: ok
  finding: uses HTTP although
- image: r.example
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {r.example: {endpoints: ["https://m1.example:5000/v2"], skipFallback: true}}, config: {r.example: {tls: {insecureSkipVerify: true}}}}}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  finding: is contacted without
- image: ghcr.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: ghcr.io, endpoints: [{url: "https://m1.example"}, {url: "https://m1.example"}], skipFallback: true}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: m1.example, ca: CA_PEM, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}]
  talos: ok
  pod: ok
- image: "r.example:5000"
  registries: [{host: "r.example:5000", username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: other-ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the CA is another one
- image: ghcr.io
  registries: [{host: ghcr.io, endpoints: [{url: "https://m1.example/"}, {url: "https://m1.example/"}, {url: "https://m2.example:5000"}], skipFallback: true}, {host: m1.example, authSecretRef: {name: token}, tls: {caSecretRef: {name: ca}}}, {host: "m2.example:5000", username: puller, authSecretRef: {name: password}}]
  talos: ok
  pod: connection refused
  finding: repeats an endpoint
- image: ghcr.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: ghcr.io, endpoints: [{url: "https://m1.example:5000/v2/proxy", overridePath: true}, {url: "https://m2.example:5000/v2/proxy", overridePath: true}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "m1.example:5000", username: puller}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "m2.example:5000", username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: "m2.example:5000", ca: CA_PEM}}]
  talos: 401 Unauthorized
  pod: 401 Unauthorized
  finding: a username, but no password
- image: docker.io
  registries: [{host: "*", endpoints: [{url: "https://m1.example/v2/proxy", overridePath: true}, {url: "https://m1.example/v2/proxy", overridePath: true}], skipFallback: true}, {host: m1.example, username: puller, authSecretRef: {name: password}, tls: {insecureSkipVerify: true, clientCertificateSecretRef: {name: client}}}]
  talos: ok
  pod: ok
- image: r.example
  registries: [{host: r.example, endpoints: [{url: "https://m1.example:5000/v2/proxy", overridePath: true}], tls: {insecureSkipVerify: true}}, {host: "m1.example:5000", tls: {caSecretRef: {name: other-ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the CA is another one
  finding: pods fall back
- image: r.example
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: r.example, endpoints: [{url: "http://m1.example:5000/v2/proxy", overridePath: true}, {url: "https://192.0.2.12:5000/repository/hub"}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "192.0.2.12:5000", username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: r.example, username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: "192.0.2.12:5000", insecureSkipVerify: true, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: r.example, ca: CA_PEM}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: "m1.example:5000", insecureSkipVerify: true}}]
  talos: TLS config specified for non-HTTPS registry
  pod: ok
  finding: uses HTTP although
- image: ghcr.io
  registries: [{host: "*", endpoints: [{url: "http://192.0.2.11/v2"}, {url: "https://192.0.2.12:5000/repository/hub"}]}, {host: "192.0.2.11", username: puller, authSecretRef: {name: wrong-password}}, {host: ghcr.io, authSecretRef: {name: token}}, {host: "192.0.2.12:5000", tls: {insecureSkipVerify: true}}]
  talos: 401 Unauthorized
  pod: 401 Unauthorized
  unseen: the password is wrong
- image: "r.example:5000"
  registries: [{host: "r.example:5000", authSecretRef: {name: auth}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the server has a private CA
- image: ghcr.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {ghcr.io: {endpoints: ["https://m1.example", "https://192.0.2.12/"]}}, config: {m1.example: {auth: {passwordSecretRef: {name: password, key: password}}, tls: {ca: CA_BASE64}}, "192.0.2.12": {auth: {authSecretRef: {name: auth, key: auth}}, tls: {ca: CA_BASE64, clientIdentity: {crt: CLIENT_BASE64, keySecretRef: {name: client, key: tls.key}}}}, ghcr.io: {tls: {ca: CA_BASE64}}}}}}}]
  talos: invalid auth config
  pod: no basic auth credentials
  finding: have no username
- image: docker.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: docker.io, endpoints: [{url: "https://m1.example/v2/proxy", overridePath: true}], skipFallback: true}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: m1.example, ca: OTHER_PEM, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the CA is another one
- image: ghcr.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {ghcr.io: {endpoints: ["https://m1.example/repository/hub"]}}, config: {m1.example: {tls: {insecureSkipVerify: true}}, ghcr.io: {tls: {ca: CA_BASE64}}}}}}}]
  talos: ok
  pod: ok
  finding: pods fall back
- image: ghcr.io
  registries: [{host: "*", tls: {caSecretRef: {name: ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  finding: TLS settings for a wildcard
- image: ghcr.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {"*": {endpoints: ["http://m1.example:5000/"], overridePath: true}}, config: {"m1.example:5000": {auth: {username: puller, passwordSecretRef: {name: password, key: password}}}, ghcr.io: {auth: {username: puller, passwordSecretRef: {name: password, key: password}}}}}}}}]
  talos: not found
  pod: not found
  finding: its path lacks /v2
- image: docker.io
  registries: [{host: docker.io, endpoints: [{url: "https://m1.example:5000/", overridePath: true}, {url: "https://m2.example/v2"}], skipFallback: true}, {host: "m1.example:5000", username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: other-ca}}}, {host: m2.example, authSecretRef: {name: auth}, tls: {insecureSkipVerify: true}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  finding: its path lacks /v2
- image: r.example
  registries: [{host: r.example, endpoints: [{url: "http://m1.example:5000/repository/hub"}], username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}}}]
  talos: ok
  pod: ok
  finding: is contacted without
- image: ghcr.io
  registries: [{host: ghcr.io, endpoints: [{url: "https://192.0.2.11:5000/"}, {url: "https://m2.example/v2/proxy", overridePath: true}], authSecretRef: {name: token}, tls: {insecureSkipVerify: true}}, {host: "192.0.2.11:5000", authSecretRef: {name: auth}}, {host: m2.example, username: puller, authSecretRef: {name: password}, tls: {caSecretRef: {name: ca}}}]
  talos: "x509: certificate signed by unknown authority"
  pod: "x509: certificate signed by unknown authority"
  unseen: the server has a private CA
  finding: pods fall back
- image: docker.io
  registries: [{host: index.docker.io, endpoints: [{url: "https://m1.example:5000/v2"}, {url: "https://m2.example:5000/v2/proxy", overridePath: true}]}, {host: "m1.example:5000", username: puller, authSecretRef: {name: wrong-password}, tls: {insecureSkipVerify: true, clientCertificateSecretRef: {name: client}}}, {host: registry-1.docker.io, authSecretRef: {name: token}, tls: {caSecretRef: {name: ca}}}]
  talos: connection refused
  pod: connection refused
  finding: is not used for the images
- image: r.example
  registries: [{host: r.example, endpoints: [{url: "https://m1.example:5000/v2/proxy", overridePath: true}], skipFallback: true}, {host: "m1.example:5000", username: puller, authSecretRef: {name: password}}]
  talos: ok
  pod: ok
- image: "r.example:5000"
  registries: [{host: "*", endpoints: [{url: "https://192.0.2.11:5000/v2"}], skipFallback: true}, {host: "192.0.2.11:5000", tls: {caSecretRef: {name: ca}, clientCertificateSecretRef: {name: mismatched}}}]
  talos: "tls: private key does not match public key"
  pod: "tls: private key does not match public key"
  finding: is not the private key
  rejected: true
- image: ghcr.io
  documents: [{kind: RegistryMirrorConfig, registryMirrorConfig: {name: "*", endpoints: [{url: "https://192.0.2.11:5000/", overridePath: true}]}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: "192.0.2.11:5000", username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryAuthConfig, registryAuthConfig: {name: ghcr.io, username: puller, passwordSecretRef: {name: password, key: password}}}, {kind: RegistryTLSConfig, registryTLSConfig: {name: "192.0.2.11:5000", insecureSkipVerify: true, clientIdentity: {cert: CLIENT_PEM, keySecretRef: {name: client, key: tls.key}}}}]
  talos: not found
  pod: not found
  finding: its path lacks /v2
- image: r.example
  registries: [{host: r.example, endpoints: [{url: "https://192.0.2.11/repository/hub", overridePath: true}], tls: {caSecretRef: {name: ca}, clientCertificateSecretRef: {name: client}}}, {host: "192.0.2.11", authSecretRef: {name: auth}}]
  talos: not found
  pod: not found
  finding: its path lacks /v2
- image: "r.example:5000"
  documents: [{kind: Config, config: {machine: {registries: {config: {"r.example:5000": {auth: {username: puller, passwordSecretRef: {name: password, key: password}}, tls: {insecureSkipVerify: true}}}}}}}]
  talos: ok
  pod: ok
- image: "r.example:5000"
  registries: [{host: "r.example:5000", endpoints: [{url: "https://m1.example:5000/v2/proxy", overridePath: true}, {url: "https://m1.example:5000/v2/proxy", overridePath: true}], username: puller, authSecretRef: {name: password}}, {host: "m1.example:5000", authSecretRef: {name: token}, tls: {insecureSkipVerify: true, clientCertificateSecretRef: {name: client}}}]
  talos: ok
  pod: ok
  finding: repeats an endpoint
- image: docker.io
  documents: [{kind: Config, config: {machine: {registries: {mirrors: {"*": {endpoints: ["https://m1.example/v2", "https://m1.example/v2", "https://192.0.2.12/v2/proxy"], overridePath: true}}, config: {"192.0.2.12": {auth: {username: puller, passwordSecretRef: {name: password, key: password}}, tls: {ca: CA_BASE64, clientIdentity: {crt: CLIENT_BASE64, keySecretRef: {name: client, key: tls.key}}}}}}}}}]
  talos: ok
  pod: connection refused
  finding: repeats an endpoint
