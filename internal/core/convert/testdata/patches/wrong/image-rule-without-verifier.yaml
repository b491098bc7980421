# A rule that says nothing of its images.
# contract: v1.14
# machine-type: worker
# want: ImageVerificationConfig
# want: rule 0
apiVersion: v1alpha1
kind: ImageVerificationConfig
rules:
  - image: ghcr.io/*
