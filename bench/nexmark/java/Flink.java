import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.List;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.catalog.Column;
import org.apache.flink.table.types.DataType;

/**
 * Runs one Flink SQL job for each line of its input, and then prints "ok" or an error. A line has
 * the output topic, its key columns and the statements, separated by tabs. The last statement is
 * the query. An empty line collects the garbage. The argument is the address of the broker.
 */
public class Flink {
    public static void main(String[] args) throws Exception {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            String[] fields = line.split("\t");
            try {
                if (line.isEmpty()) {
                    System.gc();
                } else {
                    run(args[0], fields[0], fields[1].isEmpty() ? List.of() : List.of(fields[1].split(",")), fields[2].split(";"));
                }
                System.out.println("ok");
            } catch (Throwable e) {
                while (e.getCause() != null) {
                    e = e.getCause();
                }
                System.out.println(e.toString().replace('\n', ' '));
            }
        }
        System.exit(0);
    }

    static void run(String broker, String topic, List<String> key, String[] statements) throws Exception {
        Configuration config = new Configuration();
        config.setString("parallelism.default", "1");
        config.setString("rest.bind-address", "127.0.0.1");
        config.setString("rest.bind-port", "0");
        config.setString("pipeline.object-reuse", "true");
        config.setString("table.local-time-zone", "UTC");
        config.setString("table.exec.sink.upsert-materialize", "NONE");
        config.setString("table.exec.mini-batch.enabled", "true");
        config.setString("table.exec.mini-batch.allow-latency", "2s");
        config.setString("table.exec.mini-batch.size", "50000");
        TableEnvironment env = TableEnvironment.create(EnvironmentSettings.newInstance().inStreamingMode().withConfiguration(config).build());
        for (int i = 0; i < statements.length - 1; i++) {
            env.executeSql(statements[i]);
        }
        Table result = env.sqlQuery(statements[statements.length - 1]);
        Schema.Builder schema = Schema.newBuilder();
        for (Column c : result.getResolvedSchema().getColumns()) {
            DataType type = c.getDataType();
            schema.column(c.getName(), key.contains(c.getName()) ? type.notNull() : type);
        }
        TableDescriptor.Builder sink = TableDescriptor.forConnector(key.isEmpty() ? "kafka" : "upsert-kafka")
            .option("topic", topic).option("properties.bootstrap.servers", broker).option("value.format", "json")
            .option("properties.batch.size", "1000000").option("properties.linger.ms", "100");
        if (!key.isEmpty()) {
            schema.primaryKey(key);
            sink.option("key.format", "json").option("value.fields-include", "EXCEPT_KEY")
                .option("sink.buffer-flush.max-rows", "50000").option("sink.buffer-flush.interval", "100ms");
        }
        result.executeInsert(sink.schema(schema.build()).build()).await();
    }
}
