version: 2
updates:
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule: {interval: weekly}
    groups:
      actions: {patterns: ["*"]}

  - package-ecosystem: gomod
    directories: [/, /api]
    schedule: {interval: weekly}
    groups:
      modules: {patterns: ["*"]}
    # The test tools and the generated types must move with these, so a maintainer updates them.
    ignore:
      - dependency-name: github.com/cosi-project/runtime
      - dependency-name: github.com/siderolabs/talos/pkg/machinery
      - {dependency-name: k8s.io/*, update-types: [version-update:semver-minor]}
      - {dependency-name: sigs.k8s.io/*, update-types: [version-update:semver-minor]}
