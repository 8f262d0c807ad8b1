# The commands for daily work. The included files have the linters, the measurements and the releases.
# .ci/run says which of them CI runs.
GO ?= go
# The version is the commit's tag. Without one, it is a pre-release of the next release, and sorts by
# the commit's time.
UNTAGGED = $(shell sed -n 's/^const untagged = "\(.*\)"/\1/p' node/version.go)
COMMIT_TIME = $(shell TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=.%cd.g 2>/dev/null)
COMMIT = $(shell git describe --always --dirty --exclude '*' 2>/dev/null)
VERSION ?= $(shell git describe --tags --exact-match --dirty 2>/dev/null || echo $(UNTAGGED)$(COMMIT_TIME)$(COMMIT))
# Whether "make build" and "make dist" use the compiler's profile: auto or off. With it, Go compiles all packages a second
# time. The file is not named default.pgo, because "go test ./..." would then do that too.
PGO ?= auto
PROFILE = cli/imctl/imctl.pgo
WITHOUT_PROFILE = $(filter off,$(PGO))
# Tests, linters and "make build PGO=off" have these flags, and so share their compiled packages. Leaving
# out the data for debuggers, and collecting the compiler's garbage less often, saves a fifth of the time.
QUICK_BUILD = -trimpath -gcflags=all=-dwarf=false -ldflags=-w '-toolexec=env GOGC=400'

# With STRICT=1, as in CI, a missing tool is an error. Without it, the checks that need the tool are skipped.
missing = $(if $(STRICT),{ echo "$(1)" >&2; exit 1; },echo "skipped: $(1)")
TESTALL = $(GO) run ./testdata/tools/testall $(if $(STRICT),-strict)

MAVEN ?= mvn
JVM = $(MAKE) --no-print-directory -C node/client/jvm MAVEN=$(MAVEN) VERSION=$(VERSION:v%=%)

.DEFAULT_GOAL := build

##@ Build

help: ## list the targets
	@awk -F ':.* ## ' '/^##@/ { print "\n" substr($$0, 5) } /^[a-zA-Z%-]+:.* ## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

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
	$(GO) test -tags ci -count=1 -run '^TestPageOf' ./node/internal/test/faults -update-pages

fmt: ## format the Go files
	$(GOFUMPT) -l -w $(FORMATTED)

tools: tools-jvm ## install all that the linters and the long tests use, as root on Debian
	@testdata/tools/install.sh
	@$(MAKE) --no-print-directory $(JS_TOOLS) tools-react tools-openapi

tools-%: ## install one group of testdata/tools/install.sh, such as tools-jvm, tools-dart or tools-python
	@testdata/tools/install.sh $*

##@ Test

# The tiers are in testdata/kit/tier, and their runs in testdata/tools/testall. Seeds are fixed: see testdata/kit/seed.
test test-ci test-long faults sim sim-fleet mutations: export GOFLAGS += $(QUICK_BUILD)
fuzz model faults mutations: export GOFLAGS += -tags=long
test test-ci test-long: export RAPID_SEED ?= 1

# All packages share one imctl.
WITH_IMCTL = dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && chmod a+rx "$$dir" && \
	CGO_ENABLED=0 $(GO) build -o "$$dir" ./cli/imctl && IMCTL=$${IMCTL:-$$dir/imctl}

test: ## the first tier: units, clusters in virtual time and the main stories; needs only Go. LONG=1 adds the other tiers
	@$(if $(LONG),$(WITH_IMCTL) $(TESTALL) quick ci long,$(TESTALL) quick)

test-ci: ## the second tier: the long tests in virtual time, the SDKs' scenarios, the upgrade, and the core with the race detector
	@$(WITH_IMCTL) $(TESTALL) ci

test-long: ## the third tier, with the race detector and the programs of "make tools"; SUITE="store mqtt" runs a part
	@$(WITH_IMCTL) $(TESTALL) $(or $(SUITE),long)

LINTERS = lint-go lint-jvm lint-dart lint-js lint-python lint-shell
lint: ## run the linters of all languages; "make lint-js" runs one, and EXCEPT=lint-js the others
	@$(MAKE) --no-print-directory -j2 $(filter-out $(EXCEPT),$(LINTERS))

