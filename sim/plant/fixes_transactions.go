package plant

import "time"

// transactionFixes returns the bugs that other systems have fixed in transactions and idempotent producers.
func transactionFixes() []Plant {
	return []Plant{
		{
			Name: "kafka-14884", Scenario: "transactions", Conditions: "aim=dam races=all faults=none", Duration: 20 * time.Second,
			About: "a batch is appended although its transaction ended while the coordinator verified it",
			Edits: []Edit{{"broker/partition/shard/admission.go", "Handle.ended", "a.stale = true", "a.stale = false"}},
		},
		{
			Name: "kafka-5610", Scenario: "transactions",
			About: "a broker without the replica rejects a marker with an error that the coordinator does not retry",
			Edits: []Edit{
				{"broker/request/api/27_write_txn_markers.go", "markerWrites.write", "int16(kafka.ErrUnknownTopicOrPartition)", "int16(kafka.ErrUnsupportedForMessageFormat)"},
				{"broker/request/api/27_write_txn_markers.go", "markerWrites.write", "out.ErrorCode = int16(code)", "out.ErrorCode = int16(kafka.ErrUnsupportedForMessageFormat)"},
				{"broker/coordinator/txn/markers.go", "confirmed", "code == kafka.ErrNone ||", "code == kafka.ErrNone || code == kafka.ErrUnsupportedForMessageFormat ||"},
			},
		},
		{
			Name: "kafka-16352", Scenario: "transactions",
			About: "a late response to an earlier coordinator's marker cancels the current wait for markers, so the transaction never completes",
			Edits: []Edit{
				{"broker/partition/shard/coordinator.go", "sendResult", "type sendResult struct {", "type sendResult struct {\nbody kmsg.Request\n"},
				{"broker/partition/shard/coordinator.go", "hostedCoordinator.send", "&sendResult{", "&sendResult{body: r.Body,"},
				{"broker/partition/shard/coordinator.go", "sendResult.on", "func (m *sendResult) on(s *Shard) {", `func (m *sendResult) on(s *Shard) {
	if hc := m.h.coord; !m.h.closed && hc.load.Load() != m.load {
		if x, ok := hc.runtime.Machine().(interface{ DropMarkers(kmsg.Request) }); ok {
			x.DropMarkers(m.body)
		}
	}
`},
				{"broker/coordinator/txn/markers.go", "sent", "type sent struct {", `func (m *Machine) DropMarkers(req kmsg.Request) {
	for id, s := range m.sends {
		if s.producerID == req.(*kmsg.WriteTxnMarkersRequest).Markers[0].ProducerID {
			delete(m.sends, id)
		}
	}
}

type sent struct {`},
			},
		},
		{
			Name: "redpanda-49803112", Scenario: "transactions",
			About: "a read_committed fetch includes the batch at the last stable offset",
			Edits: []Edit{{"broker/partition/replica/fetch.go", "Replica.Fetch", "upTo = a.LastStable", `upTo = a.LastStable
		end := upTo
		for at := r.log.StartOf(upTo); at.Segment >= 0 && end < r.hw && r.log.StartOf(end) == at; {
			end++
		}
		if r.log.EndOf(end).Segment >= 0 {
			upTo = end
		}`}},
		},
		{
			// A read_committed fetch waits at the last stable offset, the open transaction aborts, and
			// the consumer receives its records without the entry that marks them as aborted.
			Name: "kafka-5376", Scenario: "transactions",
			About: "a fetch that has waited omits the aborted transactions",
			Edits: []Edit{
				{"broker/request/api/01_fetch.go", "fetchCall", "type fetchCall struct {", "type fetchCall struct {\nwaited bool\n"},
				{"broker/request/api/01_fetch.go", "fetchCall.gather", "failed := c.shards == 0", "c.waited = false\nfailed := c.shards == 0"},
				{"broker/request/api/01_fetch.go", "fetchCall.gather", "req.Waited(now)", "req.Waited(now)\nc.waited = true"},
				{"broker/request/api/fetch_read.go", "fetchCall.readPartition", "p.result.Aborted &&", "p.result.Aborted && !c.waited &&"},
			},
		},
		{
			// A marker is delayed and sent again. The first copy arrives after the producer has started
			// its next transaction, and ends that transaction with the previous outcome.
			Name: "kafka-19446", Scenario: "transactions",
			About: "a late marker of the previous transaction ends the open transaction",
			Edits: []Edit{{"broker/storage/seglog/producers.go", "ProducerTable.Check", ", b.OwnEpoch && b.ProducerEpoch == p.epoch && p.txnFirst >= 0:", ":"}},
		},
		{
			// A producer requests its next epoch, the response is lost, and the coordinator moves. The
			// new coordinator does not recognize the retry and fences the producer.
			Name: "kafka-20357", Scenario: "transactions",
			About: "a producer's previous epoch is not stored, so the next coordinator fences a retried InitProducerId",
			Edits: []Edit{{"broker/coordinator/txn/records.go", "recordOf", "} else if x.lastEpoch != none {", "} else if false {"}},
		},
		{
			// InitProducerId aborts an open transaction in the last epoch. The epoch is incremented twice
			// and becomes negative. The partitions reject the markers, so the transaction stays open.
			Name: "kafka-19367", Scenario: "transactions",
			About: "the epoch overflows when InitProducerId aborts a transaction in the last epoch",
			Edits: []Edit{{"broker/coordinator/txn/init.go", "Machine.handleInit", "m.fence(x)", `if x.epoch >= m.cfg.EpochLast {
			x.lastEpoch, x.epoch, x.nextID, x.version = x.epoch, -1<<15, none, fencedVersion
			m.prepare(x, PrepareAbort)
			return
		}
		m.fence(x)`}},
		},
		{
			// A read_committed consumer searches by timestamp while a transaction is open. It receives the
			// offset of an undecided record, or an offset beyond the latest offset that it can read.
			Name: "kafka-5522", Scenario: "transactions",
			About: "a read_committed search by timestamp returns offsets at or above the last stable offset",
			Edits: []Edit{{"broker/partition/replica/listoffset.go", "Replica.ListOffset", "return r.searchTime(q.Timestamp, upTo, unsettled)", "return r.searchTime(q.Timestamp, max(upTo, r.hw), unsettled)"}},
		},
		{
			// A topic is deleted while a transaction includes it. The coordinator waits for the topic's
			// leader, so the producer cannot start another transaction.
			Name: "kafka-5202", Scenario: "transactions", Conditions: "faults=none deadlines=all", Duration: 20 * time.Second,
			About: "a transaction waits indefinitely for the marker of a deleted topic",
			Edits: []Edit{{"broker/coordinator/txn/markers.go", "Machine.sendMarkers", `mark.Hit("txn.marker-for-deleted-topic")`, "mark.Hit(\"txn.marker-for-deleted-topic\")\nlater = append(later, p)"}},
		},
		{
			// An append fails on a full disk. The producer's retry counts as a duplicate and is acknowledged
			// when other records reach its offset, so the batch is lost.
			Name: "kafka-6683", Scenario: "storage-engine",
			About: "a batch stays in its producer's cache after its append has failed",
			Edits: []Edit{{"broker/storage/seglog/undo.go", "ProducerTable.restore", "p := u.prev", `p := u.prev
		if now := t.producers[u.id]; now != nil && now.epoch == p.epoch {
			p.n, p.batches, p.run = now.n, now.batches, now.run
		}`}},
		},
		{
			// Many transactional IDs expire together and their tombstones exceed max.message.bytes. The append
			// fails, so the coordinator reloads at every check and the IDs never expire.
			Name: "kafka-13099", Scenario: "id-expiry",
			About: "the tombstones of all expired transactional IDs are written as one batch, regardless of its size",
			Edits: []Edit{{"broker/coordinator/txn/machine.go", "Machine.sweep", `for n := 0; n < bound.Of("txn.wakes", wakesPerTickMax, 1, 2) && len(m.sweeping) > 0 && m.hasRoom(); n++ {`, "for len(m.sweeping) > 0 {"}},
		},
		{
			// The wall clock moves back between two transactions. The state change stays pending, so the
			// transactional ID returns CONCURRENT_TRANSACTIONS until the coordinator reloads.
			Name: "kafka-8803", Scenario: "transactions", Conditions: "faults=none,clock-jump:1s",
			About: "a transaction with an earlier start time than its predecessor blocks its transactional ID",
			Edits: []Edit{
				{"broker/coordinator/txn/transaction.go", "transaction", "timeoutAt clock.Mono", "timeoutAt clock.Mono\npending bool"},
				{"broker/coordinator/txn/partitions.go", "Machine.add", "all := slices.Concat(x.partitions, list)", `if x.pending || x.state != Ongoing && x.startMs > m.now.Wall {
		x.pending = true
		return kafka.ErrConcurrentTransactions
	}
	all := slices.Concat(x.partitions, list)`},
				{"broker/coordinator/txn/init.go", "Machine.handleInit", "timeout := r.TransactionTimeoutMillis", `if x != nil && x.pending {
		m.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))
		return
	}
	timeout := r.TransactionTimeoutMillis`},
				{"broker/coordinator/txn/end.go", "Machine.handleEnd", "code, again := m.checkEnd(x, r)", `if x != nil && x.pending {
		m.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))
		return
	}
	code, again := m.checkEnd(x, r)`},
			},
		},
		{
			// A producer pauses until its transactional ID has expired and then ends its transaction. Without
			// INVALID_PRODUCER_ID_MAPPING, the client cannot determine that it must initialize again.
			Name: "redpanda-84f42dba", Scenario: "id-expiry",
			About: "EndTxn for an expired transactional ID returns UNKNOWN_SERVER_ERROR",
			Edits: []Edit{{"broker/coordinator/txn/end.go", "Machine.handleEnd", "code := kafka.ErrInvalidProducerIDMapping", "code := kafka.ErrUnknownServerError"}},
		},
		{
			// A commit marker is repeated after the partition has expired the producer, or reaches a partition
			// that the producer added but never wrote to. The transaction never completes.
			Name: "redpanda-ff95615c", Scenario: "id-expiry",
			About: "a partition rejects the commit marker of an unknown producer",
			Edits: []Edit{{"broker/storage/seglog/producers.go", "ProducerTable.Check", "return Check{Unknown: true}", `if b.Marker == MarkerCommit {
			return Check{Verdict: InvalidTxn}
		}
		return Check{Unknown: true}`}},
		},
		{
			// A follower has expired a producer, or never received the producer's earlier batches. It rejects
			// the next batch on every fetch and stays out of the ISR.
			Name: "kafka-6003", Scenario: "id-expiry",
			About: "a follower rejects a batch from an unknown producer unless its sequence number is 0",
			Edits: []Edit{
				{"broker/storage/seglog/follower.go", "Log.checkFollower", "next, epoch := l.next, l.EpochBefore(l.next)", "next, epoch := l.next, l.EpochBefore(l.next)\nseen := map[int64]bool{}"},
				{"broker/storage/seglog/follower.go", "Log.checkFollower", "b := &batches[i]", `b := &batches[i]
		if b.BaseSequence > 0 && !seen[b.ProducerID] && l.producers.Check(b, false).Unknown {
			return fmt.Errorf("append at %d: unknown producer %d starts at sequence %d", next, b.ProducerID, b.BaseSequence)
		}
		seen[b.ProducerID] = true`},
			},
		},
		{
			// A leader's disk fails while it writes a marker. The transaction stays in its prepare state until
			// the coordinator reloads.
			Name: "kafka-9749", Scenario: "transactions", Conditions: "faults=none,disk-full:1s",
			About: "the transaction coordinator does not retry a marker after KAFKA_STORAGE_ERROR",
			Edits: []Edit{{"broker/coordinator/txn/markers.go", "Machine.Answered", "if !confirmed(codes, p) {", `if codes[p] == kafka.ErrKafkaStorageError {
			x.marking++
		} else if !confirmed(codes, p) {`}},
		},
	}
}
