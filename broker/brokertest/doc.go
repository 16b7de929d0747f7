// Package brokertest starts real brokers for tests, in memory and on free loopback ports.
//
//	b := brokertest.New(t, brokertest.Topic("orders", 3))
//	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addrs()...))
//
// The brokers differ from those of "moldau start" only in defaults that save time. Groups have no
// initial rebalance delay, members of groups send a heartbeat every 500 ms unless the client chooses
// the interval, and the internal topics have one partition for each node.
//
// The listeners are sockets without TLS or SASL, so they do not work in a [testing/synctest] bubble.
// Package sim/simtest works there, and injects faults. Package registry/registrytest adds a Schema
// Registry. The command "moldau test-broker" offers this package to other languages, and the
// subdirectories hold the wrappers for Python, Node.js and Java.
package brokertest
