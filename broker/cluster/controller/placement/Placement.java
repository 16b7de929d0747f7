import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.metadata.placement.*;

/**
 * Prints how evenly Apache Kafka's own placer spreads partitions over brokers: for each shape of a
 * cluster (brokers without a rack, then those of each rack), the best of many runs. It generates
 * kafka.txt, with the jars of Kafka's server:
 *
 *   java -cp 'JARS/*' Placement.java > kafka.txt
 */
class Placement {
    static final int[][] SHAPES = {
        {0, 2, 2, 2}, {0, 1, 1, 1}, {0, 3, 3}, {0, 4, 4, 4}, {5}, {0, 1, 2}, {0, 1, 5}, {0, 2, 3}, {0, 1, 2, 3}, {0, 3, 1, 1},
        {0, 2, 2, 1}, {0, 4, 3, 3}, {0, 1, 1, 6}, {2, 2, 2}, {1, 3}, {3, 1}, {4, 2, 1}, {1, 1, 1, 1}, {0, 5, 4, 3, 2, 1}, {2, 7, 7, 7},
    };

    static long squares(int[] counts) {
        long sum = 0;
        for (int n : counts) sum += (long) n * n;
        return sum;
    }

    public static void main(String[] args) {
        for (int[] shape : SHAPES) {
            List<UsableBroker> brokers = new ArrayList<>();
            for (int rack = 0; rack < shape.length; rack++)
                for (int i = 0; i < shape[rack]; i++)
                    brokers.add(new UsableBroker(brokers.size(), rack == 0 ? Optional.empty() : Optional.of("r" + rack), false));
            ClusterDescriber cluster = new ClusterDescriber() {
                public Iterator<UsableBroker> usableBrokers() { return brokers.iterator(); }
                public Uuid defaultDir(int id) { return Uuid.ZERO_UUID; }
            };
            for (int factor = 1; factor <= Math.min(5, brokers.size()); factor++)
                for (int partitions : new int[] {1, 5, 12, 36, 100}) {
                    long replicas = Long.MAX_VALUE, leaders = Long.MAX_VALUE;
                    for (int seed = 0; seed < 300; seed++) {
                        int[] placed = new int[brokers.size()], led = new int[brokers.size()];
                        for (PartitionAssignment a : new StripedReplicaPlacer(new Random(seed)).place(new PlacementSpec(0, partitions, (short) factor), cluster).assignments()) {
                            for (int id : a.replicas()) placed[id]++;
                            led[a.replicas().get(0)]++;
                        }
                        replicas = Math.min(replicas, squares(placed));
                        leaders = Math.min(leaders, squares(led));
                    }
                    System.out.println(Arrays.toString(shape).replaceAll("[\\[\\] ]", "") + " " + partitions + " " + factor + " " + replicas + " " + leaders);
                }
        }
    }
}
