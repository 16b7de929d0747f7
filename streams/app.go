package streams

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

// App is an instance of an application. Start as many as you like; they divide the
// tasks among themselves.
type App struct {
	cfg         Config
	built       *engine.Plan // with patterns of topics
	fingerprint string       // of the topics that are read, and of the stores
	writes      string       // the same of the topics that are written
	layouts     map[string]string
	shape       atomic.Pointer[shape]
	// Only the goroutine of Run uses these two.
	sizes   sizes
	ownSize int32 // max.message.bytes for the topics that are made; 0 is the cluster's default

	mu      sync.Mutex
	tasks   map[string]*task // those that run here, or are about to
	copies  map[string]*replica
	hosts   map[string][]string
	warmup  []string // tasks that are to come here as soon as their state is here
	again   bool     // the group divides the tasks once more, at once
	index   engine.KV
	noted   time.Time       // when index was told last which states are up to date
	ours    map[string]bool // tasks of the last assignment
	refused error
	globals map[string]engine.KV
	state   string
}

// NewApp returns an instance, which does nothing before Run.
func NewApp(t *Topology, cfg Config) (*App, error) {
	if t == nil {
		return nil, errors.New("there is no topology: the error that Build returned says why")
	}
	if len(cfg.Brokers) == 0 {
		return nil, errors.New("Config.Brokers is empty: name at least one, host:port")
	}
	for _, b := range cfg.Brokers {
		if strings.Contains(b, "/") {
			return nil, fmt.Errorf("the broker %q in Config.Brokers is a URL: write host:port", b)
		}
	}
	cfg.defaults(t.plan.App)
	plan := *t.plan
	plan.OnFailure, plan.DeadLetters = cfg.OnFailure, cfg.DeadLetters
	var parts, sinks []string
	for _, sub := range plan.Subs {
		sinks = append(sinks, sub.Sinks...)
		for _, s := range sub.Sources {
			parts = append(parts, "source "+s.Topic)
		}
		for _, s := range sub.Stores {
			parts = append(parts, fmt.Sprint("store ", s.Name, s.Kind))
		}
	}
	slices.Sort(sinks)
	a := &App{
		cfg: cfg, built: &plan, fingerprint: digest(parts), writes: digest(sinks), layouts: layouts(&plan), sizes: sizes{},
		tasks:  map[string]*task{},
		copies: map[string]*replica{}, globals: map[string]engine.KV{}, state: "created",
	}
	a.shape.Store(&shape{plan: &plan, counts: map[string]int32{}})
	return a, nil
}

func digest(lines []string) string {
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}

// shape is the topology with the topics that there are. It changes only between two
// sessions, as a whole.
type shape struct {
	plan   *engine.Plan
	counts map[string]int32 // of partitions
}

func (a *App) plan() *engine.Plan       { return a.shape.Load().plan }
func (a *App) counts() map[string]int32 { return a.shape.Load().counts }

// Run processes until the context ends, which is no error. A lost connection, a
// transaction that another instance ended and a Temporary error are tried again; a failure that
// no handler passes over, and a topology that does not fit its topics, end it.
func (a *App) Run(ctx context.Context) error {
	err := a.run(ctx)
	a.mu.Lock()
	a.state = "stopped"
	copies, index := a.copies, a.index
	a.copies, a.index = map[string]*replica{}, nil
	a.mu.Unlock()
	if index != nil {
		if e := index.Close(); e != nil && err == nil {
			err = e
		}
	}
	for _, name := range slices.Sorted(keysOf(copies)) {
		if e := copies[name].close(); e != nil && err == nil {
			err = e
		}
	}
	return err
}

