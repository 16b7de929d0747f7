package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// simple drives a state machine with one broker, without a scenario file.
type simple struct {
	t         testing.TB
	m         *Machine
	committed *metaimage.Image
}

func newSimple(t testing.TB) *simple {
	s := &simple{t: t, m: New(testConfig()), committed: metaimage.New("c")}
	s.take(s.m.Activate(s.committed, 0, 1, Times{}))
	s.register(1)
	s.heartbeat()
	return s
}

func (s *simple) take(records []metarecord.Record) {
	if len(records) == 0 {
		return
	}
	var err error
	if s.committed, _, err = s.committed.Apply(records, s.committed.Offset()+1, 1); err != nil {
		s.t.Fatal(err)
	}
}

func (s *simple) handle(req kmsg.Request) (kmsg.Response, []metarecord.Record) {
	d := s.m.Handle(Times{}, req)
	s.take(d.Records)
	return d.Reply, d.Records
}

// register registers a new incarnation that reports the given damaged replicas and their log ends.
func (s *simple) register(inc byte, damaged ...metarecord.PartitionEnd) (int64, []metarecord.Record) {
	if old := s.m.Image().Broker(1); old != nil {
		s.m.Disconnected(Times{}, 1, old.BrokerEpoch) // the previous process has exited
	}
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID, req.IncarnationID = 4, 1, "c", [16]byte{inc}
	req.LogDirs = [][16]byte{{9, 15: 255}}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{kmsg.NewBrokerRegistrationRequestListener()}
	f := kmsg.NewBrokerRegistrationRequestFeature()
	f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = metaimage.FeatureMetadataVersion, 30, 33
	req.Features = append(req.Features, f)
	(&metarecord.Proof{Damaged: damaged, Ends: damaged}).SetOn(req)
	reply, records := s.handle(req)
	r := reply.(*kmsg.BrokerRegistrationResponse)
	if r.ErrorCode != 0 {
		s.t.Fatal(kafka.ErrorCode(r.ErrorCode))
	}
	return r.BrokerEpoch, records
}

func (s *simple) heartbeat() []metarecord.Record {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 2, 1, s.committed.Broker(1).BrokerEpoch
	req.CurrentMetadataOffset = s.committed.Offset()
	_, records := s.handle(req)
	return records
}

func (s *simple) create(name string, partitions int32) []metarecord.Record {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	x := kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.NumPartitions, x.ReplicationFactor = name, partitions, 1
	req.Topics = append(req.Topics, x)
	reply, records := s.handle(req)
	if code := reply.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; code != 0 {
		s.t.Fatal(kafka.ErrorCode(code))
	}
	return records
}

// A change that is too large for a batch becomes a metadata transaction.
func TestLargeChange(t *testing.T) {
	s := newSimple(t)
	if _, ok := s.create("small", 10)[0].(*metarecord.Topic); !ok {
		t.Error("a small change is bracketed")
	}
	records := s.create("large", 10_000)
	if _, ok := records[0].(*metarecord.BeginTransaction); !ok || len(records) < 10_004 {
		t.Errorf("%d records from %s", len(records), records[0].Type())
	}
	if _, ok := records[len(records)-1].(*metarecord.EndTransaction); !ok {
		t.Error("no end of the transaction")
	}
	at := s.committed.Offset() + 1
	epoch, records := s.register(2)
	if _, ok := records[0].(*metarecord.BeginTransaction); !ok {
		t.Fatal("no transaction")
	}
	r, ok := records[epoch-at].(*metarecord.RegisterBroker)
	if !ok || r.BrokerEpoch != epoch || int(epoch-at) != len(records)-2 {
		t.Errorf("broker epoch %d names %s", epoch, records[epoch-at].Type())
	}
	if p := s.committed.TopicByName("large").Partition(77); p.Leader != -1 || !p.InELR(1) {
		t.Errorf("%+v", p)
	}
	s.heartbeat()
	if p := s.committed.TopicByName("large").Partition(77); p.Leader != 1 || p.LeaderEpoch != 2 {
		t.Errorf("%+v", p)
	}
}

