package logevents

func shareEvents() []Event {
	in := func(more ...Attr) []Attr {
		return append([]Attr{{Key: "group"}, {Key: "topic"}, {Key: "partition"}}, more...)
	}
	return []Event{
		{
			Name:    "share-state-unavailable",
			Level:   "WARN",
			Meaning: "The leader of a partition cannot read or write a share group's state, so it delivers no records to the group.",
			Attrs:   in(Attr{"code", "the error code of the share coordinator"}, Attr{Key: "error"}),
			Action: "Check that the partitions of `__share_group_state` have leaders and enough in-sync replicas. If the share partition is " +
				"uninitialized, the consumer fetches a partition that its group has not assigned.",
		},
		{
			Name:    "share-records-skipped",
			Level:   "WARN",
			Meaning: "A share group will not receive some records, because they were deleted or are below its start offset.",
			Attrs:   in(Attr{"records", "the number of skipped offsets"}, Attr{"next", "the offset at which the group continues"}, Attr{Key: "reason"}),
			Action:  "Raise the topic's retention or add consumers. If the start offset is beyond the end of the log, use `moldau group reset`.",
		},
		{
			Name:    "share-state-rewound",
			Level:   "WARN",
			Meaning: "The partition has lost records that a share group had received, as in an unclean election. The group receives the new records at their offsets.",
			Attrs:   in(Attr{"from", "the offset that the group had reached"}, Attr{"to", "the first offset that was lost"}),
			Action: "None for the group. Its consumers may have processed records that other groups will never see. " +
				"If another unclean election or a mirror restores the lost records, the group receives them again.",
		},
		{
			Name:  "share-state-unverified",
			Level: "WARN",
			Meaning: "The leader cannot tell whether an unclean election has replaced records below a share group's start offset. " +
				"Apache Kafka or an older version has written the group's state, or the log has none of the state's last 16 leader epochs. The warning ends when the group makes progress.",
			Attrs:  in(Attr{"offset", "the group's start offset"}),
			Action: "None if the partition has had no unclean election since the group's last progress. Otherwise use `moldau group reset` with the time of that election.",
		},
		{
			Name:    "share-delay-invalid",
			Level:   "WARN",
			Meaning: "A record's delay header has an invalid value. Such records are delivered without a delay. Only the first is reported.",
			Attrs:   in(Attr{Key: "offset"}, Attr{"header", "the value of `moldau.share.delay.header`"}),
			Action:  "Make the producer write a Unix time in milliseconds, an RFC 3339 time or a duration such as `90s`, as text.",
		},
		{
			Name:    "share-group-too-large",
			Level:   "WARN",
			Meaning: "The list of a share group's partitions does not fit into one record, so the group is not assigned further partitions.",
			Attrs:   []Attr{{Key: "group"}, {Key: "partitions"}},
			Action:  "Raise `max.message.bytes` of `__consumer_offsets`, or use several groups.",
		},
		{
			Name:    "dead-letters-failed",
			Level:   "WARN",
			Meaning: "The broker cannot write the failed records of a share group to its dead-letter topic. It keeps trying.",
			Attrs:   in(Attr{"target", "the dead-letter topic"}, Attr{Key: "error"}),
			Action: "Fix the cause in `error`. " +
				"To discard the records, set the group's `errors.deadletterqueue.topic.name` to an empty name.",
		},
		{
			Name:    "dead-letters-resumed",
			Level:   "INFO",
			Meaning: "The records that waited for a dead-letter topic are complete.",
			Attrs:   in(),
			Action:  "None.",
		},
	}
}
