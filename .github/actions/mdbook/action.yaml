name: mdbook
description: Installs mdBook and its Mermaid preprocessor, in the versions that the Makefile names.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        mkdir -p "$RUNNER_TEMP/mdbook"

        for repository in rust-lang/mdBook badboy/mdbook-mermaid; do
          name=$(basename "${repository,,}")
          version=v$(grep -oP "^MDBOOK_PACKAGES :=.* $name=\K\S+" Makefile)
          curl -fsSL --retry 3 "https://github.com/$repository/releases/download/$version/$name-$version-x86_64-unknown-linux-gnu.tar.gz" |
            tar -xz -C "$RUNNER_TEMP/mdbook"
        done

        echo "$RUNNER_TEMP/mdbook" >>"$GITHUB_PATH"
