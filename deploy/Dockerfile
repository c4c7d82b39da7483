# The image of a Tidemark node. Build it from the root of the repository: docker build -f deploy/Dockerfile -t tidemark .
#
# Use --build-arg BASE=... for another Debian image with Node >= 20.19 and a user with uid 1000. All data is in a single volume. The root
# file system can be read-only: --read-only --tmpfs /tmp
ARG BASE=node:24-bookworm-slim

# Copy only the package manifests first, so that source changes do not invalidate the `npm ci` layer.
FROM ${BASE} AS manifests
WORKDIR /app
COPY . .
RUN find packages tools -type f ! -name package.json -delete && find packages tools -type d -empty -delete && rm -rf deploy tsconfig.json

FROM ${BASE} AS build
WORKDIR /app
COPY --from=manifests /app ./
RUN --mount=type=cache,target=/root/.npm npm ci
COPY . .
# The image runs the bundle of the npm package. Loading the workspace's thousands of modules would add seconds to every restart.
RUN node tools/build/bundle-console.js && node tools/build/pack.js /app/dist tidemark

FROM ${BASE} AS dependencies
WORKDIR /app
COPY --from=manifests /app ./
RUN --mount=type=cache,target=/root/.npm npm ci --omit=dev --workspace packages/cli \
 && rm -rf node_modules/@tidemark node_modules/.bin \
 && find node_modules -type f \( -name '*.d.ts' -o -name '*.d.mts' -o -name '*.d.cts' \) -delete

FROM ${BASE}
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends libjemalloc2 \
 && rm -rf /var/lib/apt/lists/*
ARG VERSION=0.2.0
ARG REVISION=unknown
ARG CREATED=1970-01-01T00:00:00Z
LABEL org.opencontainers.image.title="Tidemark" \
      org.opencontainers.image.description="A partitioned, replicated log cluster with Kafka's model and a gRPC API" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.created="${CREATED}"

WORKDIR /app
COPY --from=dependencies /app/node_modules node_modules
COPY --from=build /app/dist/packages/tidemark ./
COPY deploy/healthcheck.sh ./
RUN bash -n healthcheck.sh \
 && ln -s /app/dist/main.js /usr/local/bin/tidemark \
 && install -d -o 1000 -g 1000 -m 750 /var/lib/tidemark /var/lib/kafka/data

USER 1000:1000
WORKDIR /var/lib/tidemark
VOLUME /var/lib/tidemark
# The environment variable of a setting is TIDEMARK_ and its name in capitals with "_" instead of ".". See docs/reference/configuration.md.
# The variables of the apache/kafka image work, too. KAFKA_LOG_DIR has the lowest precedence of all ways to set the directory, so it never
# hides one that a variable or log.dirs in a mounted file names.
ENV NODE_ENV=production \
    KAFKA_LOG_DIR=/var/lib/tidemark
# jemalloc returns freed memory to the system, while glibc keeps that of the highest peak. See docs/operations/memory.md.
# With one arena, any thread's allocations return the pages of all threads. jemalloc's background thread is off, because it sleeps by the
# time of day, and so stops for as long as the clock was set back.
ENV LD_PRELOAD=libjemalloc.so.2 \
    MALLOC_CONF=narenas:1,dirty_decay_ms:1000
# The command chooses the same size, but cannot do so if NODE_OPTIONS preloads a module, as for tracing.
ENV UV_THREADPOOL_SIZE=16
# `tidemark cluster init` writes this name into the compose files. The variable lacks the prefix TIDEMARK_, because it is not a setting.
ARG IMAGE=tidemark:local
ENV IMAGE_OF_TIDEMARK=${IMAGE}
# 9290: clients, 9291: other nodes, 9292: metrics and health. If `listeners` has CONSOLE and KAFKA, 9293: the console, 9092: Kafka clients
EXPOSE 9290 9291 9292 9293 9092
STOPSIGNAL SIGTERM
# Healthy means that the next node may be stopped: this one serves, has its vote, and its replicas are in sync. After the loss of a disk that
# takes as long as copying the data, so the start period is long. It ends with the first success. `docker inspect` shows the response.
HEALTHCHECK --interval=5s --timeout=3s --start-period=6h --retries=3 CMD ["bash", "/app/healthcheck.sh"]
# The exec form makes the node process 1, so that it receives SIGTERM, hands over its leaderships, flushes and exits with 0.
ENTRYPOINT ["tidemark"]
CMD ["server"]
