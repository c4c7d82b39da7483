// Compares the committed records of partitions, and how many of them each group has yet to read. Offsets are never
// compared, because a copy lacks transaction markers, aborted records and the gaps of compaction.

import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;

final class Records {
  private final Cluster source;
  private final Cluster target;
  private final Map<Cluster, Map<TopicPartition, Map<String, Long>>> groupOffsets;
  private final Instant since;
  private final Report report;

  Records(Cluster source, Cluster target, String groups, Instant since, Report report) throws Exception {
    this.source = source;
    this.target = target;
    this.groupOffsets = Map.of(source, source.groupOffsets(groups), target, target.groupOffsets(groups));
    this.since = since;
    this.report = report;
  }

  void compare(String topic, int partitionCount) throws Exception {
    var settings = source.settings(topic);
    var isCompacted = settings.get("cleanup.policy").value().contains("compact");
    // With LogAppendTime, a record that the mirror writes gets a new timestamp.
    var withTimestamps = Stream.of(settings, target.settings(topic))
        .allMatch(each -> each.get("message.timestamp.type").value().equals("CreateTime"));
    for (int index = 0; index < partitionCount; index++) compare(new TopicPartition(topic, index), isCompacted, withTimestamps);
  }

  private void compare(TopicPartition partition, boolean isCompacted, boolean withTimestamps) throws Exception {
    var original = new Checksum(isCompacted, withTimestamps, 0);
    var copy = new Checksum(isCompacted, withTimestamps, 0);
    var unread = scan(source, partition, original);
    var unreadCopies = scan(target, partition, copy);
    var compared = copy;
    // The target may still have old records that the source has deleted since they were copied.
    if (!isCompacted && copy.count() > original.count() && mayHaveDeleted(partition)) {
      compared = new Checksum(false, withTimestamps, copy.count() - original.count());
      target.read(partition, since, compared::add);
    }
    if (!original.summary().equals(compared.summary())) {
      report.problem("partition %s: %s in %s, %s in %s", partition, original.summary(), source, copy.summary(), target);
      return;
    }
    for (var group : unread.keySet()) {
      long lag = unread.get(group);
      Long newLag = unreadCopies.get(group);
      if (newLag == null) {
        // MirrorMaker can translate an offset only after it has copied a record.
        if (target.offset(partition, OffsetSpec.latest()) > 0) report.problem("group %s: no offset for %s in %s", group, partition, target);
      } else if (!continues(lag, newLag, isCompacted))
        report.problem("group %s: %d unread records of %s in %s, %d in %s", group, lag, partition, source, newLag, target);
      else {
        long keys = original.keysFrom(groupOffsets.get(source).get(partition).get(group));
        long newKeys = copy.keysFrom(groupOffsets.get(target).get(partition).get(group));
        if (newKeys < keys)
          report.problem("group %s: %d unread keys of %s in %s, %d in %s", group, keys, partition, source, newKeys, target);
      }
    }
  }

  /** Whether the source may have deleted records that would otherwise be compared. */
  private boolean mayHaveDeleted(TopicPartition partition) throws Exception {
    long start = source.offset(partition, OffsetSpec.earliest());
    return start > 0 && (since == null || source.offset(partition, OffsetSpec.forTimestamp(since.toEpochMilli())) <= start);
  }

  /** A group that had a lag may repeat records, because MirrorMaker translates older offsets only roughly. None may skip one. */
  private static boolean continues(long lag, long newLag, boolean isCompacted) {
    if (lag == 0) return newLag == 0;
    return newLag >= (isCompacted ? 1 : lag);
  }

  /** Adds the records to the checksum, and returns the number of unread ones for each group that has an offset. */
  private Map<String, Long> scan(Cluster cluster, TopicPartition partition, Checksum checksum) throws Exception {
    var offsets = groupOffsets.get(cluster).getOrDefault(partition, Map.of());
    var unread = new TreeMap<String, Long>();
    long end = cluster.offset(partition, OffsetSpec.latest());
    offsets.forEach((group, offset) -> {
      unread.put(group, 0L);
      if (offset > end) report.problem("group %s: offset %d is beyond the end of %s in %s", group, offset, partition, cluster);
    });
    var isComplete = cluster.read(partition, since, record -> {
      checksum.add(record);
      unread.replaceAll((group, count) -> record.offset() >= offsets.get(group) ? count + 1 : count);
    });
    if (!isComplete) report.problem("partition %s: a transaction is open in %s", partition, cluster);
    return unread;
  }
}
