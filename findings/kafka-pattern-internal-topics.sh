#!/usr/bin/env bash
# Apache Kafka 4.3.1: a consumer whose pattern the broker evaluates gets `__consumer_offsets`, despite `exclude.internal.topics=true`.
#
# The Java consumer has two ways to subscribe to a pattern. It evaluates a `java.util.regex.Pattern` itself, and leaves internal topics out unless
# `exclude.internal.topics` is false. It sends a `SubscriptionPattern` to the coordinator (KIP-848), which does not know that setting. So an
# application that moves `.*` to the new form is also assigned the 50 partitions of `__consumer_offsets`.
#
# Runs Apache Kafka 4.3.1 (see lib/kafka.sh).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$(mktemp -d)
source "$here/lib/kafka.sh"
trap 'stop_kafka; rm -rf "$folder"' EXIT
cd "$folder"
start_kafka

cat >Patterns.java <<'JAVA'
import java.time.Duration;
import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

public class Patterns {
  public static void main(String[] args) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
      admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1))).all().get();
    }
    for (String kind : List.of("Pattern", "SubscriptionPattern")) {
      Map<String, Object> config =
          Map.of("bootstrap.servers", args[0], "group.id", kind, "group.protocol", "consumer", "exclude.internal.topics", true);
      try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        if (kind.equals("Pattern")) consumer.subscribe(Pattern.compile(".*"));
        else consumer.subscribe(new SubscriptionPattern(".*"));
        for (int polls = 0; polls < 600 && consumer.assignment().isEmpty(); polls++) consumer.poll(Duration.ofMillis(100));
        var partitions = new TreeMap<String, Integer>();
        for (var each : consumer.assignment()) partitions.merge(each.topic(), 1, Integer::sum);
        System.out.println(kind + ": " + partitions);
      }
    }
  }
}
JAVA
seen=$(java -cp 'libs/*' Patterns.java "$BOOTSTRAP" 2>client.log) || { tail client.log >&2; exit 1; }
expected="Pattern: {orders=1}
SubscriptionPattern: {__consumer_offsets=50, orders=1}"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
