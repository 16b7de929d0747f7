package usage

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// marksMax limits the marks of a cluster.
const marksMax = 500

// The kinds of marks.
const (
	electionMark = "election"
	restartMark  = "restart"
	configMark   = "configuration"
)

// Mark is an event that charts show.
type Mark struct {
	At      int64  `json:"at"`
	Kind    string `json:"kind"`
	Text    string `json:"text"`
	Process string `json:"-"` // empty if the event concerns the whole cluster
	// changed holds the topics of a configuration mark, with "" for brokers. Its text depends on the caller.
	changed []string
}

func (h *History) mark(m Mark) {
	h.marks = append(h.marks[max(len(h.marks)+1-marksMax, 0):], m)
}

// markElections compares the leaders in a snapshot with those in the previous snapshot.
func (h *History) markElections(p *watch.Picture) {
	before := h.picture
	if p.Counting || p.Stale || before != nil && before.At == p.At {
		return
	}
	latest := *p
	h.picture = &latest
	if before == nil {
		return
	}
	if p.Controller < 0 {
		latest.Controller = before.Controller
	} else if before.Controller >= 0 && p.Controller != before.Controller {
		h.mark(Mark{At: p.At, Kind: electionMark, Text: fmt.Sprintf("Node %d became the active controller", p.Controller)})
	}
	elected := 0
	for name, t := range p.Topics { //det:ok a count
		old := before.Topics[name]
		if old == nil || old.ID != t.ID {
			continue
		}
		for i := range min(len(t.Partitions), len(old.Partitions)) {
			if leader := t.Partitions[i].Leader; leader >= 0 && leader != old.Partitions[i].Leader {
				elected++
			}
		}
	}
	if elected > 0 {
		h.mark(Mark{At: p.At, Kind: electionMark, Text: "New leader for " + health.Plural(elected, "partition")})
	}
}

// markConfigChanges takes the new changes from the first broker that also responded to the previous poll.
func (h *History) markConfigChanges(now int64, reports []healthapi.Node) {
	for _, r := range reports {
		t := h.processes[BrokerID(r.ID)]
		if t == nil || t.usage == nil || t.usage.Broker == nil || t.usageAt != h.polledAt || t.usage.StartMs != r.Usage.StartMs {
			continue
		}
		var changed []string
		for _, change := range r.Usage.Broker.Changes {
			if !slices.Contains(t.usage.Broker.Changes, change) {
				changed = append(changed, change.Topic)
			}
		}
		if len(changed) > 0 {
			h.mark(Mark{At: now, Kind: configMark, changed: changed})
		}
		return
	}
}

// Marks returns the events in a time range, oldest first. If process is not empty, it omits the restarts
// of other processes. The texts name only the topics for which isVisible returns true.
func (h *History) Marks(process string, fromMs, toMs int64, isVisible func(topic string) bool) []Mark {
	marks := []Mark{}
	h.mu.Lock()
	for _, m := range h.marks {
		if m.At >= fromMs && m.At <= toMs && (process == "" || m.Process == "" || m.Process == process) {
			marks = append(marks, m)
		}
	}
	h.mu.Unlock() // isVisible may send a request
	for i, m := range marks {
		if m.Kind == configMark {
			marks[i].Text = configText(m.changed, isVisible)
		}
	}
	slices.SortStableFunc(marks, func(a, b Mark) int { return cmp.Compare(a.At, b.At) })
	return marks
}

func configText(changed []string, isVisible func(topic string) bool) string {
	var names []string
	hidden := 0
	for _, topic := range changed {
		switch {
		case topic == "":
			names = append(names, "brokers")
		case isVisible(topic):
			names = append(names, "topic "+topic)
		default:
			hidden++
		}
	}
	text := health.Abbreviate(names)
	switch {
	case hidden > 0 && len(names) > 0:
		text += ", and of " + health.Plural(hidden, "other topic")
	case hidden > 0:
		text = health.Plural(hidden, "topic")
	}
	return "Changed the configuration of " + text
}
