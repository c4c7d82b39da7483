// Prints the SHA-256 of the values of each partition. Arguments: SERVERS TOPIC.
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;

public class TopicHash {
  public static void main(String[] args) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0], "auto.offset.reset", "none");
    try (var consumer = new KafkaConsumer<>(config, new ByteBufferDeserializer(), new ByteBufferDeserializer())) {
      var partitions = new ArrayList<TopicPartition>();
      var hashes = new ArrayList<MessageDigest>();
      for (int at = 0, count = consumer.partitionsFor(args[1]).size(); at < count; at++) {
        partitions.add(new TopicPartition(args[1], at));
        hashes.add(MessageDigest.getInstance("SHA-256"));
      }
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) hashes.get(record.partition()).update(record.value());
      }
      for (var hash : hashes) System.out.println(HexFormat.of().formatHex(hash.digest()));
    }
  }
}
