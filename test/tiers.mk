# SPDX-License-Identifier: Apache-2.0

# The test targets of the Makefile. A test's folder or build tag selects its tier; see README.md.

# More flags for go test, for example TESTFLAGS='-count 1'.
TESTFLAGS ?=
# LONG=true adds the build tag long to any target.
LONG ?= false

# The suites. Each is a set of folders, so a new test needs no entry here.

UNIT = ./bootstrap/... ./cmd/... ./controlplane/... ./infrastructure/... \
	./internal/adapter/... ./internal/cli/... ./internal/controller/... ./internal/core/...
GENERATORS = ./internal/codegen/... ./internal/tools/...
STORIES = ./test/stories/...
SCENARIOS = ./test/scenarios/...
E2E = ./test/e2e/...
EXTERNAL = ./test/external/...

# The folders of the unit tier that also have tests with the tag integration.
TAGGED = $(call folders-matching,'^//go:build integration')

# Virtual time runs the scenarios, the test of that clock, and the suite for real Talos against simulated nodes.
VIRTUAL = $(SCENARIOS) ./test/framework/tier ./test/external/realtalos

# What make test runs besides the unit tier, and the tools that it starts. No other target repeats these suites.
SMOKE_STORIES = ./test/stories/storage
SMOKE_SCENARIOS = ./test/scenarios/evacuation
SMOKE_TOOLS = etcd kube-apiserver kube-controller-manager capi-core-manager-for-tests core-components.yaml

# The ways to run go test.

# $(call go-test,TAG) is go test with one more build tag. Stripped binaries link faster, and make lint runs go vet.
go-test = go test -vet=off -ldflags='-s -w' -tags=$(TAGS),$(1),$(if $(filter true,$(LONG)),long)
GO_TEST = $(call go-test,integration)
GO_TEST_E2E = $(call go-test,e2e) -count=1 -v

# A second thread gains little in virtual time. That clock never ends a time slice, so gRPC's retry loop could spin
# forever. With gcstoptheworld, it yields at each collection.
GO_TEST_VIRTUAL = $(call go-test,faketime) -exec 'env GOMAXPROCS=1 GODEBUG=tlsmlkem=0,gcshrinkstackoff=1,gcstoptheworld=1'

# The timeout of tests that load can only slow down.
LONG_TIMEOUT = -timeout 90m

# Link the next suite while one runs, and hold it on a lock until then. The time that go test prints includes that wait.
ONE_AT_A_TIME = $(if $(shell command -v flock),-p 2 -exec 'flock -o "$(CURDIR)/test"',-p 1)

# $(call run-with-servers,PACKAGES) runs suites that load can fail. It compiles first, so that the compiler does not
# starve a running suite.
define run-with-servers
	@$(COMPILE) -tags=$(TAGS),integration -test $(1) >/dev/null
	@$(GO_TEST) $(ONE_AT_A_TIME) -timeout $(if $(filter true,$(LONG)),0,30m) $(1) $(TESTFLAGS)
endef

# $(call packages,FOLDERS) lists the packages that have tests, and $(call except,FOLDERS,OTHERS) leaves some out.
packages = $(shell go list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(1))
except = $(filter-out $(call packages,$(2)),$(call packages,$(1)))

# $(call folders-matching,PATTERN) lists the folders in which git grep finds the pattern.
folders-matching = $(patsubst %/,./%,$(sort $(dir $(shell git grep --untracked -lE $(1)))))

# With false, simulated nodes of an older Talos validate configs with the current machinery, which saves two builds.
# CI sets it to true.
test test-unit test-smoke: export ICHOR_TEST_OLD_VALIDATORS ?= false

##@ Test (test/README.md says where a new test belongs)

.PHONY: test test-one test-unit test-integration test-e2e test-long
test: ## Run the unit tier, the stories of an upgrade and an evacuation, and one suite on real servers
	@$(call while-finding-kubernetes,$(call go-test) $(LONG_TIMEOUT) $(SMOKE_STORIES) $(call packages,$(UNIT)) $(TESTFLAGS))
	$(MAKE) test-smoke

# test-one finds the folders that declare the test. A story and a scenario may have the same name. The story then runs,
# unless CLOCK is set.
FOUND = $(call folders-matching,'^func $(firstword $(subst /, ,$(NAME)))\b' -- '*_test.go')
FOUND_SCENARIOS = $(filter ./test/scenarios/%,$(FOUND))
FOUND_OTHERS = $(filter-out $(FOUND_SCENARIOS),$(FOUND))
CHOSEN = $(if $(CLOCK),$(or $(FOUND_SCENARIOS),$(FOUND_OTHERS)),$(or $(FOUND_OTHERS),$(FOUND_SCENARIOS)))
CHOSEN_IS_VIRTUAL = $(and $(filter $(VIRTUAL:/...=/%),$(CHOSEN)),$(if $(filter real,$(CLOCK)),,true))
GO_TEST_ANY_TIER = $(call go-test,integration$(COMMA)e2e)
COMMA = ,

