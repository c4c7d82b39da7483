import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.Deadline;
import io.grpc.Status;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import tidemark.v1.*;

/** Stores one record. Usage: java Send TOPIC KEY VALUE */
public class Send {
  static RecordReceipt send(Connection connection, String topic, NewRecord.Builder record) throws Exception {
    record.setId(UUID.randomUUID().toString()); // All attempts have the same ID, so the record is stored once.
    var request = ProduceRecordsRequest.newBuilder().setTopic(topic).addRecords(record).build();
    var service = RecordServiceGrpc.newBlockingStub(connection.channel());
    var deadline = Deadline.after(30, SECONDS); // The retries must end while the broker remembers the ID.
    var attempts = new AtomicInteger();
    return connection.retry(() -> {
      // A short deadline detects a dead host. Later ones are longer, in case the network is only slow.
      var seconds = Math.min(3 * attempts.incrementAndGet(), 10);
      var receipt = service.withDeadlineAfter(seconds, SECONDS).produceRecords(request).getReceipts(0);
      if (!receipt.hasError()) return receipt;
      var status = receipt.getError().getRetriable() ? Status.UNAVAILABLE : Status.FAILED_PRECONDITION;
      throw status.withDescription(receipt.getError().getMessage()).asRuntimeException();
    }, deadline::isExpired);
  }

  public static void main(String[] args) throws Exception {
    try (var connection = Connection.open()) {
      var record = NewRecord.newBuilder().setKey(copyFromUtf8(args[1])).setValue(copyFromUtf8(args[2]));
      var receipt = send(connection, args[0], record);
      // The offset of a duplicate is usually unknown (-1).
      var detail = receipt.getDuplicate() ? "by an earlier attempt" : "at offset " + receipt.getOffset();
      System.out.printf("stored in partition %d %s%n", receipt.getPartition(), detail);
    }
  }
}
