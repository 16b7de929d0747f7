// Package simtest tests Kafka applications against broker faults. It runs three real brokers in
// memory, injects named incidents, and reports the effects that the application lost, duplicated or
// reordered.
//
// A test has four steps:
//
//  1. Start a cluster with [New]. Pass [Cluster.Addrs] and [Cluster.DialContext] to the clients.
//  2. Select an [Incident] with [Cluster.Inject]. The application's own requests trigger it.
//     [Cluster.InjectAt] aims it at one client.
//  3. Call [Cluster.Expect] for each unit of work that the application accepts, and
//     [Cluster.Report] whenever the work takes effect.
//  4. Check the result of [Cluster.Verdict].
//
// The command "moldau sim serve" offers the same to applications in other languages.
//
// # Virtual time
//
// A cluster that starts inside a [testing/synctest] bubble uses the bubble's clock, so timeouts
// take no real time. Build such tests with "-tags synctests" if they use franz-go. Without that
// tag, franz-go can wait for a mutex during an incident. The bubble's clock then stops, and the
// test hangs. Sarama always uses such mutexes, so test it outside a bubble.
//
// # Seeds
//
// [Config.Seed] determines the plan of each incident: the number of matching requests that pass
// before the incident starts, its variant, its durations and the order of the brokers. The seed
// does not determine the order of goroutines, the random numbers of clients, or the contents of a
// request. Two runs with one seed follow the same plan, but can affect different records.
//
// # The cluster
//
// The brokers have the IDs 1 to 3, and each is in its own rack. A separate controller manages them,
// and no incident affects it. Topics have three replicas and min.insync.replicas=2 by default. The
// listeners use neither TLS nor SASL. [Config.Registry] adds a Schema Registry.
package simtest
