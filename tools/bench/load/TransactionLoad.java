// Writes to one topic with transactions of several sizes, and with as many records without a transaction, and reads them with read_committed.
//
// Arguments: bootstrap servers, topic, bytes per record, seconds per measurement, and sizes such as 1,10,1000. Prints one JSON line per
// measurement. Times are in ms and start when the commit begins, or without transactions, when the producer is flushed.
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class TransactionLoad {
    /** Does not count, so that the compilers of client and brokers are warm. */
    private static final double WARM_UP_SHARE = 0.3;
    private static final long VISIBLE_WITHIN_MS = 30_000;

    /** A transaction, or the same number of records without one. */
    private static final class Unit {
        int missing;
        long beganNs;
        long endingNs;
        long endedNs;
        volatile long visibleNs;

        Unit(int records) {
            missing = records;
            beganNs = System.nanoTime();
        }
    }

    private static final Map<Long, Unit> waiting = new ConcurrentHashMap<>();
    private static volatile boolean isOver;

    public static void main(String[] args) throws Exception {
        String servers = args[0];
        String topic = args[1];
        int recordBytes = Integer.parseInt(args[2]);
        double seconds = Double.parseDouble(args[3]);
        Thread reader = new Thread(() -> read(servers, topic));
        reader.start();
        Map<String, Object> plain = new HashMap<>(Map.of("bootstrap.servers", servers));
        Map<String, Object> transactional = new HashMap<>(plain);
        transactional.put("transactional.id", topic);
        var bytes = new ByteArraySerializer();
        try (var one = new KafkaProducer<>(transactional, bytes, bytes); var other = new KafkaProducer<>(plain, bytes, bytes)) {
            one.initTransactions();
            for (String size : args[4].split(",")) {
                measure(one, true, topic, Integer.parseInt(size), recordBytes, seconds);
                measure(other, false, topic, Integer.parseInt(size), recordBytes, seconds);
            }
        }
        isOver = true;
        reader.join();
    }

    private static void measure(
        KafkaProducer<byte[], byte[]> producer, boolean isTransactional, String topic, int records, int recordBytes, double seconds
    ) throws Exception {
        int partitions = producer.partitionsFor(topic).size();
        List<Unit> units = new ArrayList<>();
        long startNs = System.nanoTime();
        long countedNs = startNs + (long) (seconds * WARM_UP_SHARE * 1e9);
        long endNs = startNs + (long) (seconds * 1e9);
        while (System.nanoTime() < endNs) {
            Unit unit = new Unit(records);
            long id = unit.beganNs;
            waiting.put(id, unit);
            if (isTransactional) producer.beginTransaction();
            for (int at = 0; at < records; at++) {
                byte[] value = new byte[recordBytes];
                ByteBuffer.wrap(value).putLong(id);
                producer.send(new ProducerRecord<>(topic, (int) ((units.size() + at) % partitions), null, value));
            }
            unit.endingNs = System.nanoTime();
            if (isTransactional) producer.commitTransaction();
            else producer.flush();
            unit.endedNs = System.nanoTime();
            units.add(unit);
        }
        for (long waitedMs = 0; !waiting.isEmpty(); waitedMs += 10) {
            if (waitedMs > VISIBLE_WITHIN_MS) throw new IllegalStateException(waiting.size() + " units are not visible");
            Thread.sleep(10);
        }
        List<Unit> counted = units.stream().filter(unit -> unit.beganNs >= countedNs).toList();
        if (counted.isEmpty()) throw new IllegalStateException("nothing was written after the warm-up: measure for longer");
        double measuredSeconds = (counted.get(counted.size() - 1).endedNs - counted.get(0).beganNs) / 1e9;
        double[] ended = counted.stream().mapToDouble(unit -> (unit.endedNs - unit.endingNs) / 1e6).sorted().toArray();
        double[] visible = counted.stream().mapToDouble(unit -> (unit.visibleNs - unit.endingNs) / 1e6).sorted().toArray();
        System.out.printf(
            "{\"transactional\":%b,\"records\":%d,\"perSecond\":%.2f,\"endP50Ms\":%.3f,\"endP99Ms\":%.3f,\"visibleP50Ms\":%.3f,\"visibleP99Ms\":%.3f}%n",
            isTransactional, records, counted.size() / measuredSeconds, at(ended, 0.5), at(ended, 0.99), at(visible, 0.5), at(visible, 0.99)
        );
    }

    private static double at(double[] sorted, double share) {
        return sorted[(int) Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)];
    }

    private static void read(String servers, String topic) {
        Map<String, Object> settings =
            Map.of("bootstrap.servers", servers, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(each -> new TopicPartition(topic, each.partition())).toList());
            while (!isOver) {
                for (var found : consumer.poll(Duration.ofMillis(100))) {
                    long id = ByteBuffer.wrap(found.value()).getLong();
                    Unit unit = waiting.get(id);
                    if (--unit.missing > 0) continue;
                    unit.visibleNs = System.nanoTime();
                    waiting.remove(id);
                }
            }
        }
    }
}
