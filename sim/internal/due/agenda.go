package due

import (
	"fmt"
	"slices"
)

// Kind is a kind of work.
type Kind string

// The kinds of work.
const (
	Replication       Kind = "replication"
	Retention         Kind = "retention"
	LocalRetention    Kind = "local-retention"
	RemoteRetention   Kind = "remote-retention"
	Compaction        Kind = "compaction"
	Upload            Kind = "upload"
	FileDeletion      Kind = "file-deletion"
	ReplicaDeletion   Kind = "replica-deletion"
	ObjectDeletion    Kind = "object-deletion"
	Load              Kind = "coordinator-load"
	Completion        Kind = "transaction-completion"
	TransactionExpiry Kind = "transaction-expiry"
	IDExpiry          Kind = "id-expiry"
	ProducerExpiry    Kind = "producer-expiry"
	MemberExpiry      Kind = "member-expiry"
	OffsetExpiry      Kind = "offset-expiry"
	GroupExpiry       Kind = "group-expiry"
	Assignment        Kind = "assignment"
	Delivery          Kind = "delivery"
	Redelivery        Kind = "redelivery"
)

// Task is the next step of some work.
type Task struct {
	Kind Kind
	// Text describes and identifies the task. It changes when the work makes progress, or when a client
	// postpones it.
	Text string
	// WaitMs is the time for which the settings allow the cluster to wait. It may be infinite.
	WaitMs float64
	// WorkMs is the time for which the task may occupy a worker that all tasks of its kind on Node share.
	WorkMs float64
	Node   int32
}

// worker identifies the tasks that wait for each other.
type worker struct {
	kind Kind
	node int32
}

func (t Task) worker() worker { return worker{t.Kind, t.Node} }

// Tasks is a list of tasks.
type Tasks []Task

func (t *Tasks) add(kind Kind, waitMs float64, format string, args ...any) {
	t.queue(Task{Kind: kind, Text: fmt.Sprintf(format, args...), WaitMs: waitMs})
}

func (t *Tasks) queue(task Task) {
	if task.WaitMs < never() {
		*t = append(*t, task)
	}
}

// Agenda holds the tasks that a run waits for.
type Agenda struct {
	// HorizonMs is the longest wait of a task that is required. SlackMs is the time for the work itself.
	HorizonMs, SlackMs float64

	pending []entry
	// queuedMs holds the largest sum of WorkMs that a survey has had.
	queuedMs map[worker]float64
}

type entry struct {
	Task
	sinceMs float64
}

// Update takes the tasks that are due at a time. It removes the pending tasks that are not among them, and
// adds the new tasks that admit accepts.
func (a *Agenda) Update(nowMs float64, tasks Tasks, admit func(Kind) bool) {
	since := make(map[string]float64, len(a.pending))
	for _, e := range a.pending {
		since[e.Text] = e.sinceMs
	}
	a.pending = a.pending[:0]
	a.measureQueues(tasks)
	for _, t := range tasks {
		switch sinceMs, known := since[t.Text]; {
		case t.WaitMs > a.HorizonMs:
		case known:
			a.pending = append(a.pending, entry{t, sinceMs})
		case admit(t.Kind):
			a.pending = append(a.pending, entry{t, nowMs})
		}
	}
}

func (a *Agenda) measureQueues(tasks Tasks) {
	if a.queuedMs == nil {
		a.queuedMs = map[worker]float64{}
	}
	sums := map[worker]float64{}
	for _, t := range tasks {
		w := t.worker()
		sums[w] += t.WorkMs
		a.queuedMs[w] = max(a.queuedMs[w], sums[w])
	}
}

// Pending returns a task that is not done.
func (a *Agenda) Pending() (Task, bool) {
	if len(a.pending) == 0 {
		return Task{}, false
	}
	return a.pending[0].Task, true
}

// Overdue returns a task that has missed its deadline.
func (a *Agenda) Overdue(nowMs float64) (Task, bool) {
	i := slices.IndexFunc(a.pending, func(e entry) bool { return nowMs > e.sinceMs+e.WaitMs+a.SlackMs+a.queuedMs[e.worker()] })
	if i < 0 {
		return Task{}, false
	}
	return a.pending[i].Task, true
}
