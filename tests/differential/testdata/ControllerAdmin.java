import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.ConfigResource.Type;

/** Prints the results of admin calls with bootstrap.controllers. The argument is the controller's address. */
public class ControllerAdmin {
    static Admin admin;

    public static void main(String[] args) throws Exception {
        admin = Admin.create(Map.of("bootstrap.controllers", args[0]));
        print("cluster", () -> admin.describeCluster().controller().get().id());
        print("quorum", () -> admin.describeMetadataQuorum().quorumInfo().get().leaderId());
        print("features", () -> admin.describeFeatures().featureMetadata().get().finalizedFeatures().isEmpty());
        print("acls", () -> admin.describeAcls(AclBindingFilter.ANY).values().get());
        print("reassignments", () -> admin.listPartitionReassignments().reassignments().get());
        TopicPartition missing = new TopicPartition("missing", 0);
        print("reassign", () -> admin.alterPartitionReassignments(Map.of(missing, Optional.empty())).all().get());
        print("unregister", () -> admin.unregisterBroker(77).all().get());
        print("node", () -> entry(new ConfigResource(Type.BROKER, "1"), "default.replication.factor"));
        change("node", new ConfigResource(Type.BROKER, "1"), "log.retention.bytes", "5000000");
        change("defaults", new ConfigResource(Type.BROKER, ""), "log.retention.ms", "7200000");
        change("logger", new ConfigResource(Type.BROKER_LOGGER, "1"), "root", "WARN");
        change("topic", new ConfigResource(Type.TOPIC, "t"), "retention.ms", "60000");
        change("group", new ConfigResource(Type.GROUP, "g"), "consumer.session.timeout.ms", "50000");
        admin.close();
    }

    /** Sets a property, and waits until the controller describes the value. */
    static void change(String what, ConfigResource resource, String name, String value) throws Exception {
        print("change " + what, () -> {
            AlterConfigOp set = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(resource, List.of(set))).all().get();
            long deadline = System.nanoTime() + 60_000_000_000L;
            String described = entry(resource, name);
            while (!described.startsWith(value + " ") && System.nanoTime() < deadline) {
                described = entry(resource, name);
            }
            return described;
        });
    }

    static String entry(ConfigResource resource, String name) throws Exception {
        ConfigEntry e = admin.describeConfigs(List.of(resource)).all().get().get(resource).get(name);
        return e == null ? "missing" : e.value() + " " + e.source();
    }

    static void print(String what, Callable<Object> call) throws Exception {
        try {
            System.out.println(what + ": " + call.call());
        } catch (ExecutionException e) {
            System.out.println(what + ": " + e.getCause().getClass().getSimpleName());
        }
    }
}
