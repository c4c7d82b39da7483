// Schedules records in RocketMQ, and measures how late they are delivered while other records are written. See schedules/load.ts.
//
// Arguments: address of the name server, records, seconds, other records per second, bytes per record, ms before the first record is due, and
// ms to wait for late records. Prints one JSON line.
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

public class ScheduleLoad {
    private static final String TOPIC = "scheduled";
    private static final String OTHERS = "others";
    private static final int MAX_PENDING = 100;
    private static final int TICK_MS = 10;
    private static final int PROBE = -1;

    /** How often each record was delivered, and the delay of its first delivery. */
    private static int[] times;
    private static int[] lateMs;
    private static final AtomicInteger delivered = new AtomicInteger();
    private static final AtomicInteger repeated = new AtomicInteger();
    private static final AtomicInteger early = new AtomicInteger();
    private static volatile boolean isReady;

    /** RocketMQ's threads would keep the process running after an exception. */
    public static void main(String[] args) {
        try {
            measure(args);
            System.exit(0);
        } catch (Exception cause) {
            cause.printStackTrace();
            System.exit(1);
        }
    }

    private static void measure(String[] args) throws Exception {
        int records = Integer.parseInt(args[1]);
        int seconds = Integer.parseInt(args[2]);
        int rate = Integer.parseInt(args[3]);
        int bytes = Integer.parseInt(args[4]);
        long leadMs = Long.parseLong(args[5]);
        long maxLateMs = Long.parseLong(args[6]);
        times = new int[records];
        lateMs = new int[records];
        DefaultMQProducer producer = new DefaultMQProducer("load");
        producer.setNamesrvAddr(args[0]);
        producer.start();
        // The first record creates the topic. The consumer must have it before the measurement begins.
        producer.send(new Message(TOPIC, content(0, PROBE, bytes)), 10_000);
        DefaultMQPushConsumer consumer = consume(args[0]);
        while (!isReady) Thread.sleep(TICK_MS);

        long startMs = System.currentTimeMillis();
        long firstMs = startMs + leadMs;
        long endMs = firstMs + seconds * 1_000L;
        schedule(producer, records, bytes, firstMs, seconds * 1_000L);
        double scheduledSeconds = (System.currentTimeMillis() - startMs) / 1_000.0;
        if (System.currentTimeMillis() > firstMs) throw new IllegalStateException("scheduling took " + scheduledSeconds + " s");
        writeOthers(producer, rate, bytes, endMs);
        while (delivered.get() < records && System.currentTimeMillis() < endMs + maxLateMs) Thread.sleep(TICK_MS);

        int[] sorted = IntStream.range(0, records).filter(at -> times[at] > 0).map(at -> lateMs[at]).sorted().toArray();
        System.out.printf(
                Locale.ROOT,
                "{\"scheduledSeconds\":%.3f,\"delivered\":%d,\"repeated\":%d,\"early\":%d,\"p50Ms\":%d,\"p99Ms\":%d,\"maxMs\":%d}%n",
                scheduledSeconds, delivered.get(), repeated.get(), early.get(), at(sorted, 0.5), at(sorted, 0.99), at(sorted, 1));
        consumer.shutdown();
        producer.shutdown();
    }

    private static int at(int[] sorted, double share) {
        return sorted.length == 0 ? 0 : sorted[Math.min(sorted.length - 1, (int) (sorted.length * share))];
    }

    private static byte[] content(long dueMs, int record, int bytes) {
        return ByteBuffer.allocate(bytes).putLong(dueMs).putInt(record).array();
    }

    private static DefaultMQPushConsumer consume(String address) throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("readers");
        consumer.setNamesrvAddr(address);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(TOPIC, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            for (MessageExt message : messages) received(ByteBuffer.wrap(message.getBody()));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        return consumer;
    }

    private static void received(ByteBuffer content) {
        long dueMs = content.getLong();
        int record = content.getInt();
        if (record == PROBE) {
            isReady = true;
            return;
        }
        int late = (int) (System.currentTimeMillis() - dueMs);
        synchronized (times) {
            if (times[record]++ > 0) {
                repeated.incrementAndGet();
                return;
            }
            lateMs[record] = late;
        }
        if (late < 0) early.incrementAndGet();
        delivered.incrementAndGet();
    }

    private static void schedule(DefaultMQProducer producer, int records, int bytes, long firstMs, long rangeMs) throws Exception {
        Semaphore free = new Semaphore(MAX_PENDING);
        Queue<Integer> waiting = new ConcurrentLinkedQueue<>();
        for (int record = 0; record < records; record++) waiting.add(record);
        while (!waiting.isEmpty()) {
            int record = waiting.remove();
            long dueMs = firstMs + record * rangeMs / records;
            Message message = new Message(TOPIC, content(dueMs, record, bytes));
            message.setDeliverTimeMs(dueMs);
            free.acquire();
            producer.send(message, new SendCallback() {
                @Override
                public void onSuccess(SendResult result) {
                    free.release();
                }

                /** The broker refuses records that have waited for 200 ms. */
                @Override
                public void onException(Throwable cause) {
                    waiting.add(record);
                    free.release();
                }
            });
            if (!waiting.isEmpty()) continue;
            free.acquire(MAX_PENDING);
            free.release(MAX_PENDING);
        }
    }

    /** In batches, because RocketMQ's producer otherwise sends a request for each record. */
    private static void writeOthers(DefaultMQProducer producer, int rate, int bytes, long endMs) throws Exception {
        long startMs = System.currentTimeMillis();
        long count = 0;
        while (System.currentTimeMillis() < endMs) {
            long due = (System.currentTimeMillis() - startMs) * rate / 1_000;
            List<Message> batch = new ArrayList<>();
            for (; count < due && batch.size() < 1_000; count++) batch.add(new Message(OTHERS, new byte[bytes]));
            if (!batch.isEmpty()) producer.send(batch);
            Thread.sleep(TICK_MS);
        }
    }
}
