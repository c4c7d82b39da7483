// Lets 100 share consumers work on the jobs of a topic.
//
// Arguments: bootstrap servers, topic, group, number of jobs, and max.poll.records. A job takes 10 to 500 ms. One in a hundred always fails, and one
// in twenty fails the first time. Prints one JSON line: the duration, the share of the workers' time that was used, and the jobs with another number
// of attempts than expected.
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

public class QueueLoad {
    private static final int WORKERS = 100;
    private static final int ATTEMPTS = 5;
    private static final long JOIN_MS = 20_000;
    private static final long STALLED_MS = 60_000;

    private record Job(int ms, int attempts) {}

    private static final List<Job> jobs = new ArrayList<>();
    private static final AtomicLong firstNs = new AtomicLong();
    private static final AtomicLong lastNs = new AtomicLong();
    private static final AtomicInteger left = new AtomicInteger();
    private static AtomicInteger[] attempts;
    private static volatile boolean isOver;

    public static void main(String[] args) throws Exception {
        for (int number = 0; number < Integer.parseInt(args[3]); number++) {
            int kind = number % 100;
            jobs.add(new Job(10 + (number * 197) % 491, kind == 0 ? ATTEMPTS : kind <= 5 ? 2 : 1));
        }
        attempts = jobs.stream().map(job -> new AtomicInteger()).toArray(AtomicInteger[]::new);
        left.set(jobs.stream().mapToInt(Job::attempts).sum());
        List<Thread> workers = new ArrayList<>();
        for (int count = 0; count < WORKERS; count++) workers.add(new Thread(() -> work(args[0], args[1], args[2], args[4])));
        workers.forEach(Thread::start);
        Thread.sleep(JOIN_MS);
        try (var producer = new KafkaProducer<Integer, Integer>(Map.of("bootstrap.servers", args[0]), new IntegerSerializer(), new IntegerSerializer())) {
            int partitions = producer.partitionsFor(args[1]).size();
            for (int number = 0; number < jobs.size(); number++) producer.send(new ProducerRecord<>(args[1], number % partitions, null, number));
        }
        lastNs.set(System.nanoTime());
        while (left.get() > 0 && System.nanoTime() - lastNs.get() < STALLED_MS * 1_000_000) Thread.sleep(100);
        isOver = true;
        for (Thread worker : workers) worker.join();
        double seconds = (lastNs.get() - firstNs.get()) / 1e9;
        double usefulSeconds = jobs.stream().mapToDouble(job -> job.ms * job.attempts / 1e3).sum();
        long wrong = 0;
        for (int number = 0; number < jobs.size(); number++) if (attempts[number].get() != jobs.get(number).attempts) wrong++;
        System.out.printf("{\"seconds\":%.2f,\"used\":%.4f,\"wrong\":%d}%n", seconds, usefulSeconds / WORKERS / seconds, wrong);
        System.exit(0);
    }

    private static void work(String servers, String topic, String group, String maxPollRecords) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "group.id", group));
        settings.put("share.acknowledgement.mode", "explicit");
        // Otherwise one worker gets a whole batch of jobs, and the others wait.
        settings.put("share.acquire.mode", "record_limit");
        settings.put("max.poll.records", maxPollRecords);
        try (var consumer = new KafkaShareConsumer<>(settings, new IntegerDeserializer(), new IntegerDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!isOver) {
                for (var found : consumer.poll(Duration.ofSeconds(1))) {
                    firstNs.compareAndSet(0, System.nanoTime());
                    int number = found.value();
                    Job job = jobs.get(number);
                    Thread.sleep(job.ms);
                    boolean isDone = attempts[number].incrementAndGet() == job.attempts && job.attempts < ATTEMPTS;
                    consumer.acknowledge(found, isDone ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                    lastNs.set(System.nanoTime());
                    left.decrementAndGet();
                }
            }
        } catch (InterruptedException ended) {
            // The program ends.
        }
    }
}
