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
      uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
        cache: false # It would share one cache among all jobs.

    - uses: actions/cache@v4
      with:
        path: ~/.cache/ichor/test-tools
        key: test-tools-${{ runner.os }}-${{ runner.arch }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('test/tools/**') }}

    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/go-build
          ~/.cache/golangci-lint
          ~/go/pkg/mod
        key: go-${{ github.job }}-${{ inputs.job }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/*.sum') }}
