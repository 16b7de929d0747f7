# Build, test and release tasks. `make` lists the targets.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# The modules of the workspace and their packages. The modules in tools and deploy/operator are outside the workspace.
MODULES := . tests bench
PACKAGES := ./... ./bench/... ./tests/...
AREAS := $(shell awk '/^[a-z]/ { print $$1 }' .ci/suites)
TARGETS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
# The packages that have files with the build tag "explore".
EXPLORED := ./internal/simhook/guard ./broker/partition/replica ./sim/internal/explore
# The variables that name the directories of other projects' test suites.
OUTSIDE := KAFKA_TESTS KSQL_TESTS KARAPACE_SOURCE KAFKA_REST_OPENAPI DEBEZIUM_EXAMPLES STRIMZI_EXAMPLES
# The commit of the latest release. The upgrade tests define it.
LATEST_RELEASE = $(shell sed -n 's/.*LatestRelease *= "\(.*\)".*/\1/p' internal/testkit/node/released.go)
FUZZTIME ?= 10s
BENCH ?= .
ARGS ?=
QUICK_LOADS := lz4,1k-16k,50-producers
# The Karapace commit that tests/*/testdata/karapace/exclusions.txt refer to.
KARAPACE := 3bbc1f8d30d7b650f49b75128ba9a46fdab61a67
# These programs are not in tools/go.mod, because CI does not need them.
ACTIONLINT ?= go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOVULNCHECK ?= go run golang.org/x/vuln/cmd/govulncheck@v1.11.0

export CGO_ENABLED ?= 0
# Go recompiles everything when the flags differ, so all targets use the flags of the binary.
# The binary has no debugger data, and the compiler is an eighth faster if it generates none.
BUILD_FLAGS := -trimpath -gcflags=all=-dwarf=false
export GOFLAGS := $(filter-out $(BUILD_FLAGS),$(shell go env GOFLAGS)) $(BUILD_FLAGS)

.PHONY: $(shell awk -F: '/^[a-z-]+:/ { print $$1 }' Makefile) $(AREAS:%=test-%) bin/sim bin/tools/verify

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { printf "\n%s\n", substr($$0, 5) } /^[a-zA-Z-]+:.*## / { printf "  make %-17s %s\n", $$1, $$2 }' Makefile

##@ Build and run

