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
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: "1.26" # its latest patch release, as for govulncheck
          check-latest: true
          cache: false
      - run: make cli-archives VERSION="$VERSION" CLI_PLATFORMS="$PLATFORM" RELEASE_DIR=dist
        env:
          PLATFORM: ${{ matrix.platform }}
      - uses: anchore/sbom-action@e22c389904149dbc22b58101806040fa8d37a610 # v0.24.0
        with:
          path: bin/archives
          output-file: dist/clusterctl-ichor_${{ env.VERSION }}_${{ matrix.platform }}.spdx.json
          upload-artifact: false
          upload-release-assets: false
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.platform }}
          path: |
            dist/*.tar.gz
            dist/*.spdx.json
          if-no-files-found: error

  # The builds are reproducible, so the scanner need not run in the job that can publish.
  managers-sbom:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: "1.26"
          check-latest: true
          cache: false
      - run: make images VERSION="$VERSION" REGISTRY="ghcr.io/${GITHUB_REPOSITORY,,}"
      - uses: anchore/sbom-action@e22c389904149dbc22b58101806040fa8d37a610 # v0.24.0
        with:
          path: bin/images
          output-file: ichor-managers_${{ env.VERSION }}.spdx.json
          upload-artifact: false
          upload-release-assets: false
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: managers-sbom
          path: "*.spdx.json"
          if-no-files-found: error

  publish:
    needs: [checks, archives, managers-sbom]
    runs-on: ubuntu-latest
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: "1.26" # its latest patch release, as for govulncheck
          check-latest: true
          cache: false
      - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
        with:
          path: dist
          merge-multiple: true
      - name: Push the images, and write the manifests
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          make images release-manifests PUSH=true VERSION="$VERSION" REGISTRY="ghcr.io/${GITHUB_REPOSITORY,,}" RELEASE_DIR=dist
      - name: List the digests of the files and the images
        working-directory: dist
        run: |
          sha256sum -- *.tar.gz >clusterctl-ichor_SHA256SUMS
          sha256sum -- * >"$RUNNER_TEMP/subjects"
          for manager in bootstrap controlplane infrastructure; do
            image=ghcr.io/${GITHUB_REPOSITORY,,}/ichor-$manager-manager
            manifest=$(docker buildx imagetools inspect "$image:$VERSION" --format '{{json .Manifest}}')
            digest=$(jq -er .digest <<<"$manifest")
            echo "${digest#sha256:}  $image" >>"$RUNNER_TEMP/subjects"
          done
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-checksums: ${{ runner.temp }}/subjects
      - name: Create the release
        working-directory: dist
        run: gh release create "$VERSION" --verify-tag --generate-notes --prerelease="$PRERELEASE" -- *
        env:
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
