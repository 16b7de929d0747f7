package replica

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// idempotentBatch returns a batch of one record from producer 7.
func idempotentBatch(sequence int32) seglog.Batch {
	return seglog.Batch{ProducerID: 7, BaseSequence: sequence, Size: memBytes, MaxTimestamp: 1}
}

// pair is a follower and its leader, broker 1, whose records are all deleted.
type pair struct {
	t      *testing.T
	leader *Replica
	ready  Ready
}

func newPair(t *testing.T) *pair {
	p := &pair{t: t}
	producers := seglog.NewProducerTable(0, nil)
	for i := range int32(5) {
		b := idempotentBatch(i)
		b.BaseOffset = int64(i)
		producers.Append(&b)
	}
	p.leader = New(testConfig(), seglog.State{
		LogStart: 5, End: 5, HighWatermark: 5, Segments: []seglog.Segment{seglog.EmptySegment(5, 0)},
		Producers: producers.Entries(), Evidence: seglog.Evidence{Clean: true, LastEpoch: 1, End: 5},
	})
	p.leader.Apply(Times{}, p.role(1, 2), &p.ready)
	return p
}

func (p *pair) role(leader, epoch int32) Role {
	return Role{Leader: leader, LeaderEpoch: epoch, PartitionEpoch: epoch, ISR: []int32{leader}, Replicas: []int32{1, 2}, BrokerEpochs: []int64{10, 20}, MinISR: 1}
}

// begin lets a follower whose log spans start to end fetch until it matches the leader. It returns
// the follower and the state that its disk would then hold.
func (p *pair) begin(start, end int64) (f *Replica, st seglog.State) {
	cfg := testConfig()
	cfg.NodeID = 2
	f = New(cfg, seglog.State{
		LogStart: start, End: end, HighWatermark: end, Segments: []seglog.Segment{seglog.EmptySegment(start, 0)},
		Evidence: seglog.Evidence{Clean: true, LastEpoch: -1, End: end},
	})
	var ready Ready
	f.Apply(Times{}, p.role(1, 2), &ready)
	for range 5 {
		ask, ok := f.NextAsk()
		if !ok {
			p.t.Fatal("the follower asks for nothing")
		}
		a := p.leader.FollowerFetch(Times{}, Position{
			Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: ask.Durable, DurableEpoch: ask.DurableEpoch, LogStart: ask.LogStart,
		}, Fetch{Offset: ask.Offset, LastFetchedEpoch: ask.LastEpoch, CurrentLeaderEpoch: 2}, &p.ready)
		f.Fetched(Times{}, Answer{
			Ask: ask, Code: a.Code, HighWatermark: a.HighWatermark, LogStart: a.LogStart, Diverging: a.Diverging, Producers: a.Producers,
		}, &ready)
		for _, op := range ready.Ops {
			if op.Kind == seglog.OpRestartAt {
				st = seglog.State{LogStart: op.Offset, End: op.Offset, Producers: op.Producers}
				f.Done(Times{}, seglog.Done{Kind: seglog.Truncated, UpTo: op.Offset}, &ready)
			}
		}
		ready.Reset()
	}
	return f, st
}

// TestRestartedLogKnowsProducers checks that a follower that was offline while records were deleted
// recognizes retries of those records when it becomes the leader.
func TestRestartedLogKnowsProducers(t *testing.T) {
	for name, has := range map[string][2]int64{
		"a new one": {0, 0}, "one that misses the last batches": {0, 3}, "one that crashed after restarting its log": {5, 5}, "one that begins above": {9, 9},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			f, st := p.begin(has[0], has[1])
			if want := p.leader.log.Producers().Entries(); st.End != 5 || !slices.EqualFunc(st.Producers, want, func(a, b seglog.ProducerEntry) bool {
				return a.ProducerID == b.ProducerID && a.LastSequence == b.LastSequence && slices.Equal(a.Earlier, b.Earlier)
			}) {
				t.Errorf("it begins at %d with %+v, want %+v", st.End, st.Producers, want)
			}
			var ready Ready
			f.Apply(Times{}, p.role(2, 3), &ready)
			ready.Reset()
			for i := range int32(5) {
				f.Produce(Times{}, Produce{
					Batch: idempotentBatch(i), Data: buffer.Own(newBatch(1, 1)), Acks: AcksLeader, Token: uint64(i), LeaderEpoch: NoEpoch,
				}, &ready)
			}
			if len(ready.Ops) > 0 || len(ready.Acks) != 5 {
				t.Fatalf("%d operations, %d acks", len(ready.Ops), len(ready.Acks))
			}
			for i, a := range ready.Acks {
				if a.Code != kafka.ErrNone || a.BaseOffset != int64(i) {
					t.Errorf("batch %d comes again: %+v", i, a)
				}
			}
		})
	}
}

