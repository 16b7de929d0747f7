package restore

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// testLog builds the only partition of a topic.
type testLog struct {
	t    *testing.T
	data []byte
	next int64
}

func (l *testLog) options(producer int64) batch.BuilderOptions {
	l.next++
	if producer == 0 {
		return batch.BuilderOptions{BaseOffset: l.next - 1}
	}
	return batch.BuilderOptions{BaseOffset: l.next - 1, Transactional: true, Producer: &batch.Producer{ID: producer}}
}

func (l *testLog) add(b []byte, err error) {
	if err != nil {
		l.t.Fatal(err)
	}
	l.data = append(l.data, b...)
}

func (l *testLog) record(producer int64, key, value []byte) {
	b := batch.NewBuilder(l.options(producer))
	l.add(nil, b.Append(batch.NewRecord{Key: key, Value: value}))
	l.add(b.Build(batch.NewCodecs(batch.Limits{})))
}

func (l *testLog) marker(producer int64, kind batch.ControlType) {
	l.add(batch.EncodeControl(l.options(producer), 0, batch.Control{Type: kind, EndTxn: &batch.EndTxnMarker{}}))
}

func (l *testLog) commit(producer int64, group string, offset int64, topic kafka.UUID) {
	var value []byte
	if offset >= 0 {
		value = (&kmsg.OffsetCommitValue{Version: 4, Offset: offset, TopicID: topic}).AppendTo(nil)
	}
	l.record(producer, (&kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: "t"}).AppendTo(nil), value)
}

func (l *testLog) transaction(producer int64, state kmsg.TransactionState) {
	v := kmsg.TxnMetadataValue{Version: 1, ProducerID: producer, State: state, Topics: []kmsg.TxnMetadataValueTopic{
		{Topic: "t", Partitions: []int32{0}}, {Topic: kafka.OffsetsTopicName, Partitions: []int32{0}},
	}}
	l.record(0, (&kmsg.TxnMetadataKey{TransactionalID: string(rune('a' + producer))}).AppendTo(nil), v.AppendTo(nil))
}

func (l *testLog) storeIn(s *Snapshot, topic string) {
	ref := catalog.NewRef(catalog.Object{Sequence: int64(len(s.topics))}, 0, l.data)
	err := s.source.Put(l.t.Context(), ref.Name(s.source.Cluster), l.data)
	if err != nil {
		l.t.Fatal(err)
	}
	s.topics[topic] = []Partition{{Topic: topic, Log: catalog.Log{End: l.next, Extents: []catalog.Extent{{Ref: ref, To: l.next}}}}}
}

// A cut can fall between the commit of a transaction and its markers.
func TestPlanCompletesCommittedTransactions(t *testing.T) {
	const committing, open, committed, aborted = 1, 2, 3, 4
	id := kafka.UUID{7}
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.Topic{Name: "t", TopicID: id}, &metarecord.Partition{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	source := &archive.Archive{Store: &simstore.Client{Bucket: &simstore.Bucket{}}, Clock: sysclock.New(), Cluster: "c", Attempts: 1}
	s := &Snapshot{source: source, img: img, topics: map[string][]Partition{}}
	data, states, offsets := &testLog{t: t}, &testLog{t: t}, &testLog{t: t}
	data.record(committing, nil, nil)
	data.record(open, nil, nil)
	states.transaction(open, kmsg.TransactionStatePrepareCommit)
	states.transaction(open, kmsg.TransactionStateOngoing)
	states.transaction(committing, kmsg.TransactionStatePrepareCommit)
	states.transaction(aborted, kmsg.TransactionStatePrepareAbort)
	for producer, group := range []string{"plain", "committing", "open", "committed", "aborted"} {
		offsets.commit(0, group, 1, id)
		offsets.commit(int64(producer), group, 2, id)
	}
	offsets.commit(committed, "overtaken", 2, id)
	offsets.commit(0, "overtaken", 1, id)
	offsets.marker(committed, batch.ControlCommit)
	offsets.marker(aborted, batch.ControlAbort)
	offsets.commit(0, "deleted", 1, id)
	offsets.commit(0, "deleted", -1, id)
	offsets.commit(0, "earlier topic", 1, kafka.UUID{8})
	data.storeIn(s, "t")
	states.storeIn(s, kafka.TransactionsTopicName)
	offsets.storeIn(s, kafka.OffsetsTopicName)

	plan, err := s.Plan(t.Context(), "t", true)
	if err != nil || len(plan.Partitions[0].Markers) != 1 {
		t.Fatalf("plan %+v: %v", plan, err)
	}
	h, _ := batch.ParseHeader(plan.Partitions[0].Markers[0])
	if h.ProducerID != committing || h.BaseOffset != 2 || !h.IsControl() {
		t.Errorf("the marker is %v", h)
	}
	want := []backupapi.GroupOffset{
		{Group: "aborted", Offset: 1}, {Group: "committed", Offset: 2}, {Group: "committing", Offset: 2},
		{Group: "open", Offset: 1}, {Group: "overtaken", Offset: 1}, {Group: "plain", Offset: 2},
	}
	if !slices.Equal(plan.Offsets, want) {
		t.Errorf("the offsets are %v", plan.Offsets)
	}
	for _, stale := range []string{"t", kafka.TransactionsTopicName} {
		s.topics[stale][0].Stale = true
		plan, err = s.Plan(t.Context(), "t", false)
		if err != nil || len(plan.Partitions[0].Markers) > 0 || !slices.Equal(plan.Stale, []string{stale + "-0"}) {
			t.Errorf("with a stale %s, the plan is %+v: %v", stale, plan, err)
		}
		s.topics[stale][0].Stale = false
	}
}
