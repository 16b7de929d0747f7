package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/linearizability/history"
)

// step is one sentence of a story.
type step struct {
	At   int64  `json:"at"`
	Kind string `json:"kind"` // note, fault, effect (of a fault), operation or violation
	Text string `json:"text"`
}

// storyOpsMax is the maximum number of operations in a story.
const storyOpsMax = 6

// Story returns the events that led to the first violation as numbered lines.
func (r *Run) Story() string {
	var b strings.Builder
	for i, s := range r.steps() {
		fmt.Fprintf(&b, "%3d. %7.3fs  %s\n", i+1, time.Duration(s.At).Seconds(), s.Text)
	}
	return b.String()
}

// steps returns the faults, their effects, and the first violation with its operations and the
// changes of their partitions. The violation is the last step.
func (r *Run) steps() []step {
	began, until := int64(r.Record.Began), r.clientsEnd() // the clean stop is not part of the story
	steps := []step{{began, "note", r.setting()}}
	for _, b := range r.faults() {
		steps = append(append(steps, step{b.From, "fault", b.sentence()}), r.effects(b)...)
	}
	for _, c := range r.changes() {
		if c.At > began && c.At <= until {
			steps = append(steps, c.step())
		}
	}
	if at := r.lineAt("run", "healed"); at > 0 && len(steps) > 1 {
		steps = append(steps, step{at, "note", "All faults have healed."})
	}
	all := r.violations()
	if len(all) == 0 {
		return byTime(steps)
	}
	v := all[0]
	for _, s := range r.partitionSteps() {
		if s.At > began && s.At <= until {
			steps = append(steps, s)
		}
	}
	for _, op := range v.ops[:min(len(v.ops), storyOpsMax)] {
		steps = append(steps, step{endOf(op), "operation", fmt.Sprintf("%s (op %d).", r.describeOp(op), op.ID)})
	}
	// The cause may follow the operations, for example if a fault destroys an acknowledged record. In
	// a shrunk run, every fault is a suspect.
	end := max(v.At, began)
	if r.Shrunk && slices.ContainsFunc(steps, func(s step) bool { return s.At > end && s.Kind == "fault" }) {
		end = max(end, until)
	}
	steps = slices.DeleteFunc(steps, func(s step) bool { return s.At > end && (s.Kind != "fault" || !r.Shrunk) })
	steps = byTime(steps) // not empty, because the first step is never deleted
	return append(steps, step{max(v.At, steps[len(steps)-1].At), "violation", "Violation of " + v.Title + ": " + v.Summary})
}

func byTime(steps []step) []step {
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.At, b.At) })
	return steps
}

// step describes a change of a process.
func (c change) step() step {
	kind := "effect"
	if c.State == "running" {
		kind = "note"
	}
	return step{c.At, kind, c.Host + " " + c.Text + "."}
}

// sentence describes a fault.
func (b band) sentence() string {
	text := "Fault " + b.Name
	if b.scripted {
		text = "The script injects a fault"
	}
	if b.Text != "" {
		text += " (" + b.Text + ")"
	}
	if first, _, _ := strings.Cut(b.About, ". "); first != "" {
		text += ": " + strings.TrimSuffix(first, ".")
	}
	return text + "."
}

// setting describes the hosts at the start of the clients.
func (r *Run) setting() string {
	var nodes, clients []string
	for _, l := range r.lanes() {
		switch {
		case l.Role == nodeRole:
			nodes = append(nodes, l.Name)
		case slices.Contains(r.Record.Clients, l.Name):
			clients = append(clients, l.Name+" ("+l.Role+")")
		}
	}
	return fmt.Sprintf("The run starts. Nodes: %s. Clients: %s.", strings.Join(nodes, ", "), cmp.Or(strings.Join(clients, ", "), "none"))
}

