import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** Produces valid and invalid records, and prints those that must be in the log. Argument: brokers. */
public class Rejections {
    public static void main(String[] args) throws Exception {
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            for (String mode : List.of("plain", "idempotent", "transactional")) {
                Map<String, Object> config = new HashMap<>(Map.of(
                    "bootstrap.servers", args[0], "compression.type", codec, "batch.size", 500, "enable.idempotence", !mode.equals("plain")));
                boolean transactional = mode.equals("transactional");
                if (transactional) config.put("transactional.id", codec);
                try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                    if (transactional) producer.initTransactions();
                    for (int invalid : List.of(0, 4, 8)) send(producer, transactional, codec + "-" + mode + "-" + invalid, 9, invalid);
                    send(producer, transactional, codec + "-" + mode + "-last", 1, -1);
                }
            }
        }
    }

    static void send(Producer<String, String> producer, boolean transactional, String name, int count, int invalid) throws Exception {
        List<Future<RecordMetadata>> results = new ArrayList<>();
        try {
            if (transactional) producer.beginTransaction();
            for (int i = 0; i < count; i++) {
                results.add(producer.send(new ProducerRecord<>("t", "\0\0\0\0" + (i == invalid ? "c" : "\1") + name + "-" + i + " ".repeat(100))));
            }
            if (transactional) producer.commitTransaction();
            if (transactional && invalid >= 0) throw new AssertionError(name + " was committed");
        } catch (KafkaException e) {
            if (!transactional || invalid < 0) throw e;
            producer.abortTransaction();
            return;
        }
        for (int i = 0; i < count; i++) {
            try {
                results.get(i).get();
                if (i == invalid) throw new AssertionError(name + " was accepted");
                System.out.println(name + "-" + i);
            } catch (ExecutionException e) {
                boolean named = e.getCause() instanceof InvalidRecordException && e.getMessage().contains("schema ID 99 is not registered under subject t-value");
                if (i == invalid ? !named : !e.getMessage().contains("part of a batch")) throw e;
            }
        }
    }
}
