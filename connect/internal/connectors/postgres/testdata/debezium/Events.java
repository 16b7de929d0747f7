import io.debezium.engine.ChangeEvent;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.File;
import java.io.FileReader;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Executors;

/** Prints the topic, key and value of each Debezium event on one line. A schema is printed only when it changes. */
public class Events {
    public static void main(String[] args) throws Exception {
        Properties p = new Properties();
        p.setProperty("name", "events");
        p.setProperty("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
        p.setProperty("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
        p.setProperty("plugin.name", "pgoutput");
        p.setProperty("database.hostname", "127.0.0.1");
        p.setProperty("database.port", args[0]);
        p.setProperty("database.user", "postgres");
        p.setProperty("database.dbname", "postgres");
        p.setProperty("topic.prefix", "shop");
        p.setProperty("slot.name", "java");
        p.setProperty("publication.name", "java");
        if (new File(args[1]).exists()) {
            p.load(new FileReader(args[1]));
        }
        Map<String, String> schemas = new HashMap<>();
        DebeziumEngine<ChangeEvent<String, String>> engine = DebeziumEngine.create(Json.class).using(p).notifying(e -> {
            synchronized (System.out) {
                System.out.println(e.destination() + "\t" + shorter(schemas, "key of " + e.destination(), e.key()) + "\t" + shorter(schemas, e.destination(), e.value()));
                System.out.flush();
            }
        }).using((success, message, error) -> System.err.println(message + " " + error)).build();
        Executors.newSingleThreadExecutor().execute(engine);
        Thread.sleep(Long.MAX_VALUE);
    }

    private static String shorter(Map<String, String> schemas, String of, String json) {
        int at = json == null ? -1 : json.indexOf(",\"payload\":");
        if (at < 0 || !json.substring(0, at).equals(schemas.put(of, json.substring(0, at)))) {
            return json;
        }
        return "{" + json.substring(at + 1);
    }
}