// effectTexts describes the effects that scripts cause. The placeholder is the first victim.
var effectTexts = map[string]string{
	"net.partition":   "A network partition blocks traffic %s.",
	"net.oneway":      "A one-way partition blocks traffic %s.",
	"net.isolate":     "The isolation of a host blocks traffic %s.",
	"net.clog":        "The network holds back traffic %s.",
	"net.losereply":   "The network loses a response %s.",
	"disk.hang":       "A disk call hangs on %s.",
	"disk.full":       "A full disk rejects a write to %s.",
	"disk.lostdir":    "A lost log directory fails a call on %s.",
	"disk.replaced":   "An empty directory replaces %s.",
	"disk.readerror":  "A read of %s fails.",
	"disk.writeerror": "A write to %s fails.",
	"disk.syncerror":  "A sync of %s fails.",
	"disk.rot":        "A bit of %s is flipped.",
}

// effects returns the first effect of each kind during a round of a script. Unlike a named fault, a
// script does not describe its actions.
func (r *Run) effects(b band) (steps []step) {
	var seen []string
	for _, l := range r.Lines {
		if !b.scripted || l.Lane != effectLane || l.At < b.From || l.At > b.To {
			continue
		}
		words := strings.Fields(l.Text)
		if len(words) < 2 || effectTexts[words[0]] == "" || slices.Contains(seen, words[0]) {
			continue
		}
		victim := words[1]
		if from, to, ok := strings.Cut(victim, ">"); ok {
			victim = "from " + from + " to " + to
		}
		seen, steps = append(seen, words[0]), append(steps, step{l.At, "effect", fmt.Sprintf(effectTexts[words[0]], victim)})
	}
	return steps
}

// describeEffects describes the effects and the stopped processes during a round of a script. It
// returns "" for a named fault.
func (r *Run) describeEffects(b band, changes []change) string {
	steps := r.effects(b)
	for _, c := range changes {
		if b.scripted && c.State != "running" && c.At >= b.From && c.At <= b.To {
			steps = append(steps, c.step())
		}
	}
	var texts []string
	for _, s := range byTime(steps) {
		texts = append(texts, s.Text)
	}
	return strings.Join(texts, " ")
}

// partitionSteps returns the changes of the leaders, the ISRs and the logs of the partitions that
// the first violation involves.
func (r *Run) partitionSteps() (steps []step) {
	for _, p := range r.partitions() {
		if !p.Involved {
			continue
		}
		for i, l := range p.Leaders {
			if i > 0 && l.Host != p.Leaders[i-1].Host {
				steps = append(steps, step{l.At, "note", fmt.Sprintf("%s becomes the leader of %s in epoch %d.", l.Host, p.Name, l.Epoch)})
			}
		}
		for _, e := range r.Events {
			if e.Kind == history.EventCut && e.Lead != nil && fmt.Sprintf("%s/%d", e.Lead.Topic, e.Partition) == p.Name {
				steps = append(steps, step{e.At, "note", fmt.Sprintf("%s truncates its log of %s to offset %d.", hostOf(e.Node), p.Name, e.Lead.End)})
			}
		}
		steps = append(steps, r.isrSteps(p.Name)...)
	}
	return steps
}

// isrSteps returns the changes of a partition's ISR.
func (r *Run) isrSteps(partition string) (steps []step) {
	epoch, previous := int32(-1), ""
	for i := range r.Ops {
		op := &r.Ops[i]
		if op.State == nil || op.State.PartitionEpoch <= epoch || r.partitionOf(op) != partition {
			continue
		}
		var hosts []string
		for _, node := range slices.Sorted(slices.Values(op.State.ISR)) {
			hosts = append(hosts, hostOf(node))
		}
		isr := cmp.Or(strings.Join(hosts, ", "), "none")
		if previous != "" && isr != previous {
			steps = append(steps, step{op.Return, "note", fmt.Sprintf("In-sync replicas of %s: %s.", partition, isr)})
		}
		epoch, previous = op.State.PartitionEpoch, isr
	}
	return steps
}