scenarios: PGO = off
scenarios: build ## run the scenarios for SDKs against the command DRIVER; see testdata/scenarios/README.md
	@CGO_ENABLED=0 $(GO) run -trimpath ./node/internal/test/kit/scenario/run -imctl ./imctl $(ARGS) $(DRIVER)

FUZZTIME ?= 20s
fuzz: ## run each fuzz target for FUZZTIME
	@for pkg in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$pkg | grep '^Fuzz'); do \
			echo "$$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg || exit 1; \
		done; \
	done

##@ Test under faults

FAULTS = ./node/internal/test/faults
FAULT_TEST = IMROUTE_SEED=$(or $(IMROUTE_SEED),random) $(GO) test -count=1 -timeout 3h -v
# Each of its seeds decides a whole run.
SEARCH = $(GO) run ./node/internal/test/fixedorder $(addprefix -seed ,$(filter-out random,$(IMROUTE_SEED)))

# Only a whole run, or its first shard, has the tests beside the list of faults. The overload needs the machine for
# itself. Virtual time does not mind waiting for the processor, so the combinations take what the real processes leave.
BESIDE_LIST = $(if $(ONLY),,$(filter 1/%,$(or $(SHARD),1/1)))
OVERLOAD = CGO_ENABLED=0 $(FAULT_TEST) -run TestOverloadPasses $(FAULTS) -manual
COMBINATIONS = nice -n 15 $(SEARCH) -seeds 200 $(FAULTS) '^TestCombinations$$'
FAULT_LIST = $(if $(LONG),CGO_ENABLED=1 GOFLAGS="$$GOFLAGS -race $(RACE_TAGS)",CGO_ENABLED=0) \
	$(FAULT_TEST) -run 'TestFaultMatrix$(if $(BESIDE_LIST),|TestDiscoverSplitLAN)' $(FAULTS) \
	-manual -shard '$(SHARD)' -only '$(ONLY)' $(if $(LONG),-for 55m -at-once 1) $(ARGS)
RACE_TAGS = -tags=long,pebblegozstd
faults: ## cause each fault of node/internal/test/faults/FAULTS.md once; ONLY=TEXT or SHARD=1/3 runs a part, and LONG=1 an hour
	$(if $(BESIDE_LIST),$(OVERLOAD))
	$(if $(BESIDE_LIST),$(COMBINATIONS),true) & $(FAULT_LIST); status=$$?; wait $$! && exit $$status

sim: ## simulate faults, and then jobs, commits, the example shop and messages through moves, with random seeds, for seven minutes; ARGS="-seeds 50" or ARGS="-for 1h" sets the length of each
	$(SEARCH) $(or $(ARGS),-for 3m30s) $(FAULTS) '^TestSimulation$$'
	$(SEARCH) $(or $(ARGS),-for 1m) $(FAULTS) '^TestJobsUnderFaults$$'
	$(SEARCH) $(or $(ARGS),-for 1m) $(FAULTS) '^TestCommitsUnderFaults$$'
	$(SEARCH) $(or $(ARGS),-for 30s) $(FAULTS) '^TestShopUnderFaults$$'
	$(SEARCH) $(or $(ARGS),-for 1m) ./node/internal/test/e2e/gatewaytest '^TestEveryMessageOnceAndInOrder$$'

# With a fixed order, a run frees little memory: 500 events take more than the 6 GiB that a seed may have.
sim-fleet: ## simulate 100 events of an autoscaling group for each of ten random seeds; ARGS as for sim
	$(SEARCH) $(or $(ARGS),-seeds 10) $(FAULTS) '^TestFleet$$' -args -size 100

mutations: ## disable each rule of the program and check that a test fails; about 11 minutes, or ONLY=TEXT
	$(GO) test -count=1 -timeout 30m -run 'TestMutations$$' -v $(FAULTS) -manual -only '$(ONLY)'

model: ## run the large model check of lease, ConfirmTerm and takeover; some minutes
	$(GO) test -count=1 -timeout 20m ./node/internal/test/model -large

include testdata/tools/lint.mk testdata/tools/measure.mk cli/internal/dist/release.mk

# A target with a description, which "make help" prints, is a command and not a file.
.PHONY: $(shell sed -n 's/^\([a-z-]*\):.* [\#][\#] .*/\1/p' $(MAKEFILE_LIST))
