package brokertest

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

const (
	// nodesMax is the maximum argument of Nodes.
	nodesMax = 9
	// partitionsMax is the maximum number of partitions of a Topic.
	partitionsMax = 1000
)

// Option configures a [Broker].
type Option func(*options)

type options struct {
	nodes      int
	topics     map[string]int
	properties map[string]string
	logf       func(format string, args ...any)
}

// Topic creates a topic before the broker is returned. It has up to three replicas.
func Topic(name string, partitions int) Option {
	return func(o *options) { o.topics[name] = partitions }
}

// Nodes sets the number of brokers, from 1 to 9. Their IDs start at 1, and node 1 is also the controller.
func Nodes(count int) Option { return func(o *options) { o.nodes = count } }

// Property sets a broker property, such as auto.create.topics.enable, on all nodes.
func Property(name, value string) Option {
	return func(o *options) { o.properties[name] = value }
}

// Logf sets the function that receives the warnings. It may be called concurrently, until Close returns.
func Logf(logf func(format string, args ...any)) Option { return func(o *options) { o.logf = logf } }

func (o *options) validate() error {
	if o.nodes < 1 || o.nodes > nodesMax {
		return fmt.Errorf("invalid number of nodes %d: must be between 1 and %d", o.nodes, nodesMax)
	}
	for name, count := range o.topics { //det:ok any invalid topic is an error
		if count < 1 || count > partitionsMax {
			return fmt.Errorf("invalid number of partitions %d for topic %q: must be between 1 and %d",
				count, name, partitionsMax)
		}
	}
	for name := range o.properties { //det:ok any reserved property is an error
		if isReserved(name) {
			return fmt.Errorf("property %s cannot be set in a test broker: use 'moldau start'", name)
		}
		// Clients would wait indefinitely for an internal topic.
		replicas, _ := strconv.Atoi(o.properties[name]) // the node rejects an invalid value
		if strings.HasSuffix(name, ".replication.factor") && replicas > o.nodes {
			return fmt.Errorf("%s is %d, but the number of nodes is %d", name, replicas, o.nodes)
		}
	}
	return nil
}

// isReserved reports whether a property concerns the layout of the cluster, or a part that a test broker
// does not have. It would otherwise break the cluster, or be ignored silently.
func isReserved(name string) bool {
	prefixes := []string{
		"node.id", "broker.id", "process.roles", "log.dirs", "metadata.log.dir", "listener", "advertised.listeners",
		"controller.listener", "controller.quorum.voters", "controller.quorum.bootstrap", "inter.broker.listener",
		"security.inter.broker", "ssl.", "sasl.", "moldau.store.", "moldau.replication.store.", "moldau.encryption.",
		"moldau.http.", "moldau.audit.", "moldau.service",
	}
	matches := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return name == "log.dir" || slices.ContainsFunc(prefixes, matches)
}

// defaults returns the properties that Property may override.
func (o *options) defaults() map[string]string {
	all := map[string]string{
		"group.initial.rebalance.delay.ms":             "0",
		"group.streams.initial.rebalance.delay.ms":     "0",
		"offsets.topic.num.partitions":                 strconv.Itoa(o.nodes),
		"transaction.state.log.num.partitions":         strconv.Itoa(o.nodes),
		"share.coordinator.state.topic.num.partitions": strconv.Itoa(o.nodes),
		"controlled.shutdown.enable":                   "false", // all nodes stop together
		// A busy host or a breakpoint must not cause a fault.
		"broker.session.timeout.ms": strconv.Itoa(math.MaxInt32),
		"moldau.disk.stall.ms":      "600000",
	}
	// These members learn of a new assignment only at a heartbeat.
	for _, kind := range []string{"consumer", "share", "streams"} {
		if o.properties["group."+kind+".min.assignment.interval.ms"] == "" {
			all["group."+kind+".assignment.interval.ms"] = "0"
		}
		if o.properties["group."+kind+".min.heartbeat.interval.ms"] == "" {
			all["group."+kind+".min.heartbeat.interval.ms"] = "1"
			all["group."+kind+".heartbeat.interval.ms"] = "500"
		}
	}
	return all
}
