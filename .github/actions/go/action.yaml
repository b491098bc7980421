name: go
description: Installs Go, and restores the test tools and the job's own Go caches.

inputs:
  job:
    description: Tells the jobs of a matrix apart, which compile different packages.
    default: ""

runs:
  using: composite
  steps:
    - id: go
      uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with:
        go-version-file: go.mod
        cache: false # It would share one cache among all jobs.

    - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        path: ~/.cache/ichor/test-tools
        key: test-tools-${{ runner.os }}-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('test/tools/**') }}

    - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/golangci-lint
          ~/go/pkg/mod
        key: go-${{ github.job }}-${{ inputs.job }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/*.sum') }}
