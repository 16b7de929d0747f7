import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.health.actuate.endpoint.CompositeHealthDescriptor;
import org.springframework.boot.health.actuate.endpoint.HealthEndpoint;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;

/** Prints the Kafka health of a Spring Boot application with one consumer. The argument is the bootstrap address. */
@EnableAutoConfiguration
public class SpringHealth {
    @Bean
    public Consumer<String> orders() {
        return order -> {};
    }

    public static void main(String[] args) {
        // Spring looks classes up by name, and this class is not on the class path.
        Thread.currentThread().setContextClassLoader(SpringHealth.class.getClassLoader());
        try (ConfigurableApplicationContext context = SpringApplication.run(SpringHealth.class,
                "--spring.kafka.bootstrap-servers=" + args[0],
                "--spring.cloud.stream.kafka.binder.brokers=" + args[0],
                "--spring.cloud.function.definition=orders",
                "--spring.jmx.enabled=true",
                "--logging.level.root=WARN")) {
            var binders = (CompositeHealthDescriptor) context.getBean(HealthEndpoint.class).healthForPath("binders");
            var kafka = binders.getComponents().get("kafka");
            System.out.println("status=" + kafka.getStatus() + " " + kafka);
        }
    }
}
