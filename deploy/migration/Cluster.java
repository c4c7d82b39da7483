// One side of a migration, reached through Kafka's protocol with the login that MirrorMaker has for it.

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.utils.Utils;

final class Cluster implements AutoCloseable {
  private static final String MIRROR_TOPICS = "mm2-.*\\.internal|.*\\.checkpoints\\.internal|(kafka\\.|tidemark\\.)*heartbeats";
  private static final Duration MAX_STALL = Duration.ofMinutes(1);

  final String alias;
  final Map<String, Object> clientSettings = new HashMap<>();
  final Admin admin;
  private final KafkaConsumer<byte[], byte[]> consumer;

  /** The argument has the form ALIAS=HOST:PORT. */
  Cluster(String argument) throws Exception {
    var parts = argument.split("=", 2);
    if (parts.length < 2) throw new IllegalArgumentException(argument + " needs the name of its cluster, as in kafka=" + argument);
    alias = parts[0];
    var file = System.getenv("MIRROR_CONFIG");
    // AbstractConfig resolves references to secrets, such as ${env:NAME}.
    if (file != null)
      clientSettings.putAll(new AbstractConfig(new ConfigDef(), Utils.loadProps(file), false).originalsWithPrefix(alias + "."));
    clientSettings.put("bootstrap.servers", parts[1]);
    admin = Admin.create(clientSettings);
    var reading = new HashMap<>(clientSettings);
    reading.remove("group.id");
    reading.putAll(Map.of("isolation.level", "read_committed", "auto.offset.reset", "none", "fetch.max.wait.ms", "10"));
    consumer = new KafkaConsumer<>(reading, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  Set<Node> brokers() throws Exception {
    return Set.copyOf(admin.describeCluster().nodes().get());
  }

  /** Leaves out the topics of the brokers and of MirrorMaker, but not those that MirrorMaker refuses to copy. */
  Map<String, Integer> partitionCounts(String pattern) throws Exception {
    var names = admin.listTopics().names().get().stream().filter(name -> name.matches(pattern) && !name.matches(MIRROR_TOPICS));
    var counts = new TreeMap<String, Integer>();
    admin.describeTopics(names.toList()).allTopicNames().get().forEach((name, topic) -> counts.put(name, topic.partitions().size()));
    return counts;
  }

  Config settings(String topic) throws Exception {
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    return admin.describeConfigs(List.of(resource)).all().get().get(resource);
  }

  /** Returns the committed offsets by partition and group. */
  Map<TopicPartition, Map<String, Long>> groupOffsets(String pattern) throws Exception {
    var offsets = new HashMap<TopicPartition, Map<String, Long>>();
    for (var group : admin.listGroups(ListGroupsOptions.forConsumerGroups()).all().get()) {
      if (!group.groupId().matches(pattern)) continue;
      admin.listConsumerGroupOffsets(group.groupId()).partitionsToOffsetAndMetadata().get().forEach((partition, committed) -> {
        if (committed != null) offsets.computeIfAbsent(partition, key -> new TreeMap<>()).put(group.groupId(), committed.offset());
      });
    }
    return offsets;
  }

  long offset(TopicPartition partition, OffsetSpec which) throws Exception {
    return admin.listOffsets(Map.of(partition, which)).partitionResult(partition).get().offset();
  }

  /**
   * Visits the committed records up to the current end, or only those from a time on if that is not null. Returns false if
   * an open transaction hides the end.
   */
  boolean read(TopicPartition partition, Instant since, Consumer<ConsumerRecord<byte[], byte[]>> visit) throws Exception {
    consumer.assign(List.of(partition));
    long highWatermark = offset(partition, OffsetSpec.latest());
    long end = consumer.endOffsets(List.of(partition)).get(partition);
    long start = offset(partition, since == null ? OffsetSpec.earliest() : OffsetSpec.forTimestamp(since.toEpochMilli()));
    long position = start < 0 ? end : start;
    consumer.seek(partition, position);
    for (long movedNs = System.nanoTime(); position < end; position = consumer.position(partition)) {
      for (var record : consumer.poll(Duration.ofMillis(100)))
        if (record.offset() < end && (since == null || record.timestamp() >= since.toEpochMilli())) visit.accept(record);
      if (consumer.position(partition) > position) movedNs = System.nanoTime();
      else if (System.nanoTime() - movedNs > MAX_STALL.toNanos())
        throw new IllegalStateException("%s does not return offset %d of %s".formatted(alias, position, partition));
    }
    return end >= highWatermark;
  }

  @Override
  public void close() {
    consumer.close();
    admin.close();
  }

  @Override
  public String toString() {
    return alias;
  }
}
