import io.confluent.parallelconsumer.ParallelConsumerOptions;
import io.confluent.parallelconsumer.ParallelStreamProcessor;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Like Work, with the threads of one Parallel Consumer in the mode KEY. */
public class Parallel {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[2],
            "enable.auto.commit", false, "auto.offset.reset", "earliest");
        var processor = ParallelStreamProcessor.createEosStreamProcessor(
            ParallelConsumerOptions.<String, String>builder()
                .consumer(new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer()))
                .ordering(ParallelConsumerOptions.ProcessingOrder.KEY)
                .maxConcurrency(Integer.parseInt(args[3]))
                .build());
        processor.subscribe(List.of(args[1]));
        processor.poll(record -> {
            try {
                Thread.sleep(Long.parseLong(args[4]));
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
            System.out.println(Thread.currentThread().threadId() + " " + record.key() + " " + record.offset());
        });
    }
}
