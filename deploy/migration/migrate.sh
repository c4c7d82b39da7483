#!/bin/sh
# Compiles and runs the tool of docs/guides/migrating-from-kafka.md. It uses the client in Kafka's distribution,
# so it can log in wherever MirrorMaker can. Without KAFKA_HOME, Maven provides the client.
set -eu

here=$(dirname "$0")
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
libs=${KAFKA_HOME:-$classes}/libs
if [ -z "${KAFKA_HOME:-}" ] && command -v mvn >/dev/null; then
  mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$libs" >&2 || exit 2
fi
if ! ls "$libs"/kafka-clients-*.jar >/dev/null 2>&1; then
  echo "error: no Kafka client was found: set KAFKA_HOME to the folder of Kafka's distribution, or unset it and install Maven" >&2
  exit 2
fi
javac -proc:none -cp "$libs/*" -d "$classes" "$here"/*.java || exit 2
# KAFKA_OPTS is a list of options, as for Kafka's scripts.
java ${KAFKA_OPTS:-} -cp "$classes:$libs/*${CLASSPATH:+:$CLASSPATH}" Migrate "$@"
