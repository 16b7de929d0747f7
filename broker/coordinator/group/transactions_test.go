package group

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

// TestTransactionalOffsets checks that a transactional offset becomes visible when its transaction
// commits. Until then, a fetch with require_stable gets a retriable error.
func TestTransactionalOffsets(t *testing.T) {
	for _, commit := range []bool{true, false} {
		var answer kmsg.Response
		w := newWorldWith(testConfig(), func(r coord.Reply) { answer = r.Response })
		ask := func(req coord.Request) kmsg.Response {
			w.token++
			req.Token = w.token
			for _, r := range w.rt.Handle(w.t, w.topics, req) {
				answer = r.Response
			}
			for _, r := range w.rt.Committed(int64(len(w.log))) {
				answer = r.Response
			}
			return answer
		}
		fetched := func() (int64, kafka.ErrorCode) {
			r := &kmsg.OffsetFetchRequest{Version: 8, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{
				Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{1}}},
			}}}
			p := ask(coord.Request{Body: r}).(*kmsg.OffsetFetchResponse).Groups[0].Topics[0].Partitions[0]
			return p.Offset, kafka.ErrorCode(p.ErrorCode)
		}
		by := coord.Producer{ID: 9, Epoch: 1}
		resp := ask(coord.Request{Txn: &by, Body: &kmsg.TxnOffsetCommitRequest{
			Version: 3, TransactionalID: "x", Group: "g", Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 1, Offset: 5}}}},
		}}).(*kmsg.TxnOffsetCommitResponse)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("commit: %v", kafka.ErrorCode(code))
		}
		if _, code := fetched(); code != kafka.ErrUnstableOffsetCommit {
			t.Errorf("while the transaction is open: %v", code)
		}
		w.m().completeTxn(by.ID, commit)
		want := int64(absent)
		if commit {
			want = 5
		}
		if offset, code := fetched(); offset != want || code != kafka.ErrNone {
			t.Errorf("commit=%t: offset %d, %v", commit, offset, code)
		}
	}
}

// txnWorld is a fixture that commits offsets to a group, with and without transactions, and reloads
// the log.
type txnWorld struct {
	*world
	in   map[int]coord.Producer // producers of transactional records, by log position
	ends map[int][]coord.Marker // markers, by the number of preceding records
}

func newTxnWorld() *txnWorld {
	return &txnWorld{world: newWorld(testConfig()), in: map[int]coord.Producer{}, ends: map[int][]coord.Marker{}}
}

func (w *txnWorld) commitOffset(offset int64) {
	w.send("c", &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: offset, LeaderEpoch: -1}},
	}}})
}

func (w *txnWorld) commitIn(producer, offset int64) {
	by := coord.Producer{ID: producer, Epoch: 1}
	w.in[len(w.log)] = by
	w.token++
	w.handleReplies(w.rt.Handle(w.t, w.topics, coord.Request{Token: w.token, Txn: &by, Body: &kmsg.TxnOffsetCommitRequest{
		Version: 3, TransactionalID: "x", Group: "g", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 1, Offset: offset, LeaderEpoch: -1}}}},
	}}))
	w.commit()
}

func (w *txnWorld) end(producer int64) {
	w.ends[len(w.log)] = append(w.ends[len(w.log)], coord.Marker{Producer: coord.Producer{ID: producer, Epoch: 1}, Commit: true})
	w.m().completeTxn(producer, true)
}

// check verifies the offset in the running state machine and in a new state machine that loads the
// log.
func (w *txnWorld) check(t *testing.T, want int64) {
	t.Helper()
	loaded := w.machine().(*Machine)
	for i := range len(w.log) + 1 {
		for _, marker := range w.ends[i] {
			loaded.ReplayMarker(marker, int64(i))
		}
		if i == len(w.log) {
			break
		}
		if by, in := w.in[i]; in {
			must(loaded.ReplayIn(by, w.log[i], int64(i)))
		} else {
			must(loaded.Replay(w.log[i], int64(i)))
		}
	}
	for name, m := range map[string]*Machine{"running": w.m(), "loaded": loaded} {
		got := int64(absent)
		if g := m.groups["g"]; g != nil {
			if c, ok := g.offset("t", w.topics["t"].id, 1); ok {
				got = c.offset
			}
		}
		if got != want {
			t.Errorf("%s: offset %d, want %d", name, got, want)
		}
	}
}

