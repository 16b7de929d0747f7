package actor

import (
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// TopicSpec describes a topic to create. The history declares the topic's guarantees, so the spec
// states them and sets them on the topic explicitly.
type TopicSpec struct {
	Name           string
	Partitions     int32
	Durability     history.Durability
	RetentionMs    int64             // -1 for no limit
	RetentionBytes int64             // -1 for no limit
	AppendTime     bool              // message.timestamp.type=LogAppendTime
	Configs        map[string]string // additional settings
	Replicas       int16             // replication factor; 0 for the cluster's default
	MinInsync      int               // min.insync.replicas; 0 for the cluster's default
	Unclean        bool              // an unclean election is allowed
	Compacted      bool              // cleanup.policy=compact, or compact,delete with a retention
	LagMs          int64             // min.compaction.lag.ms, if compacted
	Keys           int               // distinct keys per client; 0 for the default
	Tombstones     int               // if compacted, one in this many records is a tombstone; 0 for none
	TombstonesMs   int64             // delete.retention.ms, if compacted
	Transactional  bool              // transactions write to it
	Limited        bool              // see history.Session.Limited
	TimeSpread     time.Duration     // some timestamps lie this far in the past or the future
	OverheadBytes  int64             // that brokers may add to each batch
}

// Tiered reports whether the topic may move old records to the object store. A topic that starts
// with the value false is tiered later.
func (s *TopicSpec) Tiered() bool { return s.Configs["remote.storage.enable"] != "" }

// Sparse reports whether offsets may be missing.
func (s *TopicSpec) Sparse() bool { return s.Compacted || s.Transactional }

// Topic is a topic that exists or once existed. It is safe for concurrent use.
type Topic struct {
	Spec TopicSpec
	ID   [16]byte

	mu         sync.Mutex
	partitions int32
	life       life
	moves      map[int32]moves
}

// life is what the clients know about the existence of a topic.
type life uint8

const (
	living       life = iota
	deleting          // the first deletion that may succeed is in progress
	maybeDeleted      // a deletion has an unknown outcome
	deleted
)

// Text returns the topic ID in the format of the history.
func (t *Topic) Text() string { return hex.EncodeToString(t.ID[:]) }

// Partitions returns the highest partition count that any actor has seen.
func (t *Topic) Partitions() int32 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.partitions
}

// learn records a partition count from a response.
func (t *Topic) learn(partitions int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.partitions = max(t.partitions, partitions)
}

// Gone reports whether the topic is, or may be, deleted.
func (t *Topic) Gone() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.life != living
}

// MayExist reports whether no deletion of the topic has been confirmed.
func MayExist(t *Topic) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.life != deleted
}

// Resolve records whether a topic still exists after the last request to delete it has had its effect.
func Resolve(t *Topic, exists bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.life = deleted
	if exists {
		t.life = living
	}
}

// Deleting records that a deletion was requested.
func (t *Topic) Deleting() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.life = max(t.life, deleting)
}

// Deleted records the outcome of a deletion. The topic still exists if every deletion failed.
func (t *Topic) Deleted(outcome history.Outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case outcome != history.OutcomeFailed:
		t.life = max(t.life, maybeDeleted)
	case t.life == deleting:
		t.life = living
	}
}

// declared returns the topic's declaration for the history.
func (t *Topic) declared() history.Topic {
	return history.Topic{
		ID: t.Text(), Name: t.Spec.Name, Partitions: t.Partitions(), Durability: t.Spec.Durability,
		RetentionMs: t.Spec.RetentionMs, RetentionBytes: t.Spec.RetentionBytes, AppendTime: t.Spec.AppendTime,
		Sparse: t.Spec.Sparse(), Compacted: t.Spec.Compacted, LagMs: t.Spec.LagMs, TombstonesMs: t.Spec.TombstonesMs, OverheadBytes: t.Spec.OverheadBytes,
	}
}

// Declare registers an existing topic. Close writes it to the history.
func (r *Recorder) Declare(spec TopicSpec, id [16]byte) *Topic {
	t := &Topic{Spec: spec, ID: id, partitions: spec.Partitions}
	r.mu.Lock()
	defer r.mu.Unlock()
	return *FindOrAdd(&r.topics, t, func(known *Topic) bool { return known.ID == id })
}

// Topics returns all declared topics in order of declaration.
func (r *Recorder) Topics() []*Topic {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.topics)
}

// ScratchTopic is the name of the topic that a Scratch actor owns.
const ScratchTopic = "scratch"

const (
	CodecSetting      = "compression.type"
	DurabilitySetting = "moldau.durability"
)
