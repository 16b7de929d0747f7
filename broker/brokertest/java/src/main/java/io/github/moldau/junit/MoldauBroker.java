package io.github.moldau.junit;

/** A Kafka-compatible broker in memory, on a free loopback port. */
public final class MoldauBroker extends Cluster<MoldauBroker> {
  /** Returns a broker that has not started yet. */
  public MoldauBroker() {
    super("test-broker");
  }

  /** Sets the number of brokers. */
  public MoldauBroker nodes(int count) {
    return flag("--nodes=" + count);
  }
}
