package streams

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestRollingUpgrade replaces two instances of the latest release one after the other.
func TestRollingUpgrade(t *testing.T) { upgradeInstances(t, node.LatestRelease, rolling) }

// TestUpgradeFromVersion02 covers the state of a release that stored no headers.
func TestUpgradeFromVersion02(t *testing.T) { upgradeInstances(t, "dc31c2af", fullStop) }

// upgradeKind is the order in which an upgrade stops and starts the instances.
type upgradeKind int

const (
	rolling upgradeKind = iota
	fullStop
)

// upgradeInstances replaces two instances of a release while rows change within their groups, windows are open and a
// join holds unmatched records.
func upgradeInstances(t *testing.T, commit string, kind upgradeKind) {
	peer.Heavy(t)
	const source = "testdata/regroup/main.go"
	// The program of version 0.5.0 uses only names that version 0.2.0 has too.
	releasedSource := filepath.Join(node.ReleasedSource(t, "ff7044bad"), "tests/streams", source)
	previous := node.Build(t, node.ReleasedSource(t, commit), releasedSource)
	current := node.Build(t, ".", source)
	c := newCluster(t)
	c.create(4, nil, "in", "other", "counts", "windows", "unmatched")

	const groups, rowsPerGroup = 8, 25
	const rows = groups * rowsPerGroup
	rounds, counts := 0, c.read("counts")
	// update changes every row several times, and returns how many counts differ from rowsPerGroup.
	update := func(times int, start time.Time) (wrong int) {
		var records []*kgo.Record
		for range times {
			rounds++
			for row := range rows {
				records = append(records, &kgo.Record{
					Topic: "in", Key: fmt.Append(nil, row%groups, "-", row), Value: fmt.Append(nil, rounds), Timestamp: start.Add(time.Duration(rounds) * time.Millisecond),
					Headers: []kgo.RecordHeader{{Key: "round", Value: fmt.Append(nil, rounds)}},
				})
			}
		}
		c.must(c.cl.ProduceSync(c.ctx, records...).FirstErr())
		for complete := 0; complete < groups; {
			n := int(countOf(counts()))
			additions, count := n/1000, n%1000
			if count != rowsPerGroup {
				wrong++
			}
			if additions == rounds*rowsPerGroup {
				if complete++; count != rowsPerGroup {
					t.Fatalf("a group has %d rows after round %d", count, rounds)
				}
			}
		}
		return wrong
	}
	early, late := time.Unix(3600, 0), time.Unix(3*3600, 0)
	// start starts an instance, and sends updates until it has a task.
	start := func(program, dir string) (stop func()) {
		cmd := exec.CommandContext(c.ctx, program, c.brokers, dir)
		cmd.Stderr = os.Stderr
		out, err := cmd.StdoutPipe()
		c.must(err)
		c.must(cmd.Start())
		t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() }) // it may have exited already
		working := make(chan bool, 1)
		go func() { working <- bufio.NewScanner(out).Scan() }()
		for len(working) == 0 {
			update(1, early)
		}
		if !<-working {
			t.Fatalf("the instance exited: %v", cmd.Wait())
		}
		update(3, early)
		return func() {
			c.must(cmd.Process.Signal(os.Interrupt))
			c.must(cmd.Wait())
		}
	}
	a, b := t.TempDir(), t.TempDir()
	stopA, stopB := start(previous, a), start(previous, b)
	stopA()
	if kind == fullStop {
		stopB()
	}
	stopA = start(current, a)
	if kind == rolling {
		stopB()
	}
	stopB = start(current, b)
	if wrong := update(100, early); wrong > 0 {
		t.Errorf("%d updates of the current release have a wrong count", wrong)
	}

	buffered := rounds
	update(1, late)
	windows, unmatched := c.read("windows"), c.read("unmatched")
	for range rows {
		if r := windows(); countOf(r) != int64(buffered) || string(r.Headers[0].Value) != fmt.Sprint(buffered) {
			t.Fatalf("the window %q has %d of %d records, and the headers %s", r.Key, countOf(r), buffered, r.Headers)
		}
	}
	for range rows * buffered { // version 0.2.0 stored no headers
		if r := unmatched(); len(r.Headers) > 0 && string(r.Headers[0].Value) != string(r.Value) {
			t.Fatalf("the unmatched record of round %s has the headers %s", r.Value, r.Headers)
		}
	}
	stopA()
	stopB()
}
