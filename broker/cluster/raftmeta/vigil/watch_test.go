package vigil

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/moldau/moldau/clock"
)

// beat is the leader's heartbeat interval.
const beat = 30 * time.Millisecond

// world simulates a cluster of watches with their leader and network. It advances in milliseconds.
// A request and its response each take one.
type world struct {
	now    time.Duration
	leader string // sends heartbeats; empty if there is none
	term   uint64
	nodes  []*node
	posts  []func() // messages to deliver next
	out    strings.Builder
}

type node struct {
	name  string
	watch *Watch
	next  time.Duration // time of its next poll
	phase time.Duration // phase of the heartbeats to it
	deaf  bool          // it receives nothing from the leader
	still bool          // its process is paused, and its responses are delayed
	short bool          // its log is too short to win
	heard bool          // a heartbeat is queued for it
}

func (w *world) mono() clock.Mono { return clock.Mono(0).Add(w.now) }

func (w *world) logf(format string, args ...any) {
	fmt.Fprintf(&w.out, "%5d ms: %s\n", w.now.Milliseconds(), fmt.Sprintf(format, args...))
}

func (w *world) names() (names []string) {
	for _, n := range w.nodes {
		names = append(names, n.name)
	}
	return names
}

func (w *world) node(name string) *node {
	return w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == name })]
}

// pass advances time.
func (w *world) pass(d time.Duration) {
	for end := w.now + d; w.now < end; w.now += time.Millisecond {
		arrived := w.posts
		w.posts = nil
		for _, arrive := range arrived {
			arrive()
		}
		for _, n := range w.nodes {
			w.turn(n)
		}
	}
}

// turn runs one millisecond of a node.
func (w *world) turn(n *node) {
	leads := n.name == w.leader
	n.heard = n.heard || w.leader != "" && !w.node(w.leader).still && !n.deaf && w.now%beat == n.phase
	if n.still {
		return
	}
	if n.heard || leads {
		n.watch.Heard(w.mono(), w.leader, w.term)
		n.heard = false
	}
	if w.now < n.next {
		return
	}
	do, next := n.watch.Look(w.mono(), w.names())
	n.next = w.now + next
	switch do {
	case Ask:
		for _, other := range w.nodes {
			if other != n {
				w.posts = append(w.posts, func() { w.asked(n, other) })
			}
		}
	case Stand:
		w.logf("%s starts an election", n.name)
		w.leader = n.name
		w.term++
	}
}

// asked delivers a pre-vote request from one voter to another.
func (w *world) asked(by, other *node) {
	if other.still {
		w.posts = append(w.posts, func() { w.asked(by, other) })
		return
	}
	agrees := other.watch.Asked(w.mono(), by.name)
	if agrees && by.short && !other.short {
		other.watch.Withdrawn()
		agrees = false
	}
	w.posts = append(w.posts, func() {
		if !agrees {
			w.logf("%s rejects %s", other.name, by.name)
			by.watch.Refused(w.mono())
			return
		}
		w.logf("%s agrees with %s", other.name, by.name)
		by.watch.Agreed(w.mono(), other.name)
		by.next = w.now
	})
}

// TestWatch runs the scripts in testdata. The commands are "voters N leader=NAME" and "pass
// DURATION". These commands take a list of voters: deaf, hears, still (pause), runs (resume),
// short, and ended (the voters learn that the leader's process has exited).
func TestWatch(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		w := &world{}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			w.out.Reset()
			w.run(t, d)
			return w.out.String()
		})
	})
}

func (w *world) run(t *testing.T, d *datadriven.TestData) {
	switch d.Cmd {
	case "voters":
		var n int
		d.ScanArgs(t, "n", &n)
		for i := range n {
			name := string(rune('a' + i))
			w.nodes = append(w.nodes, &node{name: name, phase: time.Duration(7*i) * time.Millisecond % beat, watch: New(Config{
				Self: name, Silence: 240 * time.Millisecond, Ended: 60 * time.Millisecond, Turn: 40 * time.Millisecond, Yield: 120 * time.Millisecond,
			}, w.mono())})
		}
	case "leads":
		w.leader = ""
		if len(d.CmdArgs) > 0 {
			w.leader = d.CmdArgs[0].Key
		}
	case "pass":
		took, err := time.ParseDuration(d.CmdArgs[0].Key)
		if err != nil {
			t.Fatal(err)
		}
		w.pass(took)
	default:
		for _, arg := range d.CmdArgs {
			w.become(t, w.node(arg.Key), d.Cmd)
		}
	}
}

func (w *world) become(t *testing.T, n *node, what string) {
	switch what {
	case "deaf":
		n.deaf = true
	case "hears":
		n.deaf = false
	case "still":
		n.still = true
	case "runs":
		n.still = false
	case "short":
		n.short = true
	case "ended":
		n.watch.Ended(n.watch.Leader())
		n.next = w.now
	default:
		t.Fatalf("unknown command %q", what)
	}
}
