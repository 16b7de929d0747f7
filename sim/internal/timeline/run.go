// Package timeline explains a simulated run to people, as a numbered story and as a self-contained
// HTML page. It reads only the output that every run writes, so it cannot change a run.
package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/replay"
)

// Run is the output of a run. All times are nanoseconds since the start of the history.
type Run struct {
	Scenario string
	About    string // describes the scenario
	Seed     uint64
	Plant    string // describes the planted bug, or is empty
	Shrunk   bool   // the run is the result of shrinking
	Replay   string // the command that repeats the run
	Broken   string // why the run is inconclusive, or ""
	Verdicts []linearizability.Verdict

	Record replay.Record
	Lines  []Line // in the order of time
	Ops    []history.Op
	Events []history.Event
	// Topics replaces topic IDs with names.
	Topics *strings.Replacer
	// Describe returns the description of a fault.
	Describe func(fault string) string
}

// Line is a line of the trace.
type Line struct {
	At   int64  `json:"at"`
	Lane string `json:"lane"`
	Text string `json:"text"`
}

// The lanes of the trace that describe faults.
const (
	injectLane = "inject" // the actions of faults and scripts
	effectLane = "fault"  // their effects on the network, the disks and the processes
)

// end returns the time of the last line or operation.
func (r *Run) end() (at int64) {
	if len(r.Lines) > 0 {
		at = r.Lines[len(r.Lines)-1].At
	}
	for i := range r.Ops {
		at = max(at, endOf(&r.Ops[i]))
	}
	return at
}

// clientsEnd returns the time at which the clients stopped, or the end of the run.
func (r *Run) clientsEnd() int64 {
	for _, e := range r.Events {
		if e.Kind == history.EventClientsEnd {
			return e.At
		}
	}
	return r.end()
}

// endOf returns the time of an operation's response, or of its request if it has no response.
func endOf(op *history.Op) int64 { return max(op.Invoke, op.Return) }

// violation is a verdict with its operations.
type violation struct {
	At      int64   `json:"at"` // when the last operation ended, or the end of the run
	Title   string  `json:"title"`
	Summary string  `json:"summary"` // Text without the descriptions of the operations
	Text    string  `json:"text"`
	IDs     []int64 `json:"ops"`

	ops []*history.Op
}

// violations returns the violations in the order of the verdicts.
func (r *Run) violations() (all []violation) {
	for _, verdict := range r.Verdicts {
		if verdict.Status != linearizability.StatusViolation {
			continue
		}
		v := violation{Title: fmt.Sprintf("%s (%s)", verdict.Checker, verdict.Anomaly), Text: r.Topics.Replace(verdict.Text), IDs: verdict.Ops}
		v.Summary, _, _ = strings.Cut(v.Text, "\n")
		v.Summary, _, _ = strings.Cut(v.Summary, "; op ")
		for i := range r.Ops {
			if op := &r.Ops[i]; slices.Contains(verdict.Ops, op.ID) {
				v.ops, v.At = append(v.ops, op), max(v.At, endOf(op))
			}
		}
		if len(v.ops) == 0 {
			v.At = r.end()
		}
		all = append(all, v)
	}
	return all
}

// band is a fault during a period.
type band struct {
	From  int64    `json:"from"`
	To    int64    `json:"to"`
	Name  string   `json:"name"`
	Text  string   `json:"text"`  // what the fault wrote to the trace
	About string   `json:"about"` // describes the kind of fault
	Hosts []string `json:"hosts"` // the words of Text that may name a lane
	// Effects describes what happened during a round of a script. Only WriteHTML sets it.
	Effects string `json:"effects"`

	scripted bool
}

// faults returns the faults in the order of their start: the rounds, the actions of a script outside
// its rounds, and the nodes that stayed down after the heal.
func (r *Run) faults() (bands []band) {
	lines := slices.DeleteFunc(slices.Clone(r.Lines), func(l Line) bool { return l.Lane != injectLane })
	// A fault's lines start with its name. The scripts come last, and take the remaining lines.
	for _, scripted := range []bool{false, true} {
		for _, round := range r.Record.Rounds {
			if round.Scripted() == scripted {
				var b band
				b, lines = r.bandOf(round, lines)
				bands = append(bands, b)
			}
		}
	}
	for _, l := range lines {
		bands = append(bands, band{From: l.At, To: l.At, Name: replay.Script, Text: roundDurations(strings.TrimPrefix(l.Text, r.Scenario+": ")), scripted: true})
	}
	for _, host := range r.Record.LeftDead {
		at := r.lineAt("run", host+" stays dead")
		bands = append(bands, band{From: at, To: at, Name: "left-dead", Text: host, About: "The node stays down after the heal, until the others have made progress."})
	}
	for i := range bands {
		bands[i].Hosts = strings.FieldsFunc(bands[i].Text, func(c rune) bool { return strings.ContainsRune(" ,;:", c) })
	}
	slices.SortStableFunc(bands, func(a, b band) int { return cmp.Compare(a.From, b.From) })
	return bands
}

