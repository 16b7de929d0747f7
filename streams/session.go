package streams

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/wake"
	"github.com/moldau/moldau/streams/internal/engine"
)

// Bounds of what is in flight: records of one poll, and bytes of changes that are not
// committed.
const (
	pollLenMax    = 10_000
	dirtyBytesMax = 64 << 20
	endTimeout    = 30 * time.Second
	// stuckTimeout is how long a commit keeps the group waiting. An instance that was taken for dead
	// holds up the readers of its results for that time, since its transaction is open.
	stuckTimeout = 250 * time.Millisecond
	// metadataAge lets the first records to a new topic go after that time, instead of 5 s.
	metadataAge = 250 * time.Millisecond
	// transactionLinger lets records gather into batches. Readers see them only after the
	// commit, and a commit sends what waits.
	transactionLinger = 10 * time.Millisecond
	// A broker holds a fetch for CommitEvery, but within these bounds; the client allows no less.
	fetchWaitMin, fetchWaitMax = 10 * time.Millisecond, 500 * time.Millisecond
	// heartbeat is how soon an instance hears that tasks are to move.
	heartbeat = 100 * time.Millisecond
	// joinWait is how long an instance does nothing while the group divides the tasks: it
	// could not commit.
	joinWait = time.Second
	// sessionTimeout is how long the tasks of an instance that was killed wait for the
	// others. Kafka's default is 45 s.
	sessionTimeout = 10 * time.Second
)

var errUndone = errors.New("the transaction was undone, because the group changed meanwhile")

// session is one membership in the group. Any trouble ends it; the next one begins
// with what was committed.
type session struct {
	a      *App
	made   chan struct{} // closed when cl is there: the group may give tasks before that
	cl     *kgo.Client
	txn    *kgo.GroupTransactSession // nil for at least once
	ready  chan ready
	wg     sync.WaitGroup
	inTxn  bool
	worked bool        // something is to be committed
	shrunk atomic.Bool // partitions were taken away since the last transaction
	grown  atomic.Bool // there are new topics or partitions to read
	commit time.Time
	trial  trial
	late   bool // records are left for which there was no time before the next commit
	gaps   gaps
	purged time.Time
	warned time.Time       // of late records
	fresh  map[string]bool // tasks of which nothing is committed here
	pace   pace
	// ending is held during a commit. The group need not wait for a slow one, but the tasks stay until it is over.
	ending sync.Mutex

	mu   sync.Mutex
	ends map[string]map[int32]int64 // of changelogs, as they were produced
	err  error                      // the first record that could not be produced
	// suspects are the messages of a trial that were refused, some perhaps only for sharing a batch.
	suspects []suspect
}

// transactionTimeout is longer than a transaction lasts. It is also how long readers may have
// to wait for what an instance left open that was killed.
func transactionTimeout(commitEvery time.Duration) time.Duration {
	return min(max(10*time.Second, 3*commitEvery), 15*time.Minute) // brokers allow no more by default
}

