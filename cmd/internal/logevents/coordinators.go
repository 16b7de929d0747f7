package logevents

func coordinatorEvents() []Event {
	return []Event{
		{
			Name:    "group-rebalance-started",
			Level:   "INFO",
			Meaning: "A consumer group started to rebalance.",
			Attrs: []Attr{
				{Key: "group"},
				{"generation", "the generation that ends"},
				{"members", "number of members"},
				{Key: "reason"},
			},
			Action: "None. If a group rebalances constantly, check `reason` and the `group-member-removed` events.",
		},
		{
			Name:    "group-stable",
			Level:   "INFO",
			Meaning: "A consumer group finished rebalancing and has its assignment.",
			Attrs: []Attr{
				{Key: "group"},
				{Key: "generation"},
				{"members", "number of members"},
				{"leader", "member ID of the group leader, in a classic group"},
			},
			Action: "None.",
		},
		{
			Name:    "group-member-removed",
			Level:   "INFO",
			Meaning: "A member left its group or was removed from it.",
			Attrs:   []Attr{{Key: "group"}, {Key: "member"}, {Key: "generation"}, {Key: "reason"}},
			Action:  "If running consumers time out, check their `session.timeout.ms` and `max.poll.interval.ms`.",
		},
		{
			Name:    "group-emptied",
			Level:   "INFO",
			Meaning: "The last member left a group.",
			Attrs:   []Attr{{Key: "group"}, {Key: "generation"}},
			Action:  "None.",
		},
		{
			Name:    "group-migrated",
			Level:   "INFO",
			Meaning: "A group with members changed between the classic protocol and the consumer protocol.",
			Attrs:   []Attr{{Key: "group"}, {"from", "the previous group type"}, {"to", "the new group type"}, {"members", "number of members"}},
			Action:  "None. If no migration is in progress, look for a consumer with a different `group.protocol`.",
		},
		{
			Name:    "group-deleted",
			Level:   "INFO",
			Meaning: "A group was deleted with its committed offsets.",
			Attrs:   []Attr{{Key: "group"}, {Key: "reason"}},
			Action:  "None.",
		},
		{
			Name:    "transaction-timed-out",
			Level:   "WARN",
			Meaning: "A producer did not end its transaction within its timeout, so the coordinator aborted the transaction.",
			Attrs: []Attr{
				{Key: "transactional_id"},
				{Key: "producer_id"},
				{"epoch", "the producer epoch"},
				{Key: "timeout_ms"},
			},
			Action: "Check whether the producer crashed or stalled. If its transactions need more time, raise its " +
				"`transaction.timeout.ms`.",
		},
		{
			Name:  "coordinator-load-failed",
			Level: "ERROR",
			Meaning: "A group or transaction coordinator could not load its partition. The broker retries unless the log is " +
				"corrupt. The partition's groups or transactional IDs are unavailable on this broker until it loads.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "If `damage-found` is also logged, restart the node. Otherwise check the disk.",
		},
		{
			Name:  "coordinator-reloading",
			Level: "WARN",
			Meaning: "A coordinator could not write to its partition, and loads its state again. Clients retry their requests, " +
				"and the session timeouts of its groups restart.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "If this repeats, check the disk and the in-sync replicas of the partition.",
		},
		{
			Name:    "coordinator-record-unreadable",
			Level:   "WARN",
			Meaning: "A coordinator skipped a record that it could not decode while loading its partition.",
			Attrs:   []Attr{{Key: "offset"}, {Key: "error"}},
			Action: "Inspect the record with `moldau dump`, and check the offsets of the affected group or the state of the " +
				"affected transaction.",
		},
		{
			Name:  "topic-not-created",
			Level: "WARN",
			Meaning: "The controller rejected the automatic creation of a topic that a client needs, such as " +
				"`__consumer_offsets`. Clients keep retrying.",
			Attrs: []Attr{{Key: "topic"}, {Key: "error"}, {"repair", "present if there are too few brokers"}},
			Action: "If there are too few brokers, start more or lower the replication factor that `repair` names. Otherwise " +
				"fix the cause in `error`.",
		},
	}
}