// The log end of every replica is recorded, however many replicas a broker has. A missing end would
// count as an empty log.
func TestManyEnds(t *testing.T) {
	s := newSimple(t)
	var ends []metarecord.PartitionEnd
	for _, name := range []string{"a", "b", "c"} {
		s.create(name, 8000)
		for id := range s.committed.TopicByName(name).Partitions() {
			ends = append(ends, metarecord.End(kafka.TopicPartition{Topic: s.committed.TopicByName(name).ID, Partition: id}, 0, 100))
		}
	}
	s.register(2, ends...)
	for _, e := range ends {
		if got, ok := s.m.newBuilder().endOf(1, e.TopicID, e.PartitionID); !ok || got.End != e.End {
			t.Fatalf("partition %d: %+v, %v", e.PartitionID, got, ok)
		}
	}
}

// A new active controller first aborts an open transaction.
func TestActivateAborts(t *testing.T) {
	s := newSimple(t)
	before := imageText(s.committed)
	half := []metarecord.Record{&metarecord.BeginTransaction{}, &metarecord.Topic{Name: "half", TopicID: kafka.UUID{1}}}
	img, _, err := s.committed.Apply(half, s.committed.Offset()+1, 1)
	if err != nil {
		t.Fatal(err)
	}
	s.committed = img
	s.m.Resign()
	s.take(s.m.Activate(img, img.Offset()+1, 2, Times{}))
	if s.committed.InTransaction() || imageText(s.committed) != before {
		t.Error("the transaction was not aborted")
	}
	s.create("next", 1)
	compareImages(t, s.m.Image(), s.committed)
}

func TestClone(t *testing.T) {
	s := newSimple(t)
	s.create("t", 1)
	c := s.m.Clone()
	if c.Fingerprint() != s.m.Fingerprint() {
		t.Error("a clone has another fingerprint")
	}
	before := c.Fingerprint()
	s.register(2)
	if s.m.Fingerprint() == before || c.Fingerprint() != before {
		t.Error("a change to the clone affected the original, or had no effect")
	}
	c.Disconnected(Times{}, 1, c.Image().Broker(1).BrokerEpoch)
	if c.Fingerprint() == before {
		t.Error("soft state does not count")
	}
}

// An inactive controller returns a reply of the right key and version for every supported request,
// and none for other requests.
func TestNotController(t *testing.T) {
	n := 0
	for key := range int16(kmsg.MaxKey + 1) {
		req := kmsg.RequestForKey(key)
		if req == nil || !Handles(key) {
			continue
		}
		n++
		req.SetVersion(req.MaxVersion())
		reply := NotController(req)
		if reply.Key() != key || reply.GetVersion() != req.MaxVersion() {
			t.Errorf("key %d: %T version %d", key, reply, reply.GetVersion())
		}
		d := newSimple(t).m.Handle(Times{}, req) // an empty request must not crash
		if d.Reply == nil || d.Reply.GetVersion() != req.MaxVersion() {
			t.Errorf("key %d: %+v", key, d.Reply)
		}
	}
	if n != 24 {
		t.Errorf("%d keys", n)
	}
}

// A topic's partitions are counted only for a reassignment that can complete, and only once per
// batch.
func TestReassignmentsCountOnce(t *testing.T) {
	s := newSimple(t)
	s.create("t", 3)
	topic := s.committed.TopicByName("t").ID
	change := func(partition int32, isr ...int32) metarecord.Record {
		return &metarecord.PartitionChange{
			TopicID: topic, PartitionID: partition, Leader: -2, LeaderRecoveryState: -1, ISR: isr,
			Replicas: []int32{1, 2}, AddingReplicas: []int32{2}, Directories: make([]kafka.UUID, 2),
		}
	}
	img := s.m.applied(s.committed, []metarecord.Record{change(0, 1), change(1, 1, 2)})
	x := s.m.newBuilderOn(img)
	x.factors = factors{}
	if more := x.complete(kafka.TopicPartition{Topic: topic}); len(more) != 0 || len(x.factors) != 0 {
		t.Errorf("without the new replica in ISR: %v, counted %v", more, x.factors)
	}
	if more := x.complete(kafka.TopicPartition{Topic: topic, Partition: 1}); len(more) == 0 || x.factors[topic][1] != 3 {
		t.Errorf("with it: %v, counted %v", more, x.factors)
	}
	x.factors.change(topic, 1, 2)
	if n := leastFactor(x.factors[topic], 1); n != 1 {
		t.Errorf("the others have %d replicas at least", n)
	}
	x.factors.change(topic, 1, 2)
	if n := leastFactor(x.factors[topic], 1); n != 2 {
		t.Errorf("the others have %d replicas at least", n)
	}
}
