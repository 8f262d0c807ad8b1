# Commands for developers. .ci/run says which of them CI runs.
GO ?= go
# It allocates much, so its garbage collector runs less often while there is memory.
STATICCHECK := GOGC=300 GOMEMLIMIT=4GiB $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOFUMPT := $(GO) run mvdan.cc/gofumpt@v0.12.0
GOVULNCHECK := $(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0
# The version is the commit's tag. Without one, it is a pre-release of the next release, and sorts by
# the commit's time.
UNTAGGED = $(shell sed -n 's/^const untagged = "\(.*\)"/\1/p' node/version.go)
COMMIT_TIME = $(shell TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=.%cd.g 2>/dev/null)
COMMIT = $(shell git describe --always --dirty --exclude '*' 2>/dev/null)
VERSION ?= $(shell git describe --tags --exact-match --dirty 2>/dev/null || echo $(UNTAGGED)$(COMMIT_TIME)$(COMMIT))
FUZZTIME ?= 20s
# Whether "make build" and "make dist" use the compiler's profile: auto or off. With it, Go compiles all packages a second
# time. The file is not named default.pgo, because "go test ./..." would then do that too.
PGO ?= auto
PROFILE = cli/imctl/imctl.pgo
WITHOUT_PROFILE = $(filter off,$(PGO))
# Tests, linters and "make build PGO=off" have these flags, and so share their compiled packages. Leaving
# out the data for debuggers, and collecting the compiler's garbage less often, saves a fifth of the time.
QUICK_BUILD = -trimpath -gcflags=all=-dwarf=false -ldflags=-w '-toolexec=env GOGC=400'
# The packages that tests share. ./... leaves them out.
TEST_HELPERS = ./testdata/kit/... ./testdata/tools/testall ./testdata/tools/pgo ./testdata/tools/ranking

# With STRICT=1, as in CI, a missing tool is an error. Without it, the checks that need the tool are skipped.
missing = $(if $(STRICT),{ echo "$(1)" >&2; exit 1; },echo "skipped: $(1)")
TESTALL = $(GO) run ./testdata/tools/testall $(if $(STRICT),-strict)

# A target with a description, which "make help" prints, is a command and not a file.
.PHONY: $(shell sed -n 's/^\([a-z-]*\):.* [\#][\#] .*/\1/p' Makefile)
.DEFAULT_GOAL := build

help: ## list the targets
	@awk -F ':.* ## ' '/^##@/ { print "\n" substr($$0, 5) } /^[a-zA-Z%-]+:.* ## / { printf "  %-16s %s\n", $$1, $$2 }' Makefile

##@ Build and generate

build: ## build imctl; without C libraries, so that the binary runs on any system and in an empty image
	CGO_ENABLED=0 $(GO) build $(if $(WITHOUT_PROFILE),$(QUICK_BUILD),-trimpath -pgo=$(PGO:auto=$(PROFILE))) \
		-ldflags "$(if $(WITHOUT_PROFILE),-w )-X $$($(GO) list -m)/node.Version=$(VERSION)" -o imctl ./cli/imctl

demo: ## build imctl without the profile, and start three nodes on this machine
	@echo "Building imctl. The first time, this takes a few minutes."
	@$(MAKE) --silent --no-print-directory build PGO=off
	@./imctl dev $(ARGS)

sdk: ## join node/web/sdk into node/web/imroute.js
	$(GO) run ./node/web/internal/bundle

docs: ## write the generated tables anew: result codes, faults, mutations, and the flags that the Helm chart knows
	$(GO) test -count=1 -run TestManualReference ./cli -update-manual
	$(GO) test -count=1 -run '^TestPageOf' ./node/internal/test/faults -update-pages

FORMATTED = cli docs mesh node raftfsm testdata/kit testdata/tools testdata/openapi/go testdata/formats/*.go
fmt: ## format the Go files
	$(GOFUMPT) -l -w $(FORMATTED)

##@ Install tools

tools: tools-jvm ## install all that the linters and the long tests use, as root on Debian
	@testdata/tools/install.sh
	@$(MAKE) --no-print-directory $(JS_TOOLS) tools-react tools-openapi

tools-%: ## install one group of testdata/tools/install.sh, such as tools-jvm, tools-dart or tools-python
	@testdata/tools/install.sh $*

JS_TOOLS = testdata/tools/jslint/node_modules
REACT = testdata/react/node_modules testdata/ai7/node_modules
OPENAPI = testdata/openapi/node_modules
$(JS_TOOLS) $(REACT) $(OPENAPI): %/node_modules: %/package-lock.json
	@if command -v npm >/dev/null; then cd $* && npm ci --no-audit --no-fund --ignore-scripts --loglevel=error && touch node_modules; fi

tools-react: $(REACT) ## install React, two versions of the AI SDK, React Native and Hermes's compiler for the tests of the JavaScript SDK

OPENAPI_JAVA = testdata/openapi/java/target
tools-openapi: $(OPENAPI) $(OPENAPI_JAVA) ## install the generators of the TypeScript and Java clients; the test builds the one for Go

$(OPENAPI_JAVA): testdata/openapi/java/pom.xml
	@if command -v mvn >/dev/null; then rm -rf $@ && { mvn -q -B -f $< dependency:copy dependency:copy-dependencies || { rm -rf $@; exit 1; }; }; \
		else $(call missing,OpenAPI Generator needs Maven); fi

##@ Test

# The tiers are in testdata/kit/tier, and their runs in testdata/tools/testall. Seeds are fixed: see testdata/kit/seed.
FAULT_TARGETS = sim sim-fleet sim-large faults fault-matrix combinations mutations
test test-ci test-long release-check release-race race lint-go $(FAULT_TARGETS): export GOFLAGS += $(QUICK_BUILD)
fuzz bench model baselines $(FAULT_TARGETS): export GOFLAGS += -tags=long
scenarios pgo: PGO = off
test test-ci test-long release-race race: export RAPID_SEED ?= 1

# All packages share one imctl.
WITH_IMCTL = dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && chmod a+rx "$$dir" && \
	CGO_ENABLED=0 $(GO) build -o "$$dir" ./cli/imctl && IMCTL=$${IMCTL:-$$dir/imctl}

test: ## the first tier: units, clusters in virtual time and the main stories; needs only Go. LONG=1 adds the other tiers
	@$(if $(LONG),$(WITH_IMCTL) $(TESTALL) quick ci long,$(TESTALL) quick)

test-ci: ## the second tier: the long tests in virtual time, the SDKs' scenarios, the upgrade, and the core with the race detector
	@$(WITH_IMCTL) $(TESTALL) ci

test-long: ## the third tier, with the race detector and the programs of "make tools"; SUITE="store mqtt" runs a part
	@$(WITH_IMCTL) $(TESTALL) $(or $(SUITE),long)

race: ## all tests with the race detector
	@$(TESTALL) "-race -tags long -timeout 60m ./..."

scenarios: build ## run the scenarios for SDKs against the command DRIVER; see testdata/scenarios/README.md
	@CGO_ENABLED=0 $(GO) run -trimpath ./node/internal/test/kit/scenario/run -imctl ./imctl $(ARGS) $(DRIVER)

fuzz: ## run each fuzz target for FUZZTIME
	@for pkg in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
			echo "$$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
		done; \
	done

##@ Test under faults

# The overload needs the machine for itself. Virtual time does not mind waiting for the processor, so the
# combinations take what the real processes leave.
BESIDE_MATRIX = $(if $(IMROUTE_FAULTS_ONLY),,$(filter 1/%,$(or $(SHARD),1/1)))
FAULT_TEST = IMROUTE_FAULTS=1 IMROUTE_SEED=$(or $(IMROUTE_SEED),random) $(GO) test -count=1 -timeout 3h -v
fault-matrix: export CGO_ENABLED = $(if $(LONG),1,0)
faults: ## cause each fault once; SHARD=1/3 runs a part, and LONG=1 an hour with the race detector
	$(if $(BESIDE_MATRIX),CGO_ENABLED=0 $(FAULT_TEST) -run TestOverloadPasses ./node/internal/test/faults)
	@$(MAKE) --no-print-directory -j2 fault-matrix $(if $(BESIDE_MATRIX),combinations)

ifdef LONG
fault-matrix: export GOFLAGS += -race -tags=long,pebblegozstd
fault-matrix: export IMROUTE_FAULTS_MINUTES ?= 55
fault-matrix: export IMROUTE_FAULTS_AT_ONCE ?= 1
endif
fault-matrix: ## only the list in node/internal/test/faults/FAULTS.md and the split LAN, on real processes
	IMROUTE_FAULTS_SHARD=$(SHARD) $(FAULT_TEST) -run 'TestFaultMatrix$(if $(BESIDE_MATRIX),|TestDiscoverSplitLAN)' ./node/internal/test/faults

combinations: ## draw IMROUTE_SIM_SEEDS (default 200) combinations of two faults and a command, in virtual time
	nice -n 15 $(call search,-seeds 200) ./node/internal/test/faults '^TestCombinations$$'

# search runs seeds that decide the whole run: see node/internal/test/fixedorder. Its argument says how many, unless a variable does.
FIRST_SEED = $(or $(IMROUTE_SIM_SEED),$(filter-out random,$(IMROUTE_SEED)))
SEARCH_LENGTH = $(strip $(IMROUTE_SIM_SEEDS:%=-seeds %) $(IMROUTE_SIM_MINUTES:%=-for %m))
search = $(GO) run ./node/internal/test/fixedorder $(FIRST_SEED:%=-seed %) $(IMROUTE_SIM_WORKERS:%=-workers %) \
	$(or $(SEARCH_LENGTH),$(if $(IMROUTE_SIM_SEED),,$(1))) $(ARGS)

sim: ## simulate clusters in virtual time with stalls, on all cores: IMROUTE_SIM_SEEDS random seeds, or for IMROUTE_SIM_MINUTES (default 5)
	$(call search,-for 5m) ./node/internal/test/faults '^TestSimulation$$'

sim-fleet: export IMROUTE_SIM_EVENTS ?= 500
sim-fleet: ## simulate IMROUTE_SIM_EVENTS (default 500) events of an autoscaling group, for IMROUTE_SIM_SEEDS random seeds (default 2)
	$(call search,-seeds 2) ./node/internal/test/faults '^TestFleet$$'

sim-large: export CGO_ENABLED = 0
sim-large: export IMROUTE_SIM_NODES ?= 100
sim-large: ## simulate one cluster of IMROUTE_SIM_NODES nodes (default 100), and kill its leader and its writer
	$(GO) test -count=1 -timeout 0 -run TestLargeCluster -v ./node/internal/test/faults

mutations: ## disable each rule of the program and check that a test fails; about 11 minutes
	IMROUTE_MUTATIONS=1 $(GO) test -count=1 -timeout 30m -run 'TestMutations$$' -v ./node/internal/test/faults

model: ## run the large model check of lease, ConfirmTerm and takeover; some minutes
	IMROUTE_MODEL=large $(GO) test -count=1 -timeout 20m ./node/internal/test/model

##@ Lint

LINTERS = $(filter-out $(EXCEPT),lint-go lint-jvm lint-dart lint-js lint-python lint-examples lint-shell)
lint: ## run the linters of all languages, two at a time; EXCEPT names targets to leave out
	@$(MAKE) --no-print-directory -j2 $(LINTERS)

lint-go: export CGO_ENABLED = 0
lint-go: ## check formatting, and run vet and staticcheck
	@out=$$($(GOFUMPT) -l $(FORMATTED)) || exit 1; if [ -n "$$out" ]; then echo "not formatted (make fmt):"; echo "$$out"; exit 1; fi
	$(GO) vet -tags long ./... $(TEST_HELPERS)
	$(STATICCHECK) -tags long ./... $(TEST_HELPERS)
	$(GO) vet -tags imroute_nostore,long ./node/internal/store/drivers ./node/internal/base/nostore ./testdata/tools/nostore
	$(STATICCHECK) -tags imroute_nostore,long ./node/internal/store/drivers ./testdata/tools/nostore
	for module in compare apidiff; do (cd testdata/tools/$$module && $(GO) vet ./... && $(STATICCHECK) ./...) || exit 1; done

lint-shell: ## run shellcheck
	@if command -v shellcheck >/dev/null; then scripts=$$(git ls-files '*.sh') && shellcheck .ci/run $$scripts; else $(call missing,shellcheck is not installed); fi

PYTHON_TOOLS = /opt/imroute-python
PYTHON_PACKAGE = node/admin/python
# These run on Debian's Python 3.11, with Debian's Paho.
MQTT_STORIES = node/internal/test/e2e/conformance/testdata
lint-examples lint-python: export PATH := $(PYTHON_TOOLS)/bin:$(PATH)
lint-examples: ## check the examples in Python
	@if command -v ruff >/dev/null; then ruff format --no-cache --diff docs/examples && ruff check --no-cache docs/examples; else $(call missing,ruff is not installed); fi
	@if command -v mypy >/dev/null; then mypy --strict --python-version 3.15 --cache-dir /dev/null --exclude /assistant/ docs/examples; else $(call missing,mypy is not installed); fi
	@if command -v ruff >/dev/null; then for step in "format --diff" check; do ruff $$step --no-cache --config docs/examples/ruff.toml --target-version py311 $(MQTT_STORIES) || exit 1; done; fi
	@if command -v mypy >/dev/null; then mypy --strict --ignore-missing-imports --python-version 3.11 --cache-dir /dev/null $(MQTT_STORIES); fi

lint-python: ## check the Python package, and the types of the example that uses it
	@if command -v ruff >/dev/null; then for step in "format --diff" check; do ruff $$step --no-cache $(PYTHON_PACKAGE) || exit 1; done; else $(call missing,ruff is not installed); fi
	@if [ -x $(PYTHON_TOOLS)/bin/pytest ]; then $(PYTHON_TOOLS)/bin/mypy --strict --cache-dir /dev/null $(PYTHON_PACKAGE)/imroute $(PYTHON_PACKAGE)/tests/driver.py docs/examples/assistant; \
		else $(call missing,mypy and the libraries are not installed: make tools-python); fi

MAVEN ?= mvn
JVM = $(MAKE) --no-print-directory -C node/client/jvm MAVEN=$(MAVEN) VERSION=$(VERSION:v%=%)
lint-jvm: ## build the SDK for the JVM with all its checks and its JUnit tests, unless nothing has changed
	@if command -v $(MAVEN) >/dev/null; then $(JVM) check; else $(call missing,the SDK for the JVM needs Maven); fi

lint-dart: export DASH__SUPPRESS_ANALYTICS = true
lint-dart: ## check the formatting and the types of the SDK for Dart
	@if command -v dart >/dev/null; then cd node/client/dart && dart pub get --offline >/dev/null && \
		dart format --output=none --set-exit-if-changed . && dart analyze --fatal-infos; else $(call missing,the SDK for Dart needs make tools-dart); fi

WEB_TESTS = node/internal/test/e2e/webtest/testdata
lint-js: $(JS_TOOLS) $(REACT) ## run ESLint and tsc
	@if [ ! -d $(JS_TOOLS) ]; then $(call missing,ESLint and tsc need npm); else set -x; \
		$(JS_TOOLS)/.bin/eslint --config testdata/tools/jslint/eslint.config.js cli/dev/page node/web node/client/jvm/internal $(WEB_TESTS) node/internal/test/faults/testdata docs/examples testdata/react $(MQTT_STORIES) && \
		$(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint && $(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/react-chat.json && \
		$(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/ai.json && $(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/ai6.json; fi

# It is not among the linters, because its result changes without a commit.
vulncheck: export CGO_ENABLED = 0
vulncheck: ## look up the Go code's dependencies in Go's database of vulnerabilities; needs the internet, or ARGS="-db URL"
	$(GOVULNCHECK) $(ARGS) ./...

##@ Measure

bench: ## run the Go benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

bench-send: build ## run the load generator on a new cluster
	./imctl bench send

crowd: build ## run 100,000 chat clients on this machine and kill a node, for docs/operate/sizing.md; about five minutes
	./imctl bench crowd --clients 100000 --idle 3m --most 4m --warm 25s --duration 1m $(ARGS)

compare: build ## measure in turns with etcd, NATS and Mosquitto, or with another imctl: make compare ARGS="-release /path/to/imctl"
	$(GO) run -C testdata/tools/compare . $(ARGS)

costs: build ## measure each feature through each interface, and print the worst first; ARGS="-only Dart" selects rows
	$(GO) run -C testdata/tools/compare . -costs $(ARGS)

RELEASE ?= 1b6d03e1
compare-release: build ## build the last release, or the commit RELEASE, and measure in turns with it
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && \
	git archive -o "$$dir/source.tar" $(RELEASE) && tar -xf "$$dir/source.tar" -C "$$dir" && \
	$(MAKE) -C "$$dir" build VERSION=$(RELEASE) && \
	$(GO) run -C testdata/tools/compare . -release "$$dir/imctl" $(ARGS)

figures: build ## measure the tables of docs/reference/performance.md, and write them there; about an hour
	$(GO) run -C testdata/tools/compare . -page ../../../docs/reference/performance.md $(ARGS)

##@ Release

TARGETS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
dist: maven ## write archives, packages and checksums for TARGETS to dist/; minutes for each new target
	CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -version "$(VERSION)" -pgo=$(PGO:auto=$(PROFILE)) $(TARGETS)

cross: dist ## the same as dist

npm: ## write only the npm package to dist/
	@CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -npm -version "$(VERSION)"

wheel: ## write only the Python package to dist/
	@CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -wheel -version "$(VERSION)"

# A strict run builds with all checks, so that "make lint" and the tests need no second build.
maven: $(if $(filter tools,$(MAKECMDGOALS)),tools-jvm) ## write only the Maven repository to dist/maven
	@rm -rf dist/maven; if command -v $(MAVEN) >/dev/null && $(JVM) $(if $(STRICT),checked-repository,repository); then \
		mkdir -p dist && cp -R node/client/jvm/target/repository dist/maven && echo dist/maven; \
		else $(call missing,the Maven repository was not built: it needs JDK 25 and Maven 3.10); fi

pgo: build ## renew the compiler's profile from a mix of work, on an idle machine; about two minutes
	CGO_ENABLED=0 $(GO) run -trimpath ./testdata/tools/pgo $(ARGS) ./imctl $(PROFILE)

baselines: ## at a release: record its Go names, commands, routes, fields and metrics in testdata/baseline
	$(GO) test -count=1 -run '^TestCompat' ./cli -write-baselines

# These tests run the releases before the last one. Elsewhere they are skipped.
RELEASE_TESTS = ^Test(ClustersOfEarlierReleases|NewNodeBesideOlderOnes|IssuerAloneKeeps)
release-check release-rename release-race: STRICT = 1
release-check: tools-gradle ## what only a release needs beside the three tiers: the builds for all systems, all earlier releases, release-rename and release-race
	GOFLAGS= $(MAKE) dist
	@IMROUTE_RELEASE_CHECK=1 $(TESTALL) \
		"CGO_ENABLED=0 -tags long -timeout 60m -run $(RELEASE_TESTS) ./node/internal/test/e2e/upgradetest" \
		"CGO_ENABLED=0 -tags long -timeout 60m -run ^Test(Outside|ThreeInstances|Released) ./node/client/jvm/... ./node/client/dart/... ./node/internal/test/e2e/webtest"
	@$(MAKE) --no-print-directory release-rename
	@$(MAKE) --no-print-directory release-race

release-rename: tools-gradle ## rename the module in a clone, build all its packages, and use each from outside
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && git clone -q . "$$dir" && cd "$$dir" && \
	$(MAKE) module $(JS_TOOLS) tools-react MODULE=example.org/acme/imroute && $(GO) vet -tags long ./... && \
	IMROUTE_RELEASE_CHECK=1 $(TESTALL) "CGO_ENABLED=0 -tags long -timeout 60m ./cli/internal/dist" \
		"CGO_ENABLED=0 -tags long -timeout 60m -run ^TestOutside ./node/client/jvm/..."

# The tests in virtual time skip themselves here. The tag also reaches the programs that tests build.
release-race: export GOFLAGS += -tags=pebblegozstd
release-race: ## the tests that the third tier runs without the race detector, with it
	@$(TESTALL) rest-with-race

# These are installed in the checkout, so a new one lacks them even where "make tools" has run.
release-check release-race: $(JS_TOOLS) tools-react tools-openapi

module: ## rename the Go module before publishing: make module MODULE=example.org/you/imroute
	@test -n "$(MODULE)" || { echo "usage: make module MODULE=example.org/you/imroute"; exit 1; }
	GO=$(GO) bash testdata/tools/rename-module.sh "$(MODULE)"
