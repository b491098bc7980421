# Only signed images: Talos' own by their issuer, ours by a key, the rest of the lab unchecked.
# contract: v1.13
# machine-type: worker
apiVersion: v1alpha1
kind: ImageVerificationConfig
rules:
  - image: registry.k8s.io/*
    keyless:
      issuer: https://accounts.google.com
      subject: krel-trust@k8s-releng-prod.iam.gserviceaccount.com
  - image: ghcr.io/corp/*
    keyless:
      issuer: https://token.actions.githubusercontent.com
      subjectRegex: https://github.com/corp/.*
  - image: registry.corp.example.com/*
    publicKey:
      certificate: |
        -----BEGIN CERTIFICATE-----
        MIIBwTCCAWegAwIBAgIUQE8HZWJvZ2b2bWX+98maaa0GBFUwCgYIKoZIzj0EAwIw
        NTEVMBMGA1UECgwMRXhhbXBsZSBDb3JwMRwwGgYDVQQDDBNFeGFtcGxlIFJlZ2lz
        dHJ5IENBMCAXDTI2MTEzMDAxMDAwMVoYDzIxMjYxMTA2MDEwMDAxWjA1MRUwEwYD
        VQQKDAxFeGFtcGxlIENvcnAxHDAaBgNVBAMME0V4YW1wbGUgUmVnaXN0cnkgQ0Ew
        WTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARqh7g9Lr2e6qoEMySxJfNXFgdtKuVM
        nrZ132kiI8OHzCKI0BnyIRNX+xwxfptliqZ/lnNWzRWjEp1pPV/WRVI0o1MwUTAd
        BgNVHQ4EFgQUR18ycCc4SNLNim6Vs8RISkWxj5owHwYDVR0jBBgwFoAUR18ycCc4
        SNLNim6Vs8RISkWxj5owDwYDVR0TAQH/BAUwAwEB/zAKBggqhkjOPQQDAgNIADBF
        AiAsRFWg04Ixhhx+4nzond6zKvO7pl+5a262xnM10ZAi5QIhAMtC3vK/tPGuyEt5
        BDd3snp9++k+akv0bZhroUySCQSi
        -----END CERTIFICATE-----
  - image: registry.lab/*
    skip: true
  - image: docker.io/untrusted/*
    deny: true
