# The targets work in a fresh clone with Node >= 20.19 and npm. Those for clients/ and `docs` also need Python 3.11 and Go 1.26.
# `node_modules` is installed when it is first needed.
.DEFAULT_GOAL := help
.PHONY: help build format generate generate-clients client-tools check-clients docs-tools docs verify test test-extended test-all test-fast test-kubernetes suite sim mutants chaos bench demo fixtures release-check pack release-files publish clean
# The steps of `verify` and `test`, which run in parallel.
.PHONY: check-build check-format check-generated check-lint check-types check-unused run-tests
BIN := node_modules/.bin
# The native compiler. The package `typescript` is only for tools that need the compiler's JavaScript API.
# GOGC lets the compiler, a Go program, collect garbage less often.
TSC := GOGC=400 node node_modules/typescript-native/bin/tsc
# Packages are already compiled in parallel. More checkers for each package would only repeat work.
# The command is `main.js` in every version. It is a link, because Node would load a file with that name as an ES module.
BUILD := $(TSC) -b --stopBuildOnErrors --checkers 1 && chmod +x packages/cli/dist/main.cjs && ln -sf main.cjs packages/cli/dist/main.js
TSX := node --import=tsx --conditions=@tidemark/source
# Only the command line sets these. Some systems have NAME in the environment.
NAME :=
ARGS :=
# make would ignore a misspelled variable.
KNOWN := NAME ARGS SEEDS FROM EVENTS JOBS MINUTES SEED
UNKNOWN := $(filter-out $(KNOWN),$(foreach each,$(.VARIABLES),$(if $(findstring command,$(origin $(each))),$(each))))
$(if $(UNKNOWN),$(error Unknown variable $(UNKNOWN). Use one of $(KNOWN). Other options go in ARGS, see `make help`))

help:
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "  make %-16s %s\n", $$1, $$2 }' Makefile
	@echo
	@echo "NAME=help lists the names. ARGS='...' passes options; ARGS=--help lists those of a suite, chaos test or benchmark."

node_modules/.package-lock.json: package-lock.json .npmrc
	npm ci
	@touch $@

build: node_modules/.package-lock.json ## Compile all packages
	$(BUILD)
	node tools/build/bundle-console.js

format: node_modules/.package-lock.json ## Format all files, and wrap comments at the width of the code
	$(BIN)/oxfmt .
	$(BIN)/oxlint -c tools/build/oxlint.comments.js --ignore-pattern '**/generated/**' --fix

generate: node_modules/.package-lock.json ## Regenerate files from the protos, the package table, the settings and the routes
	node tools/build/sync-layers.js
	node tools/build/sync-requests.js
	node tools/build/sync-chart.js
	node tools/build/sync-exports.js
	node tools/build/sync-grpc-reference.js
	node packages/transport/grpc/generate.js
	$(TSC) -b --stopBuildOnErrors packages/foundation/config
	node packages/foundation/config/generate-config-docs.js
	node --import=tsx packages/server/kafka/test/differential/generate-docs.ts
	$(TSX) packages/server/http/test/openapi/generate.ts

generate-clients: node_modules/.package-lock.json ## Regenerate the stubs of the libraries for Python and Go
	clients/python/generate.sh
	clients/go/generate.sh

client-tools: ## Download what the extended tests of those libraries need
	test/clients/install-tools.sh

check-clients: build ## Check their types and stubs, and run their own tests with the oldest and newest gRPC
	clients/python/check.sh
	clients/go/check.sh

docs-tools: ## Download the generators of the documentation site
	tools/site/install-tools.sh

docs: build docs-tools ## Write the documentation site to dist/site: ARGS='--base /tidemark/'
	node tools/site/build.js $(ARGS)

verify: node_modules/.package-lock.json ## Check formatting, generated files, types, lint and unused code
	@$(MAKE) --no-print-directory -j2 check-build check-format check-generated check-lint check-types check-unused

check-format:
	$(BIN)/oxfmt --check .

check-generated:
	node tools/build/sync-layers.js --check
	node tools/build/sync-requests.js --check
	node tools/build/sync-chart.js --check
	node tools/build/sync-exports.js --check
	node tools/build/sync-grpc-reference.js --check
	$(BIN)/buf lint proto
	node packages/transport/grpc/generate.js --check

check-build:
	$(BUILD)
	node tools/build/bundle-console.js
	node packages/foundation/config/generate-config-docs.js --check
	node --import=tsx packages/server/kafka/test/differential/generate-docs.ts --check
	$(TSX) packages/server/http/test/openapi/generate.ts --check

