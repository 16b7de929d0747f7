import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs share consumers that poll one record at a time, until it is killed.
 * Arguments: BOOTSTRAP TOPIC GROUP CONSUMERS WORK_MS. Each finished record prints its consumer, key and offset.
 */
public class Work {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[2],
            "max.poll.records", 1, "share.acquire.mode", "record_limit");
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            int id = i;
            new Thread(() -> consume(config, args[1], id, Long.parseLong(args[4]))).start();
        }
    }

    static void consume(Map<String, Object> config, String topic, int id, long workMs) {
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    Thread.sleep(workMs);
                    System.out.println(id + " " + record.key() + " " + record.offset());
                }
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
    }
}
