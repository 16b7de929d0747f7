package herder

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
	"github.com/moldau/moldau/internal/service"
)

// Config configures a Herder.
type Config struct {
	GroupID                       string
	URL                           string // the address at which other workers reach this worker
	Version                       string
	Session, Heartbeat, Rebalance time.Duration
	Probation                     service.Probation
}

// Herder runs this worker's share of the tasks. On the leader, it also generates and assigns the
// tasks of the whole cluster.
type Herder struct {
	Config
	*Store
	Worker   *worker.Worker
	Configs  *journal.Journal
	Statuses *journal.Journal
	Client   *kgo.Client
	Clock    clock.Clock
	Logger   *slog.Logger
	Life     context.Context
	member   *membership.Member

	barrierGeneration int32 // the generation of the last barrier; used only by Run

	mu        sync.Mutex
	rebalance *rebalance             // nil if this worker is not a group member
	claimed   bool                   // this worker is the leader and has fenced its predecessor
	joinErr   string                 // why the last attempt to join failed
	owned     map[worker.TaskID]bool // tasks that other workers must not run
	assigned  []worker.TaskID        // all tasks of the last assignment; set only on the leader
	failed    map[string]*splitFailure
	wakeup    chan struct{} // wakes the main loop
}

// splitFailure holds the backoff state of a connector whose tasks could not be generated.
type splitFailure struct {
	configOffset int64
	backoff      time.Duration
	at           clock.Mono
}

// WorkerID returns the name of this worker in status records.
func (h *Herder) WorkerID() string { return workerID(h.URL) }

func workerID(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Host
	}
	return address
}

// Run takes part in the group and runs the assigned tasks until ctx is canceled.
func (h *Herder) Run(ctx context.Context) {
	h.owned, h.failed, h.wakeup = map[worker.TaskID]bool{}, map[string]*splitFailure{}, make(chan struct{}, 1)
	h.member = h.newMember()
	var all sync.WaitGroup
	leaving, leave := context.WithCancel(h.Life)
	all.Go(func() { h.member.Run(leaving) })
	for ctx.Err() == nil {
		changed := h.Changed()
		wait := h.work(ctx)
		h.await(ctx, changed, wait)
	}
	h.Worker.StopAll() // before leaving the group, so that no task runs twice
	leave()
	all.Wait()
}

// await blocks until there is work to do or wait has passed.
func (h *Herder) await(ctx context.Context, changed <-chan struct{}, wait time.Duration) {
	timer := h.Clock.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-changed:
	case <-h.wakeup:
	case <-timer.C():
	}
}

func (h *Herder) wake() {
	select {
	case h.wakeup <- struct{}{}:
	default:
	}
}

// metadata returns this worker's member metadata.
func (h *Herder) metadata() []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	running := slices.Collect(maps.Keys(h.owned))
	slices.SortFunc(running, compareTasks)
	return encodeMember(h.URL, h.Offset(), running)
}

// assign runs on the group leader. It distributes the tasks and encodes each member's assignment.
func (h *Herder) assign(self string, peers []membership.Peer) (map[string][]byte, error) {
	var members []Member
	for _, p := range peers {
		m, err := decodeMember(p.ID, p.Metadata)
		if err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	wanted := h.desiredTasks()
	assigned, _ := Assign(wanted, members)
	h.mu.Lock()
	h.assigned = wanted
	h.mu.Unlock()
	out := make(map[string][]byte, len(members))
	for _, m := range members {
		t := wireAssignment{Assignment: assigned[m.ID], leader: self, leaderURL: h.URL}
		out[m.ID] = t.encode()
	}
	return out, nil
}

// desiredTasks returns all tasks that must be assigned to a worker.
func (h *Herder) desiredTasks() (out []worker.TaskID) {
	for name, c := range h.Connectors() { //det:ok sorted below
		for i := range c.Tasks {
			if c.Target != worker.Stopped {
				out = append(out, worker.TaskID{Connector: name, Task: i})
			}
		}
	}
	slices.SortFunc(out, compareTasks)
	return out
}

func (h *Herder) joined(g membership.Generation) error {
	t, err := decodeAssignment(g.Assignment)
	if err != nil {
		return err
	}
	r := rebalance{t, g.Leader, g.ID}
	h.mu.Lock()
	h.rebalance = &r
	h.claimed = h.claimed && r.isLeader
	for _, t := range r.Tasks { // a revoked task is still owned, unless it was released during the join
		h.owned[t] = true
	}
	h.mu.Unlock()
	h.wake()
	return nil
}

func (h *Herder) joinFailed(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.joinErr = err.Error()
}

// NoLeader returns the error message for a request that needs the leader while none is known.
func (h *Herder) NoLeader() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rebalance == nil && h.joinErr != "" {
		return "Cannot complete request: this worker cannot join its group: " + h.joinErr
	}
	return "Cannot complete request momentarily: the workers are electing a leader"
}

func (h *Herder) lost() {
	h.mu.Lock()
	h.rebalance, h.claimed = nil, false
	clear(h.owned)
	h.mu.Unlock()
	h.wake()
}

// AwaitLeader is like Leader, but waits up to ten seconds for a leader to be known.
func (h *Herder) AwaitLeader(ctx context.Context) (address string, self bool) {
	began := h.Clock.Mono()
	for {
		address, self = h.Leader()
		if address != "" || h.Clock.Mono().Sub(began) > electionTimeout || !h.Clock.Sleep(electionTimeout/100, ctx.Done()) {
			return address, self
		}
	}
}

// electionTimeout is how long a request waits for a leader.
const electionTimeout = 10 * time.Second

