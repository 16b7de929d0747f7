package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// sent is an in-flight request with one transaction's markers for the partitions of one broker.
type sent struct {
	id         string
	producerID int64
	epoch      int16
	partitions []partition
}

// sendMarkers sends the markers that are neither confirmed nor in flight. The requests are sent
// after all records produced so far are committed.
func (m *Machine) sendMarkers(x *transaction) {
	x.resendAt = 0
	var leaders []int32
	to := make(map[int32][]partition)
	later := x.unmarked[:0:0]
	for _, p := range x.unmarked {
		if int(p.index) >= m.topics.Partitions(p.topic) {
			mark.Hit("txn.marker-for-deleted-topic")
			continue // the topic was deleted and needs no marker
		}
		leader := m.topics.Leader(p.topic, p.index)
		if leader < 0 {
			mark.Hit("txn.marker-without-leader")
			later = append(later, p)
			continue
		}
		if to[leader] == nil {
			leaders = append(leaders, leader)
		}
		to[leader] = append(to[leader], p)
	}
	x.unmarked = later
	slices.Sort(leaders)
	for _, leader := range leaders {
		m.sendID++
		m.sends[m.sendID] = sent{id: x.id, producerID: x.producerID, epoch: x.epoch, partitions: to[leader]}
		m.out.Sends = append(m.out.Sends, coord.Send{ID: m.sendID, To: leader, Body: m.markers(x, to[leader])})
		m.out.Barrier = true
		x.marking++
	}
	m.advanceMarkers(x)
}

// Changed implements coord.Watcher. It retries markers immediately, because a partition may have a
// new leader.
func (m *Machine) Changed([]string) {
	for _, x := range slices.Clone(m.wakes) {
		if x.state.ending() && x.resendAt != 0 {
			x.resendAt, x.pause = m.now.Mono, 0
			m.schedule(x)
		}
	}
}

// advanceMarkers acts once no marker requests are in flight. It completes the transaction if all
// markers are confirmed, and otherwise schedules a retry.
func (m *Machine) advanceMarkers(x *transaction) {
	switch {
	case x.marking > 0:
	case len(x.unmarked) == 0:
		m.complete(x)
	case x.resendAt == 0:
		x.resendAt = m.now.Mono.Add(retry.Between(resendAfter, resendAfterMax).Delay(int(x.pause)))
		x.pause++
	}
}

// markers builds a WriteTxnMarkers request (key 27), version 2.
func (m *Machine) markers(x *transaction, list []partition) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Version = 2
	one := kmsg.NewWriteTxnMarkersRequestMarker()
	one.ProducerID, one.ProducerEpoch, one.Committed = x.producerID, x.epoch, x.state == PrepareCommit
	one.CoordinatorEpoch, one.TransactionVersion = m.now.LeaderEpoch, x.version
	for _, p := range list {
		if n := len(one.Topics); n == 0 || one.Topics[n-1].Topic != p.topic {
			topic := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
			topic.Topic = p.topic
			one.Topics = append(one.Topics, topic)
		}
		topic := &one.Topics[len(one.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.index)
	}
	req.Markers = append(req.Markers, one)
	return req
}

// Answered implements coord.Sender.
func (m *Machine) Answered(t coord.Times, topics coord.Cluster, id uint64, resp kmsg.Response) coord.Outcome {
	if invariant.Enabled {
		defer m.auditAnswered(id, resp)()
	}
	m.begin(t, topics)
	s, known := m.sends[id]
	delete(m.sends, id)
	x := m.txns[s.id]
	if !known || x == nil || !x.state.ending() || x.producerID != s.producerID || x.epoch != s.epoch {
		return m.end()
	}
	x.marking--
	codes := markerCodes(resp)
	for _, p := range s.partitions {
		if !confirmed(codes, p) {
			mark.Hit("txn.marker-unconfirmed")
			x.unmarked = append(x.unmarked, p)
		}
	}
	m.advanceMarkers(x)
	m.schedule(x)
	return m.end()
}

// markerCodes returns the error codes in a response, by partition.
func markerCodes(resp kmsg.Response) map[partition]kafka.ErrorCode {
	codes := make(map[partition]kafka.ErrorCode)
	r, ok := resp.(*kmsg.WriteTxnMarkersResponse)
	if !ok {
		return codes
	}
	for i := range r.Markers {
		for j := range r.Markers[i].Topics {
			topic := &r.Markers[i].Topics[j]
			for _, p := range topic.Partitions {
				codes[partition{topic.Topic, p.Partition}] = kafka.ErrorCode(p.ErrorCode)
			}
		}
	}
	return codes
}

// confirmed reports whether a partition no longer needs the marker. Either the partition has
// written the marker, or it has seen a later epoch, which implies that all earlier transactions
// have ended.
func confirmed(codes map[partition]kafka.ErrorCode, p partition) bool {
	code, ok := codes[p]
	return ok && (code == kafka.ErrNone || code == kafka.ErrInvalidProducerEpoch)
}
