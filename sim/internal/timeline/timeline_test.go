package timeline

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/replay"
)

const ms = int64(time.Millisecond)

// lostWrite returns a run in which a power loss destroys an acknowledged record.
func lostWrite() *Run {
	leads := func(at int64, node, epoch int32) history.Event {
		return history.Event{Kind: history.EventLeads, At: at, Node: node, Lead: &history.Lead{Topic: "t0", Epoch: epoch}}
	}
	return &Run{
		Scenario: "cluster", Seed: 7, Topics: strings.NewReplacer("ID", "t0"),
		Describe: func(string) string { return "The host loses power. Synced data survives." },
		Verdicts: []linearizability.Verdict{{Status: linearizability.StatusViolation, Checker: "log-order", Anomaly: "lost-write", Text: "ID/0 lost offset 4; op 1: c1 produce", Ops: []int64{1, 2}}},
		Record: replay.Record{Began: time.Second, Clients: []string{"c1", "c2"}, Rounds: []replay.Round{
			{Track: "power", At: time.Second, End: 3 * time.Second, Node: "n1"},
		}},
		Lines: []Line{
			{0, "n1", "start of process 1"}, {0, "n2", "start of process 1"}, {2200 * ms, "inject", "power: n1 for 1.23456789s"},
			{2200 * ms, "n1", "end of process 1: power loss"}, {4000 * ms, "n1", "start of process 2"},
		},
		Events: []history.Event{
			leads(500*ms, 1, 0), leads(3000*ms, 2, 1),
			{Kind: history.EventWatermark, At: 3200 * ms, Node: 2, Lead: &history.Lead{Topic: "t0", Epoch: 1, HighWatermark: 4}},
		},
		Ops: []history.Op{
			{
				ID: 1, Client: "c1", Node: 1, Kind: history.KindProduce, Invoke: 2100 * ms, Return: 2150 * ms, Outcome: history.OutcomeOK, Topic: "ID",
				Produce: &history.Produce{Acks: -1, BaseOffset: 4, Records: history.Records{{}, {}}},
			},
			{ID: 2, Client: "c2", Node: 2, Kind: history.KindFetch, Invoke: 3100 * ms, Return: 3200 * ms, Outcome: history.OutcomeOK, Topic: "ID", Read: &history.Read{}},
			{ID: 3, Client: "scan", Node: 2, Kind: history.KindScan, Invoke: 5000 * ms, Return: 5000 * ms},
		},
	}
}

