name: test-inputs
description: Obtains the programs and CRDs that tests need from outside the repository, and makes a test fail if one is missing.

runs:
  using: composite
  steps:
    - name: Allow the user namespaces of Chromium's sandbox and of the managers' images
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0

    - name: Install the programs
      shell: bash
      run: |
        sudo apt-get update -qq
        sudo apt-get install -y -qq --no-install-recommends age prometheus prometheus-alertmanager

        mkdir -p "$RUNNER_TEMP/programs"
        cd "$RUNNER_TEMP/programs"
        download() { curl -fsSL --retry 3 -o "$1" "https://github.com/$2/releases/download/$3"; }

        download rclone.zip rclone/rclone v1.73.3/rclone-v1.73.3-linux-amd64.zip
        unzip -qj rclone.zip '*/rclone'
        download sops getsops/sops v3.10.2/sops-v3.10.2.linux.amd64
        chmod +x sops
        download actionlint.tar.gz rhysd/actionlint v1.7.7/actionlint_1.7.7_linux_amd64.tar.gz
        tar -xzf actionlint.tar.gz actionlint
        echo "$PWD" >>"$GITHUB_PATH"

    - uses: ./.github/actions/mdbook

    - name: Download the oldest supported Kubernetes
      shell: bash
      run: |
        curl -fsSL --retry 3 --create-dirs -o "$RUNNER_TEMP/oldest/#1" 'https://dl.k8s.io/release/v1.33.4/bin/linux/amd64/{kube-apiserver,kube-controller-manager}'
        chmod +x "$RUNNER_TEMP"/oldest/*
        echo "ICHOR_OLDEST_KUBERNETES=$RUNNER_TEMP/oldest" >>"$GITHUB_ENV"

    - name: Download the CRDs of Longhorn, and of each provider at its version in the quick start
      shell: bash
      run: |
        crds=$RUNNER_TEMP/crds
        mkdir -p "$crds/longhorn"
        curl -fsSL --retry 3 -o "$crds/longhorn/longhorn.yaml" https://raw.githubusercontent.com/longhorn/longhorn/v1.12.1/deploy/longhorn.yaml

        for provider in ionos-cloud/proxmox metal3-io/metal3 syself/hetzner tinkerbell/tinkerbell kubernetes-sigs/{aws,kubevirt,openstack,vsphere}; do
          name=${provider#*/}
          version=$(grep -oP -- "--infrastructure $name[a-z-]*:\K\S+" docs/quick-start.md)
          git clone --quiet --depth 1 --branch "$version" "https://github.com/${provider%/*}/cluster-api-provider-$name" "$RUNNER_TEMP/$name"
          bases=$RUNNER_TEMP/$name/config/crd/bases
          [[ -d $bases ]] || bases=$RUNNER_TEMP/$name/config/default/crd/bases
          cp -R "$bases" "$crds/$name"
        done

        printf '%s\n' "ICHOR_LONGHORN_CRDS=$crds/longhorn" "ICHOR_PROVIDER_CRDS=$crds" ICHOR_REQUIRE_INPUTS=true >>"$GITHUB_ENV"
