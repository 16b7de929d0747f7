import io.quarkus.kafka.client.health.KafkaHealthCheck;
import io.quarkus.kafka.client.runtime.KafkaAdminClient;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Map;
import org.eclipse.microprofile.health.HealthCheckResponse;

/** Prints the result of Quarkus's Kafka health check. The argument is the bootstrap address. */
public class QuarkusHealth {
    public static void main(String[] args) throws Exception {
        // Quarkus wires its beans at build time, so this program performs the injection.
        KafkaAdminClient admin = new KafkaAdminClient();
        Field config = KafkaAdminClient.class.getDeclaredField("config");
        config.setAccessible(true);
        config.set(admin, Map.of("bootstrap.servers", args[0]));
        Method init = KafkaAdminClient.class.getDeclaredMethod("init");
        init.setAccessible(true);
        init.invoke(admin);
        HealthCheckResponse result = new KafkaHealthCheck(admin).call();
        System.out.println("status=" + result.getStatus() + " " + result.getData().orElseThrow());
    }
}
