#!/bin/sh
# Compiles and runs the tool of docs/guides/migrating-from-kafka.md. It uses the client in Kafka's distribution,
# so it can log in wherever MirrorMaker can.
set -eu

libs=${KAFKA_HOME:-.}/libs
if ! ls "$libs"/kafka-clients-*.jar >/dev/null 2>&1; then
  echo "error: $libs has no Kafka client: set KAFKA_HOME to the folder of Kafka's distribution" >&2
  exit 2
fi
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -proc:none -cp "$libs/*" -d "$classes" "$(dirname "$0")"/*.java || exit 2
# KAFKA_OPTS is a list of options, as for Kafka's scripts.
java ${KAFKA_OPTS:-} -cp "$classes:$libs/*${CLASSPATH:+:$CLASSPATH}" Migrate "$@"
