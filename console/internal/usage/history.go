package usage

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	dayMs = 24 * 60 * 60 * 1000 // the length of the history
	// framesMin and framesMax limit the frames, regardless of the number of processes.
	framesMin, framesMax = 60, 1440
	// processesMax limits the processes, including those that have stopped within the last day.
	processesMax = 1000
)

// BrokerKind is the Kind of a Process that is a broker.
const BrokerKind = "broker"

// Process is a broker or an instance of a service.
type Process struct {
	ID   string `json:"id"`   // such as broker-1, or sql-1 for a service that node 1 runs
	Kind string `json:"kind"` // BrokerKind, or the name of a service
	Name string `json:"name"`
	URL  string `json:"url,omitempty"`
	// Node is the broker, or the node that runs the service. It is nil for a separate service.
	Node *int32 `json:"node,omitempty"`
	// State is one of the constants below. Reason explains it, unless it is ready or stopped.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Trusted is set if the URL comes from a node, or from a user who may alter the cluster.
	Trusted  bool    `json:"-"`
	StartMs  int64   `json:"startMs"`
	Profiled bool    `json:"profiled"`
	Cores    float32 `json:"cores"`  // the latest CPU usage; -1 if unknown
	Memory   float32 `json:"memory"` // resident bytes; -1 if unknown
}

// The states of a Process.
const (
	Ready   = "ready"
	Unready = "unready"
	Down    = "down"
	Stopped = "stopped"
	// Unreachable is the state of a service whose node is down, and therefore cannot report on it.
	Unreachable = "unreachable"
)

// tracked is a process with its latest report.
type tracked struct {
	Process
	usage   *healthapi.Usage
	usageAt int64
	row     *row
	removed bool // its node has left the cluster; the cluster's totals still include its past
}

// frame holds the rows of a time range, by the ID of their process. It is immutable.
type frame struct {
	fromMs, toMs int64
	rows         map[string]*row
	outage       outage
}

// History holds the frames of the last day. The zero value is ready for use.
type History struct {
	mu        sync.Mutex
	frames    []frame
	processes map[string]*tracked
	polledAt  int64
	marks     []Mark
	picture   *watch.Picture  // the latest complete snapshot
	missed    map[int32]int64 // by broker: the records that its partitions have received since it went down
}

// Add adds the result of a poll, and keeps about rowLimit rows.
func (h *History) Add(now int64, p *watch.Picture, reports []healthapi.Node, rowLimit int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.processes == nil {
		h.processes = map[string]*tracked{}
	}
	now = max(now, h.polledAt+1) // the wall clock can go back
	h.countMissed(p)
	h.markElections(p)
	h.markConfigChanges(now, reports)
	for _, t := range h.processes { //det:ok entries are independent
		if t.State != Stopped {
			t.State, t.Reason = Down, "no report"
		}
	}
	f := frame{fromMs: h.polledAt, toMs: now, rows: map[string]*row{}, outage: h.outageOf(p)}
	for _, r := range reports {
		h.update(f, brokerProcess(r.ID, Ready), r.Usage)
	}
	for _, s := range newestServices(reports) {
		if s.Usage != nil {
			s.Usage.Broker = nil // any client can announce any report
		}
		h.update(f, serviceProcess(s), s.Usage)
	}
	h.followMembers(now, p, reports)
	if len(f.rows) > 0 || len(h.frames) > 0 {
		h.frames = append(h.frames, f)
	}
	h.polledAt = now
	h.prune(now, min(max(rowLimit/max(len(f.rows), 1), framesMin), framesMax))
}

// BrokerID returns the ID of a broker's Process.
func BrokerID(node int32) string { return fmt.Sprint(BrokerKind, "-", node) }

// newestServices returns the newest report of each service instance. All brokers know a separate instance.
func newestServices(reports []healthapi.Node) []healthapi.Service {
	newest := map[string]healthapi.Service{}
	for _, r := range reports {
		for _, s := range r.Services {
			id := serviceProcess(s).ID
			if known, ok := newest[id]; !ok || s.AgeMs < known.AgeMs {
				newest[id] = s
			}
		}
	}
	var all []healthapi.Service
	for _, id := range slices.Sorted(maps.Keys(newest)) {
		all = append(all, newest[id])
	}
	return all
}

