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
# Trade memory for CPU time in the compiler, the linker and the tests. The linters would then need over 20 GB.
demo install verify-% test test-%: export GOGC ?= 300
# Compiles packages and runs nothing. The compiler then collects garbage only near the limit.
COMPILE := GOGC=off GOMEMLIMIT=1GiB go list -export

BIN := bin
TOOL := go tool -modfile=internal/tools/tools.mod
CONTROLLER_GEN := $(TOOL) controller-gen
GOLANGCI_LINT_DIR := internal/tools/golangci-lint
GOLANGCI_LINT := $(BIN)/tools/golangci-lint

# How many control-plane machines make demo begins with: 1 or 3.
DEMO_CONTROL_PLANES ?= 1
# With false, make demo only creates the cluster, and leaves the changes to the reader of docs/tutorial.md.
DEMO_TOUR ?= true

# With false, make demo and make test build the pinned Kubernetes, as every other target does, instead of using any supported one.
ANY_KUBERNETES ?= true
demo test: export ICHOR_TEST_KUBERNETES = $(if $(filter true,$(ANY_KUBERNETES)),$(abspath $(BIN)/kubernetes))

# $(call while-finding-kubernetes,COMMAND) runs a command, and meanwhile fills that directory. The first build is not in the background,
# because both go commands would then compile the same packages.
while-finding-kubernetes = $(if $(ICHOR_TEST_KUBERNETES),\
	go build -o $(BIN)/tools/build ./test/tools/build; $(BIN)/tools/build -link-kubernetes '$(ICHOR_TEST_KUBERNETES)' & $(1); wait $$!,$(1))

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
		/^[a-z][a-z0-9-]*:.*## / {printf "  %-24s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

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
	cd api && $(abspath $(GOLANGCI_LINT)) run ./...
	$(GOLANGCI_LINT) fmt --diff

.PHONY: lint-fix
lint-fix: $(GOLANGCI_LINT) ## Run all linters and apply their fixes
	$(GOLANGCI_LINT) fmt
	$(GOLANGCI_LINT) run --fix ./...
	cd api && $(abspath $(GOLANGCI_LINT)) run --fix ./...

# Phony, because the go command decides whether to rebuild.
.PHONY: $(GOLANGCI_LINT)
$(GOLANGCI_LINT):
	@[ -x $@ ] || echo "building golangci-lint with kube-api-linter: some minutes, once"
	@go -C $(GOLANGCI_LINT_DIR) build -buildvcs=false -ldflags='-s -w' -o $(abspath $@) .

# Sequential regardless of -j: the later steps check the files that the first wrote.
.PHONY: verify
verify: ## Regenerate, check modules, links and lint rules, lint; fail if the tree is dirty afterwards
	$(MAKE) -j1 verify-generated verify-lint-rules lint

.PHONY: verify-generated
verify-generated: ## The part of verify that rewrites files, and so must not run beside tests
	$(MAKE) -j1 generate verify-tidy verify-docs verify-clean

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
	go -C $(GOLANGCI_LINT_DIR) test -count=1 $(LONG_TIMEOUT) ./rules

.PHONY: verify-clean
verify-clean:
	@dirty=$$(git status --porcelain --untracked-files=all); [ -z "$$dirty" ] || { \
		printf '%s\n' "the tree is dirty:" "$$dirty"; \
		git --no-pager diff --stat; \
		echo "to fix it: run make generate, look at the changes, commit them"; exit 1; }

include test/tiers.mk

##@ Demo

# Turns the package names that the go command prints with -v into a count, and passes on its other messages.
COUNT_PACKAGES = { count=0; while IFS= read -r line; do \
	if [[ $$line == *[[:space:]]* ]]; then echo "$$line"; elif ((++count % 100 == 0)); then echo "compiled $$count packages"; fi; done; }

.PHONY: demo
demo: ## Create a simulated cluster with Longhorn, upgrade Talos in place, and evacuate a worker
	@echo "Build 1 of 3: Ichor, its libraries and the simulators. The first build takes long; later ones use the cache"
	@$(call while-finding-kubernetes,$(COMPILE) -v ./test/demo 2>&1 | $(COUNT_PACKAGES))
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

# conda-forge's packages. .ci/run and .github/actions/mdbook read their versions from this line.
MDBOOK_PACKAGES := mdbook=0.5.2 mdbook-mermaid=0.17.0
MDBOOK_DIR := $(abspath $(BIN)/tools/mdbook)

.PHONY: book
book: export PATH := $(PATH):$(MDBOOK_DIR)/bin
book: ## Build the manual as a website with search into _artifacts/book; needs mdBook, or micromamba to install it
	@if ! command -v mdbook >/dev/null || ! command -v mdbook-mermaid >/dev/null; then \
		command -v micromamba >/dev/null || { echo "make book needs $(MDBOOK_PACKAGES) on the PATH, or micromamba to install them"; exit 1; }; \
		micromamba create --quiet --yes --prefix '$(MDBOOK_DIR)' --channel conda-forge $(MDBOOK_PACKAGES); \
	fi
	go run ./internal/tools/book/cmd -output _artifacts/book
	@echo "Open _artifacts/book/index.html"

INSTALL_DIR ?= $(or $(shell go env GOBIN),$(shell go env GOPATH)/bin)

# The directory next to the CLI with everything else that its up command runs.
COMPONENTS := ichor-components
THIRD_PARTY := etcd kube-apiserver kube-controller-manager capi-core-manager-loopback core-components.yaml

# $(call components,DIRECTORY,PLATFORM) writes that directory. Without a platform, it uses the tests' cache.
components = mkdir -p $(1); cp NOTICE $(1); go run ./test/tools/build -output $(1) -platform "$(2)" $(THIRD_PARTY); \
	for provider in $(MANAGERS); do go run ./internal/tools/kustomize config/$$provider/default >$(1)/$$provider-components.yaml; done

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
