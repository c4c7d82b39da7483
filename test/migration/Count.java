// A Kafka Streams application with state on disk, a repartition topic and transactions. It counts the words in the
// topic `words`, and prints each new count. Arguments: the brokers, state.dir, and the number of words after which it stops.

import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

class Count {
  public static void main(String[] args) throws Exception {
    var left = new CountDownLatch(Integer.parseInt(args[2]));
    var builder = new StreamsBuilder();
    builder.<String, String>stream("words").groupBy((key, word) -> word).count().toStream().foreach((word, count) -> {
      System.out.println(word + "=" + count);
      left.countDown();
    });
    var settings = new StreamsConfig(Map.of(
        "application.id", "count",
        "bootstrap.servers", args[0],
        "state.dir", args[1],
        "processing.guarantee", "exactly_once_v2",
        "transaction.timeout.ms", 120_000,
        "statestore.cache.max.bytes", 0,
        "default.key.serde", Serdes.StringSerde.class,
        "default.value.serde", Serdes.StringSerde.class));
    try (var streams = new KafkaStreams(builder.build(), settings)) {
      streams.start();
      left.await();
    }
  }
}
