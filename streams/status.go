package streams

import (
	_ "embed"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Status is a snapshot of the state of an instance.
type Status struct {
	Application string              `json:"application"`
	State       string              `json:"state"`
	Tasks       []TaskStatus        `json:"tasks"`
	Hosts       map[string][]string `json:"hosts,omitempty"`
	Topology    string              `json:"topology"`
	Error       string              `json:"error,omitempty"` // set if the instance is unreachable
	// Late counts the late records of the active tasks, including those of earlier runs. An instance that has
	// stopped keeps its last count.
	Late int64 `json:"late,omitempty"`
}

// TaskStatus is the status of an active task or a standby replica.
type TaskStatus struct {
	Task    string       `json:"task"`
	Role    string       `json:"role"`   // active, restoring or standby; a standby is restoring until its lag is known
	Lag     int64        `json:"lag"`    // input records that are not yet committed
	Behind  int64        `json:"behind"` // changelog records that are not yet applied
	Stats   engine.Stats `json:"stats"`
	Stores  []string     `json:"stores,omitempty"`
	Sources []string     `json:"sources,omitempty"`
}

// Status returns the current status of the instance.
func (a *App) Status() Status {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := Status{Application: a.plan().App, State: a.state, Tasks: []TaskStatus{}, Hosts: a.hosts, Topology: (&Topology{a.plan()}).String()}
	s.Late = a.late()
	for name := range sortedKeys(a.replicas) {
		r := a.replicas[name]
		one := TaskStatus{Task: name, Role: "standby", Behind: r.behind.Load()}
		if !r.known.Load() {
			one.Role = "restoring"
		}
		if t := a.tasks[name]; t != nil {
			one.Role = "restoring"
			if t.engine != nil {
				one.Role, one.Stats, one.Lag = "active", t.stats, t.lag()
			}
		} else if r.stores == nil || !r.wanted {
			continue
		}
		for _, spec := range r.sub.Stores {
			one.Stores = append(one.Stores, spec.Name)
		}
		for _, source := range r.sub.Sources {
			one.Sources = append(one.Sources, source.Topic)
		}
		s.Tasks = append(s.Tasks, one)
	}
	return s
}

// late returns Status.Late.
// REQUIRES: a.mu is held.
func (a *App) late() (n int64) {
	for _, t := range a.tasks { //det:ok a sum
		n += t.stats.Late
	}
	if a.state != "running" { // the tasks are not all open
		return max(n, a.lastLate)
	}
	return n
}

// keepLate remembers the count of the tasks, which the end of a session closes.
func (a *App) keepLate() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastLate = a.late()
}

// lag returns the number of input records that are not yet committed.
func (t *task) lag() int64 {
	n := int64(0)
	for topic, end := range t.ends { //det:ok a sum
		at := int64(0)
		for _, o := range t.offsets {
			if o.Topic == topic {
				at = max(0, o.Next)
			}
		}
		n += max(0, end-at)
	}
	return n
}

func (a *App) serveStatus(w http.ResponseWriter, r *http.Request) {
	own := a.Status()
	if r.FormValue("all") == "" {
		reply(w, http.StatusOK, own)
		return
	}
	all := map[string]Status{a.cfg.Advertise: own}
	for host := range sortedKeys(a.others()) {
		var other Status
		if _, err := a.get(r, host, "/status", &other); err != nil {
			other = Status{Application: own.Application, State: "does not answer", Error: err.Error()}
		}
		all[host] = other
	}
	reply(w, http.StatusOK, all)
}

//go:embed page.html
var page []byte

func servePage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'self' 'unsafe-inline'")
	_, _ = w.Write(page) // fails only if the client disconnected
}

// metric is a per-task metric.
type metric struct {
	name, kind, help string
	value            func(TaskStatus) int64
}

func (a *App) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	s := a.Status()
	var b strings.Builder
	running := 0
	if s.State == "running" {
		running = 1
	}
	fmt.Fprintf(&b, "# HELP moldau_streams_running Whether the instance runs tasks.\n# TYPE moldau_streams_running gauge\nmoldau_streams_running{application=%q} %d\n", s.Application, running)
	for _, m := range []metric{
		{"task_active", "gauge", "1 if the task is active on this instance, 0 if it is a standby.", func(t TaskStatus) int64 {
			if t.Role == "active" {
				return 1
			}
			return 0
		}},
		{"task_lag_records", "gauge", "Input records of the task that are not yet committed.", func(t TaskStatus) int64 { return t.Lag }},
		{"task_restore_records", "gauge", "Changelog records that are not yet applied to the task's local state.", func(t TaskStatus) int64 { return t.Behind }},
		{"task_processed_records_total", "counter", "Records processed.", func(t TaskStatus) int64 { return t.Stats.Processed }},
		{"task_late_records_total", "counter", "Records that arrived after their windows had closed.", func(t TaskStatus) int64 { return t.Stats.Late }},
		{"task_dropped_records_total", "counter", "Records that an operator dropped, such as records with a null key in an aggregation.", func(t TaskStatus) int64 { return t.Stats.Dropped }},
		{"task_deleted_records_total", "counter", "Input records that were deleted before the task read them.", func(t TaskStatus) int64 { return t.Stats.Deleted }},
		{"task_failed_records_total", "counter", "Failed records that OnFailure skipped or sent to the dead-letter topic.", func(t TaskStatus) int64 { return t.Stats.Failed }},
	} {
		fmt.Fprintf(&b, "# HELP moldau_streams_%s %s\n# TYPE moldau_streams_%s %s\n", m.name, m.help, m.name, m.kind)
		for _, t := range s.Tasks {
			fmt.Fprintf(&b, "moldau_streams_%s{application=%q,task=%q} %d\n", m.name, s.Application, t.Task, m.value(t))
		}
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = w.Write([]byte(b.String())) // fails only if the client disconnected
}
