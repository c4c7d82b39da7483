import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.grpc.Channel;
import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import tidemark.v1.*;

/** Stores each line "KEY VALUE" of the input once and in order. Usage: java Produce TOPIC */
public class Produce {
  private static final int MAX_PENDING_WRITES = 8, WRITE_RECORDS = 500, WRITE_BYTES = 256 * 1024;

  /** The records to store. An empty element ends the input. */
  final BlockingQueue<Optional<NewRecord>> records = new ArrayBlockingQueue<>(1000);
  /** These writes have no result yet. */
  private final Deque<ProduceRecordStreamRequest> pending = new ArrayDeque<>();
  private ByteString token = ByteString.EMPTY;
  private boolean ended;

  void run(Connection connection, String topic) throws Exception {
    connection.retry(() -> attempt(connection.channel(), topic), () -> false);
  }

  private Void attempt(Channel channel, String topic) throws InterruptedException, IOException {
    var start = ProducerStart.newBuilder().addTopics(topic).setLiveness(Stream.LIVENESS)
        .setResumeToken(token).setResendCount(pending.size());
    try (var stream = new Stream<>(channel, RecordServiceGrpc.getProduceRecordStreamMethod(),
        ProduceRecordStreamRequest.newBuilder().setStart(start).build(),
        ProduceRecordStreamRequest.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()).build())) {
      var response = stream.receive();
      while (!response.hasStarted()) response = stream.receive();
      token = response.getStarted().getResumeToken();
      pending.forEach(stream::send);
      while (!pending.isEmpty() || !ended) {
        if (pending.isEmpty() || (pending.size() < MAX_PENDING_WRITES && !records.isEmpty())) {
          var write = takeBatch().setTopic(topic);
          if (write.getRecordsCount() == 0) continue;
          pending.add(ProduceRecordStreamRequest.newBuilder().setWrite(write).build());
          stream.send(pending.getLast());
        } else if ((response = stream.receive()).hasResult()) {
          token = response.getResult().getResumeToken();
          pending.remove();
          for (var receipt : response.getResult().getReceiptsList()) {
            if (receipt.hasError()) throw new IOException("a record was refused: " + receipt.getError());
          }
        }
      }
      stream.finish();
      return null;
    }
  }

  /** Waits for one record and adds those that are ready. */
  private TopicRecords.Builder takeBatch() throws InterruptedException {
    var batch = TopicRecords.newBuilder();
    var bytes = 0;
    do {
      var record = records.take();
      ended = record.isEmpty();
      if (ended) break;
      batch.addRecords(record.get());
      bytes += record.get().getSerializedSize();
    } while (!records.isEmpty() && batch.getRecordsCount() < WRITE_RECORDS && bytes < WRITE_BYTES);
    return batch;
  }

  public static void main(String[] args) throws Exception {
    var producer = new Produce();
    var reading = ForkJoinPool.commonPool().submit(() -> {
      try (var lines = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
        for (String line; (line = lines.readLine()) != null; ) {
          var parts = line.split(" ", 2);
          producer.records.put(Optional.of(NewRecord.newBuilder().setKey(ByteString.copyFromUtf8(parts[0]))
              .setValue(ByteString.copyFromUtf8(parts.length > 1 ? parts[1] : "")).build()));
        }
        return null;
      } finally {
        producer.records.put(Optional.empty());
      }
    });
    try (var connection = Connection.open()) {
      producer.run(connection, args[0]);
    }
    reading.get();
  }
}
