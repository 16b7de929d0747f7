package health

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func mixedChecks() []check {
	return []check{
		{
			id: "leadership-held", severity: Broken, page: "topics", manual: "replace-kafka-brokers.md#held-leadership",
			when: "Kafka's controller has elected a Moldau replica uncleanly, and other replicas may have " +
				"more records.",
			remedy: "Start all brokers that have a replica. If the finding remains, stop this broker and run " +
				"an unclean election. " +
				"To accept the loss instead, set unclean.leader.election.enable=true on the topic.",
			run: heldLeaderships,
		},
		{
			id: "mixed-cluster", severity: Risk, page: "nodes", manual: "replace-kafka-brokers.md",
			when:   "Kafka's controllers manage Moldau brokers, so Kafka's guarantees apply.",
			remedy: "Replace the remaining nodes, or go back to Kafka.",
			run:    mixedStage,
		},
		{
			id: "switch-unfinalized", severity: Risk, page: "nodes",
			manual: "replace-kafka-brokers.md#replace-the-controllers",
			when: "Moldau's controllers have replaced Kafka's, but Kafka's durability and session timeout " +
				"still apply.",
			remedy: "Next, run 'moldau cluster finalize'.",
			run:    unfinalizedSwitch,
		},
	}
}

// mixed returns the report of a Moldau broker in a Kafka cluster, or nil.
func (f *Facts) mixed() *healthapi.Mixed {
	for _, b := range f.Brokers {
		if b.Host.Mixed != nil {
			return b.Host.Mixed
		}
	}
	return nil
}

// RunsKafka reports whether a broker runs Apache Kafka alongside Moldau brokers.
func (f *Facts) RunsKafka(broker int32) bool {
	return f.mixed() != nil && slices.Contains(f.mixed().KafkaBrokers, broker)
}

func heldLeaderships(e *evaluation) {
	for _, b := range e.Brokers {
		if m := b.Host.Mixed; m != nil && len(m.Held) > 0 {
			const text = "Broker %d serves nothing from partitions of %s, because other replicas may have " +
				"records that it has lost."
			e.add(only(m.Held), e.command("topic describe", m.Held[0]), text, b.ID, Abbreviate(m.Held))
		}
	}
}

func mixedStage(e *evaluation) {
	m := e.mixed()
	if m == nil {
		return
	}
	const stage = "Moldau runs on %d of %d brokers, under Kafka's controllers. Kafka's durability and " +
		"failover times apply."
	f := e.add("", e.command("cluster nodes"), stage, m.Brokers-len(m.KafkaBrokers), m.Brokers)
	switch {
	case len(e.topicsWith(func(p Partition) bool { return len(p.ISR) < len(p.Replicas) })) > 0:
		f.Remedy = "Next, wait until all replicas are in sync."
	case len(m.KafkaBrokers) > 0:
		const next = "Next, stop broker %d, convert it with 'moldau import --mixed', and start it with 'moldau start'."
		f.Remedy = fmt.Sprintf(next, m.KafkaBrokers[0])
	default:
		f.Remedy = "Next, stop all controllers, run 'moldau import' on each, and start them with 'moldau start'. " +
			"The brokers keep running."
	}
}

func unfinalizedSwitch(e *evaluation) {
	brokers := 0
	for _, b := range e.Brokers {
		if b.Host.Unfinalized {
			brokers++
		}
	}
	if brokers > 0 {
		const stage = "Moldau's controllers have replaced Kafka's. Kafka's durability applies on %d of %d brokers."
		e.add("", e.command("cluster finalize"), stage, brokers, len(e.Brokers))
	}
}
