import io.micronaut.configuration.kafka.health.KafkaHealthIndicator;
import io.micronaut.context.ApplicationContext;
import io.micronaut.management.health.indicator.HealthResult;
import java.util.Map;

/** Prints the result of Micronaut's Kafka health check. The argument is the bootstrap address. */
public class MicronautHealth {
    public static void main(String[] args) {
        try (ApplicationContext context = ApplicationContext.builder()
                .deduceEnvironment(false)
                .properties(Map.of("kafka.bootstrap.servers", args[0], "kafka.health-timeout", "60s"))
                .start()) {
            HealthResult result = context.getBean(KafkaHealthIndicator.class).getResult().blockFirst();
            System.out.println("status=" + result.getStatus().getName() + " " + result.getDetails());
        }
    }
}
