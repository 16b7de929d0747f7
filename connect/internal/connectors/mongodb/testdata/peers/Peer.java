import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import java.io.FileReader;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;
import org.apache.kafka.connect.source.SourceTaskContext;
import org.apache.kafka.connect.storage.OffsetStorageReader;
import org.bson.BsonArray;
import org.bson.BsonDocument;

/**
 * Runs Debezium's and MongoDB's source connectors against a replica set. It replaces the database shop.
 *
 * <p>"URI record NAME..." runs the connector in each NAME.properties on before.jsonl and changes.jsonl, and writes NAME.txt. "URI measure ROWS
 * COMMAND..." compares the CPU time of Debezium with that of a command, for a snapshot and for as many inserts.
 */
public class Peer {
    private static final JsonConverter json = new JsonConverter();
    private static String uri;
    private static MongoClient client;
    private static MongoDatabase shop;

    public static void main(String[] args) throws Exception {
        json.configure(Map.of("schemas.enable", "true", "converter.type", "value", "replace.null.with.default", "false"));
        uri = args[0];
        client = MongoClients.create(uri);
        shop = client.getDatabase("shop");
        shop.drop();
        List<String> rest = List.of(args).subList(2, args.length);
        try {
            if (args[1].equals("record")) {
                record(rest);
            } else {
                measure(Integer.parseInt(rest.get(0)), rest.subList(1, rest.size()));
            }
        } catch (Throwable e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        Runtime.getRuntime().halt(0);
    }

    private static void record(List<String> names) throws Exception {
        script("before.jsonl");
        List<Run> runs = new ArrayList<>();
        for (String name : names) {
            runs.add(new Run(name));
        }
        for (Run run : runs) {
            run.await("last order");
            run.await("last customer");
        }
        script("changes.jsonl");
        for (Run run : runs) {
            run.await("the end");
            Files.write(Path.of(run.name + ".txt"), run.lines);
        }
    }

    /** Runs the command on each line of a file. An array of commands is a transaction. */
    private static void script(String file) throws Exception {
        for (String line : Files.readAllLines(Path.of(file))) {
            if (!line.startsWith("[")) {
                BsonDocument reply = shop.runCommand(BsonDocument.parse(line), BsonDocument.class);
                if (reply.containsKey("writeErrors")) {
                    throw new IllegalStateException(reply.toJson());
                }
                continue;
            }
            try (var session = client.startSession()) {
                session.startTransaction();
                BsonArray.parse(line).forEach(command -> shop.runCommand(session, command.asDocument()));
                session.commitTransaction();
            }
        }
    }

    private static void measure(int rows, List<String> command) throws Exception {
        insert(0, rows);
        new ProcessBuilder(command).inheritIO().start().waitFor();
        Run run = new Run("default");
        run.count("snapshot", rows);
        run.task.stop();
        run = new Run("default", run.offset);
        insert(rows, rows);
        run.count("stream", rows);
        new ProcessBuilder(command).inheritIO().start().waitFor();
    }

    /** Generates documents in the server, so that the time of this process is that of the connector. */
    private static void insert(int from, int rows) {
        shop.runCommand(BsonDocument.parse(String.format("{aggregate: 1, cursor: {}, pipeline: [{$documents: [{}]}, {$project: {n: {$range: [%d, %d]}}}, {$unwind: '$n'},"
            + "{$project: {_id: '$n', customer: {$concat: ['customer ', {$toString: {$mod: ['$n', 1000]}}]}, at: '$$NOW', price: {$divide: ['$n', 100]}, tags: ['a', 'b'], note: '%s'}},"
            + "{$merge: {into: 'orders', whenMatched: 'fail'}}]}", from, from + rows, "x".repeat(60))));
    }

    private static long cpuMs() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toMillis();
    }

    /** Run is a running source task. */
    private static class Run {
        final String name;
        final SourceTask task;
        final List<String> lines = new ArrayList<>();
        final Map<String, String> schemas = new HashMap<>();
        Map<String, ?> offset;

        Run(String name) throws Exception {
            this(name, null);
        }

        Run(String name, Map<String, ?> stored) throws Exception {
            this.name = name;
            Properties file = new Properties();
            file.load(new FileReader(name + ".properties"));
            Map<String, String> config = new HashMap<>(Map.of("name", name));
            file.forEach((k, v) -> config.put((String) k, ((String) v).replace("URI", uri)));
            SourceConnector connector = (SourceConnector) Class.forName(config.get("connector.class")).getConstructor().newInstance();
            connector.start(config);
            task = (SourceTask) connector.taskClass().getConstructor().newInstance();
            Object reader = Proxy.newProxyInstance(Peer.class.getClassLoader(), new Class<?>[] {OffsetStorageReader.class}, (p, m, a) -> {
                Map<Object, Object> all = new HashMap<>();
                if (m.getName().equals("offset")) {
                    return stored;
                }
                ((Iterable<?>) a[0]).forEach(partition -> all.put(partition, stored));
                return all;
            });
            task.initialize((SourceTaskContext) Proxy.newProxyInstance(Peer.class.getClassLoader(), new Class<?>[] {SourceTaskContext.class},
                (p, m, a) -> m.getName().equals("configs") ? config : m.getName().equals("offsetStorageReader") ? reader : null));
            task.start(connector.taskConfigs(1).get(0));
        }

        List<SourceRecord> poll() throws Exception {
            List<SourceRecord> records = task.poll();
            return records == null ? List.of() : records;
        }

        /** Records events until one contains a text. Each line has the topic, key, value, source partition and offset. */
        void await(String text) throws Exception {
            while (lines.stream().noneMatch(line -> line.contains(text))) {
                for (SourceRecord r : poll()) {
                    lines.add(String.join("\t", r.topic(), shorter("key of " + r.topic(), json.fromConnectData(r.topic(), r.keySchema(), r.key())),
                        shorter(r.topic(), json.fromConnectData(r.topic(), r.valueSchema(), r.value())), plain(r.sourcePartition()), plain(r.sourceOffset())));
                }
            }
        }

        static String plain(Map<String, ?> map) throws Exception {
            return new com.fasterxml.jackson.databind.ObjectMapper().writeValueAsString(map);
        }

        /** Omits a schema that has not changed. */
        String shorter(String of, byte[] bytes) {
            String text = bytes == null ? "null" : new String(bytes, StandardCharsets.UTF_8);
            int at = text.indexOf(",\"payload\":");
            return at < 0 || !text.substring(0, at).equals(schemas.put(of, text.substring(0, at))) ? text : "{" + text.substring(at + 1);
        }

        /** Converts and discards events. The rate excludes the time before the first batch. */
        void count(String phase, int rows) throws Exception {
            long start = 0;
            for (int n = 0; n < rows; ) {
                for (SourceRecord r : poll()) {
                    if (n++ == 0) {
                        start = cpuMs();
                    }
                    json.fromConnectData(r.topic(), r.keySchema(), r.key());
                    json.fromConnectData(r.topic(), r.valueSchema(), r.value());
                    offset = r.sourceOffset();
                }
            }
            System.out.println("Debezium, " + phase + ": " + rows * 1000L / (cpuMs() - start) + " documents per CPU second");
        }
    }
}
