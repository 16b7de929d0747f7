import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Runs the commands on standard input, and prints one line that starts with "=" for each. */
public class Consumers {
    private static final Map<String, KafkaConsumer<String, String>> consumers = new HashMap<>();

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                out.println("=" + run(line));
            } catch (KafkaException e) {
                out.println("=failed");
            }
        }
    }

    private static String run(String line) throws Exception {
        String[] words = line.split(" ");
        var consumer = consumers.get(words[1]);
        var result = new StringBuilder();
        switch (words[0]) {
            case "subscribe" -> { // name, brokers, group, max.poll.interval.ms
                Map<String, Object> config = Map.of("bootstrap.servers", words[2], "group.id", words[3], "max.poll.interval.ms", words[4],
                    "enable.auto.commit", "false", "auto.offset.reset", "earliest", "heartbeat.interval.ms", "300");
                consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
                consumer.subscribe(List.of("orders"));
                consumers.put(words[1], consumer);
            }
            case "poll" -> consumer.poll(Duration.ofMillis(200)).forEach(r -> result.append(r.value()));
            case "commit" -> consumer.commitSync();
            case "close" -> consumer.close();
            case "json" -> {
                var mapper = new ObjectMapper();
                byte[] bytes = mapper.writeValueAsBytes(mapper.readTree(line.substring("json ".length())));
                result.append(new String(bytes, StandardCharsets.UTF_8));
            }
            default -> throw new IllegalArgumentException(line);
        }
        return result.toString();
    }
}
