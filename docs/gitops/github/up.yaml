# Previews a pull request, and applies it on merge. The runner needs clusterctl-ichor, sops and gh, and a route to the nodes.
name: cluster

on:
  pull_request:
    paths: [lab/**, lab-secrets.yaml]
  push:
    branches: [main]
    paths: [lab/**, lab-secrets.yaml]

env:
  SOPS_AGE_KEY: ${{ secrets.SOPS_AGE_KEY }}

defaults:
  run:
    shell: bash # with pipefail

jobs:
  preview:
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: [self-hosted, lab]
    permissions: {contents: read, pull-requests: write}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # The history tells a revert from an older checkout.
      - run: clusterctl-ichor up lab --secrets-file lab-secrets.yaml --prune --dry-run 2>&1 | tee preview.txt
      - if: ${{ !cancelled() }}
        run: sed 's/^/    /' preview.txt | gh pr comment "$PR" --body-file -
        env:
          GH_TOKEN: ${{ github.token }}
          PR: ${{ github.event.number }}

  apply:
    if: github.event_name == 'push'
    runs-on: [self-hosted, lab]
    permissions: {contents: read}
    concurrency: lab
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # The history tells a revert from an older checkout.
      - run: clusterctl-ichor up lab --secrets-file lab-secrets.yaml --prune --yes
