package plant

import "time"

const tierDir = "broker/remote/tier/"

// tiers returns the bugs in tiered storage. Most reproduce a bug of another system.
func tiers() []Plant {
	return []Plant{
		{
			Name: "tier-ends-without-consent", Scenario: "everything", Conditions: "features=none,tiering faults=none", Duration: 20 * time.Second, By: []string{"beliefs", "retention", "tiers"},
			About: "the controller turns tiering off, and deletes the objects, without remote.log.delete.on.disable",
			Edits: []Edit{{"broker/validator.go", "validator.TopicPolicy", "DeleteOnDisable: t.Tier.DeleteOnDisable,", "DeleteOnDisable: true,"}},
		},
		{
			Name: "tier-counts-bytes-twice", Scenario: "tiered", By: []string{"retention"},
			About: "segments that are in both tiers count twice toward retention.bytes (KAFKA-20732)",
			Edits: []Edit{
				{"broker/partition/replica/tier.go", "Replica.TierState", "segments[first+1].Base <= s.Root.Next() {", "segments[first+1].Base < 0 {"},
				{tierDir + "policy/retention.go", "NewRetention", "r.surplus += l.unique(i)", "r.surplus += l.Segments[i].Size"},
			},
		},
		{
			Name: "tier-counts-failed-uploads", Scenario: "tiered", Conditions: "faults=none", Duration: time.Minute, By: []string{"retention"},
			About: "failed uploads count toward retention.bytes (KAFKA-17062)",
			Edits: []Edit{{
				tierDir + "job.go", "job.trim", "refs, retention := current.Refs,",
				"counted := *root\nfor _, g := range j.p.garbage {\nif g.name.Kind == format.KindData && g.name.Offset >= root.End {\ncounted.Bytes += current.Refs[len(current.Refs)-1].Bytes\n}\n}\nj.log.Root = &counted\nrefs, retention := current.Refs,",
			}},
		},
		{
			Name: "tier-replacement-keeps-name", Scenario: "tiered", By: []string{"tiers"},
			About: "a manifest has the name of the manifest that it replaces (Redpanda #9404)",
			Edits: []Edit{{tierDir + "job.go", "job.newName", "j.written = append(j.written, n)", "if kind == format.KindManifest {\nn.Sequence, n.Random = 1, 0\n}\nj.written = append(j.written, n)"}},
		},
		{
			Name: "tier-deletes-before-commit", Scenario: "tiered", By: []string{"tiers"},
			About: "an expired object is deleted before a committed manifest has dropped it (Redpanda #10086)",
			Edits: []Edit{{tierDir + "job.go", "job.trim", "refs = refs[1:]", "_ = j.s.client.Delete(j.s.catalog.FullName(root, refs[0].Name))\nrefs = refs[1:]"}},
		},
		{
			Name: "tier-forgets-later-aborts", Scenario: "tiered-transactions", By: []string{"transactions", "anomalies", "log-order"},
			About: "an object omits the aborted transactions whose markers are after its end (Redpanda #7043)",
			Edits: []Edit{{
				tierDir + "upload.go", "job.uploadObject", "ref, err := j.appendObject(&b, aborted,",
				"for len(aborted) > 0 && aborted[len(aborted)-1].LastOffset >= b.End() {\naborted = aborted[:len(aborted)-1]\n}\nref, err := j.appendObject(&b, aborted,",
			}},
		},
		{
			Name: "tier-undoes-delete-records", Scenario: "tiered", Conditions: "aim=overlap faults=none", Duration: 20 * time.Second, By: []string{"tiers", "retention"},
			About: "an upload that overlaps a DeleteRecords request restores the old log start offset (Redpanda #27952)",
			Edits: []Edit{{"broker/cluster/controller/proposals.go", "Machine.nextRoot", "next.Start = max(next.Start, now.Start)", "next.Start = proposed.Start"}},
		},
		{
			Name: "tier-starts-at-local-start", Scenario: "tiered", By: []string{"retention"},
			About: "a new leader moves the log start offset to the first offset on its disk (KAFKA-15351)",
			Edits: []Edit{{"broker/partition/replica/role.go", "Replica.lead", "r.wantStart = 0", "r.wantStart = r.log.LogStart()"}},
		},
		{
			Name: "tier-max-timestamp-is-local", Scenario: "tiered", By: []string{"lookups"},
			About: "the search for the largest timestamp ignores the object store (KAFKA-17552)",
			Edits: []Edit{{"broker/request/api/tiered_search.go", "Handler.startSearch", "if s.Remote == nil || t.missed", "if s.Remote == nil || s.Max || t.missed"}},
		},
	}
}

// Directed returns the bugs that no checker can see, such as those that only waste resources.
// By names the test in package broker that finds each.
func Directed() []Plant {
	return append([]Plant{
		{
			Name: "tier-limit-per-partition", By: []string{"TestTierFetchLimit"},
			About: "each tiered partition of a fetch is loaded regardless of the fetch's byte limit (KAFKA-19795)",
			Edits: []Edit{{"broker/request/api/tiered_fetch.go", "fetchCall.prepareRemote", "remote.BlockBytes)); left <= 0 {", "remote.BlockBytes)); left == 1<<31-1 {"}},
		},
		{
			Name: "tier-scans-later-indexes", By: []string{"TestTierListsAbortedTransactions"},
			About: "a read loads the indexes of all later objects to find aborted transactions (KAFKA-16780)",
			Edits: []Edit{{
				tierDir + "remote/loads.go", "Reader.newBlock", "first := index.Find(offset)",
				"for later := ref; later != nil && later.End < root.End; {\nlater, _, _ = r.cfg.Catalog.Locate(root, later.End)\n}\nfirst := index.Find(offset)",
			}},
		},
		{
			Name: "tier-outage-keeps-segments", By: []string{"TestTierOutage"},
			About: "expired segments stay on disk while the object store is down (KAFKA-19952)",
			Edits: []Edit{{tierDir + "policy/retention.go", "StartWithoutStore", "if l.Segments[i].Size == 0 ||", "if l.Segments[i].Size >= 0 ||"}},
		},
		{
			Name: "full-disk-removes-only-copy", By: []string{"TestLostObjectKeepsItsSegmentBeforeTheFirstTick"},
			About: "a full disk removes the segment of a lost object before the shard has limited such removals",
			Edits: []Edit{{
				"broker/partition/shard/tier.go", "Handle.FreeSpace", "h.machine.KeepUploaded(keepFrom())", "",
			}},
		},
		{
			Name: "tier-load-ends-with-fetch", By: []string{"TestTierLoadOutlivesItsFetch"},
			About: "a download is abandoned with its fetch, and the next fetch starts it again (Aiven's plugin #404)",
			Edits: []Edit{{
				tierDir + "remote/reader.go", "Reader.Prepare", "case b != nil:",
				"case b != nil && len(b.waiters) > 0 && !slices.Contains(b.waiters, wake):\nb.chunks = []format.Chunk{{}}\ncase b != nil:",
			}},
		},
	}, consumerReads()...)
}