// TestRemovalKeepsPendingOffset checks that removing an old offset while a transaction is open does
// not remove the transaction's pending offset from the log.
func TestRemovalKeepsPendingOffset(t *testing.T) {
	t.Run("expired", func(t *testing.T) {
		w := newTxnWorld()
		w.commitOffset(5)
		w.pass(w.cfg.OffsetsRetention - time.Minute)
		w.commitIn(9, 500)
		w.pass(2 * w.cfg.OffsetsRetentionCheckInterval)
		w.end(9)
		w.check(t, 500)
	})
	t.Run("recreated topic", func(t *testing.T) {
		w := newTxnWorld()
		w.commitOffset(5)
		w.topics["t"] = testTopic{topicID(7), 8}
		w.commitIn(9, 500)
		w.rt.Deleted([]metaimage.TopicRef{{Name: "t", ID: topicID(1)}})
		w.settle()
		w.end(9)
		w.check(t, 500)
	})
	t.Run("deleted by request", func(t *testing.T) {
		w := newTxnWorld()
		w.commitOffset(5)
		w.commitIn(9, 500)
		w.send("c", &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{
			Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}},
		}}})
		w.end(9)
		w.check(t, absent)
	})
}

// TestRecreatedTopicKeepsOffsetDuringTransaction checks that the cleanup of a deleted topic keeps the
// committed offset of a new topic with the same name. An open transaction has an offset without a
// topic ID for the same partition, as in a log that an older Kafka version wrote.
func TestRecreatedTopicKeepsOffsetDuringTransaction(t *testing.T) {
	w := newTxnWorld()
	recreated := testTopic{topicID(7), 8}
	w.topics["t"] = recreated
	w.commitOffset(5)
	w.topics["t"] = testTopic{partitions: 8} // the next offset is stored without a topic ID
	w.commitIn(9, 500)
	w.topics["t"] = recreated
	w.rt.Deleted([]metaimage.TopicRef{{Name: "t", ID: topicID(1)}})
	w.settle()
	w.check(t, 5)
	w.end(9)
	w.check(t, 500)
}

// TestDeletePendingOffset checks that an offset that exists only in an open transaction is deleted
// like any other offset and does not reappear when the transaction commits.
func TestDeletePendingOffset(t *testing.T) {
	t.Run("the offset", func(t *testing.T) {
		w := newTxnWorld()
		w.commitIn(9, 500)
		w.send("c", &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{{
			Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}},
		}}})
		w.end(9)
		w.check(t, absent)
	})
	t.Run("its topic", func(t *testing.T) {
		w := newTxnWorld()
		w.commitIn(9, 500)
		w.rt.Deleted([]metaimage.TopicRef{{Name: "t", ID: topicID(1)}})
		w.settle()
		w.end(9)
		w.check(t, absent)
	})
	t.Run("its group", func(t *testing.T) {
		w := newTxnWorld()
		w.commitIn(8, 400)
		w.commitIn(9, 500)
		w.send("c", &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
		w.end(8)
		w.end(9)
		w.check(t, absent)
		last := len(w.log) - 1 // the group's tombstone, which the log cleaner removes
		if text := recordText(w.log[last]); text != "group g tombstone" {
			t.Fatal(text)
		}
		w.log, w.ends[last] = w.log[:last], w.ends[last+1]
		w.check(t, absent)
	})
}

// TestNewestOfTwoTransactions checks that if two open transactions write an offset, the later write
// wins, regardless of which transaction ends first.
func TestNewestOfTwoTransactions(t *testing.T) {
	for _, order := range [][2]int64{{1, 2}, {2, 1}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			w := newTxnWorld()
			w.commitIn(1, 5)
			w.commitIn(2, 7)
			w.end(order[0])
			w.end(order[1])
			w.check(t, 7)
		})
	}
}