test-one: ## Run one test of any tier: NAME=TestName or NAME=TestName/case
	$(if $(and $(NAME),$(CHOSEN)),,$(error no test is named "$(NAME)"; set NAME to the whole name of a test function))
	@$(if $(CHOSEN_IS_VIRTUAL),$(GO_TEST_VIRTUAL),$(GO_TEST_ANY_TIER)) $(LONG_TIMEOUT) -v $(CHOSEN) -run "^$${NAME//\//\$$/^}$$" $(TESTFLAGS)

test-unit: ## Tier 1: one package without servers; beside the product's code
	@$(call go-test) $(LONG_TIMEOUT) $(call packages,$(UNIT)) $(TESTFLAGS)

test-integration: ## Tier 2: reconcilers with servers or simulated clusters; in test/, or with the tag integration
	$(MAKE) -j1 test-smoke test-generators test-stories test-servers test-scenarios

test-e2e: ## Tier 3: Ichor as users install it; in test/e2e
	$(MAKE) -j1 test-installed test-e2e-upstream test-release

test-long: ## Tier 4: more seeds, larger sizes and second forms; with the tag long
	$(MAKE) -j1 LONG=true test-real-clock test-scenarios test-sequences test-lives test-real-servers test-race-operations

# The parts of the tiers. CI runs them as separate steps.

.PHONY: test-smoke test-generators test-stories test-servers test-scenarios
test-smoke:
	go run ./test/tools/build $(SMOKE_TOOLS)
	$(call run-with-servers,$(SMOKE_SCENARIOS))

test-generators: test-tools
	@$(GO_TEST) $(LONG_TIMEOUT) $(call packages,$(GENERATORS)) $(TESTFLAGS)

test-stories: test-tools
	@$(GO_TEST) $(LONG_TIMEOUT) $(call except,$(STORIES),$(SMOKE_STORIES)) $(TESTFLAGS)

# Everything below test/ that no other target runs, and the tests with the tag integration.
test-servers: test-tools
	$(call run-with-servers,$(call except,./test/...,$(STORIES) $(E2E) $(EXTERNAL) $(SMOKE_SCENARIOS)) $(TAGGED))
	@command -v chromium chromium-browser google-chrome >/dev/null || echo "SKIPPED: the browser tests need Chromium on the PATH"

# Each suite uses one core. They all start at once, so that none runs alone at the end.
test-scenarios: test-tools
	$(GO_TEST_VIRTUAL) -p $(words $(call packages,$(VIRTUAL))) $(LONG_TIMEOUT) $(VIRTUAL) $(TESTFLAGS)

# The infrastructure provider of the clusterctl life cycle (capd or sim), and how many Machines its MachineDeployment has.
E2E_INFRA ?= capd
E2E_MACHINES ?= $(if $(filter sim,$(E2E_INFRA)),50,200)

.PHONY: test-installed test-e2e-upstream test-release
# These suites build the programs that they run, which Go's cache of test results does not notice.
test-installed: override TESTFLAGS += -count=1
test-installed: test-tools
	$(call run-with-servers,$(call packages,$(E2E)))

test-e2e-upstream:
	$(GO_TEST_E2E) -timeout 0 ./test/e2e/upstream -ginkgo.v -ginkgo.timeout 12h $(E2EFLAGS)

test-release: test-tools
	$(GO_TEST_E2E) -timeout 90m ./test/e2e/upgrade
	E2E_INFRA=$(E2E_INFRA) $(GO_TEST_E2E) -timeout 60m ./test/e2e -machines $(E2E_MACHINES)
	$(MAKE) test-one NAME=TestQuickStart TESTFLAGS='-count=1 -oldest'
ifdef ICHOR_OLDEST_KUBERNETES
	$(GO_TEST) ./test/integration/admission -oldest -skip Hostile $(TESTFLAGS)
else
	@echo "SKIPPED: admission on the oldest Kubernetes needs ICHOR_OLDEST_KUBERNETES"
endif

# The number and duration of the chaos runs, the control planes to create under random faults, and the random sequences.
SEEDS ?= 5
TURMOIL ?= 3m
LIVES ?= 200
SEQUENCES ?= 200

