# All targets work in a fresh clone with Node >= 20.19 and npm. `node_modules` is installed when it is first needed.
.PHONY: pack publish verify check-format check-build check-lint check-types run-tests test test-fast build generate demo bench bench-client bench-groups bench-priorities bench-requests bench-schedules bench-scaling bench-single bench-transactions sim sim-regressions chaos chaos-check chaos-failover chaos-kafka chaos-streams chaos-transactions chaos-queue chaos-waiting soak hostile fuzz mutants test-clients test-compose test-differential test-upgrade test-watch demo-postgresql rolling-restart coverage clean format
BIN := node_modules/.bin
# The native compiler. The package `typescript` is only for tools that need the compiler's JavaScript API.
TSC := node node_modules/typescript-native/bin/tsc

node_modules/.package-lock.json: package-lock.json .npmrc
	npm ci
	@touch $@

build: node_modules/.package-lock.json
	$(TSC) -b --stopBuildOnErrors
	@chmod +x packages/cli/dist/main.js

generate: node_modules/.package-lock.json
	node tools/build/sync-layers.js
	node tools/build/sync-requests.js
	node packages/grpc/generate.js
	$(TSC) -b --stopBuildOnErrors packages/config
	node packages/config/generate-config-docs.js
	node --import=tsx packages/kafka/test/differential/generate-docs.ts

verify: node_modules/.package-lock.json
	@$(MAKE) --no-print-directory -j2 check-format check-build check-lint check-types

check-format:
	$(BIN)/oxfmt --check .

check-build:
	node tools/build/sync-layers.js --check
	node tools/build/sync-requests.js --check
	$(BIN)/buf lint proto
	node packages/grpc/generate.js --check
	$(TSC) -b --stopBuildOnErrors
	node packages/config/generate-config-docs.js --check
	node --import=tsx packages/kafka/test/differential/generate-docs.ts --check

check-lint: check-build
	$(BIN)/oxlint -c tools/build/oxlint.config.js --ignore-pattern '**/generated/**'

check-types: check-build
	$(TSC) -p tools/build/tsconfig.test.json

# The slow checks run in parallel with the tests.
test: node_modules/.package-lock.json
	@$(MAKE) --no-print-directory -j2 check-format check-build check-lint run-tests check-types

# The tests are listed here instead of in Mocha's configuration, because Mocha would add them to every `npx mocha FILE`.
TESTS = '{packages,tools}/*/test/**/*.test.ts' 'test/integration/**/*.test.ts'

run-tests: check-build
	node tools/build/run-tests.js $(TESTS)

# The quick tests on simulated time, for use while you work.
test-fast: build
	node tools/build/run-tests.js --fast

# Sends a file through a cluster, kills a leader halfway, and checks that every line arrived exactly once and in order.
demo: build
	node examples/demo/demo.js

# Stores orders in PostgreSQL and publishes their events, both or neither, while each of the processes is killed. Prints `skipped` if
# PostgreSQL is not installed.
demo-postgresql: build
	node examples/postgresql/demo.js

# Measures streams next to a warmed-up Kafka, and job queues next to BullMQ. Prints "skipped" for what needs a missing program: Go for streams,
# Java and Maven for Kafka, redis-server for BullMQ. ONLY=streams or ONLY=queues selects a part. ARGS are the options of the first part that
# runs. BEFORE: see bench-client.
bench: build
ifneq ($(ONLY),queues)
	node tools/bench/dist/streams/main.js $(if $(BEFORE),--before $(BEFORE)) $(ARGS)
endif
ifneq ($(ONLY),streams)
	node tools/bench/dist/queues/main.js $(if $(ONLY),$(ARGS))
endif

# How long requests take until the reply, with workers of a consumer group and of a share group. Options: ARGS="--kinds queue --rates 1000"
bench-requests: build
	node tools/bench/dist/requests/main.js $(ARGS)

