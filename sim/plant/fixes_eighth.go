package plant

// eighthSet returns the eighth set of bugs. They come from the histories of Kafka and Redpanda.
func eighthSet() []Plant {
	return []Plant{
		{
			Name:  "kafka-14334",
			About: "a fetch that waits on a follower does not wake when the high watermark rises",
			Edits: []Edit{{
				"broker/partition/replica/watermark.go", "Replica.advance",
				"ready.Advanced = true",
				"ready.Advanced = ready.Advanced || r.leading()",
			}},
		},
		{
			Name:  "kafka-3159",
			About: "a fetch does not wait while the high watermark is at the start of a new segment",
			Edits: []Edit{{
				"broker/partition/replica/fetch.go", "Replica.Fetch", "a.Aborted = f.ReadCommitted",
				"a.Backlog = a.Backlog || len(segments) > 1 && upTo == segments[len(segments)-1].Base\n" +
					"a.Aborted = f.ReadCommitted",
			}},
		},
		{
			Name:  "kafka-13767",
			About: "a fetch that is redirected to a preferred replica first waits for its maximum time",
			Edits: []Edit{{
				"broker/request/api/01_fetch.go", "fetchCall.collect",
				"p.result.Available, stop = 0, true",
				"p.result.Available = 0",
			}},
		},
		{
			Name:  "kafka-19163",
			About: "an empty group expires although an open transaction has offsets for it",
			Edits: []Edit{{
				"broker/coordinator/group/jobs.go", "Machine.expire",
				"len(g.offsets) == 0 && len(g.openTxns) == 0",
				"len(g.offsets) == 0",
			}},
		},
		{
			Name:  "kafka-18936",
			About: "a share fetch returns no batch that is larger than its limit",
			Edits: []Edit{{
				"broker/coordinator/share/leader/read.go", "fetch.acquire",
				"bytes, !f.got",
				"bytes, false",
			}},
		},
		{
			Name:  "kafka-17396",
			About: "the last request of a share session does not release the member's records",
			Edits: []Edit{{
				"broker/coordinator/share/leader/session.go", "Service.End",
				"s.end(ss, set, now)",
				"clear(ss.used)\ns.end(ss, set, now)",
			}},
		},
		{
			Name:  "kafka-15665",
			About: "a reassignment completes although too few of its target replicas are in sync",
			Edits: []Edit{{
				"broker/cluster/controller/reassign_complete.go", "decisionBuilder.complete",
				"held < min(minInsync, len(stay))",
				"held < 1",
			}},
		},
		{
			Name:  "kafka-14265",
			About: "an ACL for a longer prefix hides the ACLs for shorter prefixes",
			Edits: []Edit{{"acl/compiled.go", "granted.masks", "i = of.prefixes[i].shorter", "i = -1"}},
		},
		{
			Name:  "kafka-19690",
			About: "a write after the timeout of its transaction gets the fatal INVALID_TXN_STATE",
			Edits: []Edit{{
				"broker/partition/shard/admission.go", "notAdmitted",
				"return kafka.ErrInvalidProducerEpoch",
				"return kafka.ErrInvalidTxnState",
			}},
		},
		{
			Name:  "kafka-20967",
			About: "a read from the object store that returns no batch does not release its blocks",
			Edits: []Edit{{
				"broker/remote/tier/remote/reader.go", "Reader.Read",
				"r.unpin(pinned[len(parts):])",
				"if len(used) > 0 {\nr.unpin(pinned[len(parts):])\n}\n",
			}},
		},
		{
			Name:  "kafka-21468",
			About: "a loading coordinator rejects SyncGroup with an error that consumers treat as fatal",
			Edits: []Edit{{
				"broker/coordinator/group/internal/classic/classic.go", "Reject",
				"code = kafka.ErrRebalanceInProgress",
				"_ = code",
			}},
		},
		{
			Name:  "redpanda-18112",
			About: "a search by timestamp returns an offset below the log start offset",
			Edits: []Edit{{
				"broker/partition/replica/listoffset.go", "Replica.searchTime",
				"max(from, r.log.LogStart(), segments[first].Base)",
				"segments[first].Base",
			}},
		},
	}
}
