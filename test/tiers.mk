# SPDX-License-Identifier: Apache-2.0

# The test targets of the Makefile. A test's folder or build tag selects its tier; see README.md.

# More flags for go test, for example TESTFLAGS='-count 1'.
TESTFLAGS ?=
# LONG=true adds the build tag long to any target, as TESTFLAGS=-long does.
LONG := $(if $(filter -long,$(TESTFLAGS))$(ICHOR_TEST_LONG),true)
FLAGS = $(filter-out -long,$(TESTFLAGS))

UNIT = $(addsuffix /...,./api ./bootstrap ./cmd ./controlplane ./infrastructure $(addprefix ./internal/,adapter cli controller core))
E2E = ./test/e2e/...
SCENARIO_PACKAGES = $(wildcard ./test/scenarios/*)
VIRTUAL_PACKAGES = $(SCENARIO_PACKAGES) ./test/external/realtalos ./test/framework/tier
# What make test runs besides the unit tier: stories, one suite on real servers, and the tools that it starts.
SMOKE_STORIES = ./test/stories/storage
SMOKE = ./test/scenarios/evacuation
SMOKE_TOOLS = etcd kube-apiserver kube-controller-manager capi-core-manager-for-tests core-components.yaml
STORIES = ./test/stories/... ./test/framework/bubble
# The other suites that start no etcd or API server, and so run side by side. A suite that is in no list counts as one that does.
SERVERLESS = ./internal/codegen/... ./internal/tools/... ./test/demo ./test/tools \
	$(addprefix ./test/framework/,graceful invariants loopback permissions scratch tier) \
	$(addprefix ./test/integration/,contract docs gitops messages templates) $(addprefix ./test/sim/,certmanager longhornsim/... pods)
# The product's packages that have files with the tag integration.
TAGGED_SERVERLESS = ./internal/cli
TAGGED_SERVERS = $(filter-out $(TAGGED_SERVERLESS),$(call folders,'^//go:build integration'))

# $(call packages,FOLDERS,EXCEPT) lists the packages that have tests, without those in EXCEPT and SKIP_PACKAGES.
tested = $(if $(strip $(1)),$(shell go list -find -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(1)))
packages = $(filter-out $(call tested,$(2) $(SKIP_PACKAGES)),$(call tested,$(1)))
# $(call folders,ARGUMENTS) lists the folders in which git grep finds a match.
folders = $(patsubst %/,./%,$(sort $(dir $(shell git grep --untracked -lE $(1)))))
# $(call only-tagged,FOLDERS) is the flag that skips the folders' unit tests, which are those in files without the tag integration.
only-tagged = -skip '^($(shell sed -nE 's/^func ((Test|Fuzz)\w+).*/\1/p' $$(grep -L '^//go:build integration' $(1:%=%/*_test.go)) | paste -sd '|'))$$'

# $(call go-test,TAG) is go test. Stripped binaries link faster, and make lint runs go vet.
go-test = go test -vet=off -ldflags='-s -w' -tags=$(TAGS),$(1),$(if $(filter true,$(LONG)),long)
GO_TEST = $(call go-test,integration)
# The timeout of tests that load can only slow down.
PATIENT = -timeout 90m
# A second thread gains little in virtual time. That clock never ends a time slice, so gRPC's retry loop could spin forever. With
# gcstoptheworld, it yields at each collection.
GO_TEST_VIRTUAL = $(call go-test,faketime) -exec 'env GOMAXPROCS=1 GODEBUG=tlsmlkem=0,gcshrinkstackoff=1,gcstoptheworld=1'
GO_TEST_E2E = $(call go-test,e2e) -count=1 -v
# Link the next suite while one runs, and hold it on a lock until then. The time that go test prints includes that wait.
ONE_AT_A_TIME = $(if $(shell command -v flock),-p 2 -exec 'flock -o "$(CURDIR)/test"',-p 1)

# $(call suites,PACKAGES,FLAGS) runs suites that start servers. It compiles first, so that the compiler does not starve a running suite.
define suites
	@$(COMPILE) -tags=$(TAGS),integration -test $(1) >/dev/null
	@$(GO_TEST) $(ONE_AT_A_TIME) -timeout $(if $(filter true,$(LONG)),0,30m) $(1) $(2) $(FLAGS)
endef

# With false, simulated nodes of an older Talos validate configs with the current machinery, which saves two builds. CI sets it to true.
test test-unit test-smoke: export ICHOR_TEST_OLD_VALIDATORS ?= false

##@ Test (test/README.md says where a new test belongs)

.PHONY: test test-one test-unit test-integration test-e2e test-long
test: ## Run the unit tier, the stories of an upgrade and an evacuation, and one suite on real servers
	@$(call while-finding-kubernetes,$(call go-test) $(PATIENT) $(call packages,$(SMOKE_STORIES)) $(call packages,$(UNIT)) $(FLAGS))
	$(MAKE) test-smoke

NAMED = $(call folders,'^func $(firstword $(subst /, ,$(NAME)))\b' -- '*_test.go')
# A story may have a scenario of the same name, which runs only if CLOCK asks for it.
ONE = $(or $(if $(CLOCK),$(filter $(SCENARIO_PACKAGES),$(NAMED)),$(filter-out $(SCENARIO_PACKAGES),$(NAMED))),$(NAMED))
ONE_VIRTUAL = $(if $(filter real,$(CLOCK)),,$(filter $(VIRTUAL_PACKAGES),$(ONE)))
ONE_REAL = $(filter-out $(ONE_VIRTUAL),$(ONE))
BOTH_TAGS = integration,e2e

test-one: ## Run one test of any tier: NAME=TestName or NAME=TestName/case
	$(if $(and $(NAME),$(ONE)),,$(error no test is named "$(NAME)"; set NAME to the whole name of a test function))
	$(if $(ONE_REAL),@$(call go-test,$(BOTH_TAGS)) -timeout 90m -v $(ONE_REAL) -run "^$${NAME//\//\$$/^}$$" $(FLAGS))
	$(if $(ONE_VIRTUAL),@$(GO_TEST_VIRTUAL) -timeout 90m -v $(ONE_VIRTUAL) -run "^$${NAME//\//\$$/^}$$" $(FLAGS))

test-unit: ## Tier 1: one package without servers; beside the product's code
	@$(call go-test) $(PATIENT) $(call packages,$(UNIT)) $(FLAGS)

test-integration: ## Tier 2: reconcilers with servers or simulated clusters; in test/, or with the tag integration
	$(MAKE) -j1 test-smoke test-suites test-scenarios

test-e2e: ## Tier 3: Ichor as users install it; in test/e2e
	$(MAKE) -j1 test-installed test-e2e-upstream test-release

test-long: ## Tier 4: more seeds, larger sizes and second forms; with the tag long
	$(MAKE) -j1 test-real-clock test-virtual test-sequences test-lives test-real-servers test-race-operations

# The parts of the tiers. CI runs them as separate steps.

.PHONY: test-smoke test-suites test-serverless test-stories test-servers test-scenarios
test-smoke:
	go run ./test/tools/build $(SMOKE_TOOLS)
	$(call suites,$(call packages,$(SMOKE)))

test-suites:
	$(MAKE) -j1 test-serverless test-stories test-servers

test-serverless: test-tools
	@$(GO_TEST) $(PATIENT) $(call packages,$(SERVERLESS)) $(FLAGS)
	@$(GO_TEST) $(PATIENT) $(TAGGED_SERVERLESS) $(call only-tagged,$(TAGGED_SERVERLESS)) $(FLAGS)

test-stories: test-tools
	@$(GO_TEST) $(PATIENT) $(call packages,$(STORIES),$(SMOKE_STORIES)) $(FLAGS)

test-servers: test-tools
	$(call suites,$(call packages,./...,$(UNIT) $(E2E) $(SMOKE) $(STORIES) $(SERVERLESS) ./test/external/realtalos))
	$(call suites,$(TAGGED_SERVERS),$(call only-tagged,$(TAGGED_SERVERS)))
	$(if $(ICHOR_OLDEST_KUBERNETES),$(GO_TEST) ./test/integration/admission -oldest -skip Hostile $(FLAGS),@echo "SKIPPED: admission on the oldest Kubernetes needs ICHOR_OLDEST_KUBERNETES")
	@command -v chromium chromium-browser google-chrome >/dev/null || echo "SKIPPED: the browser tests of test/integration/ui need Chromium on the PATH"

# Each suite uses one core. They all start at once, so that none runs alone at the end.
test-scenarios test-virtual: test-tools
	$(GO_TEST_VIRTUAL) -p $(words $(VIRTUAL_PACKAGES)) $(PATIENT) $(VIRTUAL_PACKAGES) $(FLAGS)

# The infrastructure provider of the clusterctl life cycle (capd or sim), and how many Machines its MachineDeployment has.
E2E_INFRA ?= capd
E2E_MACHINES ?= $(if $(filter sim,$(E2E_INFRA)),50,200)

.PHONY: test-installed test-e2e-upstream test-release
# These suites build the programs that they run, which Go's cache of test results does not notice.
test-installed: FLAGS += -count=1
test-installed: test-tools
	$(call suites,$(call packages,$(E2E)))

test-e2e-upstream:
	$(GO_TEST_E2E) -timeout 0 ./test/e2e/upstream -ginkgo.v -ginkgo.timeout 12h $(E2EFLAGS)

test-release: test-tools
	$(GO_TEST_E2E) -timeout 90m ./test/e2e/upgrade
	E2E_INFRA=$(E2E_INFRA) $(GO_TEST_E2E) -timeout 60m ./test/e2e -machines $(E2E_MACHINES)
	$(MAKE) test-one NAME=TestQuickStart TESTFLAGS='-count=1 -oldest'

# The number and duration of the chaos runs, the control planes to create under random faults, and the random sequences.
SEEDS ?= 5
TURMOIL ?= 3m
LIVES ?= 200
SEQUENCES ?= 200

.PHONY: test-real-clock test-virtual test-sequences test-lives test-real-servers test-race-operations
test-release test-real-clock test-sequences test-lives test-real-servers test-race-operations test-tutorial: LONG = true
test-virtual: LONG = $(if $(filter -short,$(TESTFLAGS)),,true)

test-real-clock: test-tools
	$(GO_TEST) -p 1 -count=1 -timeout 0 $(call packages,./...,./test/stress) $(FLAGS)
	$(GO_TEST) -count=1 -timeout 0 ./test/stress -turmoil $(TURMOIL) -seeds $(SEEDS) $(FLAGS)

# A process keeps the logs and secrets of all its sequences, and searches them after each step. Batches bound that cost.
test-sequences: test-tools
	for first in $$(seq 1 20 $(SEQUENCES)); do \
		$(GO_TEST_VIRTUAL) -timeout 0 ./test/scenarios/hosts -run RandomSequences -seed $$first -seeds 20 $(FLAGS); \
	done

test-lives: test-tools
	$(GO_TEST_VIRTUAL) -count=1 -timeout 0 ./test/scenarios/controlplane -run BootstrappedOnceUnderRandomFaults -seeds $(LIVES) $(FLAGS)

test-real-servers: test-tools
	$(GO_TEST) -p 1 -count=1 -timeout 0 $(SCENARIO_PACKAGES) -real $(FLAGS)

# The scenarios in which the scheduler, the executors and their background tasks run at once.
test-race-operations: test-tools
	CGO_ENABLED=1 $(GO_TEST) -race -timeout 20m ./test/scenarios/nodeoperations -run 'TwoManagers|MachineDeletedMidway|ChangeThatCutsTheNodeOff' $(FLAGS)

# Suites that need your machines, a provider's binaries or Ceph, and so belong to no tier. test-real ERASES the machines at HOSTS.

.PHONY: test-real test-providers test-ceph
test-real: test-tools
	$(GO_TEST_E2E) -timeout 0 ./test/external/realtalos -run TestRealTalos -hosts '$(HOSTS)' -vip '$(VIP)' -erase='$(or $(ERASE),false)' $(REALFLAGS)

test-providers: test-tools
	$(GO_TEST_E2E) -timeout 60m -exec 'unshare --net --map-root-user' ./test/external/providers -provider '$(PROVIDER)' -inputs '$(abspath $(INPUTS))' $(FLAGS)

test-ceph:
	$(GO_TEST_E2E) -timeout 30m -exec 'unshare --net --map-root-user' ./test/external/realceph $(FLAGS)

# Aliases.

.PHONY: test-slow test-failures test-hosts test-up test-tutorial
test-slow: test-suites test-installed
test-failures: test-virtual
test-hosts: SUITE = ./test/scenarios/hosts
test-up: SUITE = ./test/e2e/up
test-tutorial: SUITE = ./test/demo
test-hosts test-up test-tutorial: test-tools
	$(GO_TEST) -count=1 -timeout 60m $(SUITE) $(FLAGS)

##@ Other checks

# The product's packages that start a goroutine or import a package for synchronization, and the suites that test more of them.
RACE_PACKAGES ?= ./internal/cli ./test/integration/talosconfig \
	$(call folders,'^\s*go [a-zA-Z]|"(golang.org/x/)?sync[/"]' -- '*.go' ':!*_test.go' ':!test' ':!*/testdata/*')
# How long each fuzz target runs, and how many attempts it makes to minimize an input. Go's default spends a minute on each.
FUZZTIME ?= 1m
FUZZMINIMIZETIME ?= 10x

.PHONY: test-race fuzz bench test-tools
# The stories get one thread. Go runs all timers of a synctest bubble in one context of the race detector, which crashes if two threads use it.
test-race: test-tools ## Test every concurrent package with the race detector, which compiles all dependencies again
	CGO_ENABLED=1 $(GO_TEST) -race $(ONE_AT_A_TIME) -timeout 60m $(RACE_PACKAGES) $(FLAGS)
	CGO_ENABLED=1 $(GO_TEST) -race -cpu 1 $(PATIENT) ./test/stories/operations $(FLAGS)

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
