package plant

import "time"

// mirrors returns the bugs in mirror topics and in their promotion and reversal.
func mirrors() []Plant {
	by := []string{"liveness"}
	return []Plant{
		{
			Name: "mirror-appends-at-any-offset", Scenario: "mirror", Duration: time.Minute, By: by,
			About: "a mirror topic appends the batches of a stale instance again",
			Edits: []Edit{{"broker/partition/replica/mirror.go", "Replica.appendCopies", "if first := batches[0].BaseOffset; first != r.log.Next() {",
				"for i, rest, shift := 0, p.Data.Bytes, r.log.Next()-batches[0].BaseOffset; i < len(batches); i++ {\nbatches[i].BaseOffset += shift\nbatch.SetBaseOffset(rest, batches[i].BaseOffset)\nrest = rest[batches[i].Size:]\n}\nif first := batches[0].BaseOffset; first != r.log.Next() {"}},
		},
		{
			Name: "promotion-keeps-producers", Scenario: "mirror", By: by,
			About: "a promoted topic keeps the state of the source's producers, whose IDs the target's producers also have",
			Edits: []Edit{{"internal/client/mirroring/cutover/failover.go", "Operator.open", "topics, mirrorapi.OpReset)", "topics, mirrorapi.OpEnd)"}},
		},
		{
			Name: "failover-keeps-transactions-open", Scenario: "mirror", By: by,
			About: "a failover resets the producer state without aborting the open transactions, whose records become visible",
			Edits: []Edit{
				{"broker/partition/replica/mirror.go", "Replica.abortAll", "if e.FirstTxnOffset < 0 {", "if e.FirstTxnOffset < 0 || now.Wall > 0 {"},
				{"broker/partition/replica/mirror.go", "Replica.executeMirrorOp", "if r.log.Producers().FirstUnstable() >= 0 {", "if now.Wall < 0 {"},
			},
		},
		{
			Name: "reversal-splits-a-transaction", Scenario: "mirror", By: by,
			About: "a former source is truncated inside a transaction that the failover aborted, and still shows its first records",
			Edits: []Edit{{"internal/client/mirroring/cutover/reverse_plan.go", "Operator.precedeAborted", "call.Offset = min(call.Offset, t.FirstOffset)", "_ = t"}},
		},
	}
}
