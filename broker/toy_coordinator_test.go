package broker_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/memfs"
)

// toy is a coordinator that writes one record when it loads, and counts the records that it finds.
type toy struct{ found, wrote int }

const (
	toyTopic   = "__toy_state"
	toyKeyType = 9
)

func (*toy) SetMaxMessageBytes(int) {}
func (*toy) Handle(_ coord.Times, _ coord.Cluster, req coord.Request) coord.Outcome {
	return coord.Outcome{Immediate: []coord.Reply{{Token: req.Token, Response: req.Body.ResponseKind()}}}
}
func (*toy) Writes(kmsg.Request) bool           { return false }
func (*toy) Deleted([]metaimage.TopicRef)       {}
func (m *toy) Replay(coord.Record, int64) error { m.found++; return nil }
func (*toy) Loaded(coord.Times, coord.Cluster)  {}
func (m *toy) Tick(coord.Times, coord.Cluster) coord.Outcome {
	if m.found+m.wrote > 0 {
		return coord.Outcome{}
	}
	m.wrote++
	return coord.Outcome{Records: []coord.Record{{Key: []byte("k"), Value: []byte("v")}}}
}
func (*toy) Deadline() (clock.Mono, bool) { return 0, false }
func (*toy) Refuse(req kmsg.Request, _ kafka.ErrorCode) kmsg.Response {
	return req.ResponseKind()
}
func (m *toy) Census() []coord.Count { return []coord.Count{{What: "toys", N: m.found + m.wrote}} }

// A kind of coordinator that the broker has no built-in knowledge of works. A client lookup creates
// its topic as described, and its state machines run.
func TestToyCoordinator(t *testing.T) {
	kind := &coord.Kind{
		Topic: toyTopic, KeyType: toyKeyType, Partitions: 3, ReplicationFactor: 1, FactorSetting: "toy.factor",
		Configs: [][2]string{{"cleanup.policy", "compact"}}, Loses: "toys would lose their records",
		LoadBytes: 1 << 20, CommitTimeout: time.Second, New: func() coord.Machine { return &toy{} },
		Refuse: (&toy{}).Refuse,
	}
	n := newNode(t, 7, broker.Config{Settings: nodeSettings(t), FS: memfs.New()})
	n.broker.AddCoordinator(kind)
	n.begin()
	n.awaitReady()
	defer n.stop()
	c := n.client()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorType, find.CoordinatorKeys = 4, toyKeyType, []string{"a", "b"}
	var found *kmsg.FindCoordinatorResponse
	for found == nil || found.Coordinators[0].ErrorCode == int16(kafka.ErrCoordinatorNotAvailable) {
		found = c.roundTrip(find).(*kmsg.FindCoordinatorResponse)
	}
	for _, c := range found.Coordinators {
		if c.ErrorCode != 0 || c.NodeID < 0 {
			t.Errorf("%+v", c)
		}
	}
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Version, grow.TimeoutMillis = 3, 10_000
	topic := kmsg.NewCreatePartitionsRequestTopic()
	topic.Topic, topic.Count = toyTopic, 4
	grow.Topics = append(grow.Topics, topic)
	got := c.roundTrip(grow).(*kmsg.CreatePartitionsResponse).Topics[0]
	if want := "The number of partitions of __toy_state cannot be changed: toys would lose their records."; got.ErrorMessage == nil || *got.ErrorMessage != want {
		t.Errorf("%+v", got)
	}
}
