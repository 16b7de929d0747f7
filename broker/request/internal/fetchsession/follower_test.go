package fetchsession

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// A long-lived session retains nothing about the partitions that the follower has forgotten.
func TestForgottenPartitionsLeaveTheSession(t *testing.T) {
	s := NewFollowers(FollowersConfig{PartitionsMax: 1000}).Open(nil)
	for i := range int32(100) {
		r := &Request{Topics: []Topic{{ID: kafka.UUID{1}}}, Partitions: []Requested{{Index: i, Offset: int64(i)}}}
		if i > 0 {
			r.Forgotten = []Forgotten{{Index: i - 1}}
		}
		s.Update(r)
		id := kafka.TopicPartition{Topic: kafka.UUID{1}, Partition: i}
		s.Report(&kafka.DurableReport{Positions: []kafka.ReportedPosition{{ID: id}}})
		p := &s.parts[s.byKey[id]]
		if p.ID != id || p.flow != flowRequested || p.Request.Offset != int64(i) {
			t.Fatalf("partition %d is kept as %+v", i, p)
		}
	}
	last := []Forgotten{{Index: 99}}
	s.Update(&Request{Topics: []Topic{{ID: kafka.UUID{1}}}, Forgotten: last, Partitions: []Requested{{Index: 99, Epoch: 2}}})
	if len(s.byKey) != 1 || len(s.parts) != 1 || len(s.reported) != 1 || len(s.dirty) != 1 {
		t.Errorf("the session retains %d keys, %d partitions, %d reports and %d dirty partitions", len(s.byKey), len(s.parts), len(s.reported), len(s.dirty))
	}
}
