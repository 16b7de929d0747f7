package leader

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// TestDelivery checks that only the owner of a lock can acknowledge a record, and that the state is
// stored before the response. A release and an expired lock both lead to another delivery.
func TestDelivery(t *testing.T) {
	run(t, nil, func(w *world) {
		a, b := w.open("a"), w.open("b")
		w.produce("0", "1", "2", "3")
		w.wantAck(a, acks(0, window.Accept), kafka.ErrInvalidRecordState)
		w.wantFetch(a, "0-3#1")
		w.wantFetch(b, "")
		w.wantAck(b, acks(0, window.Accept), kafka.ErrInvalidRecordState)
		w.wantAck(a, acks(0, window.Accept, window.Reject), kafka.ErrNone)
		w.wantStoredStart(2)
		w.wantFetch(a, "2-2#2", func(f *Fetch) { f.Acks = acks(2, window.Release) })
		w.wantAck(a, acks(2, window.Accept), kafka.ErrNone)
		w.wantFetch(b, "3-3#2", func(f *Fetch) { f.MaxWait = time.Minute })
		w.wantAck(a, acks(3, window.Accept), kafka.ErrInvalidRecordState)
		want := Stats{Totals: Totals{Counts: window.Counts{Accepted: 2, Rejected: 1, Released: 1, Expired: 1}, Acquired: 6}, Sessions: 2, Partitions: 1, Locked: 1}
		if got := w.s.Stats(); got != want {
			w.t.Errorf("statistics %+v, want %+v", got, want)
		}
	})
}

// TestFetchErrors checks the errors for partitions that the client may not read, that do not exist
// and that have no leader.
func TestFetchErrors(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0")
		a := w.open("a")
		w.wantFetch(a, "TOPIC_AUTHORIZATION_FAILED", func(f *Fetch) { f.Allowed = func(string) bool { return false } })
		b, _ := w.s.Begin(&Request{Group: "g", Member: "b", Add: []kafka.TopicPartition{{Topic: kafka.UUID{99}}, {Topic: jobs.Topic, Partition: 1}, jobs}})
		w.wantFetch(b, "UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_OR_PARTITION 0-0#1")
		w.elect(-1)
		w.wantFetch(a, "NOT_LEADER_OR_FOLLOWER")
		w.wantAck(b, acks(0, window.Accept), kafka.ErrNotLeaderOrFollower)
	})
}

// TestDeletedRecordsAreSkipped checks that a group continues at the log start offset and reports the
// records that it has lost.
func TestDeletedRecordsAreSkipped(t *testing.T) {
	run(t, nil, func(w *world) {
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: 1})
		w.produce("0", "1", "2")
		w.produce("3")
		w.deleteRecords(3)
		w.wantFetch(w.open("a"), "3-3#1")
		w.wantStoredStart(3)
		w.wantEvents("share-records-skipped [records=2 next=3 reason=the records were deleted")
	})
}

// TestStartBeyondLogEnd checks that a group waits until the log reaches its start offset. The broker
// reports that once, and does not report deleted records.
func TestStartBeyondLogEnd(t *testing.T) {
	run(t, nil, func(w *world) {
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: 3})
		w.produce("0")
		a := w.open("a")
		w.wantFetch(a, "")
		w.wantFetch(a, "")
		w.wantEvents("share-records-skipped [records=2 next=3 reason=the group's start offset is beyond")
		w.produce("1", "2", "3")
		w.wantFetch(a, "3-3#1")
	})
}

// TestIsolationLevel checks that a read_committed group receives no records of open or aborted
// transactions.
func TestIsolationLevel(t *testing.T) {
	committed := [2]string{"", "1-1#1"}
	const unset = ""
	for level, want := range map[string][2]string{
		unset: committed, "read_committed": committed, "read_uncommitted": {"0-1#1", ""},
	} {
		group := config.Map{}
		if level != unset {
			group["share.isolation.level"] = level
		}
		run(t, group, func(w *world) {
			a := w.open("a")
			w.produceWith(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, "aborted")
			w.produceWith(batch.BuilderOptions{Producer: &batch.Producer{ID: 2}, Transactional: true}, "open")
			w.wantFetch(a, want[0])
			if want == committed {
				w.endTransaction(1, batch.ControlAbort)
				w.wantFetch(a, "")
				w.endTransaction(2, batch.ControlCommit)
			}
			w.wantFetch(a, want[1], func(f *Fetch) { f.MaxRecords, f.Exact = 1, true })
		})
	}
}

func (w *world) endTransaction(producer int64, outcome batch.ControlType) {
	w.t.Helper()
	opts := batch.BuilderOptions{Producer: &batch.Producer{ID: producer, BaseSequence: batch.NoSequence}}
	w.append(batch.EncodeControl(opts, w.s.cfg.Clock.Wall(), batch.Control{Type: outcome, EndTxn: &batch.EndTxnMarker{}}))
}

// TestDelayHeader checks that a delayed record does not hold up later records. Records with an
// invalid delay are delivered immediately, and only the first is reported.
func TestDelayHeader(t *testing.T) {
	run(t, config.Map{"moldau.share.delay.header": "at"}, func(w *world) {
		a := w.open("a")
		w.produce("at=10s", "other=10s", "at=soon", "at=later")
		w.wantFetch(a, "1-3#1")
		w.wantEvents("share-delay-invalid [offset=2 header=at]")
		w.pass(8 * time.Second)
		w.wantFetch(a, "")
		w.pass(time.Second)
		w.wantFetch(a, "0-0#1")
	})
}

