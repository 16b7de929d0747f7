import io.debezium.engine.ChangeEvent;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;

/** Consumes a given number of Debezium events and reports the CPU time and memory used. */
public class Count {
    public static void main(String[] args) throws Exception {
        long want = Long.parseLong(args[1]);
        Properties p = new Properties();
        p.setProperty("name", "count");
        p.setProperty("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
        p.setProperty("offset.storage", "org.apache.kafka.connect.storage.FileOffsetBackingStore");
        p.setProperty("offset.storage.file.filename", args[2]);
        p.setProperty("plugin.name", "pgoutput");
        p.setProperty("database.hostname", "127.0.0.1");
        p.setProperty("database.port", args[0]);
        p.setProperty("database.user", "postgres");
        p.setProperty("database.dbname", "postgres");
        p.setProperty("topic.prefix", "shop");
        p.setProperty("slot.name", "java");
        p.setProperty("publication.name", "java");
        AtomicLong count = new AtomicLong(), first = new AtomicLong(), last = new AtomicLong();
        CountDownLatch done = new CountDownLatch(1);
        DebeziumEngine<ChangeEvent<String, String>> engine = DebeziumEngine.create(Json.class).using(p).notifying(e -> {
            long n = count.incrementAndGet();
            if (n == 1) {
                first.set(cpu());
            }
            if (n == want) {
                last.set(cpu());
                done.countDown();
            }
        }).build();
        Executors.newSingleThreadExecutor().execute(engine);
        done.await();
        engine.close();
        long ms = last.get() - first.get(); // without what it takes to start
        String memory = Files.readAllLines(Path.of("/proc/self/status")).stream().filter(l -> l.startsWith("VmHWM")).findFirst().get().replaceAll("\\D+", "");
        System.out.println("Debezium: " + want * 1000 / ms + " rows per second of the processor, " + Long.parseLong(memory) / 1024 + " MB");
        System.exit(0);
    }

    private static long cpu() {
        return ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO).toMillis();
    }
}
