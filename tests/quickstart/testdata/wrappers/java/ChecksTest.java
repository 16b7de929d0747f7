package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.moldau.junit.MoldauBroker;
import io.github.moldau.junit.MoldauSimulation;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.function.Executable;

/** Tests of the installed jar. They must run in parallel. */
class ChecksTest {
  @RegisterExtension static MoldauBroker shared = new MoldauBroker().nodes(3).registry();

  static final Set<String> sharedAddresses = ConcurrentHashMap.newKeySet();
  static final Set<String> ownAddresses = ConcurrentHashMap.newKeySet();
  static final CountDownLatch running = new CountDownLatch(50);

  @AfterAll
  static void staticFieldHasOneBroker() {
    assertEquals(Set.of(shared.bootstrapServers()), sharedAddresses);
    assertEquals(3, shared.bootstrapServers().split(",").length);
    assertTrue(shared.registryUrl().startsWith("http://127.0.0.1:"));
  }

  @Nested
  class InstanceField {
    @RegisterExtension MoldauBroker own = new MoldauBroker().topic("orders", 1);

    @RepeatedTest(50)
    void fiftyBrokers() throws Exception {
      sharedAddresses.add(shared.bootstrapServers());
      assertTrue(ownAddresses.add(own.bootstrapServers()));
      running.countDown();
      assertTrue(running.await(5, TimeUnit.MINUTES));
      assertEquals(0, produce(Map.of("bootstrap.servers", own.bootstrapServers())));
    }
  }

  @Test
  void failedStartNamesTheCause() {
    var broker = new MoldauBroker().property("no.such", 1);
    assertFails(IllegalStateException.class, "unknown broker property no.such", broker::bootstrapServers);
  }

  @Test
  void incidentReachesItsClient() throws Exception {
    try (var simulation = new MoldauSimulation().topic("orders", 1).settle(Duration.ofMillis(10))) {
      simulation.inject("lost-ack", "shop-*");
      simulation.expect("\"ü\"", "1");
      String servers = simulation.bootstrapServers();
      long last = produce(Map.of("bootstrap.servers", servers, "client.id", "shop-1", "enable.idempotence", false));
      for (long offset = 0; offset <= last; offset++) {
        simulation.report("\"ü\"", "1");
      }
      simulation.pausePoint("shop-1");
      assertFails(AssertionError.class, "1 duplicated (\"ü\"/1)", simulation::verify);
      simulation.verify("duplicated", "reordered");
      assertFails(IllegalArgumentException.class, "must be one of lost-ack", () -> simulation.inject("typo"));
    }
  }

  @Test
  void closeFailsForAnIncidentThatMissedItsClient() {
    var simulation = new MoldauSimulation();
    simulation.inject("lost-ack", "shop");
    assertFails(IllegalStateException.class, "never reached client \"shop\"", simulation::close);
  }

  static long produce(Map<String, Object> config) throws Exception {
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      return producer.send(new ProducerRecord<>("orders", "tea")).get().offset();
    }
  }

  static void assertFails(Class<? extends Throwable> type, String text, Executable call) {
    String message = assertThrows(type, call).getMessage();
    assertTrue(message.contains(text), message);
  }
}