.PHONY: test-real-clock test-sequences test-lives test-real-servers test-race-operations test-tutorial
test-release test-real-clock test-sequences test-lives test-real-servers test-race-operations test-tutorial: LONG = true

test-real-clock: test-tools
	$(GO_TEST) -p 1 -count=1 -timeout 0 $(call except,./...,./test/stress) $(TESTFLAGS)
	$(GO_TEST) -count=1 -timeout 0 ./test/stress -turmoil $(TURMOIL) -seeds $(SEEDS) $(TESTFLAGS)

# A process keeps the logs and secrets of all its sequences, and searches them after each step. Batches bound that cost.
test-sequences: test-tools
	for first in $$(seq 1 20 $(SEQUENCES)); do \
		$(GO_TEST_VIRTUAL) -timeout 0 ./test/scenarios/hosts -run RandomSequences -seed $$first -seeds 20 $(TESTFLAGS); \
	done

test-lives: test-tools
	$(GO_TEST_VIRTUAL) -count=1 -timeout 0 ./test/scenarios/controlplane -run BootstrappedOnceUnderRandomFaults -seeds $(LIVES) $(TESTFLAGS)

test-real-servers: test-tools
	$(GO_TEST) -p 1 -count=1 -timeout 0 $(SCENARIOS) -real $(TESTFLAGS)

# The scenarios in which the scheduler, the executors and their background tasks run at once.
test-race-operations: test-tools
	CGO_ENABLED=1 $(GO_TEST) -race -timeout 20m ./test/scenarios/nodeoperations -run 'TwoManagers|MachineDeletedMidway|ChangeThatCutsTheNodeOff' $(TESTFLAGS)

# The commands of the README, the tutorial and the guides for the demo.
test-tutorial: test-tools
	$(GO_TEST) -count=1 -timeout 60m ./test/demo $(TESTFLAGS)

# Suites that need your machines, a provider's binaries or Ceph, and so belong to no tier. test-real ERASES the machines at HOSTS.

.PHONY: test-real test-providers test-ceph
test-real: test-tools
	$(GO_TEST_E2E) -timeout 0 ./test/external/realtalos -run TestRealTalos -hosts '$(HOSTS)' -vip '$(VIP)' -erase='$(or $(ERASE),false)' $(REALFLAGS)

test-providers: test-tools
	$(GO_TEST_E2E) -timeout 60m -exec 'unshare --net --map-root-user' ./test/external/providers -provider '$(PROVIDER)' -inputs '$(abspath $(INPUTS))' $(TESTFLAGS)

test-ceph:
	$(GO_TEST_E2E) -timeout 30m -exec 'unshare --net --map-root-user' ./test/external/realceph $(TESTFLAGS)

##@ Other checks

# The product's packages that start a goroutine or import a package for synchronization, and the suites that test more of them.
RACE_PACKAGES ?= ./internal/cli ./test/integration/talosconfig \
	$(call folders-matching,'^\s*go [a-zA-Z]|"(golang.org/x/)?sync[/"]' -- '*.go' ':!*_test.go' ':!test' ':!*/testdata/*')
# How long each fuzz target runs, and how many attempts it makes to minimize an input. Go's default spends a minute on each.
FUZZTIME ?= 1m
FUZZMINIMIZETIME ?= 10x

.PHONY: test-race fuzz bench test-tools
# The stories get one thread. Go runs all timers of a synctest bubble in one context of the race detector, which crashes if two threads use it.
test-race: test-tools ## Test every concurrent package with the race detector, which compiles all dependencies again
	CGO_ENABLED=1 $(GO_TEST) -race $(ONE_AT_A_TIME) -timeout 60m $(RACE_PACKAGES) $(TESTFLAGS)
	CGO_ENABLED=1 $(GO_TEST) -race -cpu 1 $(LONG_TIMEOUT) ./test/stories/operations $(TESTFLAGS)

fuzz: ## Run each fuzz target for FUZZTIME
	@grep -rlE '^func Fuzz' --include='*_test.go' . | xargs -r dirname | sort -u | while read -r dir; do \
		for target in $$(go test -list '^Fuzz' "$$dir" | grep '^Fuzz'); do \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime $(FUZZMINIMIZETIME) "$$dir" || exit 1; \
		done; \
	done

bench: test-tools ## Measure speed, API writes and memory; BENCHFLAGS='-run machines' selects a part
	go run ./test/bench $(BENCHFLAGS)

test-tools:
	go run ./test/tools/build
