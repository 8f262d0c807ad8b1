##@ Measure (testdata/tools/measure.mk)

bench: export GOFLAGS += -tags=long
bench: ## run the Go benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

crowd: build ## run 100,000 chat clients on this machine and kill a node, for docs/operate/sizing.md; about five minutes
	./imctl bench crowd --clients 100000 --idle 3m --most 4m --warm 25s --duration 1m $(ARGS)

compare: build ## measure in turns with etcd, NATS, Redis, Mosquitto and Restate, or with another imctl: make compare ARGS="-release /path/to/imctl"
	$(GO) run -C testdata/tools/compare . $(ARGS)

costs: build ## measure each feature through each interface, and print the worst first; ARGS="-only Dart" selects rows
	$(GO) run -C testdata/tools/compare . -costs $(ARGS)

RELEASE ?= 9e48e7aa
compare-release: build ## build the last release, or the commit RELEASE, and measure in turns with it
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && \
	git archive -o "$$dir/source.tar" $(RELEASE) && tar -xf "$$dir/source.tar" -C "$$dir" && \
	$(MAKE) -C "$$dir" build VERSION=$(RELEASE) && \
	$(GO) run -C testdata/tools/compare . -release "$$dir/imctl" -release-source "$$dir" $(ARGS)

figures: build ## measure the tables of docs/reference/performance.md and testdata/tools/compare/CALLS.md, and write them there; ARGS="-only redis,nats" selects tables
	$(GO) run -C testdata/tools/compare . -pages ../../../docs/reference/performance.md,CALLS.md $(ARGS)
