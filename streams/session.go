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

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/kafkaclient/recordpool"
	"github.com/moldau/moldau/internal/client/kafkaclient/wake"
	"github.com/moldau/moldau/streams/internal/engine"
)

const (
	// pollLenMax is the maximum number of records of one poll.
	pollLenMax = 10_000
	endTimeout = 30 * time.Second
	// stuckTimeout is how long a commit may block a rebalance. An instance that was evicted from
	// the group blocks the consumers of its results for this long, because its transaction is open.
	stuckTimeout = 250 * time.Millisecond
	// metadataAge is the minimum metadata age. It delays the first records to a new topic by this
	// long instead of 5 s.
	metadataAge = 250 * time.Millisecond
	// transactionLinger lets records accumulate into batches. Consumers see the records only after
	// the commit, and a commit flushes them.
	transactionLinger = 10 * time.Millisecond
	// The maximum fetch wait is CommitEvery, clamped to these limits. The client does not allow a
	// smaller value.
	fetchWaitMin, fetchWaitMax = 10 * time.Millisecond, 500 * time.Millisecond
	// heartbeat is the heartbeat interval, which determines how soon an instance learns of a
	// rebalance.
	heartbeat = 100 * time.Millisecond
	// idleEveryMax is the maximum of Config.IdleEvery. It leaves three heartbeats per session timeout.
	idleEveryMax = 1500 * time.Millisecond
	// joinWait is how long an instance idles during a rebalance, when it could not commit.
	joinWait = time.Second
	// sessionTimeout is how long the tasks of a killed instance wait before they are reassigned.
	// Kafka's default is 45 s.
	sessionTimeout = 10 * time.Second
)

var errAborted = errors.New("the transaction was aborted because of a rebalance")

// session is one membership in the group. Any error ends the session, and the next session starts
// from the last commit.
type session struct {
	a            *App
	made         chan struct{} // closed once cl is set; the group may assign tasks earlier
	cl           *kgo.Client
	txn          *kgo.GroupTransactSession // nil in at-least-once mode
	ready        chan ready
	wg           sync.WaitGroup
	inTxn        bool
	worked       bool        // there is work to commit
	shrunk       atomic.Bool // partitions were revoked since the last transaction
	grown        atomic.Bool // there are new topics or partitions to read
	lastCommit   time.Time
	bisection    bisection
	late         bool // work remains because a commit was due, or because a task has spent its allowance
	memory       *workMemory
	queues       queues
	gaps         gaps
	compactions  compactions
	caughtUpAt   map[*engine.Sub]*atomic.Int64 // see caughtUp
	purged       time.Time
	warned       time.Time       // time of the last warning about late records
	fresh        map[string]bool // tasks that have not committed on this instance yet
	unanchored   map[string]bool // tasks that have started without committed offsets, until their first turn
	offsetsCheck offsetsCheck
	pacer        pacer
	topics       []string // the inputs
	paused       bool     // see applyPause
	merger       merger
	starting     map[string][]int32              // partitions of running tasks that are still paused; see fetchStarted
	startedAt    time.Time                       // when the first of those tasks started
	progress     atomic.Pointer[engine.Progress] // see track
	results      outbox
	changes      outbox        // for changelogs
	recycles     bool          // see mayRecycle
	didCommit    chan struct{} // wakes track
	// ending is held during a commit. A rebalance need not wait for a slow commit, but the tasks
	// stay open until the commit finishes.
	ending sync.Mutex

	mu   sync.Mutex
	ends map[string]map[int32]int64 // end offsets of the changelogs, from produce responses
	err  error                      // the first produce error
	// suspects are the messages that were rejected during a bisection. Some may have been rejected
	// only because they shared a batch.
	suspects []suspect
}

// transactionTimeout returns a timeout that is longer than any transaction. It is also how long
// consumers may have to wait for a transaction that a killed instance left open.
func transactionTimeout(commitEvery time.Duration) time.Duration {
	return min(max(10*time.Second, 3*commitEvery), 15*time.Minute) // the default maximum of brokers
}

