package connect

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

const (
	// chunk is the number of records written to each lane between two faults.
	chunk = 500
	// faultsMin is the minimum number of faults. More are injected until MOLDAU_CHAOS_DURATION has
	// passed.
	faultsMin = 4
)

// flags lets a group detect a failed worker quickly.
var flags = []string{
	"--set", "group.min.session.timeout.ms=1000", "--set", "group.initial.rebalance.delay.ms=0",
	"--set", "offsets.topic.num.partitions=5", "--set", "transaction.state.log.num.partitions=5",
}

// lane is a partition that receives consecutive numbers starting at 0.
type lane struct {
	topic     string
	partition int32
}

// A drill runs Kafka programs that copy records to a cluster, and kills the nodes and the programs
// under load. Each output lane must contain each number once and in order.
type drill struct {
	*testing.T
	cluster   *node.Cluster
	workers   []*exec.Cmd
	newWorker func(worker int) *exec.Cmd // creates the replacement for a killed worker
	write     func(from, to int)         // writes numbers to each lane
	faults    []func()                   // injected in turn
	onStall   func()                     // performs the operator's action when the copy stalls

	reader  *kgo.Client
	next    map[lane]int
	written int
}

func (d *drill) run(lanes ...lane) {
	d.Helper()
	d.next = make(map[lane]int)
	all := make(map[string]map[int32]kgo.Offset)
	for _, l := range lanes {
		d.next[l] = 0
		if all[l.topic] == nil {
			all[l.topic] = make(map[int32]kgo.Offset)
		}
		all[l.topic][l.partition] = kgo.NewOffset().AtStart()
	}
	var err error
	d.reader, err = kgo.NewClient(kgo.SeedBrokers(d.cluster.Kafka()...), kgo.ConsumePartitions(all), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		d.Fatal(err)
	}
	defer d.reader.Close()
	began, lasts := time.Now(), testDuration(d.T)
	d.more()
	for i := 0; i < faultsMin || time.Since(began) < lasts; i++ {
		d.more()
		d.read(d.written - chunk) // the rest is in flight
		d.Logf("%5.1f s: fault %d", time.Since(began).Seconds(), i)
		d.faults[i%len(d.faults)]()
	}
	d.read(d.written)
	d.more() // any earlier duplicates would precede these records
	d.read(d.written)
	d.Logf("%5.1f s: %d records in each of %d lanes", time.Since(began).Seconds(), d.written, len(lanes))
}

func (d *drill) more() {
	d.Helper()
	d.write(d.written, d.written+chunk)
	d.written += chunk
}

const (
	// stallTime is how long the output may stall before the drill checks the workers.
	stallTime = 3 * time.Second
	// stallTimeout is how long the output may stall before the test fails. On a busy host, starting
	// a worker and rebalancing can take minutes.
	stallTimeout = 5 * time.Minute
)

// read continues reading until each lane has until records. It fails after stallTimeout without a
// record.
func (d *drill) read(until int) {
	d.Helper()
	behind := func() bool {
		for _, n := range d.next {
			if n < until {
				return true
			}
		}
		return false
	}
	for last := time.Now(); behind(); {
		ctx, cancel := context.WithTimeout(d.Context(), stallTime)
		fetches := d.reader.PollFetches(ctx)
		cancel()
		fetches.EachRecord(func(r *kgo.Record) {
			l := lane{r.Topic, r.Partition}
			if string(r.Value) != strconv.Itoa(d.next[l]) {
				d.Fatalf("%v offset %d: %s, want %d", l, r.Offset, r.Value, d.next[l])
			}
			d.next[l]++
		})
		switch {
		case fetches.NumRecords() > 0:
			last = time.Now()
		case time.Since(last) > stallTimeout:
			d.Fatalf("of %d records, there are %v", until, d.next)
		case d.onStall != nil:
			d.onStall()
		}
	}
}

// killNode kills a node and restarts it.
func (d *drill) killNode(c *node.Cluster, id int32) {
	d.Helper()
	c.Kill(id)
	if err := c.Restart(id); err != nil {
		d.Fatal(err)
	}
}

// killWorker kills a worker and starts a replacement.
func (d *drill) killWorker(i int) {
	d.Helper()
	_ = d.workers[i].Process.Kill()
	_ = d.workers[i].Wait()
	d.workers[i] = d.newWorker(i)
}

// pauseWorker pauses a worker until the other workers have taken over its work. The worker then
// resumes as a zombie.
func (d *drill) pauseWorker(i int, others ...*fixture) {
	d.Helper()
	for _, b := range others {
		b.healthy()
	}
	d.signal(i, syscall.SIGSTOP)
	d.more()
	d.read(d.written)
	d.signal(i, syscall.SIGCONT)
}

func (d *drill) signal(i int, s os.Signal) {
	d.Helper()
	if err := d.workers[i].Process.Signal(s); err != nil {
		d.Fatal(err)
	}
}

func testDuration(t *testing.T) time.Duration {
	t.Helper()
	s := os.Getenv("MOLDAU_CHAOS_DURATION")
	if s == "" {
		return 0
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// numbers returns the numbers in a range, one per line.
func numbers(from, to int) string {
	var b strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintln(&b, i)
	}
	return b.String()
}
