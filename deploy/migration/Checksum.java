// Counts and hashes the records of a partition: keys, values, headers, timestamps and their order, but not their offsets.
// In a compacted partition, only the latest value of each key counts, because two clusters compact at different times.

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;

final class Checksum {
  private record Latest(long hash, long offset) {}

  private final MessageDigest digest = MessageDigest.getInstance("SHA-256");
  private final boolean isCompacted;
  private final boolean withTimestamps;
  /** The latest record by the hash of its key. */
  private final Map<Long, Latest> latest = new HashMap<>();
  private long toSkip;
  private long count;
  private long chain;

  /** The first `toSkip` records are left out. */
  Checksum(boolean isCompacted, boolean withTimestamps, long toSkip) throws Exception {
    this.isCompacted = isCompacted;
    this.withTimestamps = withTimestamps;
    this.toSkip = toSkip;
  }

  void add(ConsumerRecord<byte[], byte[]> record) {
    if (toSkip-- > 0) return;
    update(record.key());
    long key = finish();
    if (!isCompacted) {
      count++;
      update(chain);
      chain = hash(key, record);
    } else if (record.value() == null) latest.remove(key);
    else latest.put(key, new Latest(hash(key, record), record.offset()));
  }

  long count() {
    return isCompacted ? latest.size() : count;
  }

  /** Counts the keys whose latest value a reader gets from this offset on. Returns 0 unless the partition is compacted. */
  long keysFrom(long offset) {
    return latest.values().stream().filter(each -> each.offset >= offset).count();
  }

  /** Two partitions have the same records if their summaries are equal. */
  String summary() {
    long value = isCompacted ? latest.values().stream().mapToLong(Latest::hash).sum() : chain;
    return "%d %s with checksum %016x".formatted(count(), isCompacted ? "keys" : "records", value);
  }

  private long hash(long key, ConsumerRecord<byte[], byte[]> record) {
    update(key);
    update(record.value());
    if (withTimestamps) update(record.timestamp());
    for (var header : record.headers()) {
      update(header.key().getBytes(UTF_8));
      update(header.value());
    }
    return finish();
  }

  private void update(byte[] bytes) {
    update(bytes == null ? -1 : bytes.length);
    if (bytes != null) digest.update(bytes);
  }

  private void update(long number) {
    digest.update(ByteBuffer.allocate(Long.BYTES).putLong(number).array());
  }

  private long finish() {
    return ByteBuffer.wrap(digest.digest()).getLong();
  }
}