func (a *App) run(ctx context.Context) error {
	cl, err := a.cfg.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := a.prepare(ctx, kadm.NewClient(cl)); err != nil {
		return whileRunning(ctx, err)
	}
	if err := a.recall(ctx, kadm.NewClient(cl)); err != nil {
		return whileRunning(ctx, err)
	}
	follow, stop := context.WithCancel(ctx)
	var followers sync.WaitGroup
	defer followers.Wait()
	defer stop()
	for _, g := range a.plan().Globals {
		r, err := a.openGlobal(ctx, g)
		if err != nil {
			return whileRunning(ctx, err)
		}
		a.mu.Lock()
		a.globals[g.Name] = r.stores[g.Name]
		a.mu.Unlock()
		followers.Go(func() {
			r.follow(follow)
			r.hangUp()
		})
	}
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		began := time.Now()
		err := a.session(ctx)
		var failure engine.Failure
		var fixed permanent
		if ctx.Err() != nil || err == nil {
			return nil
		}
		if errors.As(err, &failure) || errors.As(err, &fixed) {
			return err
		}
		if why := a.hopeless(err); why != nil {
			return why
		}
		if errors.Is(err, errMoreTopics) {
			if err := a.prepare(ctx, kadm.NewClient(cl)); err != nil {
				return whileRunning(ctx, err)
			}
			continue
		}
		a.cfg.Logger.Warn("the instance joins its group again", "cause", err)
		if time.Since(began) > time.Minute {
			pause = 100 * time.Millisecond
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// permanent is an error that does not go away by trying again.
type permanent struct{ error }

// hopeless names the way out of errors that come back until a person does something; it
// is nil for others.
func (a *App) hopeless(err error) error {
	id := a.plan().App
	switch {
	case errors.Is(err, kerr.InconsistentGroupProtocol):
		return fmt.Errorf("the consumer group %q has members that are no instances of this application: stop them, or give the application an id of its own: %w", id, err)
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return fmt.Errorf("the application may not use its consumer group %q: allow its user Read on that group: %w", id, err)
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return fmt.Errorf("the application may not use transactions: allow its user Write on transactional ids that begin with %q, or set Config.AtLeastOnce: %w", id+"-", err)
	}
	return nil
}

func whileRunning(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// ordered takes what the leader of the group said.
func (a *App) ordered(o orders, tasks map[string]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ours = tasks
	a.hosts, a.warmup, a.again = o.Hosts, o.Warmup, o.Again
	if o.Error != "" {
		a.refused = permanent{errors.New(o.Error)}
	}
	for name, r := range a.copies { //det:ok each is told for itself
		r.wanted = slices.Contains(o.Standby, name)
	}
	for _, name := range o.Standby {
		if a.copies[name] == nil {
			if sub, p := a.split(name); sub != nil {
				a.copies[name] = &replica{a: a, name: name, sub: sub, partition: p, wanted: true}
			}
		}
	}
}

// joinsAgain tells whether the leader of the group wants everybody to join once more.
func (a *App) joinsAgain() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.again
}

// warmTasks names the tasks whose state is here.
func (a *App) warmTasks() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	var names []string
	for name := range sortedKeys(a.copies) {
		if a.copies[name].warm() {
			names = append(names, name)
		}
	}
	return names
}

// warmedUp tells, once, that a task can come here now.
func (a *App) warmedUp() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := len(a.warmup)
	a.warmup = slices.DeleteFunc(a.warmup, func(name string) bool { return a.copies[name] != nil && a.copies[name].warm() })
	return len(a.warmup) < n
}

// copyOf returns the state of a task on this instance.
func (a *App) copyOf(name string) *replica {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.copies[name]
	if r == nil {
		sub, p := a.split(name)
		r = &replica{a: a, name: name, sub: sub, partition: p}
		a.copies[name] = r
	}
	r.left.Store(time.Now().UnixMilli())
	return r
}

func (a *App) setState(s string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state != s {
		a.cfg.Logger.Info("state", "of", a.plan().App, "was", a.state, "is", s)
	}
	a.state = s
}

// partitioner places records as Kafka's clients do, and those of changelogs where
// their task says.
func (a *App) partitioner() kgo.Partitioner {
	logs := map[string]bool{}
	for _, sub := range a.plan().Subs {
		for _, s := range sub.Stores {
			logs[s.Topic] = true
		}
	}
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		next, log := 0, logs[topic]
		return func(r *kgo.Record, n int) int {
			switch {
			case log:
				return int(r.Partition)
			case r.Key == nil:
				next++
				return next % n
			}
			return int(engine.PartitionOf(r.Key, int32(n)))
		}
	})
}