run: build ## build and start one node with the main services (DATA=data, ARGS="--listen ...")
	@data="$(or $(DATA),data)"; \
	[[ -z $$(ls "$$data" 2>/dev/null) || -e $$data/meta.properties || -e $$data/moldau.lock ]] || { \
		echo "$$data is not empty and is not a Moldau data directory; choose another one, for example: make run DATA=node-data" >&2; exit 1; }; \
	tables="$$data/moldau.tables"; [[ $$data == /* ]] || tables="$$PWD/$$tables"; \
	connect="bin/connect-$$(cksum <<<"$$tables" | cut -d' ' -f1).properties"; \
	[[ $$tables != *[\\?#%]* && -z "$(findstring --data,$(ARGS))" ]] || tables=; echo "moldau.tables.warehouse=$$tables" >"$$connect"; \
	[[ -z $$tables ]] || printf '%s\n' "To query the topic first as an Iceberg table, set moldau.table.enable=true on it, and run this in DuckDB:" \
		"  ATTACH '' AS m (TYPE iceberg, ENDPOINT 'http://127.0.0.1:8083/iceberg', AUTHORIZATION_TYPE 'none'); FROM m.topics.first;"; \
	exec bin/moldau start --data "$$data" --hints --with "connect=$$connect,all" $(ARGS)

demo: build ## build and start a temporary node with sample data and the console
	@exec bin/moldau demo $(ARGS)

cluster: build ## start three nodes on this host (DATA=data/cluster; their ports are above BASE=9092)
	@exec tools/cluster bin/moldau $(or $(DATA),data/cluster)

build: ## build the static binary bin/moldau, without debugger data
	@tools/build

operator: ## build the Kubernetes operator bin/moldau-operator
	cd deploy/operator && GOWORK=off go build -ldflags=-w -o ../../bin/moldau-operator .

clean: ## remove build outputs, but not data
	rm -rf bin out dist

##@ Test

test: ## unit tests, one end-to-end test per feature, and a sample of the simulator's scenarios
	@packages=$$(.ci/select short); .ci/test -short $$packages

test-long: ## the tests that make test shortens or omits: crash, upgrade, browser and policy tests, and the simulator's tools
	@packages=$$(.ci/select long); .ci/test $$packages
	@tests=$$(.ci/select shortened); .ci/test $$tests

test-purego: ## the tests of the decompressors without assembly, as on arm64
	go test -vet=off -tags purego ./broker/storage/batch/...

verify: bin/tools/verify ## everything that CI does not run; samples the long steps by the commit (ONLY=area,kind,area/kind; SAMPLE=commit; FULL=1 runs all; PLAN=1 only prints)
	@$(foreach name,$(OUTSIDE),$(if $($(name)),$(name)="$(abspath $($(name)))")) exec bin/tools/verify -only "$(ONLY)" -fuzztime $(FUZZTIME) \
		-sample "$(SAMPLE)" -targets "$(TARGETS)" $(if $(filter-out 0,$(FULL)),-full) $(if $(filter-out 0,$(PLAN)),-plan)

bin/tools/verify:
	@cd tools && GOWORK=off go build -o ../$@ ./verify

test-AREA: ## all tests of one area, including the heavy ones (run it to list the areas)
	@echo "replace AREA with one of: $(AREAS)"; exit 1

$(AREAS:%=test-%): test-%:
	@HEAVY_TESTS=1 .ci/test $$(awk '$$1 == "$*" { $$1 = ""; print }' .ci/suites)

test-sim test-all: export HISTORIES ?= all
# The timeout applies to each package. These areas have packages that can take more than the default of 30 minutes.
test-install test-kubernetes test-sql test-all: export TEST_TIMEOUT ?= 90m
test-sim: sim-ci sim-race explore-ci

test-all: sim-ci sim-race explore-ci compat ## all tests of all areas
	@HEAVY_TESTS=1 .ci/test $(PACKAGES)

check: ## a quick check of what changed since main: gofmt, density, go vet, tests, a few seeds, commit messages
	@.ci/check

cover: ## the statement coverage of each component by the tests of CI, including real processes (ONLY=rest,balancer)
	@tools/cover "$(ONLY)"

race: ## the Go tests of make test with the race detector (needs a C compiler)
	@CGO_ENABLED=1 .ci/test -race $(PACKAGES)

fuzz: ## run each fuzz target for FUZZTIME (10s)
	@.ci/fuzz $(FUZZTIME)

chaos: ## inject faults into three real nodes and check what clients saw (DURATION=10m, ONLY=Chaos|ChaosUnderOtherClients|ChaosOfWires|ChaosOfDisks)
	@cd tests && HEAVY_TESTS=1 MOLDAU_CHAOS_DURATION=$(or $(DURATION),10m) nice go test ./cluster -run '^Test($(or $(ONLY),Chaos.*))$$' -count=1 -v -timeout 0

soak: ## run all components together on several hosts under faults, and compare all copies of the data; needs root (SEED=1, DURATION=15m, UPGRADE=1 upgrades on one host instead, PLANT=1 loses a record)
	@cd tests/soak && go test -vet=off -run '^TestSoak$$' -count=1 -v -timeout 0 -seed $(or $(SEED),1) -duration $(or $(DURATION),15m) \
		$(if $(filter-out 0,$(PLANT)),-plant) $(if $(filter-out 0,$(UPGRADE)),-upgrade) $(if $(RELEASE_BINARY),-release-binary $(abspath $(RELEASE_BINARY)))

power-loss: ## cut the power of real ext4, XFS and btrfs under load; needs root (ROUNDS=10 for each case, SEED=1, ONLY=xfs/three-nodes)
	@cd tests/cluster && go test -vet=off -run '^TestPowerLoss$$/$(ONLY)' -count=1 -v -timeout 0 -loss-rounds $(or $(ROUNDS),10) -loss-seed $(or $(SEED),1)

half-broken: ## break one of three hosts partly, and time the writes; needs root (DURATION=30s for each fault, OVERLOAD=10m, ONLY=Fault/one-link)
	@cd tests/halfbroken && go test -vet=off -run '$(ONLY)' -count=1 -v -timeout 0 -fault-duration $(or $(DURATION),30s) -overload-duration $(or $(OVERLOAD),10m)

cross-zone: ## measure replication through MinIO on three hosts, and its outages; needs root and 8 GB of memory (DURATION=20s, ONLY=Saving)
	@cd tests/crosszone && go test -vet=off -run '$(ONLY)' -count=1 -v -timeout 0 -figures -period $(or $(DURATION),20s)

round-trip: ## copy generated tables through Connect and compare the databases (SEEDS=1-500, ONLY=postgres|mysql|binlog, BINARY=path)
	@cd tests && $(if $(BINARY),MOLDAU_BINARY=$(abspath $(BINARY))) nice go test ./connect -run '^TestRoundTrip$$/$(ONLY)' -count=1 -timeout 0 -seeds $(or $(SEEDS),$(SEED),1-500)

karapace: ## run Karapace's integration tests against the Schema Registry and the REST Proxy (FROM=repository, ONLY=pytest -k expression)
	@test -e bin/peers/karapace/.git || git clone -q --no-checkout $(or $(FROM),https://github.com/Aiven-Open/karapace) bin/peers/karapace
	@git -C bin/peers/karapace checkout -q $(KARAPACE) -- src tests
	@cd tests && HEAVY_TESTS=1 KARAPACE_SOURCE=$(CURDIR)/bin/peers/karapace ONLY="$(ONLY)" go test -p 1 ./registry ./rest -run '^TestKarapace$$' -count=1 -v -timeout 30m

##@ Lint and generate

lint: density vet ## make density, make vet, the policy tests, and the linters and type checkers for JavaScript, Python and Java
	go test ./internal/lint
	tools/js/lint
	tools/python/lint
	tools/java/lint

density: ## check the width and the conditions of the Go and JavaScript lines that changed since the latest release (JS=0: only Go)
	@cd tools && GOWORK=off go build -o ../bin/tools/density ./density
	@bin/tools/density -base "$(LATEST_RELEASE)" $(if $(filter 0,$(JS)),-go-only)

vet: bin/tools/staticcheck ## gofmt, go vet and staticcheck
	@out=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$out" || { echo "these files need gofmt:"; echo "$$out"; exit 1; }
	go vet $(PACKAGES)
	bin/tools/staticcheck $(PACKAGES)
	go vet -tags explore $(EXPLORED)
	cd tools && export GOWORK=off && go vet ./... && ../bin/tools/staticcheck ./...

lint-workflows: ## check the GitHub Actions workflows (ACTIONLINT=path uses an installed actionlint)
	$(ACTIONLINT)

vulncheck: ## look for known vulnerabilities in the binary and the operator (needs access to vuln.go.dev)
	GOWORK=off $(GOVULNCHECK) ./cmd/moldau
	cd deploy/operator && GOWORK=off $(GOVULNCHECK) .

# The operator is not part of make vet and make test, because compiling its dependencies takes minutes.
operator-ci: bin/tools/staticcheck ## go vet, staticcheck and the tests of the Kubernetes operator
	cd deploy/operator && export GOWORK=off && go test ./... && go vet ./... && ../../bin/tools/staticcheck ./...

operator-docs: ## regenerate the operator's custom resource definitions
	cd deploy/operator && GOWORK=off go generate ./...

test-examples: ## start the configurations in DEBEZIUM_EXAMPLES, a checkout of debezium/debezium-examples
	DEBEZIUM_EXAMPLES=$(abspath $(or $(DEBEZIUM_EXAMPLES),$(error set DEBEZIUM_EXAMPLES))) go test -count=1 -v -run TestDebeziumExamples ./connect

test-ksql: ## run ksqlDB's functional tests in the directory KSQL_TESTS (filters: KSQL_FILES=regexp, KSQL_CASES=regexp)
	@go build -o bin/tools/ksqltest ./sql/internal/ksqltest/cmd
	@bin/tools/ksqltest -files "$${KSQL_FILES:-}" -cases "$${KSQL_CASES:-}" "$${KSQL_TESTS:?set it to the directory with the tests}"

compat: ## compare the documented Go packages, the commands and the reference pages with the previous release
	cd tools && export GOWORK=off && go test ./compat && go run ./compat -root .. -release "$(LATEST_RELEASE)"

docs: ## regenerate the reference pages and all other generated files
	go generate $(PACKAGES)
	go test ./internal/lint -run TestModules -rewrite

site: ## build the manual as a static site in out/site/html, and check its links
	@tools/site/build

tidy: ## run go mod tidy in every module, and complete go.work.sum
	@for module in $(MODULES) tools deploy/operator; do (cd $$module && GOWORK=off go mod tidy); done
	go mod download

##@ Simulate (SEED=7 or SEEDS=1-500, SCENARIO=name|all, DURATION=60s, ENGINE=native|wasm, OPTIONS="key=value ...", JOBS, KEEP_GOING=1)

SIM = $(if $(SEED),$(if $(SEEDS),$(error set SEED or SEEDS, not both)))$(if $(SEED)$(SEEDS),-seeds $(or $(SEEDS),$(SEED))) $(if $(SCENARIO),-scenario $(SCENARIO)) $(if $(DURATION),-duration $(DURATION)) \
	$(if $(ENGINE),-engine $(ENGINE)) $(if $(OPTIONS),-options "$(OPTIONS)") $(if $(JOBS),-jobs $(JOBS)) $(if $(filter-out 0,$(KEEP_GOING)),-keep-going) \
	$(if $(PLANT),-plant $(PLANT)) $(if $(FILE),-file "$(FILE)") $(if $(filter-out 0,$(SHRINK)),-shrink) $(if $(filter-out 0,$(TIMELINE)),-timeline)

bin/sim:
	@echo "building the simulator" >&2
	@GOGC=400 go build -ldflags=-w -o bin/sim ./sim/host

sim: bin/sim ## simulate a cluster, its clients and faults from a seed (SHRINK=1, TIMELINE=1, PLANT=name, FILE=scenario.json)
	@bin/sim run $(SIM)

sim-ci: bin/sim ## 619 seeds spread over all scenarios; without ENGINE, also a few on wasm
	@bin/sim ci $(SIM)

sim-race: ## one seed of each scenario without third-party libraries, with the race detector (needs a C compiler)
	CGO_ENABLED=1 go test -race -timeout 40m -run '^TestSeeds$$' ./sim/internal/scenario -args -seeds 1 -duration 5s

sim-determinism: bin/sim ## check that seeds repeat exactly, on both engines
	@bin/sim determinism -scenario all $(SIM)

sim-coverage: bin/sim ## list the lines of the broker that no seed reaches
	@bin/sim coverage -scenario all -spread $(SIM)

sim-scenarios: bin/sim ## list the planted bugs and rare states that only one scenario has
	@bin/sim scenarios $(SIM)

hunt: bin/sim ## search for bugs, guided by what earlier runs have reached (BUDGET=30m of CPU; SEEDS=1-20000 sweeps those seeds blindly)
	@bin/sim hunt -scenario all -spread $(if $(BUDGET),-budget $(BUDGET)) $(SIM)

hunt-compare: bin/sim ## count how often a guided and a blind sweep reach the rarest states (BUDGET=30m of CPU for each, and half of that for a sample)
	@bin/sim compare $(if $(BUDGET),-budget $(BUDGET)) $(SIM)

regressions: bin/sim ## check that the stored run of each past bug fails without its fix and passes with it (PLANTS=a,b; SAMPLE=5 SEED=1; OPTIONS=nudge=1)
	@bin/sim regressions $(if $(PLANTS),-only $(PLANTS)) $(if $(SAMPLE),-sample $(SAMPLE)) $(SIM)

plants: bin/sim ## check that the simulator finds each planted bug (PLANTS=a,b; BUDGET=3m of CPU each; BLIND=1 searches all scenarios; SHRINK=1 also shrinks each failure; STORE=1 stores it as a regression)
	@bin/sim plants $(if $(PLANTS),-only $(PLANTS)) $(if $(filter-out 0,$(BLIND)),-blind) $(if $(filter-out 0,$(STORE)),-store) $(if $(BUDGET),-budget $(BUDGET)) $(SIM)

mutants: bin/sim ## count the mutants that the simulator and the tests catch (SAMPLE=100, SEED=1, BUDGET=60s, ONLY=id,id or @file, TESTS=none|own|broker|all)
	@bin/sim mutants $(if $(SAMPLE),-sample $(SAMPLE)) $(if $(BUDGET),-budget $(BUDGET)) $(if $(ONLY),-only "$(ONLY)") $(if $(TESTS),-tests $(TESTS)) $(SIM) $(ARGS)

explore: ## model-check replication in small clusters (GUARDS=1 disables each rule in turn; ONLY="name;name", LIMIT=5m)
	@go build -tags explore -o bin/sim-explore ./sim/host
	@nice -n 10 bin/sim-explore explore -progress $(if $(filter 1,$(GUARDS)),-guards) $(if $(ONLY),-only "$(ONLY)") $(if $(LIMIT),-limit $(LIMIT)) $(if $(JOBS),-jobs $(JOBS))

# This runs only the tests in files with the build tag, and TestRules, which depends on the tag.
explore-ci: ## the tests that disable replication rules and expect a violation
	tagged=$$(grep -l '^//go:build explore' $(EXPLORED:=/*_test.go) | xargs grep -ho '^func Test[[:alnum:]_]*' | cut -c6- | tr '\n' '|'); \
	go test -tags explore -timeout 30m -run "^($${tagged}TestRules)$$" $(EXPLORED)

##@ Measure

bench: ## benchmark Moldau against Apache Kafka (ARGS="..." passes flags)
	@mkdir -p out
	@cd bench && go run . $(ARGS)

bench-check: ## fail if the working tree is slower than BASE (default: HEAD^); about five minutes
	@mkdir -p out
	@cd bench && go run . -baseline '$(or $(BASE),HEAD^)' -rounds 5 -retries 1 $(ARGS)

bench-quick: ## compare the working tree with BASE on one node, without Kafka; a minute (LOADS=lz4,1k-16k,50-producers)
	@mkdir -p out
	@cd bench && go run . -only defaults,latency -baseline '$(or $(BASE),HEAD^)' -kafka=false -nodes 1 -drivers replay -warm 10s -retries 0 \
		-scale 0.5 -lag 3s -scenarios '$(or $(LOADS),$(QUICK_LOADS))' $(ARGS)

bench-docs: ## regenerate the manual's benchmark tables and chart (RESULTS="out/bench/TIME-*.csv" first adds a run)
	@cd bench && go run ./report $(abspath $(RESULTS))

gobench: bin/tools/benchstat ## run and summarize the Go benchmarks that match BENCH
	@mkdir -p out
	go test -run '^$$' -bench '$(BENCH)' -benchmem -count 6 ./... | tee out/bench.txt && bin/tools/benchstat out/bench.txt

footprint: ## measure startup, memory and CPU time (ONLY=Start|Partitions|Topics|Replicas|ClassicGroups|ConsumerGroups|Connections|Search|Capture|Sinks|Profiling|ProfileLabels, SIZES=1000,10000)
	@cd tests && go test ./footprint -run '^TestFigures($(or $(ONLY),.*))$$' -count=1 -v -timeout 0 -figures -sizes '$(SIZES)'

console-figures: ## measure the console on an otherwise idle host (ONLY=Paint|Size|Search, RECORDS=10000000)
	@cd tests && HEAVY_TESTS=1 go test ./console -run '^TestFigures($(or $(ONLY),.*))$$' -count=1 -v -timeout 0 -figures -records $(or $(RECORDS),10000000)

##@ Release

console-pictures: ## retake the README's screenshots of the console from the demo (one minute)
	@cd tests && HEAVY_TESTS=1 go test ./console -run '^TestReadmePictures$$' -count=1 -timeout 0 -pictures $(CURDIR)/docs/images

timeline-picture: ## retake the manual's screenshot of the simulator's timeline
	@cd tests && HEAVY_TESTS=1 go test ./timeline -count=1 -timeout 0 -picture $(CURDIR)/docs/images/timeline.png

cross: ## compile the binary for every platform, and the broker for wasip1, without go.work
	GOWORK=off GOOS=wasip1 GOARCH=wasm go build ./broker/... ./sim/guest
	@for target in $(TARGETS); do \
		echo "$$target"; \
		GOWORK=off GOOS=$${target%/*} GOARCH=$${target#*/} go build -o /dev/null ./cmd/moldau; \
	done

cross-ci: ## the same for wasip1 and darwin/arm64 only, which cover all platform-specific files
	GOWORK=off GOOS=wasip1 GOARCH=wasm go build ./broker/... ./sim/guest
	GOWORK=off GOOS=darwin GOARCH=arm64 go build -o /dev/null ./cmd/moldau

dist: ## build archives, .deb, .rpm, container images, SBOMs, wheels, npm packages and jars in dist/ (TARGETS="linux/amd64", VERSION=1.2.3)
	cd tools && GOWORK=off go build -o ../bin/tools/dist ./dist
	@bin/tools/dist -targets "$(TARGETS)" $(if $(VERSION),-version $(VERSION))

dist-try: ## run the README's quick start with each package in dist/ (needs root on Debian; installs nothing)
	@tools/dist/try dist

bin/tools/%: tools/go.mod tools/go.sum
	@mkdir -p bin/tools
	cd tools && GOWORK=off go build -o ../bin/tools/ tool