func serviceProcess(s healthapi.Service) Process {
	p := Process{Kind: s.Kind, URL: s.URL, Node: s.Node, Trusted: s.Trusted, State: Ready}
	if s.Kind == BrokerKind { // any client can announce any kind
		p.Kind = "service"
	}
	if s.Node != nil {
		p.ID, p.Name = fmt.Sprint(p.Kind, "-", *s.Node), fmt.Sprint(p.Kind, " on node ", *s.Node)
	} else {
		sum := fnv.New64a()
		fmt.Fprint(sum, s.Principal, " ", s.URL) // a principal cannot replace the reports of another
		p.ID, p.Name = fmt.Sprintf("%s-%016x", p.Kind, sum.Sum64()), p.Kind+" at "+hostOf(s.URL)
	}
	switch {
	case s.Stopped:
		p.State = Stopped
	case s.Down():
		p.State, p.Reason = Down, cmp.Or(s.Exit, "no report")
	case s.Unready != "":
		p.State, p.Reason = Unready, s.Unready
	}
	return p
}

func hostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Host
	}
	return address
}

// update stores the report of a process, and adds its row to a frame. usage may be nil.
func (h *History) update(f frame, p Process, usage *healthapi.Usage) {
	t := h.processes[p.ID]
	if t == nil {
		if p.State == Stopped || len(h.processes) >= processesMax && p.Node == nil {
			return
		}
		t = &tracked{usageAt: f.toMs}
		h.processes[p.ID] = t
	}
	t.Process, t.removed = p, false
	if usage == nil || p.State == Down || p.State == Stopped {
		t.row = nil
		return
	}
	switch before := t.usage; {
	case before == nil:
	case before.StartMs != usage.StartMs:
		h.mark(Mark{At: f.toMs - usage.UptimeMs, Kind: restartMark, Process: p.ID, Text: p.Name + " restarted"})
		t.row = nil
	case usage.UptimeMs > before.UptimeMs:
		t.row = newRow(before, usage)
	default: // a service reports less often than the console polls, so its last row still applies
		usage = before
	}
	if usage != t.usage {
		t.usage, t.usageAt = usage, f.toMs
	}
	if t.row != nil {
		f.rows[p.ID] = t.row
	}
}

// prune removes what is older than a day, and merges frames until at most limit remain. The length of
// a frame then grows with the square root of its age.
func (h *History) prune(now int64, limit int) {
	h.frames = slices.DeleteFunc(h.frames, func(f frame) bool { return f.toMs < now-dayMs })
	h.marks = slices.DeleteFunc(h.marks, func(m Mark) bool { return m.At < now-dayMs })
	maps.DeleteFunc(h.processes, func(_ string, t *tracked) bool { return t.State != Ready && t.usageAt < now-dayMs })
	for len(h.frames) > limit {
		first, least := 0, math.Inf(1)
		for i := range len(h.frames) * 3 / 4 {
			length := float64(h.frames[i+1].toMs - h.frames[i].fromMs)
			if loss := length * length / float64(now-h.frames[i].toMs); loss < least {
				first, least = i, loss
			}
		}
		h.frames = slices.Replace(h.frames, first, first+2, mergeFrames(h.frames[first], h.frames[first+1], mergeRows))
	}
}

func mergeFrames(a, b frame, merge func(a, b *row, share float32) *row) frame {
	merged := frame{fromMs: a.fromMs, toMs: b.toMs, rows: maps.Clone(b.rows), outage: a.outage.worst(b.outage)}
	share := float32(a.toMs-a.fromMs) / float32(b.toMs-a.fromMs)
	for id, r := range a.rows { //det:ok builds a map from a map
		merged.rows[id] = merge(r, b.rows[id], share)
	}
	return merged
}

// between returns the frames that overlap a time range.
func (h *History) between(fromMs, toMs int64) []frame {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.frames), func(f frame) bool { return f.toMs <= fromMs || f.fromMs >= toMs })
}

// Processes returns the brokers, followed by the services.
func (h *History) Processes() []Process { return h.list(false) }

// list returns the processes of the current nodes, or those of the removed ones.
func (h *History) list(removed bool) []Process {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := []Process{}
	for _, t := range h.processes { //det:ok sorted below
		if t.removed != removed {
			continue
		}
		p := t.Process
		p.Cores, p.Memory = -1, -1
		if t.usage != nil {
			p.StartMs, p.Profiled = t.usage.StartMs, t.usage.Profiled
		}
		if t.row != nil && p.State != Down && p.State != Unreachable {
			p.Cores, p.Memory = t.row.values[cpuSeconds], t.row.values[memoryBytes]
		}
		all = append(all, p)
	}
	kind := func(p Process) string { return strings.TrimPrefix(p.Kind, BrokerKind) }
	slices.SortFunc(all, func(a, b Process) int {
		return cmp.Or(cmp.Compare(kind(a), kind(b)), cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	return all
}
