##@ Release (cli/internal/dist/release.mk)

TARGETS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64
dist: maven ## write archives, packages and checksums for TARGETS to dist/; minutes for each new target
	CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -version "$(VERSION)" -pgo=$(PGO:auto=$(PROFILE)) $(TARGETS)

npm: ## write only the npm package to dist/
	@CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -npm -version "$(VERSION)"

wheel: ## write only the Python package to dist/
	@CGO_ENABLED=0 $(GO) run -trimpath ./cli/internal/dist -wheel -version "$(VERSION)"

# A strict run builds with all checks, so that "make lint" and the tests need no second build.
maven: $(if $(filter tools,$(MAKECMDGOALS)),tools-jvm) ## write only the Maven repository to dist/maven
	@rm -rf dist/maven; if command -v $(MAVEN) >/dev/null && $(JVM) $(if $(STRICT),checked-repository,repository); then \
		mkdir -p dist && cp -R node/client/jvm/target/repository dist/maven && echo dist/maven; \
		else $(call missing,the Maven repository was not built: it needs JDK 25 and Maven 3.10); fi

pgo: PGO = off
pgo: build ## renew the compiler's profile from a mix of work, on an idle machine; about two minutes
	CGO_ENABLED=0 $(GO) run -trimpath ./testdata/tools/pgo $(ARGS) ./imctl $(PROFILE)

baselines: export GOFLAGS += -tags=long
baselines: ## at a release: record its Go names, commands, routes, fields and metrics in testdata/baseline
	$(GO) test -count=1 -run '^TestCompat' ./cli -write-baselines

# It is not among the linters, because its result changes without a commit.
vulncheck: export CGO_ENABLED = 0
vulncheck: ## look up the Go code's dependencies in Go's database of vulnerabilities; needs the internet, or ARGS="-db URL"
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 $(ARGS) ./...

# These tests run the releases before the last one. Elsewhere they are skipped.
RELEASE_TESTS = ^Test(ClustersOfEarlierReleases|NewNodeBesideOlderOnes|IssuerAloneKeeps)
release-check release-rename release-race: STRICT = 1
release-check release-race: export GOFLAGS += $(QUICK_BUILD)
release-race: export RAPID_SEED ?= 1
release-check: tools-gradle ## what only a release needs beside the three tiers: the builds for all systems, all earlier releases, release-rename and release-race
	GOFLAGS= $(MAKE) dist
	@IMROUTE_RELEASE_CHECK=1 $(TESTALL) \
		"CGO_ENABLED=0 -tags long -timeout 60m -run $(RELEASE_TESTS) ./node/internal/test/e2e/upgradetest" \
		"CGO_ENABLED=0 -tags long -timeout 60m -run ^Test(Outside|ThreeInstances|Released) ./node/client/jvm/... ./node/client/dart/... ./node/internal/test/e2e/webtest"
	@$(MAKE) --no-print-directory release-rename
	@$(MAKE) --no-print-directory release-race

release-rename: tools-gradle ## rename the module in a clone, build all its packages, and use each from outside
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && git clone -q . "$$dir" && cd "$$dir" && \
	$(MAKE) module $(JS_TOOLS) tools-react MODULE=example.org/acme/imroute && $(GO) vet ./... && \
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
