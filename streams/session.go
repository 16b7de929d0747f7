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

// task is one that this instance was given.
type task struct {
	name    string
	replica *replica
	engine  *engine.Task // nil until its state is restored
	cancel  context.CancelFunc
	stats   engine.Stats     // as of the last commit
	offsets []engine.Offset  // as of the last commit
	ends    map[string]int64 // of the inputs, as the last fetch told
	full    map[string]bool  // inputs that are not fetched, since too much of them waits
	lost    bool             // the group may have given it to another instance since it came here
}

// ready is a task whose state was restored.
type ready struct {
	t       *task
	task    *engine.Task
	offsets []engine.Offset
	err     error
}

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

// release lets go of the tasks' states, and waits for the session's goroutines. It does not
// wait first: one of them may need a state that a task holds, running or ready to run.
func (s *session) release() {
	a := s.a
	a.mu.Lock()
	tasks := a.tasks
	a.tasks = map[string]*task{}
	a.mu.Unlock()
	for _, t := range tasks { //det:ok each for itself
		if t.engine != nil {
			t.replica.mu.Unlock()
		}
	}
	go func() {
		s.wg.Wait()
		close(s.ready)
	}()
	for r := range s.ready {
		if r.task != nil {
			r.t.replica.mu.Unlock()
		}
	}
}

// assigned opens the tasks of new partitions. They are paused until the state is
// there, so that other tasks go on.
func (s *session) assigned(ctx context.Context, cl *kgo.Client, added map[string][]int32) {
	cl.PauseFetchPartitions(added)
	s.ending.Lock()
	defer s.ending.Unlock()
	fresh := map[string]bool{}
	for topic := range sortedKeys(added) {
		for _, p := range added[topic] {
			if p >= s.a.counts()[topic] { // the leader of the group has heard of it first
				s.grown.Store(true)
				continue
			}
			name := s.a.taskOf(topic, p)
			if name == "" || fresh[name] {
				continue
			}
			fresh[name] = true
			s.drop(name) // it was elsewhere meanwhile: the session tells only the first of several losses
			restoring, cancel := context.WithCancel(ctx)
			t := &task{name: name, replica: s.a.copyOf(name), cancel: cancel, ends: map[string]int64{}, full: map[string]bool{}}
			s.a.mu.Lock()
			s.a.tasks[name] = t
			s.a.mu.Unlock()
			t.replica.letGo()
			s.wg.Go(func() {
				select {
				case <-s.made:
				case <-ctx.Done():
					return
				}
				t.replica.mu.Lock() // who follows the changelog lets go when the task is ours
				opened, offsets, err := s.open(restoring, t)
				if err != nil {
					t.replica.mu.Unlock()
				}
				select {
				case s.ready <- ready{t, opened, offsets, err}:
					s.pace.hurry()
				case <-ctx.Done():
					if err == nil {
						t.replica.mu.Unlock()
					}
				}
			})
		}
	}
}

func (s *session) open(ctx context.Context, t *task) (*engine.Task, []engine.Offset, error) {
	if err := t.replica.open(); err != nil {
		return nil, nil, permanent{err}
	}
	offsets, ends, err := s.positions(ctx, s.a.inputsOf(t.name))
	if err != nil {
		return nil, nil, err
	}
	if err := t.replica.restore(ctx, engine.Notes(offsets)); err != nil {
		return nil, nil, err
	}
	s.a.mu.Lock()
	for _, end := range ends {
		t.ends[end.Topic] = end.Next
	}
	s.a.mu.Unlock()
	e, err := engine.Open(s.a.plan(), t.replica.sub, t.replica.partition, offsets, t.replica.stores, s.a.globals)
	if err != nil {
		return nil, nil, permanent{err}
	}
	for _, end := range ends {
		e.Expect(end.Topic, end.Next)
	}
	return e, offsets, nil
}

// revoked gives tasks up. Nothing of theirs is uncommitted, unless a commit is under way: then the loop gives them
// up behind it. This must not wait for the commit, since the client does not let that end meanwhile.
func (s *session) revoked(gone map[string][]int32) {
	if len(gone) > 0 {
		s.shrunk.Store(true)
	} else { // a new round begins
		s.pace.joining()
	}
	giveUp := s.lose
	if s.ending.TryLock() {
		defer s.ending.Unlock()
		giveUp = s.drop
	}
	for name := range sortedKeys(s.a.tasksOf(gone)) {
		giveUp(name)
	}
}

func (s *session) drop(name string) {
	s.a.mu.Lock()
	t := s.a.tasks[name]
	delete(s.a.tasks, name)
	s.a.mu.Unlock()
	if t == nil {
		return
	}
	t.cancel()
	if t.engine != nil {
		t.replica.left.Store(time.Now().UnixMilli())
		t.replica.mu.Unlock()
	}
}

