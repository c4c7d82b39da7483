// Stores the positions at which the mirror back begins. MirrorMaker itself stores a position only after it has copied a
// record, so it would either copy everything again, or, with auto.offset.reset=latest, skip records at each start.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

final class WayBack {
  /** Kafka Connect looks up a position by the bytes of its key, so the order of the fields matters. */
  private static final String KEY_START = "[\"MirrorSourceConnector\",";
  private static final String KEY = KEY_START + "{\"cluster\":\"%s\",\"partition\":%s,\"topic\":\"%s\"}]";

  /** The applications have left `source`, and have not started on `target` yet. */
  static void prepare(Cluster source, Cluster target) throws Exception {
    var positionsTopic = "mm2-offsets." + target.alias + ".internal";
    requireStoppedMirror(source, target);
    requireNoPositions(source, positionsTopic);

    // To send heartbeats, the mirror back also runs a worker for the first direction. That worker could resume the
    // stored tasks of the first mirror until it has replaced their configuration.
    var tasksTopic = "mm2-configs." + source.alias + ".internal";
    if (target.admin.listTopics().names().get().contains(tasksTopic)) target.admin.deleteTopics(List.of(tasksTopic)).all().get();

    var originals = source.partitionCounts(".*");
    var positions = new ArrayList<ProducerRecord<String, String>>();
    for (var topic : target.partitionCounts(".*").entrySet()) {
      // A partition that only the target has gets no position, and is copied from its start.
      for (int index = 0; index < Math.min(topic.getValue(), originals.getOrDefault(topic.getKey(), 0)); index++) {
        long last = target.offset(new TopicPartition(topic.getKey(), index), OffsetSpec.latest()) - 1;
        positions.add(new ProducerRecord<>(positionsTopic, KEY.formatted(target.alias, index, topic.getKey()), "{\"offset\":" + last + "}"));
      }
    }
    // A transaction stores all positions or none, so the command can be repeated after a failure.
    var settings = new HashMap<>(source.clientSettings);
    settings.put("transactional.id", positionsTopic);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      positions.forEach(producer::send);
      producer.commitTransaction();
    }
  }

  private static void requireStoppedMirror(Cluster source, Cluster target) throws Exception {
    for (var group : target.admin.listGroups().all().get())
      if (group.groupId().equals(source.alias + "-mm2") && group.groupState().orElse(null) != GroupState.EMPTY)
        throw new IllegalStateException("a mirror is still running: stop it first");
  }

  /** Moving existing positions forward would skip what the applications have written since. */
  private static void requireNoPositions(Cluster source, String topic) throws Exception {
    if (!source.admin.listTopics().names().get().contains(topic))
      throw new IllegalStateException(source + " has no topic " + topic + ": run the first mirror, with its heartbeats enabled");
    for (var partition : source.admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions())
      source.read(new TopicPartition(topic, partition.partition()), null, record -> {
        if (new String(record.key(), UTF_8).startsWith(KEY_START))
          throw new IllegalStateException("the mirror back already has positions in " + topic + " of " + source);
      });
  }
}