# How long an urgent record takes to overtake the backlog of a share group. Options: ARGS="--backlogs 1000000,10000000"
bench-priorities: build
	node tools/bench/dist/priorities/main.js $(ARGS)

# How late scheduled records are delivered. ROCKETMQ: a folder for RocketMQ's jars, which Maven downloads, to compare with its timer.
bench-schedules: build
	node tools/bench/dist/schedules/main.js $(if $(ROCKETMQ),--rocketmq $(ROCKETMQ)) $(ARGS)

# How the cost of a broker grows with partitions, consumers, log size and connections. Options: ARGS="--only log --plot scaling.svg"
bench-scaling: build
	node tools/bench/dist/scaling/main.js $(ARGS)

# The latency of one record at a time, with three replicas and with one. BEFORE: see bench-client.
bench-single: build
	node tools/bench/dist/single/main.js $(if $(BEFORE),--before $(BEFORE)) $(ARGS)

# Throughput and latency with Tidemark's own client, over gRPC. BEFORE: a checkout in which `make build` was run, to compare with.
bench-client: build
	node tools/bench/dist/client/main.js $(if $(BEFORE),--before $(BEFORE)) $(ARGS)

# Compares joins of consumer groups and the workers of share groups with Kafka's, three brokers each. Needs Java and Maven.
bench-groups: build
	node tools/bench/dist/groups/main.js $(ARGS)

# Compares transactions with those of Kafka, three brokers each, in ROUNDS alternating rounds. Needs Java and Maven.
bench-transactions: build
	node tools/bench/dist/transactions/main.js --rounds $(or $(ROUNDS),5) $(ARGS)

# Simulates clusters with all kinds of faults. SEEDS: number of runs. FROM: first seed. EVENTS: minimum number of events per run. JOBS: number
# of processes, by default one per core.
sim: build
	node tools/simulation/dist/cluster/main.js --seeds $(or $(SEEDS),100) --from $(or $(FROM),1) $(if $(EVENTS),--events $(EVENTS)) $(if $(JOBS),--jobs $(JOBS)) $(ARGS)

# Replays the simulated runs that once failed, each with its clients.
sim-regressions: build
	node tools/simulation/dist/cluster/main.js --replay tools/simulation/test/regressions $(if $(JOBS),--jobs $(JOBS))

# Injects faults into three real servers for MINUTES, and reports lost, duplicated and reordered records. SEED selects the faults. With
# ACKS=1, lost records are counted instead of reported as errors. PROFILE: default or fast. FAULTS: names separated by commas. RATE: records
# per second. The test runs in its own mount namespace if possible, so that it can fill a disk.
OWN_MOUNTS = $(shell unshare -rm true 2>/dev/null && echo unshare -rm)
chaos: build
	$(OWN_MOUNTS) node --import=tsx --conditions=@tidemark/source tools/chaos/main.ts --minutes $(or $(MINUTES),3) --seed $(or $(SEED),1) $(if $(ACKS),--acks $(ACKS)) $(if $(PROFILE),--profile $(PROFILE)) $(if $(RATE),--rate $(RATE)) $(if $(FAULTS),--faults $(FAULTS)) $(if $(OWN_MOUNTS),--private-mounts) $(ARGS)

# Checks the HISTORY file of a failed run again.
chaos-check: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/check-main.ts $(HISTORY) $(if $(ACKS),--acks $(ACKS))

# Measures the time from `kill -9` of a leader to the next acknowledged write, TRIALS times. PROFILE: default or fast. With FREEZE=1,
# leaders get SIGSTOP instead.
chaos-failover: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/failover-main.ts --trials $(or $(TRIALS),50) --profile $(or $(PROFILE),default) $(if $(SEED),--seed $(SEED)) $(if $(FREEZE),--freeze) $(ARGS)

# Kills leaders while Kafka clients write and read, KILLS times. CLIENTS: java, franz-go, librdkafka, kafkajs. Needs Java with Maven, Go and
# Python for these clients.
chaos-kafka: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/kafka/main.ts --kills $(or $(KILLS),6) $(if $(CLIENTS),--clients $(CLIENTS)) $(ARGS)