// bandOf returns the band of a round, and the lines that do not belong to the round.
func (r *Run) bandOf(round replay.Round, lines []Line) (band, []Line) {
	b := band{From: int64(r.Record.Began + round.At), To: int64(r.Record.Began + round.End), Name: round.Track, scripted: round.Scripted()}
	prefix := r.Scenario + ": "
	if !round.Scripted() {
		prefix, b.About = round.Track+": ", r.Describe(round.Track)
	}
	var texts []string
	lines = slices.DeleteFunc(lines, func(l Line) bool {
		text, own := strings.CutPrefix(l.Text, prefix)
		if l.At < b.From || l.At > b.To || !own && !round.Scripted() {
			return false
		}
		if b.scripted && len(texts) == 0 {
			b.From = l.At // a script may wait for its moment
		}
		if text != "" {
			texts = append(texts, roundDurations(text))
		}
		return true
	})
	if b.Text = strings.Join(texts, "; "); b.Text == "" {
		b.Text = round.Node
	}
	return b, lines
}

// roundDurations rounds the durations in a text to milliseconds.
func roundDurations(text string) string {
	words := strings.Split(text, " ")
	for i, word := range words {
		if d, err := time.ParseDuration(word); err == nil && d.Abs() > time.Millisecond {
			words[i] = d.Round(time.Millisecond).String()
		}
	}
	return strings.Join(words, " ")
}

// Faults returns the number of faults in the run. A round of a script counts as one fault.
func (r *Run) Faults() int { return len(r.faults()) }

// lineAt returns the time of the first line with the given lane and text, or 0.
func (r *Run) lineAt(lane, text string) int64 {
	for _, l := range r.Lines {
		if l.Lane == lane && l.Text == text {
			return l.At
		}
	}
	return 0
}

// change is a change of the state of a host's process.
type change struct {
	At    int64  `json:"at"`
	Host  string `json:"host"`
	State string `json:"state"` // running, paused or down
	Text  string `json:"text"`
}

// changes returns the state changes of all processes, in the order of time.
func (r *Run) changes() (all []change) {
	for _, l := range r.Lines {
		c := change{At: l.At, Host: l.Lane}
		switch ended := strings.HasPrefix(l.Text, "end of "); {
		case strings.HasPrefix(l.Text, "start of "):
			c.State, c.Text = "running", "starts"
		case l.Text == "resumed":
			c.State, c.Text = "running", "resumes"
		case l.Text == "paused":
			c.State, c.Text = "paused", "is paused"
		case ended && strings.HasSuffix(l.Text, ": power loss"):
			c.State, c.Text = "down", "loses power"
		case ended && strings.HasSuffix(l.Text, ": kill"):
			c.State, c.Text = "down", "is killed"
		case ended && strings.HasSuffix(l.Text, ": exit"):
			c.State, c.Text = "down", "stops"
		default:
			continue
		}
		all = append(all, c)
	}
	return all
}

// hostOf returns the host of a node, or "" if the node is unknown.
func hostOf(node int32) string {
	if node < 0 {
		return ""
	}
	return fmt.Sprintf("n%d", node)
}

// partitionOf returns the name of an operation's partition, such as "t0/1", or "".
func (r *Run) partitionOf(op *history.Op) string {
	if op.Topic == "" {
		return ""
	}
	return fmt.Sprintf("%s/%d", r.Topics.Replace(op.Topic), op.Partition)
}

// describeOp describes an operation and its result.
func (r *Run) describeOp(op *history.Op) string {
	text := strings.TrimSpace(fmt.Sprintf("%s: %s %s", op.Client, op.Kind, r.partitionOf(op)))
	if op.Kind == history.KindEndTxn && op.Txn != nil {
		end := "abort"
		if op.Txn.Commit {
			end = "commit"
		}
		text = fmt.Sprintf("%s: %s of transaction %q", op.Client, end, op.Txn.Txn)
	}
	if host := hostOf(op.Node); host != "" {
		text += " on " + host
	}
	switch p, read := op.Produce, op.Read; {
	case !op.OK() && op.Code != 0:
		return fmt.Sprintf("%s fails with %s", text, kerr.TypedErrorForCode(op.Code).Message)
	case !op.OK():
		return text + " gets no response"
	case p != nil && p.BaseOffset >= 0:
		acks := strconv.Itoa(int(p.Acks))
		if p.Acks == -1 {
			acks = "all"
		}
		return fmt.Sprintf("%s is acknowledged with acks=%s at %s", text, acks, offsets(p.BaseOffset, p.BaseOffset+int64(len(p.Records))-1))
	case read != nil && len(read.Records) > 0:
		return fmt.Sprintf("%s returns %s", text, offsets(read.Records[0].Offset, read.Records[len(read.Records)-1].Offset))
	case read != nil:
		return text + " returns no records"
	case op.ListOffsets != nil:
		return fmt.Sprintf("%s returns offset %d", text, op.ListOffsets.Offset)
	case op.Offset != nil:
		return fmt.Sprintf("%s succeeds with offset %d", text, op.Offset.Value)
	}
	return text + " succeeds"
}

func offsets(first, last int64) string {
	if first >= last {
		return fmt.Sprintf("offset %d", first)
	}
	return fmt.Sprintf("offsets %d to %d", first, last)
}