func TestStory(t *testing.T) {
	const want = `  1.   1.000s  The run starts. Nodes: n1, n2. Clients: c1 (producer), c2 (consumer).
  2.   2.000s  Fault power (n1 for 1.235s): The host loses power.
  3.   2.150s  c1: produce t0/0 on n1 is acknowledged with acks=all at offsets 4 to 5 (op 1).
  4.   2.200s  n1 loses power.
  5.   3.000s  n2 becomes the leader of t0/0 in epoch 1.
  6.   3.200s  c2: fetch t0/0 on n2 returns no records (op 2).
  7.   3.200s  Violation of log-order (lost-write): t0/0 lost offset 4
`
	if got := lostWrite().Story(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestStoryOfAScript(t *testing.T) {
	r := lostWrite()
	r.Record.Rounds[0].Track = replay.Script
	r.Lines = []Line{{2050 * ms, "inject", "cluster: n1 leads"}, {2060 * ms, "fault", "net.partition n1>n2 write"}, {2070 * ms, "fault", "net.partition n2>n1 write"}}
	for i, isr := range [][]int32{{2, 1}, {1}, {1}} {
		r.Ops = append(r.Ops, history.Op{Kind: history.KindPartitionState, Topic: "ID", Return: 2100 * ms, State: &history.State{PartitionEpoch: int32(i), ISR: isr}})
	}
	const want = `  2.   2.050s  The script injects a fault (n1 leads).
  3.   2.060s  A network partition blocks traffic from n1 to n2.
  4.   2.100s  In-sync replicas of t0/0: n1.
  5.   2.150s  c1: produce`
	if got := r.Story(); !strings.Contains(got, want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// The text of a script's round does not name the faults, so the page must show their effects.
func TestPageShowsTheEffectsOfAScript(t *testing.T) {
	r := lostWrite()
	r.Record.Rounds[0].Track = replay.Script
	r.Lines[2].Text = "cluster: n1 leads"
	r.Lines = append(r.Lines, Line{2200 * ms, "fault", "net.partition n1>n2 write"})
	_, d := render(t, r)
	want := []string{"A network partition blocks traffic from n1 to n2.", "n1 loses power."}
	var marked []string
	for _, s := range d.Steps {
		if s.Kind == "effect" {
			marked = append(marked, s.Text)
		}
	}
	if !slices.Equal(marked, want) || d.Faults[0].Effects != strings.Join(want, " ") {
		t.Errorf("the story marks %q, and the band has %q", marked, d.Faults[0].Effects)
	}
}

func TestFaultAfterTheOperationsOfTheViolation(t *testing.T) {
	r := lostWrite()
	r.Verdicts[0].Ops, r.Record.Rounds[0].At = []int64{1}, 1200*time.Millisecond
	for _, r.Shrunk = range []bool{false, true} {
		story := r.Story()
		if strings.Contains(story, "Fault power") != r.Shrunk || strings.Contains(story, "n1 loses power") != r.Shrunk || !strings.HasSuffix(story, "lost offset 4\n") {
			t.Errorf("shrunk=%t: got\n%s", r.Shrunk, story)
		}
	}
}

func TestFaultsOutsideRoundsCount(t *testing.T) {
	r := lostWrite()
	r.Lines = append(r.Lines, Line{4500 * ms, "inject", "balancer: n2 dies"}, Line{4600 * ms, "run", "n1 stays dead"})
	r.Record.LeftDead = []string{"n1"}
	if got := r.Faults(); got != 3 {
		t.Errorf("got %d faults, want 3", got)
	}
}

// render returns the page of a run and the data in the page.
func render(t *testing.T, r *Run) (page string, d data) {
	t.Helper()
	var b strings.Builder
	if err := r.WriteHTML(&b); err != nil {
		t.Fatal(err)
	}
	_, encoded, _ := strings.Cut(b.String(), `id="data">`)
	encoded, _, _ = strings.Cut(encoded, "</script>")
	if err := json.Unmarshal([]byte(encoded), &d); err != nil || strings.Contains(encoded, "null") {
		t.Fatalf("%v in %.500s", err, encoded)
	}
	return b.String(), d
}

func TestPageEscapesText(t *testing.T) {
	const trap = `</script><!--<img src=x onerror="alert(1)">`
	r := lostWrite()
	r.Scenario, r.About, r.Replay, r.Lines[0].Text, r.Verdicts[0].Anomaly, r.Ops[0].Client = trap, trap, trap, trap, trap, trap+"\xff"
	if page, d := render(t, r); strings.Contains(page, "<img") || strings.Count(page, "</script>") != 2 || d.Lines[0].Text != trap {
		t.Errorf("the text is not escaped, or has changed to %q", d.Lines[0].Text)
	}
}

func TestPageHasOffsets(t *testing.T) {
	_, d := render(t, lostWrite())
	if p := d.Partitions[0]; !slices.Equal(p.Acked, [][2]int64{{2150 * ms, 6}}) || !slices.Equal(p.Watermarks, [][2]int64{{3200 * ms, 4}}) || len(d.Messages) != 2 {
		t.Errorf("got %+v and %d messages", p, len(d.Messages))
	}
}

func TestLongRunKeepsTheViolation(t *testing.T) {
	r := lostWrite()
	for i := range int64(itemsMax) {
		r.Ops = append(r.Ops, history.Op{ID: 10 + i, Client: "c2", Kind: history.KindMetadata, Invoke: 3200 * ms})
	}
	page, d := render(t, r)
	if len(d.Messages) != itemsMax || !slices.ContainsFunc(d.Messages, func(m message) bool { return m.ID == 1 }) || !strings.Contains(page, "omits the 2 messages") {
		t.Errorf("got %d messages", len(d.Messages))
	}
}

func TestPageOfAnEmptyRun(t *testing.T) {
	if page, _ := render(t, &Run{Broken: "the guest panicked"}); !strings.Contains(page, "Inconclusive: the guest panicked") {
		t.Error("the reason is missing")
	}
}