# Copies records across three topics in transactions for MINUTES, while brokers, coordinators and workers are killed, frozen and cut off.
chaos-transactions: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/copy/main.ts --minutes $(or $(MINUTES),5) --seed $(or $(SEED),1) $(ARGS)

# Lets 100 workers process JOBS jobs of a share group, while KILLS of them are killed or frozen.
chaos-queue: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/queue/main.ts --jobs $(or $(JOBS),10000) --kills $(or $(KILLS),0) $(ARGS)

# Lets JOBS jobs of a share group wait for their next attempt, then kills a leader. Prints memory and failover time.
chaos-waiting: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/queue/waiting.ts --jobs $(or $(JOBS),10000000)

# Kills brokers while a Kafka Streams application counts words exactly once, KILLS times. Needs Java with Maven.
chaos-streams: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/kafka/streams-main.ts --kills $(or $(KILLS),6) $(ARGS)

# Runs a healthy cluster under full load for MINUTES. Fails if a leader or the active controller changes. PROFILE: default or fast.
soak: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/soak-main.ts --minutes $(or $(MINUTES),60) $(if $(PROFILE),--profile $(PROFILE))

# Attacks a real broker, and measures its memory and the latency of a healthy client. SECONDS: duration of each attack. ARGS: attack names.
hostile: build
	node --import=tsx --conditions=@tidemark/source tools/chaos/hostile/main.ts $(or $(SECONDS),20) $(ARGS)

# Decodes damaged requests of Kafka clients for MINUTES.
fuzz: build
	node --import=tsx --conditions=@tidemark/source packages/kafka/test/fuzz.ts $(or $(MINUTES),1) $(SEED)

# Plants bugs in production code and checks that the simulation finds them.
mutants: build
	node tools/simulation/dist/mutants/main.js $(ARGS)

# Runs the examples in Python, Go and Java. Prints "skipped" for languages that are not installed.
test-clients: build
	node --import=tsx --conditions=@tidemark/source test/clients/main.ts

# Sends the same requests to Apache Kafka and Tidemark, and compares the responses. RECORD=1 renews the recording that `make test` replays.
# Prints "skipped" without Java and Maven.
test-differential: build
	node --import=tsx --conditions=@tidemark/source packages/kafka/test/differential/main.ts $(if $(RECORD),--record)

# Starts the compose files and tests them with failures. Prints "skipped" without a Docker engine.
test-compose: build
	node test/deploy/compose/main.js

# Tests the dashboard and the alerts with Prometheus and three real servers. Prints "skipped" without Prometheus.
test-watch: build
	node test/deploy/monitoring/main.js

# Restarts three servers one after another under load, and reports client errors and pauses. RATE: records per second. ROUNDS: restarts of
# each node.
rolling-restart: build
	node test/deploy/rolling-restart/main.js

# Upgrades a loaded cluster from the commit FROM to this checkout, rolls it back, upgrades it again and raises metadata.version. FROM may
# also be the path of a built checkout. Default: the first supported version.
test-upgrade: build
	node test/upgrade/main.js $(or $(FROM),d11aecd6)

# Writes the npm packages to dist/*.tgz. See docs/internals/releasing.md.
pack: build
	rm -rf dist
	node tools/build/pack.js

# Publishes the packages that are not in the registry yet. ARGS: options of `npm publish`, such as --dry-run.
publish: pack
	node tools/build/publish.js $(ARGS)

coverage: build
	$(BIN)/c8 --exclude '**/generated/**' --exclude '**/test/**' --reporter text-summary --reporter html $(BIN)/mocha $(TESTS)

format: node_modules/.package-lock.json
	$(BIN)/oxfmt .

clean:
	rm -rf packages/*/dist tools/*/dist dist coverage node_modules
