package plant

// controllerFixes returns the bugs that other systems have fixed in the controller.
func controllerFixes() []Plant {
	return []Plant{
		{
			// A dry run adds the partitions, which cannot be removed again.
			Name: "kafka-13861", Scenario: "controller-decisions",
			About: "CreatePartitions ignores validate_only",
			Edits: []Edit{{"broker/cluster/controller/topics.go", "Machine.createPartitions", "if req.ValidateOnly {\nreturn nil, reply\n}", ""}},
		},
		{
			// The sessions of two brokers expire together. The second change of a partition overwrites the
			// first, so a fenced broker stays in the ISR or becomes the leader.
			Name: "kafka-13173", Scenario: "controller-decisions",
			About: "the controller computes the changes for each expired broker from the same state",
			Edits: []Edit{{"broker/cluster/controller/broker_heartbeat.go", "decisionBuilder.fence", "if len(x.gone) > 0 {", `if len(x.gone) > 1 {
		for _, id := range x.gone {
			one := x.m.newBuilderOn(x.img)
			one.gone = []int32{id}
			one.withdraw(id)
			x.records = append(x.records, one.records...)
		}
	} else if len(x.gone) > 0 {`}},
		},
	}
}
