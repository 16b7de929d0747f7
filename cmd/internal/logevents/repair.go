package logevents

import "slices"

func repairEvents() []Event {
	const manual = "[Repair corrupt replicas](../how-to/repair-corrupt-replicas.md)"
	replica := func(more ...Attr) []Attr {
		return slices.Concat([]Attr{{Key: "dir"}, {Key: "topic"}, {Key: "partition"}}, more)
	}
	offsets := Attr{"offsets", "inclusive ranges of offsets"}
	return []Event{
		{
			Name:    "corruption-found",
			Level:   "WARN",
			Meaning: "A read or the scrubber found corrupt bytes in a segment. The broker no longer serves them, and starts a repair.",
			Attrs:   replica(offsets, Attr{Key: "file"}, Attr{"position", "the first corrupt byte"}, Attr{Key: "bytes"}),
			Action:  "Check the disk and the kernel log. Replace the disk if the event repeats.",
		},
		{
			Name:    "leadership-handed-over",
			Level:   "INFO",
			Meaning: "A leader with a corrupt log had the controller elect another in-sync replica. The former leader stays in the ISR.",
			Attrs:   replica(Attr{"leader", "the new leader"}),
			Action:  "None.",
		},
		{
			Name:    "corruption-repaired",
			Level:   "INFO",
			Meaning: "The broker replaced corrupt bytes with a good copy.",
			Attrs:   replica(offsets, Attr{"method", "in place, segment rewritten or log copied"}),
			Action:  "None.",
		},
		{
			Name:    "no-good-copy",
			Level:   "ERROR",
			Meaning: "No available replica has a good copy of these corrupt offsets. All other offsets remain readable. The broker keeps trying.",
			Attrs:   replica(offsets, Attr{"unreachable", "the brokers that did not respond; -1 is the object store"}),
			Action:  "Start the unreachable brokers. If there are none, see " + manual + ".",
		},
		{
			Name:    "repair-failed",
			Level:   "WARN",
			Meaning: "Several attempts to repair a replica have failed. The broker keeps trying.",
			Attrs:   replica(Attr{Key: "error"}),
			Action:  "Fix the cause, such as a full disk. See " + manual + ".",
		},
		{
			Name:    "corrupt-records-dropped",
			Level:   "WARN",
			Meaning: "The broker dropped corrupt records after `moldau topic verify --accept-loss`. Consumers skip their offsets.",
			Attrs:   replica(offsets),
			Action:  "Write the lost records again if their source still has them.",
		},
		{
			Name:    "scrub-completed",
			Level:   "INFO",
			Meaning: "The scrubber has read all replicas of this broker.",
			Attrs:   []Attr{{Key: "replicas"}, {Key: "bytes"}, {Key: "took-ms"}},
			Action:  "If a pass takes longer than `moldau.scrub.interval.ms`, raise `moldau.scrub.bytes.per.second`.",
		},
	}
}
