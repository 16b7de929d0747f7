import io.github.moldau.junit.MoldauBroker;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;

/** Times a broker's start, one write and one read through a group in a new JVM. */
void main(String[] args) {
  long began = System.nanoTime();
  String servers = switch (args[0]) {
    case "moldau" -> new MoldauBroker().topic("orders", 3).bootstrapServers();
    case "embedded" -> {
      var broker = new EmbeddedKafkaKraftBroker(1, 3, "orders");
      broker.afterPropertiesSet();
      yield broker.getBrokersAsString();
    }
    default -> args[0];
  };
  long started = System.nanoTime();
  Map<String, Object> config =
      Map.of("bootstrap.servers", servers, "group.id", "g" + began, "auto.offset.reset", "earliest");
  try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
    producer.send(new ProducerRecord<>("orders", "tea"));
  }
  var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
  consumer.subscribe(List.of("orders"));
  if (!consumer.poll(Duration.ofMinutes(1)).isEmpty()) {
    IO.println("measured %d %d".formatted((started - began) / 1_000_000, (System.nanoTime() - began) / 1_000_000));
  }
  System.exit(0);
}
