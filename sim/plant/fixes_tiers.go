package plant

// tierFixes returns the bugs that other systems have fixed in tiered storage.
func tierFixes() []Plant {
	return []Plant{
		{
			// A topic was compacted before it was tiered, and the last records of a segment were removed. A
			// consumer that reaches their offsets receives empty responses indefinitely.
			Name: "kafka-15388", Scenario: "tiered",
			About: "a tiered read does not continue past compacted offsets at the end of an object",
			Edits: []Edit{
				{"broker/remote/tier/remote/blocks.go", "block", "chunks []format.Chunk", "chunks []format.Chunk\nlast bool"},
				{"broker/remote/tier/remote/loads.go", "Reader.newBlock", "b.aborted = format.Overlapping(", "b.last = b.end() == ref.End\nb.aborted = format.Overlapping("},
				{"broker/remote/tier/remote/reader.go", "Reader.Read", "part, end, partDense := batches(b.from(next), next, plan.UpTo,", `upTo := b.start()
		for h, _, rest, err := batch.Next(b.data); err == nil; h, _, rest, err = batch.Next(rest) {
			if !b.last || h.Count > 0 || h.HasProducer() {
				upTo = h.NextOffset()
			}
		}
		part, end, partDense := batches(b.from(next), next, min(upTo, plan.UpTo),`},
			},
		},
		{
			// The leader fails after it has deleted expired objects. The next leader still has the old log
			// start offset, and cannot serve the offsets that follow it.
			Name: "kafka-15352", Scenario: "tiered",
			About: "expired objects are deleted before the log start offset moves",
			Edits: []Edit{{"broker/remote/tier/job.go", "job.trim", "j.start = retention.Start", `for _, n := range j.replaced {
		if n.Kind == format.KindData {
			_ = j.s.client.Delete(j.s.catalog.FullName(root, n.String()))
		}
	}
	j.start = retention.Start`}},
		},
		{
			// The timestamp is later than all records of one object and earlier than the first record of the
			// next object. ListOffsets skips the tiered records.
			Name: "redpanda-b0cad7ec", Scenario: "tiered",
			About: "a search finds nothing in the object store if its timestamp falls between two objects",
			Edits: []Edit{{"broker/remote/tier/remote/search.go", "Search.object", "return s.data(ref)", `err := s.data(ref)
		if !s.q.Max && s.best.Offset == ref.Start && ref.Start > s.q.From && s.best.Timestamp > s.q.Timestamp {
			s.best.Offset, s.q.UpTo = -1, 0
		}
		return err`}},
		},
	}
}
