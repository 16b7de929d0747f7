// Package store keeps the balancer's shared state in a compacted topic with one partition.
//
// Each state record holds the whole state and a version, which is the version that its writer had
// read plus one. A record takes effect only if its version is higher than that of the current state.
// The first of two concurrent writers therefore wins, and a writer that was paused cannot overwrite
// a newer state. Each record has its own key, so compaction never replaces a winner with a loser.
//
//	state/VERSION/NONCE          the state
//	plan/VERSION/TASK/CHUNK      the moves of the task that starts with that version
//	progress                     the latest progress report, for display only
//
// A writer deletes the records that its state has made obsolete.
package store

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/balancer/internal/policy"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/internal/service"
)

const (
	// format is the format of the state that this release reads and writes.
	format = 1
	// chunkMoves is the number of moves in a record. It keeps a record below 1 MB.
	chunkMoves = 1000
	// attemptsMax limits the attempts of one update.
	attemptsMax = 10
	progressKey = "progress"
)

// Progress is the progress of a task. Moves holds only the running and failed moves.
type Progress struct {
	moves.Progress
	Task string `json:"task"`
	// Leadership counts the moves that only change the leader, by state.
	Leadership map[moves.State]int `json:"leadership"`
}

type document struct {
	Format int `json:"format"`
	policy.State
}

// Store is one instance's view of the topic. It is safe for concurrent use.
type Store struct {
	host     *service.Host
	topic    string
	producer *kgo.Client
	reader   *statetopic.Reader

	mu       sync.Mutex
	version  int64
	state    policy.State
	broken   error             // set if the state has an unknown format
	records  map[string][]byte // the plan records, and the keys of the state records
	pending  map[string]bool   // the keys of this instance's writes, and whether they took effect
	progress Progress
	changed  chan struct{}
}

// New returns the store in a topic.
func New(h *service.Host, topic string) (s *Store, err error) {
	s = &Store{host: h, topic: topic, records: map[string][]byte{}, pending: map[string]bool{}, changed: make(chan struct{})}
	if s.producer, err = h.Client(kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0)); err != nil {
		return nil, err
	}
	s.reader, err = statetopic.New(statetopic.Config{
		Topic: topic, NewClient: h.Client, Clock: h.Clock, Logger: h.Logger, Health: h, Reloading: h.Reloading, Apply: s.apply,
	})
	return s, err
}

// Prepare creates the topic if it does not exist, unless it was deleted. It must succeed before Run is called.
func (s *Store) Prepare(ctx context.Context) error {
	_, err := s.reader.Prepare(ctx)
	if errors.Is(err, statetopic.ErrCleanupPolicy) {
		s.host.Logger.Warn("retention may delete the balancer's state", "error", err)
		return nil
	}
	return err
}

// Run reads the topic until ctx is canceled.
func (s *Store) Run(ctx context.Context) error { return s.reader.Run(ctx) }

// CatchUp returns when the store has read the records that the topic holds.
func (s *Store) CatchUp(ctx context.Context) error { return s.reader.CatchUp(ctx, nil) }

// parseKey returns the kind and the version of a record, and the task of a plan record.
func parseKey(key string) (kind string, version int64, task string) {
	parts := strings.Split(key, "/")
	if len(parts) < 3 {
		return key, 0, ""
	}
	version, _ = strconv.ParseInt(parts[1], 10, 64) // an invalid version is 0 and has no effect
	return parts[0], version, parts[2]
}

func (s *Store) apply(r *kgo.Record) {
	key := string(r.Key)
	kind, version, _ := parseKey(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.Value == nil:
		delete(s.records, key)
	case kind == progressKey:
		var p Progress
		if json.Unmarshal(r.Value, &p) == nil {
			s.progress = p
		}
	case kind == "plan":
		s.records[key] = r.Value
	case kind == "state":
		s.records[key] = nil
		if version > s.version {
			s.adopt(key, version, r.Value)
		}
	}
}

func (s *Store) adopt(key string, version int64, value []byte) {
	state, err := decode(value)
	s.broken = nil
	if err != nil {
		s.broken = fmt.Errorf("cannot read record %s of topic %s: %w", key, s.topic, err)
	}
	if _, ours := s.pending[key]; ours {
		s.pending[key] = true
	}
	s.version = version
	s.state = state
	close(s.changed)
	s.changed = make(chan struct{})
}

// decode returns the state in a record, or an empty state and an error.
func decode(value []byte) (policy.State, error) {
	var header struct { // a later format must keep these fields readable
		Format          int
		RequiredVersion string
	}
	var d document
	err := json.Unmarshal(value, &header)
	if err == nil && header.Format != format {
		required := "a newer moldau"
		if header.RequiredVersion != "" {
			required = "moldau " + header.RequiredVersion + " or later"
		}
		err = fmt.Errorf("it has format %d, but this binary supports format %d: start %s", header.Format, format, required)
	}
	if err == nil {
		err = json.Unmarshal(value, &d)
	}
	if err != nil {
		return policy.State{}, err
	}
	return d.State, nil
}

