package plant

// sixthFixes returns a sixth set of bugs that Apache Kafka and Redpanda have fixed: three in tiered
// storage, three in the new group types and six others. They were chosen without regard to the
// scenarios and checkers.
func sixthFixes() []Plant {
	return []Plant{
		{
			// A topic was compacted before it was tiered, and the last records of a segment were removed. A
			// consumer that reaches their offsets receives empty responses indefinitely.
			Name: "kafka-15388", Scenario: "tiered",
			About: "a tiered read does not continue past compacted offsets at the end of an object",
			Edits: []Edit{
				{"broker/internal/tier/remote/blocks.go", "\tchunks  []format.Chunk\n", "\tchunks  []format.Chunk\n\tlast bool\n"},
				{"broker/internal/tier/remote/loads.go", "\tb.aborted = format.Overlapping(", "\tb.last = b.end() == ref.End\n\tb.aborted = format.Overlapping("},
				{"broker/internal/tier/remote/reader.go", "\t\tpart, end := batches(b.from(next), next, plan.UpTo,", `		upTo := b.start()
		for h, _, rest, err := batch.Next(b.data); err == nil; h, _, rest, err = batch.Next(rest) {
			if !b.last || h.Count > 0 || h.HasProducer() {
				upTo = h.NextOffset()
			}
		}
		part, end := batches(b.from(next), next, min(upTo, plan.UpTo),`},
			},
		},
		{
			// The leader fails after it has deleted expired objects. The next leader still has the old log
			// start offset, and cannot serve the offsets that follow it.
			Name: "kafka-15352", Scenario: "tiered",
			About: "expired objects are deleted before the log start offset moves",
			Edits: []Edit{{"broker/internal/tier/job.go", "\tj.start = retention.Start\n", `	for _, n := range j.replaced {
		if n.Kind == format.KindData {
			_ = j.s.client.Delete(j.s.catalog.FullName(root, n.String()))
		}
	}
	j.start = retention.Start
`}},
		},
		{
			// The timestamp is later than all records of one object and earlier than the first record of the
			// next object. ListOffsets skips the tiered records.
			Name: "redpanda-b0cad7ec", Scenario: "tiered",
			About: "a search finds nothing in the object store if its timestamp falls between two objects",
			Edits: []Edit{{"broker/internal/tier/remote/search.go", "\t\treturn s.data(ref)\n", `		err := s.data(ref)
		if !s.q.Max && s.best.Offset == ref.Start && ref.Start > s.q.From && s.best.Timestamp > s.q.Timestamp {
			s.best.Offset, s.q.UpTo = -1, 0
		}
		return err
`}},
		},
		{
			// A member drops its regular expression and stays in the group. The target assignment still gives
			// it the matching partitions, so the other subscribers do not receive them.
			Name: "kafka-19899", Scenario: "group-protocols",
			About: "a consumer group starts no epoch when a member's regular expression becomes empty",
			Edits: []Edit{{"broker/group/internal/consumer/update.go", "case renamed, repatterned && (", "case renamed, repatterned && mb.regex != \"\" && ("}},
		},
		{
			// Two members hold different records of one batch, and the member with the later records closes
			// its session. Its records stay acquired until their locks expire.
			Name: "kafka-19953", Scenario: "queues",
			About: "the release of a share session's records stops at another member's record in the same batch",
			Edits: []Edit{{"broker/internal/share/window/acknowledge.go", `	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && r.member == member {
`, `	skipped := Range{-1, -1}
	for i := range w.runs {
		if r := &w.runs[i]; r.state == state.Acquired && r.member != member {
			skipped = r.unit
		} else if r.state == state.Acquired && r.unit != skipped {
`}},
		},
		{
			// A member is fenced and rejoins with its member ID and epoch 0. The coordinator fences it again
			// until its session expires.
			Name: "kafka-19233", Scenario: "group-protocols",
			About: "a known member of a streams group cannot rejoin with epoch 0",
			Edits: []Edit{{"broker/group/internal/streams/admit.go", "\t\th.member = known\n", "\t\th.member = known\n\t\treturn known.checkEpoch(h.MemberEpoch, h.owned)\n"}},
		},
		{
			// The record with the largest timestamp is not the last record of its uncompressed batch.
			Name: "kafka-16341", Scenario: "storage-engine",
			About: "ListOffsets for the largest timestamp returns the last offset of an uncompressed batch",
			Edits: []Edit{{"broker/seglog/logdir/segfile/timestamps.go", "\treturn h.firstRecord(position, &top,", `	if top.Codec() == 0 {
		return TimestampOffset{Offset: top.LastOffset(), Timestamp: floor, LeaderEpoch: top.LeaderEpoch}, nil
	}
	return h.firstRecord(position, &top,`}},
		},
		{
			// A leader's disk fails while it writes a marker. The transaction stays in its prepare state until
			// the coordinator reloads.
			Name: "kafka-9749", Scenario: "transactions",
			About: "the transaction coordinator does not retry a marker after KAFKA_STORAGE_ERROR",
			Edits: []Edit{{"broker/txn/markers.go", "\t\tif !confirmed(codes, p) {\n", `		if codes[p] == kafka.ErrKafkaStorageError {
			x.marking++
		} else if !confirmed(codes, p) {
`}},
		},
		{
			// A consumer with an outdated leader epoch keeps fetching in its session. It is not fenced, so it
			// does not check its position for truncation.
			Name: "kafka-9338", Scenario: "cluster",
			About: "a consumer's incremental fetch does not validate the current leader epoch",
			Edits: []Edit{{"broker/api/fetch_partitions.go", "\t\t\tif r.Version >= 13 {\n\t\t\t\tp.topic = img.Topic(p.id)\n", `			if !r.IsFull() {
				p.epoch = -1
			}
			if r.Version >= 13 {
				p.topic = img.Topic(p.id)
`}},
		},
		{
			// A dry run adds the partitions, which cannot be removed again.
			Name: "kafka-13861", Scenario: "controller-decisions",
			About: "CreatePartitions ignores validate_only",
			Edits: []Edit{{"broker/controller/topics.go", "\tif req.ValidateOnly {\n\t\treturn nil, reply\n\t}\n", ""}},
		},
		{
			// The sessions of two brokers expire together. The second change of a partition overwrites the
			// first, so a fenced broker stays in the ISR or becomes the leader.
			Name: "kafka-13173", Scenario: "controller-decisions",
			About: "the controller computes the changes for each expired broker from the same state",
			Edits: []Edit{{"broker/controller/broker_heartbeat.go", "\tif len(x.gone) > 0 { //", `	if len(x.gone) > 1 {
		for _, id := range x.gone {
			one := x.m.newBuilderOn(x.img)
			one.gone = []int32{id}
			one.withdraw(id)
			x.records = append(x.records, one.records...)
		}
	} else if len(x.gone) > 0 { //`}},
		},
		{
			// Compaction has removed the last records of a coordinator's log, and the active segment is empty.
			// The coordinator returns COORDINATOR_LOAD_IN_PROGRESS indefinitely.
			Name: "kafka-9065", Scenario: "group-lifecycles",
			About: "a coordinator's load never completes if its log ends with compacted offsets",
			Edits: []Edit{{"broker/shard/loader.go", "\t\tif next > at {\n", `		if n := len(batches); n > 0 && next >= j.upTo && batches[n-1].header.Count == 0 && !batches[n-1].header.HasProducer() {
			return
		}
		if next > at {
`}},
		},
	}
}
