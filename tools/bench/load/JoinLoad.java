// Lets another member join a consumer group of twelve, several times, while records are written to all partitions.
//
// Arguments: bootstrap servers, topic, group.protocol, and how many times. Prints one JSON line for each time, in ms: until the new member had its
// first record, the longest time in which another member received nothing, and the longest time in which no member read one of the partitions.
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLongArray;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class JoinLoad {
    private static final int MEMBERS = 12;
    private static final int BETWEEN_RECORDS_MS = 20;
    /** The group has settled after this number of checks in a row in which every member had a record within `CALM_MS`. */
    private static final int CALM_CHECKS = 25;
    private static final long CALM_MS = 500;
    private static final long SETTLED_WITHIN_MS = 90_000;

    private static String servers;
    private static String topic;
    private static String protocol;
    private static int partitions;
    /** When a record of each partition was last received, and the longest time between two of them. */
    private static AtomicLongArray readNs;
    private static AtomicLongArray unreadNs;

    private static final class Member extends Thread {
        final long startedNs = System.nanoTime();
        volatile long firstNs;
        volatile long lastNs;
        volatile long longestNs;
        volatile int assigned;
        volatile boolean isOver;

        @Override
        public void run() {
            Map<String, Object> settings = new HashMap<>(
                Map.of("bootstrap.servers", servers, "group.id", "group-" + protocol, "group.protocol", protocol, "auto.offset.reset", "latest")
            );
            var bytes = new ByteArrayDeserializer();
            try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
                consumer.subscribe(List.of(topic));
                while (!isOver) {
                    var records = consumer.poll(Duration.ofMillis(100));
                    assigned = consumer.assignment().size();
                    if (records.isEmpty()) continue;
                    long now = System.nanoTime();
                    if (firstNs == 0) firstNs = now;
                    else longestNs = Math.max(longestNs, now - lastNs);
                    lastNs = now;
                    for (var each : records.partitions()) {
                        int partition = each.partition();
                        long before = readNs.getAndSet(partition, now);
                        if (before != 0) unreadNs.accumulateAndGet(partition, now - before, Math::max);
                    }
                }
            }
        }

        void end() throws InterruptedException {
            isOver = true;
            join();
        }
    }

    public static void main(String[] args) throws Exception {
        servers = args[0];
        topic = args[1];
        protocol = args[2];
        var bytes = new ByteArraySerializer();
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), bytes, bytes);
        partitions = producer.partitionsFor(topic).size();
        readNs = new AtomicLongArray(partitions);
        unreadNs = new AtomicLongArray(partitions);
        Thread writer = new Thread(() -> write(producer));
        writer.setDaemon(true);
        writer.start();
        List<Member> members = new ArrayList<>();
        for (int count = 0; count < MEMBERS; count++) members.add(started());
        for (int left = Integer.parseInt(args[3]); left > 0; left--) {
            settle(members);
            for (Member member : members) member.longestNs = 0;
            for (int partition = 0; partition < partitions; partition++) unreadNs.set(partition, 0);
            Member joining = started();
            members.add(joining);
            settle(members);
            members.remove(joining);
            long paused = members.stream().mapToLong(member -> member.longestNs).max().getAsLong();
            long unread = 0;
            for (int partition = 0; partition < partitions; partition++) unread = Math.max(unread, unreadNs.get(partition));
            System.out.printf(
                "{\"firstRecordMs\":%.1f,\"pauseMs\":%.1f,\"unreadMs\":%.1f}%n",
                (joining.firstNs - joining.startedNs) / 1e6,
                paused / 1e6,
                unread / 1e6
            );
            joining.end();
        }
        for (Member member : members) member.isOver = true;
        for (Member member : members) member.join();
        System.exit(0);
    }

    private static Member started() {
        Member member = new Member();
        member.start();
        return member;
    }

    private static void write(KafkaProducer<byte[], byte[]> producer) {
        try {
            for (;; Thread.sleep(BETWEEN_RECORDS_MS)) {
                for (int partition = 0; partition < partitions; partition++) producer.send(new ProducerRecord<>(topic, partition, null, new byte[100]));
            }
        } catch (InterruptedException ended) {
            // The program ends.
        }
    }

    /** Waits until each partition has one member, each member has partitions, and all of them read. */
    private static void settle(List<Member> members) throws InterruptedException {
        long startNs = System.nanoTime();
        for (int calm = 0; calm < CALM_CHECKS; calm++) {
            Thread.sleep(BETWEEN_RECORDS_MS);
            long now = System.nanoTime();
            if (now - startNs > SETTLED_WITHIN_MS * 1_000_000) throw new IllegalStateException("the group does not settle");
            boolean isReading = members.stream().allMatch(member -> member.firstNs != 0 && now - member.lastNs < CALM_MS * 1_000_000);
            int assigned = members.stream().mapToInt(member -> member.assigned).sum();
            if (!isReading || assigned != partitions) calm = 0;
        }
    }
}