// TestNewReplicaDiscardsAnOldCompactedLog checks when a replica outside the ISR may continue its log. The
// leader may have removed tombstones and markers that the log is missing.
func TestNewReplicaDiscardsAnOldCompactedLog(t *testing.T) {
	added := func(r *Role) { r.CopiesCompacted, r.Leader = true, 3 }
	elected := func(r *Role) { r.Leader = 3 }
	refilled, damaged := seglog.State{Copying: true}, seglog.State{Evidence: seglog.Evidence{Recorded: seglog.Damaged}}
	compacted := seglog.Batch{BaseOffset: 5, LeaderEpoch: 1, Compacted: true}
	for _, c := range []struct {
		name     string
		state    seglog.State
		change   func(*Role)
		next     seglog.Batch
		restarts bool
	}{
		{"a new replica with the same leader", seglog.State{}, func(r *Role) { r.CopiesCompacted = true }, compacted, false},
		{"skipped images", seglog.State{}, func(r *Role) { r.CopiesCompacted, r.PartitionEpoch = true, 4 }, compacted, true},
		{"skipped images of one leader epoch", seglog.State{}, func(r *Role) { r.CopiesCompacted, r.LeaderEpoch, r.PartitionEpoch = true, 2, 4 }, compacted, false},
		{"a new replica with a new leader", seglog.State{}, added, compacted, true},
		{"a refilled disk", refilled, elected, compacted, true},
		{"a damaged log", damaged, func(*Role) {}, compacted, true},
		{"a former member of the ISR", seglog.State{}, elected, compacted, false},
		{"a complete batch", refilled, elected, seglog.Batch{BaseOffset: 5, LeaderEpoch: 1}, false},
		{"a committed batch of this epoch", refilled, elected, seglog.Batch{BaseOffset: 5, LeaderEpoch: 3, Compacted: true}, true},
		{"an uncommitted gap of a mirror", refilled, elected, seglog.Batch{BaseOffset: 5, LastOffsetDelta: 4, LeaderEpoch: 3, Compacted: true}, false},
		{"a replica in the ISR", refilled, func(r *Role) { r.Leader, r.ISR = 3, []int32{2, 3} }, compacted, false},
		{"a replica in the ELR", refilled, func(r *Role) { r.Leader, r.ELR = 3, []int32{2} }, compacted, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, role := followerOfFive(c.state), outOfSync()
			var ready Ready
			f.Apply(Times{}, role, &ready)
			role.LeaderEpoch, role.PartitionEpoch = 3, 3
			c.change(&role)
			f.Apply(Times{}, role, &ready)
			ask, _ := f.NextAsk()
			c.next.ProducerID, c.next.Size = -1, batch.HeaderSize
			f.Fetched(Times{}, Answer{
				Ask: ask, HighWatermark: 9, Diverging: EpochEnd{Epoch: -1, Offset: -1},
				Batches: []seglog.Batch{c.next}, Data: buffer.Own(make([]byte, batch.HeaderSize)),
			}, &ready)
			want := seglog.OpAppend
			if c.restarts {
				want = seglog.OpRestartAt
			}
			if len(ready.Ops) != 1 || ready.Ops[0].Kind != want {
				t.Errorf("the operations are %+v, want one of kind %d", ready.Ops, want)
			}
		})
	}
}

