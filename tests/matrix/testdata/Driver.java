import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver of Kafka's Java client. The package comment in ../doc.go describes the commands. */
public class Driver {
    private static final Duration POLL = Duration.ofMillis(50);

    private static volatile boolean stopping;
    private static KafkaProducer<String, String> producer;

    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Thread consumer = null;
        Map<String, NamedProducer> named = new HashMap<>();
        System.out.println("ready");
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "read" -> consumer = start(() -> read(words));
                case "join" -> consumer = start(() -> join(words[1], words[2]));
                case "produce" -> produce(words[1], words[2], Integer.parseInt(words[3]), words[4]);
                case "producer" -> named.computeIfAbsent(words[1], NamedProducer::new).dispatch(words);
                case "stop" -> {
                    stopping = true;
                    consumer.join();
                    stopping = false;
                    System.out.println("stopped");
                }
                default -> throw new IllegalArgumentException("unknown command: " + line);
            }
        }
        System.exit(0);
    }

    private static Thread start(Runnable consume) {
        Thread thread = new Thread(consume);
        thread.setUncaughtExceptionHandler((ignored, error) -> printError("error", error));
        thread.start();
        return thread;
    }

    private static void read(String[] words) {
        Properties properties = new Properties();
        properties.put("client.id", words[3]);
        properties.put("isolation.level", words[4]);
        properties.put("max.partition.fetch.bytes", words[5]);
        properties.put("fetch.max.wait.ms", "100");
        properties.put("auto.offset.reset", "none");
        TopicPartition partition = new TopicPartition(words[2], 0);
        long position = Long.parseLong(words[7]);
        try (KafkaConsumer<byte[], byte[]> consumer = newConsumer(words[1], properties)) {
            consumer.assign(List.of(partition));
            switch (words[6]) {
                case "start" -> consumer.seekToBeginning(List.of(partition));
                case "time" -> consumer.seek(partition, consumer.offsetsForTimes(Map.of(partition, position)).get(partition).offset());
                default -> consumer.seek(partition, position);
            }
            consume(consumer);
        }
    }

    private static void join(String brokers, String topic) {
        Properties properties = new Properties();
        properties.put("group.id", topic);
        properties.put("auto.offset.reset", "earliest");
        properties.put("auto.commit.interval.ms", "200");
        properties.put("heartbeat.interval.ms", "500");
        properties.put("session.timeout.ms", "6000");
        try (KafkaConsumer<byte[], byte[]> consumer = newConsumer(brokers, properties)) {
            consumer.subscribe(List.of(topic));
            consume(consumer);
        }
    }

    private static KafkaConsumer<byte[], byte[]> newConsumer(String brokers, Properties properties) {
        properties.put("bootstrap.servers", brokers);
        return new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private static void consume(KafkaConsumer<byte[], byte[]> consumer) {
        while (!stopping) {
            consumer.poll(POLL).forEach(Driver::printRecord);
        }
    }

    private static void produce(String brokers, String topic, int partition, String key) throws InterruptedException {
        if (producer == null) {
            producer = new KafkaProducer<>(Map.of("bootstrap.servers", brokers), new StringSerializer(), new StringSerializer());
        }
        try {
            producer.send(new ProducerRecord<>(topic, partition, key, key)).get();
            System.out.println("acked");
        } catch (ExecutionException error) {
            printError("rejected", error);
        }
    }

    /** A producer that runs its commands in its own thread. */
    private static final class NamedProducer {
        private final ExecutorService thread = Executors.newSingleThreadExecutor();
        private final String name;
        private KafkaProducer<String, String> client;

        NamedProducer(String name) {
            this.name = name;
        }

        void dispatch(String[] words) {
            List<String> arguments = List.of(words).subList(3, words.length);
            thread.execute(() -> {
                switch (words[2]) {
                    case "open" -> attempt("open", () -> open(arguments));
                    case "send" -> arguments.forEach(this::send);
                    case "begin" -> attempt("begin", client::beginTransaction);
                    case "commit" -> attempt("commit", client::commitTransaction);
                    case "abort" -> attempt("abort", client::abortTransaction);
                    case "close" -> close();
                    default -> throw new IllegalArgumentException("unknown command: " + words[2]);
                }
            });
        }

        private void open(List<String> arguments) {
            Properties properties = new Properties();
            properties.put("bootstrap.servers", arguments.get(0));
            properties.put("client.id", name);
            properties.put("linger.ms", "0");
            properties.put("metric.reporters", "");
            properties.put("enable.metrics.push", "false");
            boolean transactional = arguments.size() > 2;
            if (transactional) {
                properties.put("transactional.id", arguments.get(2));
            }
            client = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
            if (transactional) {
                client.initTransactions();
            }
        }

        private void send(String record) {
            String[] fields = record.split(":");
            String key = fields[2];
            try {
                client.send(new ProducerRecord<>(fields[0], Integer.valueOf(fields[1]), key, key),
                    (metadata, error) -> report(key, error));
            } catch (RuntimeException error) {
                report(key, error);
            }
        }

        private void close() {
            thread.shutdown();
            if (client != null) {
                client.close(Duration.ZERO);
            }
        }

        private void attempt(String what, Runnable command) {
            try {
                command.run();
                report(what, null);
            } catch (RuntimeException error) {
                report(what, error);
            }
        }

        private void report(String what, Exception error) {
            if (error == null) {
                System.out.println(name + " ok " + what);
            } else {
                printError(name + " failed " + what, error);
            }
        }
    }

    private static void printRecord(ConsumerRecord<byte[], byte[]> record) {
        String checksum = "null";
        if (record.value() != null) {
            CRC32 crc = new CRC32();
            crc.update(record.value());
            checksum = Long.toString(crc.getValue());
        }
        StringBuilder headers = new StringBuilder();
        for (Header header : record.headers()) {
            headers.append(header.key() + "=" + new String(header.value(), StandardCharsets.UTF_8) + ";");
        }
        String key = HexFormat.of().formatHex(record.key());
        System.out.println("record " + record.offset() + " " + record.timestamp() + " " + key + " " + checksum + " [" + headers + "]");
    }

    private static void printError(String kind, Throwable error) {
        System.out.println(kind + " " + error.toString().replace('\n', ' '));
    }
}
