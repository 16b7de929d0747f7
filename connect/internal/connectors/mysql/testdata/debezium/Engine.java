import io.debezium.engine.ChangeEvent;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.FileReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Executors;

/**
 * Runs Debezium with the properties in a file. With one argument, it prints the topic, key and value of each event on one line, and a schema
 * only when it changes. With a number as the second argument, it discards that many events and prints the rate.
 */
public class Engine {
    private static final Map<String, String> schemas = new HashMap<>();
    private static long count, startMs;

    public static void main(String[] args) throws Exception {
        Properties p = new Properties();
        p.setProperty("name", "events");
        p.setProperty("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
        p.setProperty("schema.history.internal", "io.debezium.relational.history.MemorySchemaHistory");
        p.load(new FileReader(args[0]));
        long want = args.length > 1 ? Long.parseLong(args[1]) : 0;
        DebeziumEngine<ChangeEvent<String, String>> engine = DebeziumEngine.create(Json.class).using(p).notifying(e -> {
            if (want > 0) {
                measure(want);
            } else {
                System.out.println(e.destination() + "\t" + shorter("key of " + e.destination(), e.key()) + "\t" + shorter(e.destination(), e.value()));
            }
        }).using((success, message, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }).build();
        Executors.newSingleThreadExecutor().execute(engine);
        Thread.sleep(Long.MAX_VALUE);
    }

    /** Prints the rate after each group of want events. The first rate excludes the start of the engine. */
    private static void measure(long want) {
        if (++count == 1) {
            startMs = cpuMs();
        } else if (count % want == 0) {
            System.out.println("Debezium: " + want * 1000 / (cpuMs() - startMs) + " rows per CPU second");
            startMs = cpuMs();
        }
    }

    private static long cpuMs() {
        return ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO).toMillis();
    }

    private static String shorter(String of, String json) {
        int at = json == null ? -1 : json.indexOf(",\"payload\":");
        if (at < 0 || !json.substring(0, at).equals(schemas.put(of, json.substring(0, at)))) {
            return json;
        }
        return "{" + json.substring(at + 1);
    }
}