// Leader returns the address of the group's leader and whether this worker is the leader. The address is
// empty before the first rebalance. It is also empty on a leader that has not yet fenced its predecessor,
// or whose membership the coordinator has not confirmed within the session timeout.
func (h *Herder) Leader() (address string, self bool) {
	h.mu.Lock()
	r, claimed := h.rebalance, h.claimed
	h.mu.Unlock()
	if r == nil || r.isLeader && (!claimed || !h.member.Active()) {
		return "", false
	}
	return r.leaderURL, r.isLeader
}

// work does all pending work and returns the delay until it should run again.
func (h *Herder) work(ctx context.Context) time.Duration {
	h.mu.Lock()
	r := h.rebalance
	h.mu.Unlock()
	if r == nil {
		h.Worker.StopAll()
		return time.Minute
	}
	if err := h.readConfigs(ctx, r); err != nil {
		if ctx.Err() == nil {
			h.Logger.Warn("cannot read the configurations", "error", err)
		}
		return time.Second
	}
	h.reconcile(r)
	if !r.isLeader {
		return time.Minute
	}
	if err := h.claim(ctx); err != nil {
		if ctx.Err() == nil {
			h.Logger.Warn("cannot take over as the leader yet", "error", err)
		}
		return time.Second
	}
	wait := h.generateAllTasks(ctx)
	h.mu.Lock()
	moved := !slices.Equal(h.assigned, h.desiredTasks())
	h.mu.Unlock()
	if moved {
		h.member.Rejoin()
	}
	return wait
}

// reconcile starts and stops this worker's tasks.
func (h *Herder) reconcile(r *rebalance) {
	connectors := h.Connectors()
	running := h.Worker.Running()
	config := func(id worker.TaskID) map[string]string {
		c := connectors[id.Connector]
		if c == nil || id.Task >= len(c.Tasks) || c.Target != worker.Running || !slices.Contains(r.Tasks, id) {
			return nil
		}
		return c.Tasks[id.Task]
	}
	var stop []worker.TaskID
	for id, old := range running { //det:ok the tasks stop concurrently
		if now := config(id); now == nil || !maps.Equal(now, old) {
			stop = append(stop, id)
		}
	}
	h.Worker.Stop(stop...)
	for _, id := range r.Tasks {
		c := connectors[id.Connector]
		switch now := config(id); {
		case now == nil:
			if c != nil && c.Target == worker.Paused && h.TaskStatus(id).State != worker.Paused {
				h.Report(id, worker.Paused, "")
			}
		case running[id] == nil || slices.Contains(stop, id):
			h.Worker.Start(id, now)
		}
	}
	for _, id := range r.Revoked {
		if slices.Contains(stop, id) && connectors[id.Connector] != nil {
			h.Report(id, worker.Unassigned, "")
		}
	}
	if len(r.Revoked) == 0 {
		return
	}
	h.release(r)
	h.member.Rejoin() // so that the revoked tasks are reassigned
}

// release lets other workers run the tasks that a rebalance has revoked. They must have stopped.
func (h *Herder) release(r *rebalance) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range r.Revoked {
		if h.rebalance == nil || !slices.Contains(h.rebalance.Tasks, id) {
			delete(h.owned, id)
		}
	}
	if h.rebalance == r { // handle each revocation only once
		after := *r
		after.Revoked = nil
		h.rebalance = &after
	}
}

// generateAllTasks runs on the leader. It generates the tasks of all connectors that have changed.
func (h *Herder) generateAllTasks(ctx context.Context) (wait time.Duration) {
	wait = time.Minute
	connectors := h.Connectors()
	for _, name := range sdk.SortedKeys(connectors) {
		c := connectors[name]
		want := c.Target
		if c.Target == worker.Stopped || !c.stale() {
			if c.Target == worker.Stopped && len(c.Tasks) > 0 {
				if err := h.store(ctx, commitEntry(name, 0)); err != nil {
					h.Logger.Warn("cannot remove the tasks of a stopped connector", "connector", name, "error", err)
				}
			}
			h.reportConnector(name, want, "")
			continue
		}
		f := h.failed[name]
		if f != nil && f.configOffset == c.configOffset && h.Clock.Mono().Sub(f.at) < f.backoff {
			wait = min(wait, f.backoff-h.Clock.Mono().Sub(f.at))
			continue
		}
		if err := h.generateTasks(ctx, c); err != nil {
			if f == nil || f.configOffset != c.configOffset {
				f = &splitFailure{configOffset: c.configOffset, backoff: time.Second}
				h.failed[name] = f
			}
			f.at, f.backoff = h.Clock.Mono(), retry.Between(time.Second, 5*time.Minute).Next(f.backoff)
			wait = min(wait, f.backoff)
			h.Logger.Warn("cannot start a connector", "connector", name, "error", err, "again in", f.backoff)
			h.reportConnector(name, worker.Failed, err.Error())
			continue
		}
		delete(h.failed, name)
		h.reportConnector(name, want, "")
	}
	return wait
}

func commitEntry(name string, tasks int) journal.Entry {
	b, _ := json.Marshal(map[string]int{"tasks": tasks}) // cannot fail for a number
	return journal.Entry{Key: "commit-" + name, Value: b}
}

// generateTasks generates a connector's task configurations and writes them.
func (h *Herder) generateTasks(ctx context.Context, c *Connector) error {
	tasks, err := h.Worker.Divide(ctx, c.Config)
	if err != nil {
		return err
	}
	var entries []journal.Entry
	for i, config := range tasks {
		b, err := json.Marshal(properties{config})
		if err != nil {
			return err
		}
		entries = append(entries, journal.Entry{Key: "task-" + worker.TaskID{Connector: c.Name, Task: i}.String(), Value: b})
	}
	if err := h.store(ctx, append(entries, commitEntry(c.Name, len(tasks)))...); err != nil {
		return err
	}
	return h.Configs.CatchUp(ctx)
}