check-lint: check-build
	$(BIN)/oxlint -c tools/build/oxlint.config.js --ignore-pattern '**/generated/**'

check-unused: check-build
	$(BIN)/knip -c tools/build/knip.config.js --no-config-hints

check-types: check-build
	$(TSC) -p tools/build/tsconfig.test.json

# Lint and the types of the tests are left to `verify`: they would add a quarter to the time.
test: node_modules/.package-lock.json ## Build, and run the tests that need only Node
	@$(MAKE) --no-print-directory -j2 check-build check-format check-generated run-tests

run-tests: check-build
	node tools/build/run-tests.js

test-extended: build ## Run only the tests that `test-all` adds
	node tools/build/run-tests.js --extended

test-all: test ## Also run verify, exhaustive tests and those that need a browser, S3, Helm or other clients
	@$(MAKE) --no-print-directory -j2 --assume-old=check-build check-lint check-types check-unused
	@$(MAKE) --no-print-directory test-extended

test-fast: build ## Run only the tests of `test` that use simulated time
	node tools/build/run-tests.js --fast

suite: build ## Run a test that needs other programs or takes minutes: NAME=compose
	$(TSX) test/suites.js $(NAME) $(ARGS)

test-kubernetes: build ## Test the Helm chart under load on the cluster in KUBECONFIG
	$(TSX) test/suites.js kubernetes $(ARGS)

SIM_seeds = --seeds $(or $(SEEDS),100) --from $(or $(FROM),1) $(if $(EVENTS),--events $(EVENTS))
SIM_backups = $(SIM_seeds) --profile backups
SIM_regressions = --replay tools/simulation/test/regressions
sim: build ## Simulate clusters with faults: SEEDS=100 FROM=1, NAME=backups or NAME=regressions
	node tools/simulation/dist/cluster/main.js $(or $(SIM_$(or $(NAME),seeds)),$(error NAME must be seeds, backups or regressions)) $(if $(JOBS),--jobs $(JOBS)) $(ARGS)

mutants: build ## Plant bugs and check that the simulation finds them
	node tools/simulation/dist/mutants/main.js $(ARGS)

# `faults` gets its own mount namespace if possible, so that it can fill a disk.
OWN_MOUNTS = $(if $(filter-out faults,$(NAME)),,$(shell unshare -rm true 2>/dev/null && echo unshare -rm))
# `power` needs root. In its own mount namespace, its loop devices are released even if it is killed.
ROOT_MOUNTS = $(if $(filter power,$(NAME)),$(shell unshare -m true 2>/dev/null && echo unshare -m))
chaos: build ## Inject faults into real servers: MINUTES=3 SEED=1, or NAME=failover
	$(OWN_MOUNTS)$(ROOT_MOUNTS) $(TSX) tools/chaos/main.ts $(or $(NAME),faults) $(if $(OWN_MOUNTS),--private-mounts) $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED)) $(ARGS)

bench: build ## Compare streams with Kafka and queues with BullMQ and NATS, or run one benchmark: NAME=queues
	node tools/bench/dist/main.js $(or $(NAME),streams) $(ARGS)
	$(if $(NAME)$(ARGS),,node tools/bench/dist/main.js queues)

DEMO_failover = examples/demo/demo.js
DEMO_durability = examples/durability/demo.js
DEMO_console = examples/console/demo.js
demo: build ## Send a file through a cluster and kill a leader halfway, or NAME=durability or console
	node $(or $(DEMO_$(or $(NAME),failover)),$(error NAME must be failover, durability or console))

fixtures: build ## Write the data, bucket and API of this unreleased version, which later versions must read
	$(TSX) test/compatibility/write-fixtures.ts

release-check: build ## Run all release checks on a commit, or continue them, and write their table
	$(TSX) tools/release/check/main.ts $(or $(NAME),run) $(ARGS)

pack: build ## Write the npm packages to dist/*.tgz
	rm -rf dist
	node tools/build/pack.js

release-files: pack ## Also write the chart, compose files, protos and libraries to dist/release: ARGS='--registry HOST/OWNER'
	$(TSX) tools/release/publish/main.ts $(or $(NAME),write) $(ARGS)

publish: pack ## Publish the packages that are not in the registry yet: ARGS=--dry-run
	node tools/build/publish.js $(ARGS)

clean: ## Remove build output and node_modules
	rm -rf packages/*/dist packages/*/*/dist tools/*/dist dist coverage node_modules tools/site/node_modules