// undo takes the tasks back to the last commit, after a transaction that came to
// nothing because the group changed.
func (s *session) undo() error {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	from := map[string]map[int32]kgo.EpochOffset{}
	for name := range sortedKeys(s.a.tasks) {
		t := s.a.tasks[name]
		if t.engine == nil {
			continue
		}
		again, err := engine.Open(s.a.plan(), t.replica.sub, t.replica.partition, t.offsets, t.replica.stores, s.a.globals)
		if err != nil {
			return permanent{err}
		}
		again.Stats = t.stats
		again.Inherit(t.engine)
		again.Refused, again.Closed = s.trial.judge(), s.trial.closed()
		t.engine = again
		for _, in := range s.a.inputsOf(name) {
			again.Expect(in.Topic, t.ends[in.Topic])
			for _, o := range t.offsets {
				if o.Topic == in.Topic {
					in.Next = max(0, o.Next)
				}
			}
			if from[in.Topic] == nil {
				from[in.Topic] = map[int32]kgo.EpochOffset{}
			}
			from[in.Topic][in.Partition] = kgo.EpochOffset{Epoch: -1, Offset: in.Next}
		}
	}
	s.cl.SetOffsets(from)
	s.worked, s.late, s.trial.done = false, false, 0
	return nil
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

// admit takes tasks in whose state was restored.
func (s *session) admit(ctx context.Context) error {
	s.a.mu.Lock()
	refused := s.a.refused
	s.a.mu.Unlock()
	if refused != nil {
		return refused
	}
	if !s.worked {
		s.dropLost()
	}
	s.a.standBy(ctx, &s.wg)
	if s.a.warmedUp() {
		s.cl.ForceRebalance()
	}
	if err := errors.Join(s.a.forget(), s.a.note()); err != nil {
		return err
	}
	for {
		select {
		case r := <-s.ready:
			s.a.mu.Lock()
			ours := s.a.tasks[r.t.name] == r.t
			if ours && r.err == nil {
				r.t.engine, r.t.offsets = r.task, r.offsets
				r.task.Closed = s.trial.closed()
				s.fresh[r.t.name] = true
			}
			s.a.mu.Unlock()
			switch {
			case !ours && r.err == nil:
				r.t.replica.mu.Unlock() // it was taken away meanwhile
			case ours && r.err != nil:
				return fmt.Errorf("open task %s: %w", r.t.name, r.err)
			case ours:
				partitions := map[string][]int32{}
				for _, in := range s.a.inputsOf(r.t.name) {
					partitions[in.Topic] = append(partitions[in.Topic], in.Partition)
				}
				s.cl.ResumeFetchPartitions(partitions)
				s.a.setState("running")
				s.a.cfg.Logger.Info("task runs", "task", r.t.name)
			}
		default:
			return nil
		}
	}
}

// running returns the tasks that process, in the order of their names.
func (s *session) running() []*engine.Task {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	var tasks []*engine.Task
	for name := range sortedKeys(s.a.tasks) {
		if t := s.a.tasks[name]; t.engine != nil {
			tasks = append(tasks, t.engine)
		}
	}
	return tasks
}

func (s *session) process(fetches kgo.Fetches) error {
	tasks := s.running()
	byName := map[string]*engine.Task{}
	for _, t := range tasks {
		byName[t.String()] = t
	}
	var err error
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if len(f.Records) == 0 || err != nil {
			return
		}
		t := byName[s.a.taskOf(f.Topic, f.Partition)]
		if t == nil {
			err = fmt.Errorf("records of %s-%d came before their task was open", f.Topic, f.Partition)
			return
		}
		t.Expect(f.Topic, f.LastStableOffset)
		for i := 0; i < len(f.Records) && err == nil; i++ {
			err = t.Add(message(f.Records[i]))
		}
	})
	if err != nil {
		return err
	}
	s.reached(fetches)
	began := time.Now()
	if s.worked {
		began = s.commit
	}
	now := time.Now().UnixMilli()
	limit := s.trial.most()
	s.late = false
	for _, t := range tasks {
		n, err := s.work(t, limit, began.Add(s.a.cfg.CommitEvery))
		limit -= n
		s.trial.did(t, n)
		if err == nil {
			err = t.Tick(now)
		}
		if err != nil {
			return err
		}
		out := t.Output()
		if n+len(out)+t.Dirty() == 0 {
			continue
		}
		if !s.worked {
			s.worked, s.commit = true, began
		}
		if s.fresh[t.String()] { // it stood still before
			delete(s.fresh, t.String())
			s.pace.hurry()
		}
		if err := s.produce(out); err != nil {
			return err
		}
	}
	return nil
}

// work has a task process what it has, up to limit records, but not for longer than until
// the next commit: a transaction that takes too long is aborted by its coordinator.
func (s *session) work(t *engine.Task, limit int, until time.Time) (n int, err error) {
	for step, began := 1, time.Now(); n < limit; {
		most := min(step, limit-n)
		did, err := t.Work(most)
		n += did
		if err != nil || did < most {
			return n, err
		}
		now := time.Now()
		if !now.Before(until) {
			s.late = true
			return n, nil
		}
		if now.Sub(began) < time.Millisecond {
			step *= 2
		} else {
			step = max(1, step/2)
		}
		began = now
	}
	return n, nil
}

// pollMost is how many records the next poll may bring: next to none while some are left.
func (s *session) pollMost() int {
	if s.late {
		return 1
	}
	return pollLenMax
}

// reached notes the ends of the inputs, for the lag.
func (s *session) reached(fetches kgo.Fetches) {
	s.a.mu.Lock()
	defer s.a.mu.Unlock()
	fetches.EachPartition(func(f kgo.FetchTopicPartition) {
		if t := s.a.tasks[s.a.taskOf(f.Topic, f.Partition)]; t != nil {
			t.ends[f.Topic] = max(t.ends[f.Topic], f.LastStableOffset)
		}
	})
}

func (s *session) dirty() int {
	n := 0
	for _, t := range s.running() {
		n += t.Dirty()
	}
	return n
}

func keysOf[K comparable, V any](m map[K]V) iter.Seq[K] { return maps.Keys(m) }
