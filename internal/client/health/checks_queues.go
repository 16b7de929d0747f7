package health

import "fmt"

// queueChecks returns the checks of the failed and the waiting records of share groups.
func queueChecks() []check {
	return []check{
		{
			id: "share-dead-letters", severity: Warning, alerts: "MoldauShareDeadLetters", page: "queues",
			manual: "use-a-topic-as-a-queue.md#keep-failed-records-in-a-dead-letter-topic",
			when:   "A share group has recently written dead letters.",
			remedy: "Fix the cause, and redrive TOPIC-share-dlq or the topic that the group names. " +
				"The command lists the topics.",
			metric: "moldau_share_dead_letters_total",
			each:   shareDeadLetters,
		},
		{
			id: "share-order-stalled", severity: Warning, alerts: "MoldauShareOrderStalled", page: "queues",
			manual: "use-a-topic-as-a-queue.md#find-what-blocks-a-key",
			when:   "A partition of an ordered share group is at its limit, and has admitted no record for a minute.",
			remedy: "Let the blocking record complete, or raise moldau.share.order.waiting.max. " +
				"The command shows the record and its consumer.",
			metric: "moldau_share_order_stalled_seconds",
			each:   shareOrderStalled,
		},
	}
}

func shareDeadLetters(e *evaluation, s sample) {
	if s.current() {
		e.add("", e.command("topic list"), "Broker %s has written dead letters for share groups.", s.broker)
	}
}

func shareOrderStalled(e *evaluation, s sample) {
	group, topic, partition := s.Labels["group"], s.Labels["topic"], s.Labels["partition"]
	f := e.add(group, e.command("group describe --waiting", group),
		"Share group %s has received no new records from %s-%s for %s.",
		group, topic, partition, Duration(int64(s.Value*1000)))
	for _, o := range e.samples["moldau_share_order_blocking_offset"] {
		samePartition := o.Labels["topic"] == topic && o.Labels["partition"] == partition
		if samePartition && o.Labels["group"] == group && o.broker == s.broker {
			f.Cause += fmt.Sprintf(" The record at offset %.0f blocks the partition.", o.Value)
		}
	}
}
