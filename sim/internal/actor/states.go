package actor

import (
	"strconv"
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
)

// MinInsync is the name of the Kafka setting.
const MinInsync = "min.insync.replicas"

// StateScanner records each state of each partition in the metadata once.
type StateScanner struct {
	recorder *Recorder

	mu     sync.Mutex
	newest *metaimage.Image // the latest image that was scanned
	seen   map[state]bool
}

// state identifies a partition in one partition epoch.
type state struct {
	kafka.TopicPartition
	epoch int32
}

// NewStateScanner returns an empty scanner.
func NewStateScanner(r *Recorder) *StateScanner {
	return &StateScanner{recorder: r, newest: metaimage.New(""), seen: map[state]bool{}}
}

// Scan records the partition states in a node's image that no earlier image had. It misses states
// that existed only between two scans.
func (s *StateScanner) Scan(node int32, img *metaimage.Image) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if img.Offset() <= s.newest.Offset() {
		return
	}
	changed := img.Since(s.newest).Partitions
	s.newest = img
	for _, id := range changed {
		s.record(node, img, img.Topic(id.Topic), id.Partition)
	}
}

// Look records one partition of a node's image.
func (s *StateScanner) Look(node int32, img *metaimage.Image, topic string, partition int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := img.TopicByName(topic); t != nil && t.Partition(partition) != nil {
		s.record(node, img, t, partition)
	}
}

// record records one partition state. The caller holds the lock.
func (s *StateScanner) record(node int32, img *metaimage.Image, t *metaimage.Topic, partition int32) {
	p := t.Partition(partition)
	at := state{kafka.TopicPartition{Topic: t.ID, Partition: partition}, p.PartitionEpoch}
	if s.seen[at] {
		return
	}
	s.seen[at] = true
	op := &history.Op{
		Client: scanName, Node: node, Kind: history.KindPartitionState, Topic: (&Topic{ID: t.ID}).Text(), Partition: partition, State: stateOf(img, t, p),
	}
	s.recorder.Begin(op)
	s.recorder.End(op, history.OutcomeOK, 0, s.recorder.Now())
}

func stateOf(img *metaimage.Image, t *metaimage.Topic, p *metaimage.Partition) *history.State {
	state := &history.State{
		Name: t.Name, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, Recovering: p.Recovery == metaimage.Recovering,
		Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR,
	}
	for _, d := range p.Doubtful {
		state.Doubtful = append(state.Doubtful, history.Doubt{Node: d.BrokerID, Epoch: d.LastEpoch, End: d.End})
	}
	if set, there := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: t.Name}, MinInsync); there && !set.Derived {
		if n, err := strconv.Atoi(set.Value); err == nil {
			state.MinInsync = p.MinInsync(n)
		}
	}
	return state
}