// TestTxnCommitValidation checks Kafka's error codes for TxnOffsetCommit (KIP-447). The group "g" is
// waiting for the assignment of its static member, which does not block a transactional commit. Only
// an accepted offset is written, as a part of the transaction.
func TestTxnCommitValidation(t *testing.T) {
	type request = kmsg.TxnOffsetCommitRequest
	for name, c := range map[string]struct {
		change func(*request)
		want   kafka.ErrorCode
	}{
		"member":                   {func(*request) {}, kafka.ErrNone},
		"no member":                {func(r *request) { r.MemberID, r.Generation = "", -1 }, kafka.ErrNone},
		"version without a member": {func(r *request) { r.Version, r.MemberID = 2, "other" }, kafka.ErrNone},
		"unknown member":           {func(r *request) { r.MemberID = "other" }, kafka.ErrUnknownMemberID},
		"fenced instance":          {func(r *request) { r.MemberID, r.InstanceID = "other", new("i") }, kafka.ErrFencedInstanceID},
		"other generation":         {func(r *request) { r.Generation = 2 }, kafka.ErrIllegalGeneration},
		"unknown group":            {func(r *request) { r.Version, r.Group = 5, "h" }, kafka.ErrIllegalGeneration},
		"unknown group, version 6": {func(r *request) { r.Version, r.Group = 6, "h" }, kafka.ErrGroupIDNotFound},
		"unknown partition":        {func(r *request) { r.Topics[0].Partitions[0].Partition = 8 }, kafka.ErrUnknownTopicOrPartition},
		"topic ID":                 {func(r *request) { r.Version, r.Topics[0].Topic = 6, "" }, kafka.ErrNone},
		"unknown topic ID":         {func(r *request) { r.Version, r.Topics[0].TopicID = 6, topicID(9) }, kafka.ErrUnknownTopicID},
		"large metadata":           {func(r *request) { r.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", 4097)) }, kafka.ErrOffsetMetadataTooLarge},
	} {
		w := newWorld(testConfig())
		must(w.command("join inst=i"))
		r := &request{Version: 3, Group: "g", MemberID: long("i#1"), Generation: 1, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", TopicID: topicID(1), Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)},
		}}
		c.change(r)
		out := w.m().Handle(w.t, w.topics, coord.Request{Body: r, Txn: &coord.Producer{ID: 9}})
		resp := slices.Concat(out.Immediate, out.Replies)[0].Response.(*kmsg.TxnOffsetCommitResponse)
		got, accepted := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode), c.want == kafka.ErrNone
		if got != c.want || (len(out.Records) == 1) != accepted || (out.Txn != nil) != accepted || (len(out.Replies) == 1) != accepted {
			t.Errorf("%s: %s with the outcome %+v, want %s", name, got.Name(), out, c.want.Name())
		}
	}
}

// TestMarkerEndsTransaction checks that a marker applies or discards the latest pending offset of its
// producer only. The response waits for the marker to be committed.
func TestMarkerEndsTransaction(t *testing.T) {
	for commit, want := range map[bool]int64{true: 7, false: 5} {
		w := newTxnWorld()
		w.commitOffset(5)
		w.commitIn(1, 6)
		w.commitIn(1, 7)
		w.commitIn(2, 8)
		marker := coord.Marker{Producer: coord.Producer{ID: 1, Epoch: 1}, Commit: commit}
		out := w.m().Handle(w.t, w.topics, coord.Request{Body: &kmsg.WriteTxnMarkersRequest{}, Marker: &marker})
		if out.Marker != &marker || len(out.Replies) != 1 || len(out.Records) > 0 {
			t.Errorf("commit=%t: %+v", commit, out)
		}
		w.ends[len(w.log)] = []coord.Marker{marker}
		w.check(t, want)
		w.end(2)
		w.check(t, 8)
	}
}
