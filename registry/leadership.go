package registry

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry/internal/store"
)

// electionTimeout is how long a request waits for a leader to be elected.
const electionTimeout = 15 * time.Second

// leadership tracks which instance is the leader, and performs the writes while this instance
// leads. It implements api.Core, except for May.
type leadership struct {
	host          *service.Host
	journal       *journal
	transactional string // the transactional ID that fences the previous leader; empty for none
	timeout       time.Duration
	member        *membership.Member // set before the first election

	changing longlock.Lock // serializes changes and guards writer
	writer   *writer       // nil before the first write and after a failure

	mu       sync.Mutex
	known    bool
	leader   string        // the leader's URL; empty if this instance leads
	isLeader bool          // this instance is the leader
	changed  chan struct{} // closed and replaced at each election
}

// setLeader records the result of an election. A nil result means that the leader is unknown.
func (o *leadership) setLeader(elected *assignment, self string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	was := o.isLeader
	o.known, o.leader, o.isLeader = false, "", false
	switch {
	case elected == nil:
		o.host.Unready("no leader is elected")
	case elected.Error == duplicateURLs:
		o.host.Logger.Error("two registries in the group have the same address: set host.name and listeners to an address that the other instances can reach", "address", o.host.URL)
		o.host.Unready("another registry has the address " + o.host.URL)
	case elected.Identity == nil:
		o.host.Unready("no registry in the group is eligible to be the leader")
	default:
		o.known, o.isLeader = true, elected.Member == self
		if !o.isLeader {
			o.leader = elected.Identity.url()
		}
		if was != o.isLeader || !o.isLeader {
			o.host.Logger.Info("elected", "leader", elected.Identity.url(), "this", o.isLeader)
		}
		o.host.Ready()
	}
	close(o.changed)
	o.changed = make(chan struct{})
}

// current returns the current leader. If this instance was the leader and its lease has expired,
// for example because the process was paused, the leader is unknown.
func (o *leadership) current() (known, isLeader bool, leader string, changed <-chan struct{}) {
	active := o.member.Active()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.isLeader && !active {
		return false, false, "", o.changed
	}
	return o.known, o.isLeader, o.leader, o.changed
}

// Leader implements api.Core.
func (o *leadership) Leader(ctx context.Context) (string, error) {
	until := o.host.Clock.Mono().Add(electionTimeout)
	for {
		known, _, leader, changed := o.current()
		left := until.Sub(o.host.Clock.Mono())
		if known {
			return leader, nil
		}
		if left <= 0 || ctx.Err() != nil {
			return "", noLeader()
		}
		timer := o.host.Clock.NewTimer(min(left, 5*retryBackoff)) // a heartbeat can renew the lease without an election
		select {
		case <-timer.C():
		case <-changed:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// While implements api.Core. It lets a forwarded request stop waiting for a paused leader, which
// would never respond.
func (o *leadership) While(ctx context.Context, url string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for ctx.Err() == nil {
			known, _, leader, changed := o.current()
			if known && leader != url {
				cancel()
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return ctx, cancel
}

// Pause implements api.Core. The retries outlast the default session timeout, after which the group
// detects a failed leader.
func (o *leadership) Pause(ctx context.Context, tries int) bool {
	return tries < int(electionTimeout/(5*retryBackoff)) && o.host.Clock.Sleep(5*retryBackoff, ctx.Done())
}

func noLeader() error {
	return &store.Error{Code: 50004, Message: "Leader not known."}
}

// changeTimeout limits the total time of a change, including the start of a new writer.
const changeTimeout = time.Minute

// Change implements api.Core. A change that has started is completed even if the caller
// disconnects.
func (o *leadership) Change(_ context.Context, decide func() ([]store.Record, error)) error {
	return o.change(o.host.Life, decide)
}

func (o *leadership) change(life context.Context, decide func() ([]store.Record, error)) error {
	o.changing.Lock()
	defer o.changing.Unlock()
	if _, isLeader, _, _ := o.current(); !isLeader {
		return noLeader()
	}
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	go func() {
		o.host.Clock.Sleep(changeTimeout, ctx.Done())
		cancel()
	}()
	err := o.decide(ctx, decide)
	if errors.Is(err, kerr.InvalidProducerIDMapping) { // the transactional ID expired after a week without changes; nothing was written
		err = o.decide(ctx, decide)
	}
	return err
}

func (o *leadership) decide(ctx context.Context, decide func() ([]store.Record, error)) error {
	if err := o.open(ctx); err != nil {
		return err
	}
	if err := o.restore(ctx, o.writer.transactional); err != nil {
		return err
	}
	records, err := decide()
	if err != nil || len(records) == 0 {
		return err
	}
	return o.write(ctx, records)
}

// open creates the writer if there is none. It fences the previous leader and then reads all
// earlier records, using a no-op record as a write barrier.
func (o *leadership) open(ctx context.Context) error {
	if o.writer != nil {
		return nil
	}
	w, err := o.journal.openWriter(ctx, o.transactional, o.timeout)
	if err != nil {
		return err
	}
	o.writer = w
	if err := o.journal.catchUp(ctx, w); err != nil {
		o.closeWriter()
		return err
	}
	if err := o.restore(ctx, true); err != nil {
		return err
	}
	return o.write(ctx, []store.Record{o.journal.store.Noop()})
}

// write writes records and returns when the store has applied them.
func (o *leadership) write(ctx context.Context, records []store.Record) error {
	return o.journal.reader.Barrier(ctx, func(ctx context.Context) (statetopic.Offsets, error) {
		end, err := o.writer.write(ctx, records...)
		if err != nil {
			return nil, o.writeFailed(err)
		}
		return statetopic.Offsets{0: end}, nil
	})
}

// writeFailed returns the error to report for a failed write. It closes the writer if the outcome is unknown.
func (o *leadership) writeFailed(err error) error {
	if errors.Is(err, errTooLarge) {
		return &store.Error{Code: 42209, Message: "Register operation failed because schema is too large: " + err.Error()}
	}
	o.closeWriter() // the next writer finds out what was written
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		o.host.Logger.Warn("another instance is the leader and has fenced this instance", "error", err)
		return noLeader()
	}
	return err
}

func (o *leadership) closeWriter() {
	if o.writer != nil {
		o.writer.close()
		o.writer = nil
	}
}

// resign closes the writer if this instance is no longer the leader.
func (o *leadership) resign() {
	o.changing.Lock()
	defer o.changing.Unlock()
	if _, isLeader, _, _ := o.current(); !isLeader {
		o.closeWriter()
	}
}

// Position implements api.Core.
func (o *leadership) Position() int64 { next, _ := o.journal.reader.Position(0); return next }

// Await implements api.Core.
func (o *leadership) Await(ctx context.Context, position int64) error {
	return o.journal.reader.Await(ctx, statetopic.Offsets{0: position})
}
