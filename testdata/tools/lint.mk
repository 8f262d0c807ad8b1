# The parts of "make lint", and the packages that they and the tests install in the checkout.
.PHONY: $(LINTERS) tools-react tools-openapi

JS_TOOLS = testdata/tools/jslint/node_modules
REACT = testdata/react/node_modules testdata/ai7/node_modules
OPENAPI = testdata/openapi/node_modules
$(JS_TOOLS) $(REACT) $(OPENAPI): %/node_modules: %/package-lock.json
	@if command -v npm >/dev/null; then cd $* && npm ci --no-audit --no-fund --ignore-scripts --loglevel=error && touch node_modules; fi

# React, two versions of the AI SDK, React Native and Hermes's compiler.
tools-react: $(REACT)

# The generators of the TypeScript and Java clients. The test builds the one for Go.
OPENAPI_JAVA = testdata/openapi/java/target
tools-openapi: $(OPENAPI) $(OPENAPI_JAVA)

$(OPENAPI_JAVA): testdata/openapi/java/pom.xml
	@if command -v mvn >/dev/null; then rm -rf $@ && { mvn -q -B -f $< dependency:copy dependency:copy-dependencies || { rm -rf $@; exit 1; }; }; \
		else $(call missing,OpenAPI Generator needs Maven); fi

# It allocates much, so its garbage collector runs less often while there is memory.
STATICCHECK := GOGC=300 GOMEMLIMIT=4GiB $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2
GOFUMPT := $(GO) run mvdan.cc/gofumpt@v0.12.0
FORMATTED = cli docs mesh node raftfsm testdata/kit testdata/tools testdata/openapi/go testdata/formats/*.go
# The packages that tests share. ./... leaves them out.
TEST_HELPERS = ./testdata/kit/... ./testdata/tools/testall ./testdata/tools/pgo ./testdata/tools/ranking ./testdata/tools/rounds

lint-go: export GOFLAGS += $(QUICK_BUILD)
lint-go: export CGO_ENABLED = 0
lint-go:
	@out=$$($(GOFUMPT) -l $(FORMATTED)) || exit 1; if [ -n "$$out" ]; then echo "not formatted (make fmt):"; echo "$$out"; exit 1; fi
	$(GO) vet ./... $(TEST_HELPERS)
	$(STATICCHECK) ./... $(TEST_HELPERS)
	$(GO) vet -tags imroute_nostore ./node/internal/store/drivers ./node/internal/base/nostore ./testdata/tools/nostore
	$(STATICCHECK) -tags imroute_nostore ./node/internal/store/drivers ./testdata/tools/nostore
	for module in compare apidiff; do (cd testdata/tools/$$module && $(GO) vet ./... && $(STATICCHECK) ./...) || exit 1; done

lint-shell:
	@if command -v shellcheck >/dev/null; then scripts=$$(git ls-files '*.sh') && shellcheck .ci/run $$scripts; else $(call missing,shellcheck is not installed); fi

PYTHON_TOOLS = /opt/imroute-python
PYTHON_PACKAGE = node/admin/python
# These run on Debian's Python 3.11, with Debian's Paho.
MQTT_STORIES = node/internal/test/e2e/conformance/testdata
lint-python: export PATH := $(PYTHON_TOOLS)/bin:$(PATH)
lint-python:
	@if command -v ruff >/dev/null; then ruff format --no-cache --diff docs/examples && ruff check --no-cache docs/examples; else $(call missing,ruff is not installed); fi
	@if command -v mypy >/dev/null; then mypy --strict --python-version 3.15 --cache-dir /dev/null --exclude /assistant/ docs/examples; else $(call missing,mypy is not installed); fi
	@if command -v ruff >/dev/null; then for step in "format --diff" check; do ruff $$step --no-cache --config docs/examples/ruff.toml --target-version py311 $(MQTT_STORIES) || exit 1; done; fi
	@if command -v mypy >/dev/null; then mypy --strict --ignore-missing-imports --python-version 3.11 --cache-dir /dev/null $(MQTT_STORIES); fi
	@if command -v ruff >/dev/null; then for step in "format --diff" check; do ruff $$step --no-cache $(PYTHON_PACKAGE) || exit 1; done; else $(call missing,ruff is not installed); fi
	@if [ -x $(PYTHON_TOOLS)/bin/pytest ]; then $(PYTHON_TOOLS)/bin/mypy --strict --cache-dir /dev/null $(PYTHON_PACKAGE)/imroute $(PYTHON_PACKAGE)/tests/driver.py docs/examples/assistant; \
		else $(call missing,mypy and the libraries are not installed: make tools-python); fi

# It builds the SDK with all its checks and its JUnit tests, unless nothing has changed.
lint-jvm:
	@if command -v $(MAVEN) >/dev/null; then $(JVM) check; else $(call missing,the SDK for the JVM needs Maven); fi

lint-dart: export DASH__SUPPRESS_ANALYTICS = true
lint-dart:
	@if command -v dart >/dev/null; then cd node/client/dart && dart pub get --offline >/dev/null && \
		dart format --output=none --set-exit-if-changed . && dart analyze --fatal-infos; else $(call missing,the SDK for Dart needs make tools-dart); fi

WEB_TESTS = node/internal/test/e2e/webtest/testdata
lint-js: $(JS_TOOLS) $(REACT)
	@if [ ! -d $(JS_TOOLS) ]; then $(call missing,ESLint and tsc need npm); else set -x; \
		$(JS_TOOLS)/.bin/eslint --config testdata/tools/jslint/eslint.config.js cli/dev/page node/web node/client/jvm/internal $(WEB_TESTS) node/internal/test/faults/testdata docs/examples testdata/react $(MQTT_STORIES) && \
		$(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint && $(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/react-chat.json && \
		$(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/ai.json && $(JS_TOOLS)/.bin/tsc --project testdata/tools/jslint/ai6.json; fi
