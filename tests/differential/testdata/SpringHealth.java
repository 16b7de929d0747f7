import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.health.CompositeHealth;
import org.springframework.boot.actuate.health.HealthComponent;
import org.springframework.boot.actuate.health.HealthEndpoint;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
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
            CompositeHealth binders = (CompositeHealth) context.getBean(HealthEndpoint.class).healthForPath("binders");
            HealthComponent kafka = binders.getComponents().get("kafka");
            System.out.println("status=" + kafka.getStatus() + " " + kafka);
        }
    }
}
