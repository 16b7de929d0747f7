package mm2

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/mirror/internal/mm2/batches"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
	"github.com/moldau/moldau/mirror/internal/mm2/txn"
)

const (
	// transactionTimeout applies without a bandwidth limit. timeoutMax is the brokers' default maximum.
	transactionTimeout = time.Minute
	timeoutMax         = 15 * time.Minute
	// retryDelay separates the attempts after a transient error, and rejectedDelay those after the
	// target has rejected a batch.
	retryDelay    = 500 * time.Millisecond
	rejectedDelay = 5 * time.Second
	// metadataAgeMax limits the age of the metadata if the discovery of topics is disabled or slow.
	metadataAgeMax = time.Minute
)

// partition is the state of one source partition in a session.
type partition struct {
	state.Change // everything since the last commit
	remote       string
	topicID      [16]byte
	leader       link.Leader
	placed       bool           // Progress is valid, so fetching can start
	dirty        bool           // the next commit must store Change
	cursor       batches.Cursor // where the next fetch starts; ahead of Progress during a write
	limit        int            // the batch size that the target accepts, or zero
	retryAt      clock.Mono
}

// session copies records with one epoch of the transactional ID. One goroutine owns it.
type session struct {
	*flow
	from, to  *link.Client
	producer  *txn.Producer
	converter *batches.Converter

	active   []*partition // the partitions that can be copied, sorted
	changed  []*partition
	known    map[string]bool // the selected topics; nil before the first refresh
	fetching map[int32]bool  // by broker
	fetched  chan fetched
	fetchers sync.WaitGroup
	turns    map[int32]state.Partition // where the next fetch from each broker starts, so that no partition is starved

	refreshAt, commitAt  clock.Mono
	commits              int
	newRecords, newBytes int64 // in the open transaction
}

func newSession(f *flow) *session {
	for _, p := range f.partitions { //det:ok each partition is changed alone
		p.placed, p.dirty, p.Runs, p.Reset = false, false, nil, false
	}
	return &session{flow: f, converter: batches.NewConverter(f.Compression), fetching: map[int32]bool{}, turns: map[int32]state.Partition{}, fetched: make(chan fetched), refreshAt: f.host.Clock.Mono()}
}

// run copies until an error occurs or ctx is canceled. Writes use grace, so that a stopping session
// completes its transaction.
func (s *session) run(ctx, grace context.Context) (err error) {
	s.from, s.to = s.source.Client(), s.target.Client()
	defer s.from.Close()
	defer s.to.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer s.fetchers.Wait()
	defer cancel()
	timeout := min(transactionTimeout+s.Commit+2*s.target.Transfer, timeoutMax)
	if s.producer, err = txn.Start(ctx, s.to, s.TransactionalID(), timeout); err != nil {
		return err
	}
	if err := s.journal.load(grace, s.to, s.producer); err != nil {
		return err
	}
	timer := s.host.Clock.NewTimer(0)
	defer timer.Stop()
	for err == nil {
		s.fetch(ctx)
		timer.Reset(s.idleTime())
		select {
		case result := <-s.fetched:
			err = s.copy(ctx, grace, result)
		case <-timer.C():
		case <-ctx.Done():
			return s.commit(grace)
		}
		now := s.host.Clock.Mono()
		if err == nil && (now >= s.commitAt || now >= s.refreshAt) {
			err = s.commit(grace)
		}
		if err == nil && now >= s.refreshAt { // no transaction is open while a cluster may be slow to respond
			err = s.refresh(ctx)
		}
	}
	return err
}

// idleTime returns how long the session may wait for a fetch response.
func (s *session) idleTime() time.Duration {
	until := s.refreshAt
	if len(s.changed) > 0 {
		until = min(until, s.commitAt)
	}
	return min(until.Sub(s.host.Clock.Mono()), retryDelay)
}

// refreshSoon schedules a refresh after an error.
func (s *session) refreshSoon() { s.refreshAt = min(s.refreshAt, s.host.Clock.Mono().Add(retryDelay)) }

// touch marks a partition for the next commit.
func (s *session) touch(p *partition) {
	if !p.dirty {
		p.dirty, s.changed = true, append(s.changed, p)
	}
}

// commit stores the positions and the runs, and commits them together with the copied records.
func (s *session) commit(ctx context.Context) error {
	if len(s.changed) == 0 {
		return s.producer.End(ctx, false) // the target may have rejected all batches
	}
	slices.SortFunc(s.changed, func(a, b *partition) int { return a.Compare(b.Partition) })
	changes := make([]state.Change, len(s.changed))
	for i, p := range s.changed {
		changes[i] = p.Change
		p.dirty, p.Runs, p.Reset = false, nil, false
	}
	if err := s.journal.commit(ctx, s.to, s.producer, changes); err != nil {
		return err
	}
	s.records.Add(s.newRecords)
	s.bytes.Add(s.newBytes)
	s.changed, s.newRecords, s.newBytes = s.changed[:0], 0, 0
	s.commits, s.commitAt = s.commits+1, s.host.Clock.Mono().Add(s.Commit)
	return nil
}