// TestTruncationReopensATransaction truncates a committed marker. No read_committed consumer may read the
// records of its transaction, during the truncation or after it.
func TestTruncationReopensATransaction(t *testing.T) {
	f := followerOfFive(seglog.State{})
	var ready Ready
	f.Apply(Times{}, outOfSync(), &ready)
	ask, _ := f.NextAsk()
	f.Fetched(Times{}, Answer{Ask: ask, Diverging: EpochEnd{Epoch: 1, Offset: 4}}, &ready)
	fetch := Fetch{CurrentLeaderEpoch: 2, LastFetchedEpoch: NoEpoch, ReadCommitted: true, MaxBytes: 100}
	if a := f.Fetch(fetch); a.Code != kafka.ErrOffsetNotAvailable {
		t.Errorf("a fetch during the truncation returns %+v", a)
	}
	f.Done(Times{}, seglog.Done{
		Kind: seglog.Truncated, UpTo: 4, Last: new(seglog.EmptySegment(0, 0)),
		Producers: &seglog.RestoredProducers{IDs: []int64{7}, Entries: []seglog.ProducerEntry{{ProducerID: 7, LastOffset: 3, FirstTxnOffset: 3}}},
	}, &ready)
	if a := f.Fetch(fetch); a.Code != kafka.ErrNone || a.LastStable != 3 {
		t.Errorf("a fetch after the truncation returns %+v", a)
	}
}

// followerOfFive returns a replica on node 2 with the state st and five committed records of leader epoch 1.
func followerOfFive(st seglog.State) *Replica {
	cfg := testConfig()
	cfg.NodeID = 2
	st.End, st.HighWatermark, st.Segments, st.Epochs = 5, 5, []seglog.Segment{seglog.EmptySegment(0, 0)}, []seglog.EpochStart{{Epoch: 1}}
	st.Evidence.Clean, st.Evidence.LastEpoch, st.Evidence.End = true, 1, 5
	return New(cfg, st)
}

// outOfSync returns a role in which node 1 leads and node 2 is not in the ISR.
func outOfSync() Role {
	return Role{Leader: 1, LeaderEpoch: 2, PartitionEpoch: 2, ISR: []int32{1, 3}, Replicas: []int32{1, 2, 3}, BrokerEpochs: []int64{10, 20, 30}, MinISR: 1}
}

func TestRestartSaysWhetherTheReplicaIsElectable(t *testing.T) {
	for _, c := range []struct {
		isr, elr []int32
		want     bool
	}{
		{[]int32{1}, nil, false},
		{[]int32{1, 2}, nil, true},
		{[]int32{1}, []int32{2}, true},
	} {
		f, role := followerOfFive(seglog.State{}), outOfSync()
		role.ISR, role.ELR = c.isr, c.elr
		var ready Ready
		f.Apply(Times{}, role, &ready)
		ask, _ := f.NextAsk()
		f.Fetched(Times{}, Answer{Ask: ask, Code: kafka.ErrOffsetOutOfRange, LogStart: 5}, &ready)
		if len(ready.Ops) != 1 || ready.Ops[0].Kind != seglog.OpRestartAt || ready.Ops[0].Electable != c.want {
			t.Errorf("with the ISR %v and the ELR %v, the operations are %+v", c.isr, c.elr, ready.Ops)
		}
	}
}

// The shard passes Electable to the disk worker, whose restart may be waiting for space.
func TestRestartingReplicaReportsThatItLeftTheISR(t *testing.T) {
	f := followerOfFive(seglog.State{})
	role := outOfSync()
	role.ISR = []int32{1, 2}
	f.Apply(Times{}, role, &Ready{})
	ask, _ := f.NextAsk()
	f.Fetched(Times{}, Answer{Ask: ask, Code: kafka.ErrOffsetOutOfRange, LogStart: 5}, &Ready{})
	role.ISR = []int32{1}
	role.PartitionEpoch++
	var ready Ready
	f.Apply(Times{}, role, &ready)
	if !ready.Advanced || f.Electable() {
		t.Errorf("advanced %t, electable %t", ready.Advanced, f.Electable())
	}
}
