import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.tools.ProducerPerformance;

/**
 * Producers runs Kafka's ProducerPerformance tool repeatedly in one JVM, so that the client stays compiled.
 * Each input line holds concurrent clients, separated by vertical tabs. A client's fields are separated by tabs:
 * "producer" and the tool's arguments, or "consumer", a topic, its number of records and properties.
 * The program prints "ready" at its start and after each line. It exits if the tool fails.
 */
public class Producers {
    public static void main(String[] unused) {
        PrintStream results = System.out;
        System.setOut(System.err);
        ExecutorService threads = Executors.newCachedThreadPool();
        try (BufferedReader in = new BufferedReader(new InputStreamReader(System.in))) {
            results.println("ready");
            for (String line; (line = in.readLine()) != null; results.println("ready")) {
                List<Future<?>> running = new ArrayList<>();
                for (String client : line.split("\u000B")) {
                    String[] fields = client.split("\t");
                    running.add(threads.submit(() -> {
                        if (fields[0].equals("producer")) {
                            ProducerPerformance.main(Arrays.copyOfRange(fields, 1, fields.length));
                        } else {
                            consume(fields[1], Long.parseLong(fields[2]), Arrays.copyOfRange(fields, 3, fields.length));
                        }
                        return null;
                    }));
                }
                for (Future<?> producer : running) {
                    producer.get();
                }
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    /** Reads a topic from its beginning, as the only member of a group. */
    static void consume(String topic, long records, String[] properties) {
        Map<String, Object> config = new HashMap<>(Map.of("auto.offset.reset", "earliest"));
        for (String property : properties) {
            String[] pair = property.split("=", 2);
            config.put(pair[0], pair[1]);
        }
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            for (long seen = 0; seen < records; ) {
                int polled = consumer.poll(Duration.ofMinutes(1)).count();
                if (polled == 0) {
                    throw new IllegalStateException("no records for a minute, after " + seen + " of " + records);
                }
                seen += polled;
            }
        }
    }
}
