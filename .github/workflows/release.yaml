# Publishes the images, archives and manifests of a tag such as v0.1.0.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  VERSION: ${{ github.ref_name }}

jobs:
  checks:
    uses: ./.github/workflows/ci.yaml

  # One job for each platform, because each compiles etcd, Kubernetes and Cluster API.
  archives:
    runs-on: ubuntu-latest
    strategy:
      matrix:
        platform: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - run: make cli-archives VERSION="$VERSION" CLI_PLATFORMS="$PLATFORM" RELEASE_DIR=dist
        env:
          PLATFORM: ${{ matrix.platform }}
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.platform }}
          path: dist/*.tar.gz
          if-no-files-found: error

  publish:
    needs: [checks, archives]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - uses: actions/download-artifact@v5
        with:
          path: dist
          merge-multiple: true
      - name: Push the images, and write the manifests
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          make images release-manifests PUSH=true VERSION="$VERSION" REGISTRY="ghcr.io/${GITHUB_REPOSITORY,,}" RELEASE_DIR=dist
      - name: Create the release
        working-directory: dist
        run: |
          sha256sum -- *.tar.gz >clusterctl-ichor_SHA256SUMS
          gh release create "$VERSION" --verify-tag --generate-notes -- *
