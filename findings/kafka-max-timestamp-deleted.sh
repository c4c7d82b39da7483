#!/usr/bin/env bash
# Apache Kafka 4.3.1: `OffsetSpec.maxTimestamp()` returns a record that DeleteRecords has removed.
#
# Three records have the timestamps 10, 30 and 20 (plus a base), and the first two are deleted. ListOffsets still reports the second one, whose
# offset is below the log start offset. A consumer that seeks to it gets OFFSET_OUT_OF_RANGE, and its `auto.offset.reset` decides where it continues.
#
# Runs Apache Kafka 4.3.1 (see lib/kafka.sh).
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$(mktemp -d)
source "$here/lib/kafka.sh"
trap 'stop_kafka; rm -rf "$folder"' EXIT
cd "$folder"
start_kafka

cat >Newest.java <<'JAVA'
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Newest {
  public static void main(String[] args) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0]);
    var partition = new TopicPartition("orders", 0);
    long base = System.currentTimeMillis();
    long offset;
    try (Admin admin = Admin.create(config)) {
      admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1))).all().get();
      try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
        for (long time : new long[] {10, 30, 20}) producer.send(new ProducerRecord<>("orders", 0, base + time, "key", "value")).get();
      }
      admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(2))).all().get();
      var earliest = admin.listOffsets(Map.of(partition, OffsetSpec.earliest())).partitionResult(partition).get();
      var newest = admin.listOffsets(Map.of(partition, OffsetSpec.maxTimestamp())).partitionResult(partition).get();
      offset = newest.offset();
      System.out.println("earliest: offset " + earliest.offset());
      System.out.println("maxTimestamp: offset " + offset + ", timestamp " + (newest.timestamp() - base));
    }
    Map<String, Object> strict = Map.of("bootstrap.servers", args[0], "auto.offset.reset", "none");
    try (var consumer = new KafkaConsumer<>(strict, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seek(partition, offset);
      System.out.println("poll: " + consumer.poll(Duration.ofSeconds(60)).count() + " records");
    } catch (OffsetOutOfRangeException error) {
      System.out.println("poll: OffsetOutOfRangeException");
    }
  }
}
JAVA
seen=$(java -cp 'libs/*' Newest.java "$BOOTSTRAP" 2>client.log) || { tail client.log >&2; exit 1; }
expected="earliest: offset 2
maxTimestamp: offset 1, timestamp 30
poll: OffsetOutOfRangeException"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
