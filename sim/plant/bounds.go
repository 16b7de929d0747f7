package plant

// bounds returns the bugs that need a tiny bound or a counter near its maximum.
func bounds() []Plant {
	return []Plant{
		{
			Name: "load-ends-with-its-buffer", Scenario: "groups", By: []string{"groups", "registers"},
			About: "a coordinator loads only as much of its log as fits into one read",
			Edits: []Edit{{"broker/partition/shard/loader.go", "loader.load", `mark.Hit("coord.load-resumed")`, "at = j.upTo"}},
		},
		{
			Name: "sequence-does-not-wrap", Scenario: "idempotent", By: []string{"idempotence", "liveness"},
			About: "a batch with sequence 0 is rejected after a batch that ends with the largest sequence",
			Edits: []Edit{{"broker/storage/seglog/producers.go", "producer.inSequence", "b.BaseSequence == 0 && last == math.MaxInt32", "b.BaseSequence == 0 && last == math.MinInt32"}},
		},
	}
}
