package monitoring

// queueAlerts returns the alerts on the failed and the waiting records of share groups.
func queueAlerts() []alert {
	return []alert{
		{"MoldauShareDeadLetters", `sum by (cluster) (increase(moldau_share_dead_letters_total[10m])) > 0`,
			"0m", "warning", "Share groups write dead letters",
			"Consumers have rejected records, or records have reached their delivery limit. " +
				"Their jobs were not done.",
			"Read the topics TOPIC-share-dlq, or the dead-letter topics that the groups name. " +
				"Fix the cause, and run `moldau topic redrive` before retention removes the records.",
			`moldau_share_dead_letters_total{instance="a"}`, ""},
		{"MoldauShareOrderStalled", `max by (cluster, group, topic) (moldau_share_order_stalled_seconds) > 60`,
			"1m", "warning", "Share group {{ $labels.group }} receives no new records from {{ $labels.topic }}",
			"The group is ordered by key, and a partition has reached a limit " +
				"such as moldau.share.order.waiting.max. " +
				"One incomplete record now holds up all keys of that partition.",
			"Run `moldau group describe GROUP --waiting` to find the record and its consumer. " +
				"Then see the section Find what blocks a key in docs/how-to/use-a-topic-as-a-queue.md.",
			`moldau_share_order_stalled_seconds{group="g",instance="a",partition="0",topic="t"}`,
			`group="g" topic="t"`},
	}
}
