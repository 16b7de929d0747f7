/// <reference lib="esnext.disposable" />

export type Incident =
  | 'lost-ack'
  | 'leader-killed'
  | 'rolling-restart'
  | 'coordinator-moved'
  | 'consumer-paused'
  | 'rebalance-storm'
  | 'zone-lost'
  | 'none';

export type Anomaly = 'lost' | 'duplicated' | 'reordered' | 'unexpected';

export interface ClusterOptions {
  /** The topics to create, with their numbers of partitions. */
  topics?: Record<string, number>;
  /** Broker properties, such as `auto.create.topics.enable`. */
  properties?: Record<string, string | number | boolean>;
  /** Whether to start a Schema Registry. */
  registry?: boolean;
}

export interface BrokerOptions extends ClusterOptions {
  /** The number of brokers. The default is 1. */
  nodes?: number;
}

export interface SimulationOptions extends ClusterOptions {
  /** Determines the plans of the incidents. */
  seed?: number;
  /** The time without new effects that a verdict waits for. The default is 5000. */
  settleMs?: number;
}

/** A running broker, or several. It never outlives this process. */
export interface Broker extends AsyncDisposable {
  /** The address of each broker, as host:port. */
  readonly brokers: string[];
  /** The value for `bootstrap.servers`. */
  readonly bootstrapServers: string;
  /** The URL of the Schema Registry, if the option `registry` is set. */
  readonly registryUrl: string | undefined;
  /** Stops the cluster. Rejects if it has failed, or if an incident never occurred. */
  close(): Promise<void>;
}

/** Three running brokers that suffer incidents. */
export interface Simulation extends Broker {
  /** Arms an incident. With `clientId`, only that client triggers it. A final `*` matches any suffix. */
  inject(incident: Incident, options?: { clientId?: string }): Promise<void>;
  /** Declares that an effect must occur exactly once, after the earlier effects with the same key. */
  expect(key: string, id: string): Promise<void>;
  /** Records that an effect has occurred. */
  report(key: string, id: string): Promise<void>;
  /** Waits while the incident `consumer-paused` pauses this client. */
  pausePoint(clientId: string): Promise<void>;
  /** Waits for the verdict, and rejects if it fails. `timeoutMs` limits the time without progress. */
  verify(options?: { allow?: Anomaly[]; timeoutMs?: number }): Promise<void>;
}

/** Starts a Kafka-compatible broker in memory, on a free loopback port. */
export function startBroker(options?: BrokerOptions): Promise<Broker>;

/** Starts three Kafka-compatible brokers in memory that suffer incidents. */
export function startSimulation(options?: SimulationOptions): Promise<Simulation>;
