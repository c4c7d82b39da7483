import com.google.protobuf.ByteString;
import io.grpc.Channel;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import tidemark.v1.*;

/** Prints records as a member of a group, until Ctrl-C. Usage: java Consume GROUP TOPIC */
public class Consume {
  /** The broker has not confirmed the acknowledgements of these records yet. */
  private final Set<ByteString> processed = new HashSet<>();
  private ByteString token = ByteString.EMPTY;
  private int streamNumber;
  private volatile boolean isStopping;

  void run(Connection connection, String group, String topic) throws Exception {
    connection.retry(() -> attempt(connection.channel(), group, topic), () -> isStopping);
  }

  private Void attempt(Channel channel, String group, String topic) throws InterruptedException {
    var join = ConsumeJoin.newBuilder().setGroup(group).addTopics(topic).setLiveness(Stream.LIVENESS)
        .setMaxMessageBytes(Integer.MAX_VALUE) // With the default of 4 MiB, larger records lose their content.
        .setMaxUnacknowledged(100) // A rebalance waits up to 30 s for these records.
        .setResumeToken(token).setStreamNumber(++streamNumber).addAllProcessedDeliveryIds(processed);
    try (var stream = new Stream<>(channel, RecordServiceGrpc.getConsumeRecordsMethod(),
        ConsumeRecordsRequest.newBuilder().setJoin(join).build(),
        ConsumeRecordsRequest.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()).build())) {
      while (!isStopping) {
        var response = stream.receive();
        switch (response.getKindCase()) {
          case JOINED -> token = response.getJoined().getResumeToken();
          case RECORDS -> {
            for (var record : response.getRecords().getRecordsList()) {
              if (isStopping) break;
              process(record);
              processed.add(record.getDeliveryId());
              var ids = DeliveryIds.newBuilder().addDeliveryIds(record.getDeliveryId());
              stream.send(ConsumeRecordsRequest.newBuilder().setAcknowledge(ids).build());
            }
          }
          case ACKNOWLEDGED -> response.getAcknowledged().getDeliveryIdsList().forEach(processed::remove);
          case LOST -> {
            response.getLost().getDeliveryIdsList().forEach(processed::remove);
            System.err.println(response.getLost().getError());
          }
          case GAP, TOPIC_DELETED, WARNING -> System.err.println(response);
          default -> {}
        }
      }
      stream.finish(); // This leaves the group, so that other members take over at once.
      return null;
    }
  }

  private void process(ReceivedRecord record) {
    System.out.println(record.getKey().toStringUtf8() + " " + record.getValue().toStringUtf8());
  }

  public static void main(String[] args) throws Exception {
    var consumer = new Consume();
    var ended = new CompletableFuture<Void>();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      consumer.isStopping = true;
      ended.join();
    }));
    try (var connection = Connection.open()) {
      consumer.run(connection, args[0], args[1]);
    } finally {
      ended.complete(null);
    }
  }
}
