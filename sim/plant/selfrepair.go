package plant

// selfRepair returns the bugs in the repair of corrupt replicas.
func selfRepair() []Plant {
	const repair = "broker/partition/repair/"
	return []Plant{
		{
			Name: "scrubber-skips-active-segment", Scenario: "self-repair", By: []string{"liveness"},
			About: "the scrubber reads only closed segments",
			Edits: []Edit{{repair + "scrub.go", "Service.scrubReplica", "err = v.Scrub(i, pace.read)", "if i < len(v.Segments)-1 {\nerr = v.Scrub(i, pace.read)\n}"}},
		},
		{
			Name: "repair-drops-records", Scenario: "self-repair", By: []string{"log-order"},
			About: "a replica drops corrupt records while the replicas with a good copy are unreachable",
			Edits: []Edit{{repair + "attempt.go", "attempt.lossAccepted", "return len(a.unreachable) == 0 && a.c.lost.Covers(from, to-1)", "return from < to"}},
		},
	}
}
