package plant

// consumerReads returns the directed bugs in the selection of the batches that consumers receive. The
// simulated clients tolerate most of them, but several real clients do not.
func consumerReads() []Plant {
	const dir = "broker/storage/consumerread/"
	shapes := []string{"TestConsumerResponsesHaveKafkasShape"}
	return []Plant{
		{
			Name: "fetch-starts-at-extended-batch", By: shapes,
			About: "a response starts with a batch whose records are all below the fetch offset",
			Edits: []Edit{{dir + "rule.go", "surelyNeeded", "from < h.BaseOffset+int64(h.Count)", "from <= h.LastOffset()"}},
		},
		{
			Name: "fetch-keeps-empty-batches", By: shapes,
			About: "a response has runs of empty batches between its records",
			Edits: []Edit{{dir + "read.go", "read.removeEmpty", "w.header.Count == 0", "w.header.Count < 0"}},
		},
		{
			Name: "fetch-makes-kafka-go-rewind", By: shapes,
			About: "a consumer with an old Fetch version gets only an empty batch inside the removed offsets at the end of a log",
			Edits: []Edit{{dir + "rule.go", "lastBatch.repeats", "f.Version <= rewindingVersionMax", "f.Version < 0"}},
		},
		{
			Name: "fetch-lists-skipped-aborts", By: []string{"TestAbortWithoutItsMarkerIsNotListed"},
			About: "a response lists the aborted transactions of the offsets that it has skipped",
			Edits: []Edit{{dir + "read.go", "read.respond", "From: r.plan.From", "From: r.from"}},
		},
		{
			Name: "tiered-end-searched-again", By: []string{"TestEndOfTheStoreWithAFullCache"},
			About: "each fetch at the end of a tiered log searches for the last record again, in blocks that a full cache never has together",
			Edits: []Edit{{dir + "ending.go", "read.ending", "r.from - r.progress.Back", "r.from"}},
		},
		{
			Name: "earlier-lost-object-fails-fetch", By: []string{"TestEndOfTheStoreAfterALostObject"},
			About: "a fetch at the end of a tiered log fails if an object before its offset is lost",
			Edits: []Edit{
				{"broker/request/api/tiered_fetch.go", "fetchCall.prepareRemote", "progress.SkippedTo >= min(root.End, c.upperBound(p))", "false"},
				{"broker/request/api/tiered_fetch.go", "fetchCall.prepareRemote", "max(p.offset, progress.SkippedTo)", "c.remoteStart(p, progress)"},
				{"broker/request/api/fetch_read.go", "fetchCall.readPartition", "max(p.offset, progress.SkippedTo)", "c.remoteStart(p, progress)"},
				{"broker/request/api/tiered_fetch.go", "fetchCall.upperBound", "func (c *fetchCall) upperBound(", `func (c *fetchCall) remoteStart(p *fetchPartition, progress consumerread.Progress) int64 {
	if progress.SkippedTo < min(p.result.Remote.End, c.upperBound(p)) {
		return max(p.offset, progress.SkippedTo)
	}
	return max(p.offset-progress.Back, p.result.Remote.Start)
}
func (c *fetchCall) upperBound(`},
			},
		},
	}
}
