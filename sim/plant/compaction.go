package plant

// compaction returns the bugs in the log cleaner and in the swap of cleaned segments.
func compaction() []Plant {
	by := []string{"log-order", "anomalies", "liveness"}
	const compact, logdir = "broker/storage/seglog/compact/", "broker/storage/seglog/logdir/"
	return []Plant{
		{
			Name: "newest-is-compacted", Scenario: "compaction", By: by,
			About: "compaction also removes the latest record of a key",
			Edits: []Edit{{compact + "filter.go", "Filter.keeps", "r.Offset < newest", "r.Offset <= newest"}},
		},
		{
			Name: "compaction-lag-ignored", Scenario: "compaction", By: by,
			About: "records younger than min.compaction.lag.ms are compacted",
			Edits: []Edit{{compact + "plan.go", "Make", "c.LagMin > 0 && s.MaxTimestamp > now-c.LagMin", "c.LagMin > 0 && s.MaxTimestamp > now+c.LagMin"}},
		},
		{
			Name: "tombstone-before-its-horizon", Scenario: "compaction", By: by,
			About: "a tombstone is removed by its second compaction, before its delete horizon",
			Edits: []Edit{{compact + "filter.go", "Filter.keeps", "cleaned && f.expires(horizon, r.Offset) {", "cleaned && f.expires(min(horizon, 0), r.Offset) {"}},
		},
		{
			Name: "cleaned-as-the-topic-before", Scenario: "storage-engine", By: []string{"beliefs"},
			About: "a recreated topic inherits the old topic's cleaned offset, so tombstones are removed and deleted records reappear",
			Edits: []Edit{ // the deletion and the creation each remove the old offset
				{logdir + "checkpoints.go", "background.writeWatermarks", "d.cleanedChanged.Store(true)", ""},
				{logdir + "checkpoints.go", "Dir.dropStaleCheckpoints", "d.cleanedChanged.Store(true)", ""},
			},
		},
		{
			Name: "as-old-as-its-first-record", Scenario: "compaction", By: []string{"retention", "log-order", "anomalies"},
			About: "compact,delete deletes a cleaned segment as soon as its first record expires",
			Edits: []Edit{{"broker/storage/seglog/retention.go", "Log.Exchanged", "l.segments = slices.Concat(l.segments[:i], []Segment{now}", "now.MaxTimestamp = now.FirstTimestamp\nl.segments = slices.Concat(l.segments[:i], []Segment{now}"}},
		},
		{
			Name: "keys-half-compared", Scenario: "compaction", By: by,
			About: "two keys are treated as equal if a few bits of their hashes match",
			Edits: []Edit{{compact + "keys.go", "find", "if s.lo == lo && s.hi == hi || s.lo == 0 {", "if s.lo&30 == lo&30 || s.lo == 0 {"}},
		},
		{
			Name: "keys-of-another-log", Scenario: "compaction", By: by,
			About: "the cleaner uses the key map of the previous log",
			Edits: []Edit{{"broker/partition/cleaner/cleaner.go", "worker.clean", "w.keys.Reset()", ""}},
		},
		{
			Name: "cleaned-is-not-synced", Scenario: "compaction", By: by,
			About: "a cleaned segment replaces the old segments before it is synced",
			Edits: []Edit{
				{logdir + "cleanedsegment.go", "Cleaned.finish", "err := d.disk.Sync(c.file, durable.PromiseCleaned)", "_, err := d, error(nil)"},
				{logdir + "cleanedsegment.go", "Cleaned.Append", "return c.file.Sync()", "return nil"},
			},
		},
		{
			Name: "swap-is-not-synced", Scenario: "compaction", By: append(by, "beliefs"),
			About: "the old segments are removed before the cleaned segment's name is durable",
			Edits: []Edit{{logdir + "exchange.go", "exchange.execute", "if err := d.disk.SyncDir(dir, durable.PromiseSwap); err != nil {", "if err := error(nil); err != nil {"}},
		},
		{
			Name: "exchange-is-left", Scenario: "compaction", By: append(by, "beliefs"),
			About: "recovery does not finish an interrupted segment swap",
			Edits: []Edit{{logdir + "recovery/exchange.go", "partition.endExchanges", "if !swap || !ok || suffix != seglog.LogSuffix {", "if !swap || !ok || suffix == seglog.LogSuffix {"}},
		},
		{
			Name: "joined-segments-stay", Scenario: "compaction", By: by,
			About: "segments remain on disk after they were merged into their predecessor",
			Edits: []Edit{{logdir + "exchange.go", "exchange.execute", "range x.replaced[1:]", "range x.replaced[len(x.replaced):]"}},
		},
		{
			Name: "journal-of-old-segments", Scenario: "compaction", By: by,
			About: "a segment is swapped while the journal has its old data, which recovery then writes into the new segment",
			Edits: []Edit{{logdir + "exchange.go", "background.inJournal", "return found || err != nil", "return err != nil"}},
		},
		{
			Name: "tails-in-the-journal-forgotten", Scenario: "compaction", By: by,
			About: "a segment is swapped while the journal has data that a recovery put there",
			Edits: []Edit{{logdir + "exchange.go", "background.inJournal", "(blk.tails ||", "("}},
		},
		{
			Name: "stuck-in-a-cleaned-batch", Scenario: "compacted-replicas", By: []string{"liveness", "log-order", "beliefs"},
			About: "a returning follower cannot resume in the middle of a batch that its leader has cleaned",
			Edits: []Edit{{"broker/storage/seglog/follows.go", "Log.joinCleaned", "if b.BaseOffset >= l.next ||", "if b.BaseOffset >= 0 ||"}},
		},
		{
			Name: "idle-segment-not-compacted", Scenario: "compaction", By: []string{"deadlines"},
			About: "the active segment of an idle log is not rolled for max.compaction.lag.ms",
			Edits: []Edit{{"broker/partition/cleaner/earlyroll.go", "Cleaner.rollSmall", "x.active().Base || x.overdue(now) {", "x.active().Base {"}},
		},
		{
			Name: "empty-value-is-tombstone", Scenario: "compaction", By: []string{"beliefs"},
			About: "the cleaner removes a record with an empty value like a tombstone",
			Edits: []Edit{{"broker/storage/seglog/compact/filter.go", "Filter.keeps", "if r.Value != nil ||", "if len(r.Value) > 0 ||"}},
		},
		{
			Name: "cleaner-drops-codec", Scenario: "compaction", By: []string{"beliefs"},
			About: "the cleaner writes the remaining records of a compressed batch without compression",
			Edits: []Edit{{"broker/storage/batch/selection.go", "Codecs.AppendSelected", "shift := int64(0)", "shift := int64(0)\nh.Attributes &^= 7"}},
		},
	}
}