// TestCorruptBatchIsNotAcquired checks that no member gets a batch with a wrong checksum, which it would reject.
func TestCorruptBatchIsNotAcquired(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0", "1")
		w.pass(time.Minute)
		file, err := w.fsys.Open("d/jobs-0/00000000000000000000.log")
		w.check(err)
		defer file.Close()
		file.(memfs.Damager).Damage([]byte{0xff}, batch.HeaderSize+1)
		w.wantFetch(w.open("a"), "KAFKA_STORAGE_ERROR")
	})
}

// TestResponseHasTheVerifiedBytes corrupts a batch after it was acquired and before it is sent.
func TestResponseHasTheVerifiedBytes(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0", "1")
		w.pass(time.Minute)
		results := w.s.Fetch(w.open("a"), &Fetch{
			MaxWait: time.Second, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 100, BatchSize: 100, Allowed: func(string) bool { return true },
			Memory: &memory{},
		})
		ext := results[0].Extent
		defer ext.Release()
		file, err := w.fsys.Open("d/jobs-0/00000000000000000000.log")
		w.check(err)
		defer file.Close()
		file.(memfs.Damager).Damage([]byte{0xff}, batch.HeaderSize+1)
		sent := make([]byte, ext.Len)
		_, err = ext.File.ReadAt(sent, ext.Off)
		w.check(err)
		w.check(batch.CheckCRC(sent))
	})
}

// TestCorruptBaseOffsetSkipsNoRecord raises the base offset of a batch, which no checksum covers.
func TestCorruptBaseOffsetSkipsNoRecord(t *testing.T) {
	const batches, lowestByte = 4, 7
	for corrupt := range int64(2) {
		run(t, nil, func(w *world) {
			for range batches {
				w.produce("x")
			}
			w.pass(time.Minute)
			file, err := w.fsys.Open("d/jobs-0/00000000000000000000.log")
			w.check(err)
			defer file.Close()
			header := make([]byte, batch.HeaderSize)
			_, err = file.ReadAt(header, 0)
			w.check(err)
			file.(memfs.Damager).Damage([]byte{2}, corrupt*batch.ClaimedSize(header)+lowestByte)
			w.wantFetch(w.open("a"), "KAFKA_STORAGE_ERROR")
		})
	}
}

// librdkafka acknowledges the offsets without a record only if it has also received a record. An acquisition
// of such offsets alone would stay locked, and would hold the start offset.
func TestAcquisitionHasRecord(t *testing.T) {
	run(t, config.Map{"moldau.share.pacing.enable": "true"}, func(w *world) {
		a, one := w.open("a"), func(f *Fetch) { f.MaxRecords, f.Exact = 1, true }
		for producer := range int64(2) {
			w.produceWith(batch.BuilderOptions{Producer: &batch.Producer{ID: producer}, Transactional: true}, "job")
			w.endTransaction(producer, batch.ControlCommit)
		}
		w.wantFetch(a, "0-0#1", one)
		w.wantAck(a, acks(0, window.Accept), kafka.ErrNone)
		w.wantFetch(a, "2-2#1", one)
		w.wantFetch(a, "")
		w.wantAck(a, acks(2, window.Accept), kafka.ErrNone)
		w.wantStoredStart(4)
	})
}

// Java's client reports the acknowledged marker to its callback, and Kafka's tests wait for that.
func TestUnpacedMemberAcquiresMarker(t *testing.T) {
	run(t, nil, func(w *world) {
		a := w.open("a")
		w.produceWith(batch.BuilderOptions{Producer: &batch.Producer{}, Transactional: true}, "job")
		w.endTransaction(0, batch.ControlAbort)
		w.wantFetch(a, "1-1#1")
	})
}

func TestOffsetsOfCompactedBatch(t *testing.T) {
	run(t, nil, func(w *world) {
		b := batch.NewBuilder(batch.BuilderOptions{})
		for range 4 {
			w.check(b.Append(batch.NewRecord{}))
		}
		raw, err := b.Build(nil)
		w.check(err)
		h, _ := batch.ParseHeader(raw)
		var kept batch.Selection
		body := raw[batch.HeaderSize:]
		w.check(kept.Choose(h, body, func(r *batch.Record) bool { return r.Offset == 2 }))
		raw, err = batch.NewCodecs(batch.Limits{}).AppendSelected(nil, h, body, &kept, -1)
		w.check(err)
		f := &fetch{Fetch: &Fetch{Memory: &memory{}}, s: w.s, set: w.s.settingsOf("g")}
		for offsets, want := range map[window.Range]bool{
			{First: 0, Last: 1}: false, {First: 3, Last: 3}: false,
			{First: 2, Last: 2}: true, {First: 0, Last: 3}: true,
		} {
			pt := &part{p: &partition{s: w.s}, Fetched: Fetched{Acquired: []window.Acquired{{Range: offsets}}}}
			if got := f.hasRecord(pt, raw); got != want {
				t.Errorf("offsets %v have a record: %t", offsets, got)
			}
		}
	})
}