func (a *App) session(ctx context.Context) error {
	var topics []string
	for _, sub := range a.plan().Subs {
		for _, s := range sub.Sources {
			topics = append(topics, s.Topic)
		}
	}
	s := &session{a: a, made: make(chan struct{}), ready: make(chan ready, len(a.taskNames(false))), ends: map[string]map[int32]int64{}, fresh: map[string]bool{}}
	work, stop := context.WithCancel(ctx)
	fresh := map[string][]int32{} // partitions that came since the group last settled; callbacks alone use it
	linger := transactionLinger
	if a.cfg.AtLeastOnce {
		linger = 0
	}
	options := a.cfg.options(
		kgo.ConsumerGroup(a.plan().App), kgo.ConsumeTopics(topics...), kgo.Balancers(&balancer{a, &s.pace}), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		wake.Fetches(), kgo.KeepControlRecords(), kgo.RecordPartitioner(a.partitioner()), kgo.HeartbeatInterval(heartbeat), kgo.SessionTimeout(sessionTimeout), kgo.MetadataMinAge(metadataAge), kgo.RebalanceTimeout(endTimeout), kgo.ProducerLinger(linger),
		kgo.ProducerBatchMaxBytesFn(maps.Clone(a.sizes).of),
		kgo.FetchMaxWait(min(max(a.cfg.CommitEvery, fetchWaitMin), fetchWaitMax)),
		kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { s.pace.hurry() }),
		kgo.OnPartitionsAssigned(func(_ context.Context, cl *kgo.Client, added map[string][]int32) {
			s.assigned(work, cl, added)
			for topic, partitions := range added { //det:ok a map again
				fresh[topic] = append(fresh[topic], partitions...)
			}
			if a.joinsAgain() { // who gave tasks up does that anyway, and the others would hear of it too late
				cl.ForceRebalance()
				return
			}
			a.awaitStable(work, cl, fresh)
			clear(fresh)
			s.pace.joined()
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) { s.revoked(gone) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
			s.revoked(gone)
			s.shrunk.Store(true)
		}),
	)
	var err error
	if a.cfg.AtLeastOnce {
		s.cl, err = kgo.NewClient(options...)
	} else {
		id := fmt.Sprintf("%s-%x", a.plan().App, time.Now().UnixNano())
		s.txn, err = kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout(a.cfg.CommitEvery)))...)
		if err == nil {
			s.cl = s.txn.Client()
		}
	}
	if err != nil {
		stop()
		return permanent{fmt.Errorf("the options in Config.Client do not fit the application's own: %w", err)}
	}
	close(s.made)
	if s.txn != nil {
		s.wg.Go(func() { _, _, _ = s.cl.ProducerID(work) }) // while the group is joined; the first transaction asks again
	}
	s.wg.Go(func() { s.watchTopics(work) })
	a.setState("joining")
	err = s.loop(work)
	if s.inTxn && s.txn != nil {
		// The work since the last commit is undone, whether or not the broker hears it.
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		if _, e := s.txn.End(end, kgo.TryAbort); e != nil {
			a.cfg.Logger.Warn("the transaction was left to its timeout", "cause", e)
		}
		cancel()
	}
	stop()
	s.cl.CloseAllowingRebalance()
	s.release()
	return err
}

// loop polls, processes and commits.
func (s *session) loop(ctx context.Context) error {
	for {
		if err := ctx.Err(); err != nil {
			return s.last(err)
		}
		if s.grown.Load() {
			return s.last(errMoreTopics)
		}
		if err := s.admit(ctx); err != nil {
			return err
		}
		if !s.worked {
			s.pace.awaitGroup(ctx)
			if err := s.settle(); err != nil {
				return err
			}
		}
		wait, cancel := s.pace.patience(ctx, s.patience())
		fetches := s.cl.PollRecords(wait, s.pollMost())
		cancel()
		var errs []error
		fetches.EachError(func(topic string, p int32, err error) {
			if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
				errs = append(errs, fmt.Errorf("read %s-%d: %w", topic, p, err))
			}
		})
		if len(errs) > 0 {
			return errors.Join(errs...)
		}
		err := s.process(fetches)
		if engine.IsTemporary(err) {
			err = s.retry(ctx, err)
		}
		if err != nil {
			return err
		}
		s.passGaps(ctx)
		s.throttle()
		if s.worked && (s.trial.limit > 0 || s.pace.hurried() || time.Since(s.commit) >= s.a.cfg.CommitEvery || s.dirty() > dirtyBytesMax) {
			if err := s.end(ctx); err != nil {
				return err
			}
		}
		if !s.worked {
			s.pace.rest()
			s.cl.AllowRebalance()
		}
	}
}

// last commits what is done before the instance ends.
func (s *session) last(cause error) error {
	if !s.worked {
		return cause
	}
	return errors.Join(cause, s.end(context.Background()))
}

func (s *session) patience() time.Duration {
	if s.late || s.trial.limit > 0 && slices.ContainsFunc(s.running(), func(t *engine.Task) bool { return t.Queued() > 0 }) {
		return time.Millisecond
	}
	if s.worked {
		return max(time.Millisecond, s.a.cfg.CommitEvery-time.Since(s.commit))
	}
	return s.a.cfg.CommitEvery
}

func keysOf[K comparable, V any](m map[K]V) iter.Seq[K] { return maps.Keys(m) }