// State returns the state, which the caller must not modify. The channel is closed
// when the state changes.
func (s *Store) State() (state policy.State, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.changed
}

// Progress returns the latest progress report of a task, and whether there is one.
func (s *Store) Progress(task string) (Progress, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress, s.progress.Task == task
}

// Plan returns the moves of the running task.
func (s *Store) Plan(t *policy.Task) (plan []moves.Move, err error) {
	chunks := map[string][]byte{} // by chunk number; an update that was repeated wrote equal chunks
	s.mu.Lock()
	for key, value := range s.records { //det:ok sorted below
		if kind, _, task := parseKey(key); kind == "plan" && task == t.ID {
			chunks[key[strings.LastIndexByte(key, '/'):]] = value
		}
	}
	s.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(chunks)) {
		var chunk []moves.Move
		if err := json.Unmarshal(chunks[number], &chunk); err != nil {
			return nil, fmt.Errorf("cannot decode the plan in topic %s: %w", s.topic, err)
		}
		plan = append(plan, chunk...)
	}
	if len(plan) != t.Moves {
		return nil, fmt.Errorf("topic %s holds %d of the plan's %d moves", s.topic, len(plan), t.Moves)
	}
	return plan, nil
}

// ErrConflict reports that other instances changed the state first.
var ErrConflict = errors.New("another instance of the balancer changed the state first")

// Update applies change to a copy of the state and stores the result. It repeats both steps if
// another writer comes first. plan holds the moves of the task that change starts, or is nil.
// After an error that does not come from change, the update may still take effect.
func (s *Store) Update(ctx context.Context, plan []moves.Move, change func(*policy.State) error) error {
	for range attemptsMax {
		s.mu.Lock()
		state, version, broken := s.state.Clone(), s.version, s.broken
		s.mu.Unlock()
		if broken != nil {
			return broken
		}
		if err := change(&state); err != nil {
			return err
		}
		if won, err := s.write(ctx, version+1, state, plan); won || err != nil {
			return err
		}
	}
	return ErrConflict
}

// write stores a state, and reports whether it took effect.
func (s *Store) write(ctx context.Context, version int64, state policy.State, plan []moves.Move) (won bool, err error) {
	var chunks []*kgo.Record
	for chunk := range slices.Chunk(plan, chunkMoves) {
		chunks = append(chunks, record(fmt.Sprintf("plan/%d/%s/%06d", version, state.Task.ID, len(chunks)), chunk))
	}
	if err := s.produce(ctx, chunks...); err != nil { // a task must not start before its plan is stored
		return false, err
	}
	var nonce [8]byte
	s.host.Entropy.Read(nonce[:])
	key := fmt.Sprintf("state/%d/%s", version, hex.EncodeToString(nonce[:]))
	s.mu.Lock()
	s.pending[key] = false
	s.mu.Unlock()
	r := record(key, document{format, state})
	if err = s.produce(ctx, r); err == nil {
		err = s.reader.Await(ctx, statetopic.Offsets{0: r.Offset + 1})
	}
	s.mu.Lock()
	won = s.pending[key]
	delete(s.pending, key)
	obsolete := s.obsolete()
	s.mu.Unlock()
	if !won {
		return false, err
	}
	for _, key := range obsolete { // the next writer repeats a deletion that fails
		s.producer.TryProduce(s.host.Life, &kgo.Record{Key: []byte(key)}, nil)
	}
	return true, nil
}

// obsolete returns the keys of the older states and of the plans that can no longer run.
func (s *Store) obsolete() (keys []string) {
	for _, key := range slices.Sorted(maps.Keys(s.records)) {
		kind, version, task := parseKey(key)
		running := s.state.Task != nil && s.state.Task.ID == task
		if kind == "state" && version < s.version || kind == "plan" && version <= s.version && !running {
			keys = append(keys, key)
		}
	}
	return keys
}

// Report publishes the progress of a task. It does not wait, because a later report replaces a lost one.
func (s *Store) Report(p Progress) { s.producer.TryProduce(s.host.Life, record(progressKey, p), nil) }

func record(key string, v any) *kgo.Record {
	value, _ := json.Marshal(v) // the types have a JSON form
	return &kgo.Record{Key: []byte(key), Value: value}
}

func (s *Store) produce(ctx context.Context, records ...*kgo.Record) error {
	done := make(chan error, len(records))
	for _, r := range records {
		s.producer.Produce(ctx, r, func(_ *kgo.Record, err error) { done <- err })
	}
	for range records {
		select {
		case err := <-done:
			if err != nil {
				return fmt.Errorf("cannot write to topic %s: %w", s.topic, err)
			}
		case <-ctx.Done(): // the client does not abandon a record that it has sent
			return fmt.Errorf("cannot write to topic %s: %w", s.topic, ctx.Err())
		}
	}
	return nil
}