func (a *App) session(ctx context.Context) error {
	var topics []string
	for _, sub := range a.plan().Subs {
		for _, s := range sub.Sources {
			topics = append(topics, s.Topic)
		}
	}
	s := &session{a: a, made: make(chan struct{}), ready: make(chan ready, len(a.taskNames(false))), ends: map[string]map[int32]int64{}, fresh: map[string]bool{}, caughtUpAt: map[*engine.Sub]*atomic.Int64{}}
	s.unanchored, s.offsetsCheck.turn = map[string]bool{}, make(chan struct{}, 1)
	s.topics, s.didCommit = topics, make(chan struct{}, 1)
	s.results.done, s.changes.done = s.written, s.logged
	s.memory = openWorkMemory(a.cfg.Memory)
	s.queues.account = a.cfg.Memory.Open(budget.Buffers)
	defer s.memory.close()
	defer s.queues.account.Close()
	a.pacer.Store(&s.pacer)
	work, stop := context.WithCancel(ctx)
	fresh := map[string][]int32{} // partitions added since the last completed rebalance; only the callbacks use it
	linger := transactionLinger
	if a.cfg.AtLeastOnce {
		linger = 0
	}
	options := a.cfg.options(
		kgo.ConsumerGroup(a.plan().App), kgo.ConsumeTopics(topics...), kgo.Balancers(&balancer{a, &s.pacer}), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		wake.Option(), kgo.KeepControlRecords(), kgo.RecordPartitioner(a.partitioner()), kgo.HeartbeatInterval(max(heartbeat, 2*a.cfg.IdleEvery)), kgo.SessionTimeout(sessionTimeout), kgo.MetadataMinAge(metadataAge), kgo.RebalanceTimeout(endTimeout), kgo.ProducerLinger(linger),
		kgo.ProducerBatchMaxBytesFn(maps.Clone(a.sizes).of), recordpool.Option(),
		kgo.FetchMaxWait(max(min(max(a.cfg.CommitEvery, fetchWaitMin), fetchWaitMax), a.cfg.IdleEvery)),
		kgo.AdjustFetchOffsetsFn(a.adjustStart),
		kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) { s.pacer.requestCommit() }),
		kgo.OnPartitionsAssigned(func(_ context.Context, cl *kgo.Client, added map[string][]int32) {
			s.assigned(work, cl, added)
			for topic, partitions := range added { //det:ok builds a map
				fresh[topic] = append(fresh[topic], partitions...)
			}
			if a.mustRejoin() { // members that revoked tasks rejoin anyway, but the others would notice too late
				cl.ForceRebalance()
				return
			}
			a.awaitStable(work, cl, fresh)
			clear(fresh)
			s.pacer.joined()
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) { s.revoked(gone) }),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
			s.revoked(gone)
			s.shrunk.Store(true)
		}),
	)
	options = followTopics(options)
	var err error
	a.creating.Lock()
	if a.cfg.AtLeastOnce {
		s.cl, err = kgo.NewClient(options...)
	} else {
		id := fmt.Sprintf("%s-%x", a.plan().App, time.Now().UnixNano())
		s.txn, err = kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout(a.cfg.CommitEvery)))...)
		if err == nil {
			s.cl = s.txn.Client()
		}
	}
	a.creating.Unlock()
	if err != nil {
		stop()
		return permanent{fmt.Errorf("the options in Config.Client conflict with the application's options: %w", err)}
	}
	s.recycles = mayRecycle(s.cl)
	close(s.made)
	if s.txn != nil {
		s.wg.Go(func() { _, _, _ = s.cl.ProducerID(work) }) // overlaps with joining the group; the first transaction retries
	}
	s.wg.Go(func() { s.watchTopics(work) })
	if plan := a.plan(); len(plan.Tracked()) > 0 {
		s.wg.Go(func() { s.track(work, plan) })
	}
	a.setState("joining")
	err = s.loop(work)
	a.keepLate()
	if s.inTxn && s.txn != nil {
		// The work since the last commit is discarded, whether or not the abort reaches the broker.
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		if _, e := s.txn.End(end, kgo.TryAbort); e != nil {
			a.cfg.Logger.Warn("cannot abort the transaction: it will time out", "cause", e)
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
			return s.finalCommit(err)
		}
		if s.grown.Load() {
			return s.finalCommit(errMoreTopics)
		}
		if err := s.admit(ctx); err != nil {
			return err
		}
		if err := s.applyPause(ctx); err != nil {
			return err
		}
		s.fetchStarted()
		if !s.worked {
			s.pacer.awaitGroup(ctx)
			if err := s.clearRevocation(); err != nil {
				return err
			}
		}
		wait, cancel := s.pacer.pollContext(ctx, s.pollTimeout())
		fetches := s.cl.PollRecords(wait, s.pollLimit())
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
		err := s.process(ctx, fetches)
		if engine.IsTemporary(err) {
			err = s.retry(ctx, err)
		}
		if err != nil {
			return err
		}
		s.skipGaps(ctx)
		if s.worked && s.commitDue() {
			err := s.commitAll(ctx)
			if engine.IsTemporary(err) { // of a gathered record
				err = s.retry(ctx, err)
			}
			if err != nil {
				return err
			}
		}
		s.throttle()
		s.memory.trim(s.running())
		if !s.worked {
			s.pacer.clearRequest()
			s.cl.AllowRebalance()
		}
	}
}

func (s *session) commitDue() bool {
	if s.memory.fit(s.dirty()) || s.mustUnqueue() {
		return true
	}
	return s.bisection.limit > 0 || s.pacer.commitRequested() || time.Since(s.lastCommit) >= s.a.cfg.CommitEvery
}

// finalCommit commits the completed work before the instance stops.
func (s *session) finalCommit(cause error) error {
	if !s.worked {
		return cause
	}
	return errors.Join(cause, s.commitAll(context.Background()))
}

func (s *session) pollTimeout() time.Duration {
	if s.late || s.bisection.limit > 0 && slices.ContainsFunc(s.running(), func(t *engine.Task) bool { return t.Queued() > 0 }) {
		return time.Millisecond
	}
	if s.worked {
		return max(time.Millisecond, s.a.cfg.CommitEvery-time.Since(s.lastCommit))
	}
	if len(s.starting) > 0 {
		return min(s.a.cfg.CommitEvery, startTogether)
	}
	if s.a.cfg.IdleEvery > s.a.cfg.CommitEvery && !slices.ContainsFunc(s.running(), (*engine.Task).NeedsTicks) {
		return s.a.cfg.IdleEvery
	}
	return s.a.cfg.CommitEvery
}

func keysOf[K comparable, V any](m map[K]V) iter.Seq[K] { return maps.Keys(m) }
