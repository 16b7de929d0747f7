package plant

// storageFixes returns the bugs that other systems have fixed in segments, recovery and offset searches.
func storageFixes() []Plant {
	return []Plant{
		{
			// A replica recovers a log that has batches of the first leader epoch. It then reports no epoch
			// for those offsets, so divergence in that epoch can go undetected.
			Name: "kafka-10432", Scenario: "storage-engine",
			About: "recovery does not restore leader epoch 0",
			Edits: []Edit{{"broker/storage/seglog/scan.go", "Scanner.Batch", "if b.LeaderEpoch >= 0 {", "if b.LeaderEpoch > 0 {"}},
		},
		{
			// A follower copies a compacted log in which few bytes span more than 2^31 offsets. It appends them
			// to one segment and crashes when an offset does not fit into the index.
			Name: "kafka-4451", Scenario: "compaction",
			About: "a segment is not rolled when its relative offsets overflow",
			Edits: []Edit{{"broker/storage/seglog/segment.go", "Segment.full", "if last-s.Base > math.MaxInt32 {", "if false && last-s.Base > math.MaxInt32 {"}},
		},
		{
			// The record with the largest timestamp is not the last record of its uncompressed batch.
			Name: "kafka-16341", Scenario: "storage-engine",
			About: "ListOffsets for the largest timestamp returns the last offset of an uncompressed batch",
			Edits: []Edit{{"broker/storage/seglog/logdir/segfile/timestamps.go", "headers.latest", "return h.firstRecord(position, &top,", `if top.Codec() == 0 {
		return TimestampOffset{Offset: top.LastOffset(), Timestamp: floor, LeaderEpoch: top.LeaderEpoch}, nil
	}
	return h.firstRecord(position, &top,`}},
		},
	}
}
