// The Java client for the leader kills. ../client-process.ts describes the arguments and the output.
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Client {
    public static void main(String[] args) throws Exception {
        String brokers = args[0];
        String topic = args[1];
        long everyMs = Long.parseLong(args[2]);
        AtomicBoolean over = new AtomicBoolean();
        Thread reader = new Thread(() -> read(brokers, topic, over));
        reader.start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            over.set(true);
            try {
                reader.join();
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
            }
        }));
        AtomicBoolean stopped = new AtomicBoolean();
        Thread input = new Thread(() -> {
            try {
                while (System.in.read() != -1) { }
            } catch (IOException closed) {
                // The same as the end of the input.
            }
            stopped.set(true);
        });
        input.setDaemon(true);
        input.start();

        int sent = 0;
        // Idempotent with acks=all by default.
        Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            while (!stopped.get()) {
                String number = String.valueOf(sent);
                producer.send(new ProducerRecord<>(topic, sent % 3, null, number), (written, error) ->
                    System.out.println(error == null ? "acked " + number : "failed " + number + " " + error));
                sent++;
                Thread.sleep(everyMs);
            }
        }
        System.out.println("sent " + sent);
    }

    private static void read(String brokers, String topic, AtomicBoolean over) {
        Map<String, Object> settings =
            Map.of("bootstrap.servers", brokers, "group.id", topic, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!over.get()) {
                for (var found : consumer.poll(Duration.ofMillis(200))) System.out.println("read " + found.value());
            }
        }
    }
}
