# SPDX-License-Identifier: Apache-2.0

# Every step of building, checking and testing Ichor. Needs Go, make and git, and for the race detector a C compiler.
# Every other tool is built from a Go module pinned under internal/tools or test/tools.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# Every target compiles with the same settings, so that each package is compiled once, also across checkouts. test/tools/job.go repeats them.
# No binary keeps its debug information, and kustomize's support of Go plugins would force a slower link.
# gRPC's trace pages use templates, which keep the linker from dropping unused methods. Dockerfile repeats that tag.
# .golangci.yaml and test/framework/harness repeat both.
TAGS := kustomize_disable_go_plugin_support,grpcnotrace
export GOFLAGS := $(shell go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false -tags=$(TAGS)
export CGO_ENABLED := 0
# Trade memory for CPU time in the compiler, the linker, the linters and the tests.
demo install verify test test-%: export GOGC ?= 300

BIN := bin
TOOL := go tool -modfile=internal/tools/tools.mod
CONTROLLER_GEN := $(TOOL) controller-gen
GOLANGCI_LINT_DIR := internal/tools/golangci-lint
GOLANGCI_LINT := $(BIN)/tools/golangci-lint

# More flags for go test, for example TESTFLAGS='-run Merge -count 1'.
TESTFLAGS ?=
# More flags for make bench, and the number and duration of the chaos runs in make test-long.
BENCHFLAGS ?=
SEEDS ?= 5
TURMOIL ?= 3m
# The addresses of the machines for make test-real, a free address in their subnet, and more flags. ERASE=true confirms the run.
HOSTS ?=
VIP ?=
ERASE ?= false
REALFLAGS ?=
# How many control-plane machines make demo begins with: 1 or 3.
DEMO_CONTROL_PLANES ?= 1
# With false, make demo only creates the cluster, and leaves the changes to the reader of docs/tutorial.md.
DEMO_TOUR ?= true
# How many control planes make test-long creates under random faults.
LIVES ?= 200
# How many sequences make test-sequences runs, in batches of 20.
SEQUENCES ?= 200
# How long each fuzz target runs, and how many attempts it makes to minimize an input. Go's default spends a minute on each.
FUZZTIME ?= 1m
FUZZMINIMIZETIME ?= 10x
# The infrastructure provider of make test-e2e, and how many Machines its MachineDeployment has.
E2E_INFRA ?= capd
E2E_MACHINES ?= $(if $(filter sim,$(E2E_INFRA)),50,200)

VERSION ?= $(shell git describe --tags --always --dirty --match 'v*' 2>/dev/null || echo unknown)
LDFLAGS = -s -w -X main.version=$(VERSION)

# A provider takes part in generation once its types, manager and webhooks exist.
PROVIDERS := $(foreach p,bootstrap controlplane infrastructure,$(if $(wildcard api/$(p)/v1alpha1/*.go),$(p)))
MANAGERS := $(foreach p,$(PROVIDERS),$(if $(wildcard $(p)/main.go),$(p)))
WEBHOOKS := $(foreach p,$(MANAGERS),$(if $(wildcard $(p)/webhooks/*.go),$(p)))

INFRASTRUCTURE := test/sim/infrastructure
LONGHORN := test/sim/longhornsim

# Every module of the repository but the fixtures, tracked or about to be.
MODULE_DIRS = $(sort $(dir $(shell git ls-files -co --exclude-standard -- go.mod '*/go.mod' ':!:*/testdata/*')))

##@ General

.PHONY: help
help: ## Show this help
	@awk 'BEGIN {FS = ":.*## "} /^##@ / {printf "\n%s\n", substr($$0, 5)} \
		/^[a-z][a-z0-9-]*:.*## / {printf "  %-24s %s\n", $$1, $$2}' $(firstword $(MAKEFILE_LIST))

.PHONY: clean
clean: ## Remove build output
	rm -rf $(BIN) _artifacts

##@ Generate

.PHONY: generate
generate: generate-documents generate-deepcopy generate-crds generate-rbac generate-webhooks generate-metrics generate-flags generate-steps generate-api-reference generate-infrastructure generate-longhorn ## Regenerate all generated files

.PHONY: generate-documents
generate-documents: ## Generate the typed Talos documents and their reference from Talos machinery
	go run ./internal/codegen

.PHONY: generate-deepcopy
generate-deepcopy: generate-documents ## DeepCopy methods of the API types
	$(CONTROLLER_GEN) object paths=./api/... paths=./$(INFRASTRUCTURE)/api/... paths=./$(LONGHORN)/api/...

.PHONY: generate-crds
generate-crds: $(PROVIDERS:%=generate-crds-%) ## CustomResourceDefinitions

generate-crds-%: generate-deepcopy
	rm -f config/$*/crd/bases/*.yaml
	$(CONTROLLER_GEN) crd:generateEmbeddedObjectMeta=true paths=./api/$*/... output:crd:dir=config/$*/crd/bases
	$(if $(filter bootstrap,$*),go run ./internal/tools/compactcrd)

.PHONY: generate-rbac
generate-rbac: $(MANAGERS:%=generate-rbac-%) ## RBAC roles, from kubebuilder markers

generate-rbac-%: generate-deepcopy
	$(CONTROLLER_GEN) rbac:roleName=manager-role paths=./$*/... output:rbac:dir=config/$*/rbac

.PHONY: generate-webhooks
generate-webhooks: $(WEBHOOKS:%=generate-webhooks-%) ## Webhook configurations, from kubebuilder markers

generate-webhooks-%: generate-deepcopy
	$(CONTROLLER_GEN) webhook paths=./$*/webhooks/... output:webhook:dir=config/$*/webhook

.PHONY: generate-infrastructure
generate-infrastructure: generate-deepcopy ## CustomResourceDefinitions and roles of the simulated infrastructure provider
	rm -f $(INFRASTRUCTURE)/config/crd/bases/*.yaml
	$(CONTROLLER_GEN) crd:generateEmbeddedObjectMeta=true paths=./$(INFRASTRUCTURE)/api/... output:crd:dir=$(INFRASTRUCTURE)/config/crd/bases
	$(CONTROLLER_GEN) rbac:roleName=manager-role paths=./$(INFRASTRUCTURE)/... output:rbac:dir=$(INFRASTRUCTURE)/config/rbac

.PHONY: generate-longhorn
generate-longhorn: generate-deepcopy ## CustomResourceDefinitions of the simulated Longhorn
	rm -f $(LONGHORN)/config/crd/*.yaml
	$(CONTROLLER_GEN) crd paths=./$(LONGHORN)/api/... output:crd:dir=$(LONGHORN)/config/crd

.PHONY: generate-api-reference
generate-api-reference: generate-crds ## The API reference in docs/api.md and docs/annotations.md
	go run ./internal/tools/apidoc

.PHONY: generate-metrics
generate-metrics: generate-deepcopy ## The table of metrics in docs/observability.md
	go run ./internal/tools/metricsdoc

.PHONY: generate-flags
generate-flags: generate-deepcopy ## The reference of the managers' flags in docs/flags.md
	go run ./internal/tools/flagsdoc

.PHONY: generate-steps
generate-steps: generate-deepcopy ## The state diagram and table in docs/node-operations.md
	go run ./internal/tools/stepsdoc >docs/node-operations.md

# Not part of generate: it downloads Kubernetes releases that no module pins.
.PHONY: update-feature-gates
update-feature-gates: ## Refresh the table of removed and locked Kubernetes feature gates
	go run ./internal/tools/featuregates

##@ Check

.PHONY: lint
lint: $(GOLANGCI_LINT) ## Run all linters
	$(GOLANGCI_LINT) run ./...
	$(GOLANGCI_LINT) fmt --diff

.PHONY: lint-fix
lint-fix: $(GOLANGCI_LINT) ## Run all linters and apply their fixes
	$(GOLANGCI_LINT) fmt
	$(GOLANGCI_LINT) run --fix ./...

# Phony, because the go command decides whether to rebuild.
.PHONY: $(GOLANGCI_LINT)
$(GOLANGCI_LINT):
	@[ -x $@ ] || echo "building golangci-lint with kube-api-linter: some minutes, once"
	@go -C $(GOLANGCI_LINT_DIR) build -buildvcs=false -ldflags='-s -w' -o $(abspath $@) .

# Sequential regardless of -j: the last step checks the files that the others wrote.
.PHONY: verify
verify: ## Regenerate, check modules, links and lint rules, lint; fail if the tree is dirty afterwards
	$(MAKE) generate
	$(MAKE) verify-tidy
	$(MAKE) verify-docs
	$(MAKE) verify-lint-rules
	$(MAKE) lint
	$(MAKE) verify-clean

.PHONY: verify-tidy
verify-tidy: ## Check that go.mod and go.sum of every module are tidy
	@for dir in $(MODULE_DIRS); do \
		echo "go mod tidy -diff in $$dir"; \
		go -C "$$dir" mod tidy -diff || { echo "to fix it: go -C $$dir mod tidy"; exit 1; }; \
	done
	@$(MAKE) tidy-tools TIDY=-diff

# Tidy a copy: in place, the go command would add the imports of this module's packages.
.PHONY: tidy-tools
tidy-tools: ## Tidy internal/tools/tools.mod
	@tmp=$$(mktemp -d); trap 'rm -rf "$$tmp"' EXIT; \
	cp internal/tools/tools.mod "$$tmp/go.mod"; cp internal/tools/tools.sum "$$tmp/go.sum"; \
	echo "go mod tidy $(TIDY) for internal/tools/tools.mod"; \
	go -C "$$tmp" mod tidy $(TIDY) || { echo "to fix it: make tidy-tools"; exit 1; }; \
	if [ -z "$(TIDY)" ]; then cp "$$tmp/go.mod" internal/tools/tools.mod; cp "$$tmp/go.sum" internal/tools/tools.sum; fi

.PHONY: verify-docs
verify-docs: ## Check the links between Markdown files
	go run ./internal/tools/doclinks

.PHONY: verify-lint-rules
verify-lint-rules: $(GOLANGCI_LINT) ## Test the custom lint rules against fixtures
	go -C $(GOLANGCI_LINT_DIR) test -count=1 ./rules

.PHONY: verify-clean
verify-clean:
	@dirty=$$(git status --porcelain --untracked-files=all); [ -z "$$dirty" ] || { \
		printf '%s\n' "the tree is dirty:" "$$dirty"; \
		git --no-pager diff --stat; \
		echo "to fix it: run make generate, look at the changes, commit them"; exit 1; }

##@ Test

# Stripped test binaries link faster, and make lint runs go vet.
GO_TEST = go test -vet=off -ldflags='-s -w'
# The product's concurrent packages: those that start a goroutine, or import a package for synchronization. internal/cli has the
# tests of the packages below it.
RACE_PACKAGES ?= ./internal/cli/ $(addprefix ./,$(sort $(dir $(shell git grep -lE '^\s*go [a-zA-Z]|"(golang.org/x/)?sync[/"]' -- \
	'*.go' ':!*_test.go' ':!test' ':!*/testdata/*'))))
# One line per tested package that is not in SKIP_PACKAGES: its path, then the imports of its tests.
LIST_TESTS = go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.TestImports}} {{.XTestImports}}{{end}}' ./... \
	$(foreach p,$(SKIP_PACKAGES:./%=%),| grep -v '^[^ ]*/ichor/$(p) ')
NEEDS_TOOLS = ichor/test/(tools|e2e|sim/talossim|framework/(harness|scenario|stage|scale|clusterctl|installation))
# The suites whose scenarios run in virtual time. On the real clock, they run only those that ask for real servers.
SCENARIO_PACKAGES = $(addprefix ./test/integration/,nodeoperations controlplane hosts evacuation)
VIRTUAL_PACKAGES = $(SCENARIO_PACKAGES) ./test/realtalos ./test/framework/tier
# Suites that have a target of their own, or that only make test-long runs.
SEPARATE_PACKAGES = /test/(demo|framework/graceful|integration/(hosts|up)|realtalos|stress)$$
# What make test leaves to make test-slow: the tests of the project's own tools and simulators, and the longer suites.
TOOLING_PACKAGES = /(internal/(codegen|tools)|test/(bench|framework|sim|tools))(/|$$)
SLOW_PACKAGES = $(TOOLING_PACKAGES)|/test/(e2e|stories/.*|integration/(admission|compat|controlplane|longhorn|nodeoperations|operations|ui))$$
PATHS = cut -d ' ' -f 1 | grep -vE '$(SEPARATE_PACKAGES)'
UNIT_PACKAGES = $(LIST_TESTS) | grep -vE '$(NEEDS_TOOLS)' | $(PATHS) | grep -vE '$(SLOW_PACKAGES)'
SERVER_PACKAGES = $(LIST_TESTS) | grep -E '$(NEEDS_TOOLS)' | $(PATHS) | grep -vE '$(SLOW_PACKAGES)'
# The tools that those suites start.
SERVERS = etcd kube-apiserver kube-controller-manager capi-core-manager-for-tests core-components.yaml
# Link the next suite while one runs, and hold it on a lock until then. The time that go test prints includes that wait.
ONE_AT_A_TIME = $(if $(shell command -v flock),-p 2 -exec 'flock -o "$(CURDIR)/test"',-p 1)

.PHONY: test
test: ## Run the unit and integration tests
	$(MAKE) test-unit
	$(MAKE) test-integration

.PHONY: test-unit
test-unit: ## Run the product's tests that need no test tools
	$(GO_TEST) $$($(UNIT_PACKAGES)) $(TESTFLAGS)

.PHONY: test-integration
# With false, simulated nodes of an older Talos validate configs with the current machinery, which saves two builds. CI sets it to true.
test-integration: export ICHOR_TEST_OLD_VALIDATORS ?= false
test-integration: ## Run the suites that start servers, one at a time
	go run ./test/tools/build $(SERVERS) $(if $(filter false,$(ICHOR_TEST_OLD_VALIDATORS)),,machinery-validate-1.12 machinery-validate-1.13)
	@# Compile first, so that the compiler does not starve a running suite.
	@$(TOOL) -n kustomize >/dev/null
	@go list -export -test $$($(SERVER_PACKAGES)) >/dev/null
	$(GO_TEST) $(ONE_AT_A_TIME) -timeout 15m $$($(SERVER_PACKAGES)) $(TESTFLAGS)

.PHONY: test-slow
test-slow: test-tools ## Test the control plane, node operations, admission, older Talos versions, the installed managers, the web view and the project's tools
	@go list -export -test ./... >/dev/null
	$(GO_TEST) $(ONE_AT_A_TIME) -timeout 30m $$($(LIST_TESTS) | $(PATHS) | grep -E '$(SLOW_PACKAGES)') $(TESTFLAGS)
	$(if $(ICHOR_OLDEST_KUBERNETES),$(GO_TEST) ./test/integration/admission -oldest -skip Hostile $(TESTFLAGS),@echo "SKIPPED: admission on the oldest Kubernetes needs ICHOR_OLDEST_KUBERNETES")
	@command -v chromium chromium-browser google-chrome >/dev/null || echo "SKIPPED: the browser tests of test/integration/ui need Chromium on the PATH"

.PHONY: test-race
test-race: test-tools ## Test every concurrent package with the race detector, which compiles all dependencies again
	CGO_ENABLED=1 $(GO_TEST) -race $(ONE_AT_A_TIME) -timeout 60m $(RACE_PACKAGES) $(TESTFLAGS)

# In virtual time, the Go runtime moves the clock to the next timer whenever all goroutines wait. A second thread gains little there.
# That clock never ends a time slice, so gRPC's retry loop could spin forever. With gcstoptheworld, it yields at each collection.
GO_TEST_VIRTUAL = $(GO_TEST) $$(test/tools/virtual-time.sh $(BIN)/virtual-time $(TAGS)) \
	-exec 'env GOMAXPROCS=1 GODEBUG=tlsmlkem=0,gcshrinkstackoff=1,gcstoptheworld=1'

.PHONY: test-virtual test-failures
test-virtual: test-tools ## Run the scenarios of the control plane, node operations, evacuation and hosts in virtual time
	@# Each suite uses one core. They all start at once, so that none runs alone at the end.
	$(GO_TEST_VIRTUAL) -p $(words $(VIRTUAL_PACKAGES)) -timeout 90m $(VIRTUAL_PACKAGES) $(TESTFLAGS)

test-failures: test-virtual

.PHONY: test-real-servers
test-real-servers: test-tools ## Run every scenario of SCENARIO_PACKAGES on real etcd, kube-apiserver and Cluster API
	$(GO_TEST) -p 1 -count=1 -timeout 0 $(SCENARIO_PACKAGES) -real -long $(TESTFLAGS)

.PHONY: test-sequences
test-sequences: test-tools ## Run SEQUENCES random sequences of edits, faults and restarts on the whole system
	@# A process keeps the logs and secrets of all its sequences, and searches them after each step. Batches bound that cost.
	for first in $$(seq 1 20 $(SEQUENCES)); do \
		$(GO_TEST_VIRTUAL) -timeout 0 ./test/integration/hosts -run RandomSequences -seed $$first -seeds 20 $(TESTFLAGS); \
	done

.PHONY: test-hosts
test-hosts: test-tools ## Create, upgrade, move and release clusters on simulated TalosHosts
	$(GO_TEST) -timeout 30m ./test/integration/hosts $(TESTFLAGS)

.PHONY: test-up
test-up: test-tools ## Install Ichor, and create, upgrade, adopt and move clusters on simulated hosts with the up command
	$(GO_TEST) -count=1 -timeout 30m ./test/integration/up $(TESTFLAGS)

.PHONY: test-tutorial
test-tutorial: test-tools ## Run the commands of docs/tutorial.md on the demo, and compare their output with the page
	$(GO_TEST) -count=1 -timeout 30m ./test/demo -long $(TESTFLAGS)

.PHONY: test-real
test-real: test-tools ## ERASES the Talos machines at HOSTS, and tests on them; see test/realtalos/README.md
	$(GO_TEST) -count=1 -timeout 0 -v ./test/realtalos -run TestRealTalos -hosts '$(HOSTS)' -vip '$(VIP)' -erase='$(ERASE)' $(REALFLAGS)

# The scenarios in which the scheduler, the executors and their background tasks run at once.
RACE_SCENARIOS = ^Test(TwoManagers|MachineDeletedMidway|ChangeThatCutsTheNodeOff)

.PHONY: test-race-operations
test-race-operations: test-tools ## Run node operations with the race detector
	CGO_ENABLED=1 $(GO_TEST) -race -timeout 20m ./test/integration/nodeoperations -run '$(RACE_SCENARIOS)' -real -long $(TESTFLAGS)

.PHONY: test-long
test-long: export ICHOR_TEST_LONG = 1
test-long: test-tools ## Run the tests of the real clock with more seeds, larger sizes and longer chaos
	$(GO_TEST) -p 1 -count=1 -timeout 0 $$(go list ./... | grep -v '/test/stress$$') $(TESTFLAGS)
	$(GO_TEST_VIRTUAL) -count=1 -timeout 0 ./test/integration/controlplane -run BootstrappedOnceUnderRandomFaults -seeds $(LIVES) $(TESTFLAGS)
	$(GO_TEST) -count=1 -timeout 0 ./test/stress -turmoil $(TURMOIL) -seeds $(SEEDS) $(TESTFLAGS)

.PHONY: test-tools
test-tools: ## Build and cache the Kubernetes, etcd and Cluster API binaries for the tests
	go run ./test/tools/build

.PHONY: test-e2e
test-e2e: test-tools test-e2e-upstream ## Run Cluster API's specs, the clusterctl life cycle, and scaling on E2E_INFRA (capd or sim)
	ICHOR_TEST_LONG=1 $(GO_TEST) -tags=$(TAGS),e2e -p 1 -count=1 -timeout 90m -v ./test/e2e/upgrade
	E2E_INFRA=$(E2E_INFRA) $(GO_TEST) -count=1 -timeout 60m -v ./test/e2e -long -machines $(E2E_MACHINES)
	$(GO_TEST) -count=1 -timeout 60m -v ./test/e2e -run QuickStart -oldest

.PHONY: test-e2e-upstream
test-e2e-upstream: ## Run only Cluster API's specs; E2EFLAGS selects specs or your own management cluster
	$(GO_TEST) -tags=$(TAGS),e2e -count=1 -timeout 0 -v ./test/e2e/upstream -ginkgo.v -ginkgo.timeout 12h $(E2EFLAGS)

.PHONY: test-providers
test-providers: test-tools ## Test with the real infrastructure PROVIDER whose files are in INPUTS; see test/providers/README.md
	$(GO_TEST) -tags=$(TAGS),e2e -count=1 -timeout 60m -v -exec 'unshare --net --map-root-user' ./test/providers \
		-provider '$(PROVIDER)' -inputs '$(abspath $(INPUTS))' $(TESTFLAGS)

.PHONY: test-ceph
test-ceph: ## Test the Ceph check against a real Ceph; see test/README.md
	$(GO_TEST) -tags=$(TAGS),e2e -count=1 -timeout 30m -v -exec 'unshare --net --map-root-user' ./test/realceph $(TESTFLAGS)

.PHONY: fuzz
fuzz: ## Run each fuzz target for FUZZTIME
	@grep -rlE '^func Fuzz' --include='*_test.go' . | xargs -r dirname | sort -u | while read -r dir; do \
		for target in $$(go test -list '^Fuzz' "$$dir" | grep '^Fuzz'); do \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime $(FUZZMINIMIZETIME) "$$dir" || exit 1; \
		done; \
	done

.PHONY: bench
bench: test-tools ## Measure speed, API writes and memory; BENCHFLAGS='-run machines' selects a part
	go run ./test/bench $(BENCHFLAGS)

##@ Demo

# Turns the package names that the go command prints with -v into a count, and passes on its other messages.
COUNT_PACKAGES = { count=0; while IFS= read -r line; do \
	if [[ $$line == *[[:space:]]* ]]; then echo "$$line"; elif ((++count % 100 == 0)); then echo "compiled $$count packages"; fi; done; }

.PHONY: demo
demo: ## Create a simulated cluster with Longhorn, upgrade Talos in place, and evacuate a worker
	@echo "Build 1 of 3: Ichor, its libraries and the simulators. The first build takes long; later ones use the cache"
	@go list -export -v ./test/demo 2>&1 | $(COUNT_PACKAGES)
	@$(TOOL) -n kustomize >/dev/null
	@DEMO_CONTROL_PLANES=$(DEMO_CONTROL_PLANES) DEMO_TOUR=$(DEMO_TOUR) go run ./test/demo up

.PHONY: demo-down
demo-down: ## Stop the demo
	go run ./test/demo down

##@ Build

.PHONY: build
build: $(BIN)/clusterctl-ichor $(BIN)/ichor-bootstrap-manager $(BIN)/ichor-controlplane-manager $(BIN)/ichor-infrastructure-manager ## Build the clusterctl plugin and the managers into bin/

.PHONY: $(BIN)/clusterctl-ichor
$(BIN)/clusterctl-ichor:
	go build -ldflags '$(LDFLAGS)' -o $@ ./cmd/clusterctl-ichor

.PHONY: $(BIN)/ichor-bootstrap-manager
$(BIN)/ichor-bootstrap-manager:
	go build -ldflags '$(LDFLAGS)' -o $@ ./bootstrap

.PHONY: $(BIN)/ichor-controlplane-manager
$(BIN)/ichor-controlplane-manager:
	go build -ldflags '$(LDFLAGS)' -o $@ ./controlplane

.PHONY: $(BIN)/ichor-infrastructure-manager
$(BIN)/ichor-infrastructure-manager:
	go build -ldflags '$(LDFLAGS)' -o $@ ./infrastructure

INSTALL_DIR ?= $(or $(shell go env GOBIN),$(shell go env GOPATH)/bin)

# The directory next to the CLI with everything else that its up command runs.
COMPONENTS := ichor-components
THIRD_PARTY := etcd kube-apiserver kube-controller-manager capi-core-manager-loopback core-components.yaml

# $(call components,DIRECTORY,PLATFORM) writes that directory. Without a platform, it uses the tests' cache.
components = mkdir -p $(1); cp NOTICE $(1); go run ./test/tools/build -output $(1) -platform "$(2)" $(THIRD_PARTY); \
	for provider in $(MANAGERS); do $(TOOL) kustomize build config/$$provider/default >$(1)/$$provider-components.yaml; done

.PHONY: install
install: install-cli ## Install the CLI and what its up command runs into INSTALL_DIR (default: Go's bin directory)
	rm -rf $(BIN)/$(COMPONENTS)
	$(call components,$(BIN)/$(COMPONENTS),)
	rm -rf '$(INSTALL_DIR)/$(COMPONENTS)'
	cp -R $(BIN)/$(COMPONENTS) '$(INSTALL_DIR)'

.PHONY: install-cli
install-cli: $(BIN)/clusterctl-ichor ## Install only the clusterctl and kubectl plugin, which is enough for every command except up
	mkdir -p '$(INSTALL_DIR)'
	install -m 755 $< '$(INSTALL_DIR)'
	ln -sf clusterctl-ichor '$(INSTALL_DIR)/kubectl-ichor'

##@ Release

# A release is named by its tag: make release-manifests VERSION=v0.1.0 REGISTRY=registry.example.com/ichor
RELEASE_DIR ?= _artifacts/release/$(VERSION)
REPOSITORY_DIR ?= _artifacts/repository
REGISTRY ?=
# A repository may also be made between releases; the version is then that of clusterctl-settings.json.
REPOSITORY_VERSION ?= $(if $(filter v%,$(VERSION)),$(VERSION),$(shell sed -n 's/.*"nextVersion": "\(.*\)".*/\1/p' clusterctl-settings.json))

.PHONY: release-manifests
release-manifests: ## Write the manifests of release VERSION for images in REGISTRY into _artifacts/release
	go run ./internal/tools/release/cmd -version '$(VERSION)' -registry '$(REGISTRY)' -output '$(RELEASE_DIR)'

.PHONY: local-repository
local-repository: ## Write a clusterctl repository for images in REGISTRY into _artifacts/repository
	go run ./internal/tools/release/cmd -repository -version '$(REPOSITORY_VERSION)' -registry '$(REGISTRY)' -output '$(REPOSITORY_DIR)'

IMAGE_PLATFORMS ?= linux_amd64 linux_arm64
CLI_PLATFORMS ?= linux_amd64 linux_arm64 darwin_amd64 darwin_arm64

# $(call cross-build,DIRECTORY,PLATFORMS,BINARY,PACKAGE) builds a static, reproducible binary for each platform.
cross-build = for platform in $(2); do \
	GOOS=$${platform%_*} GOARCH=$${platform\#*_} \
	go build -ldflags '-s -w -X main.version=$(REPOSITORY_VERSION)' -o $(1)/$$platform/$(3) $(4); done

.PHONY: images
images: ## Build the manager images as OCI layouts in _artifacts/images, without Docker; PUSH=true pushes them to REGISTRY
	rm -rf $(BIN)/images _artifacts/images
	$(call cross-build,$(BIN)/images,$(IMAGE_PLATFORMS),ichor-bootstrap-manager,./bootstrap)
	$(call cross-build,$(BIN)/images,$(IMAGE_PLATFORMS),ichor-controlplane-manager,./controlplane)
	$(call cross-build,$(BIN)/images,$(IMAGE_PLATFORMS),ichor-infrastructure-manager,./infrastructure)
	go run ./internal/tools/release/cmd -images $(BIN)/images -push=$(or $(PUSH),false) -version '$(REPOSITORY_VERSION)' -registry '$(REGISTRY)' -output _artifacts/images

.PHONY: cli-archives
cli-archives: ## Write the archives of the CLI and its components, with checksums, into _artifacts/release
	rm -rf $(BIN)/archives
	$(call cross-build,$(BIN)/archives,$(CLI_PLATFORMS),clusterctl-ichor,./cmd/clusterctl-ichor)
	$(foreach p,$(CLI_PLATFORMS),$(call components,$(BIN)/archives/$(p)/$(COMPONENTS),$(p));)
	go run ./internal/tools/release/cmd -archives $(BIN)/archives -version '$(REPOSITORY_VERSION)' -output '$(RELEASE_DIR)'
