package clients

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/confluent"
)

// crew is a node with the topic "jobs", and the processes of the share group "workers".
type crew struct {
	t    *testing.T
	node *node.Node

	mu    sync.Mutex
	lines []string // the output of all processes
}

func newCrew(t *testing.T) *crew {
	n := node.Start(t, node.Options{Flags: []string{
		"--set", "share.coordinator.state.topic.num.partitions=1", "--set", "offsets.topic.num.partitions=1",
	}})
	mustMoldau(t, n, "topic", "create", "jobs", "--partitions", "1")
	mustMoldau(t, n, "config", "alter", "group", "workers", "--config", "share.auto.offset.reset=earliest")
	return &crew{t: t, node: n}
}

// start runs workers until the test ends. They share one pipe, which keeps the order of their lines.
func (c *crew) start(workers ...*exec.Cmd) {
	out, in, err := os.Pipe()
	if err != nil {
		c.t.Fatal(err)
	}
	defer in.Close()
	var running sync.WaitGroup
	running.Go(func() {
		defer out.Close()
		for lines := bufio.NewScanner(out); lines.Scan(); {
			c.mu.Lock()
			c.lines = append(c.lines, lines.Text())
			c.mu.Unlock()
		}
	})
	c.t.Cleanup(running.Wait)
	for _, cmd := range workers {
		cmd.Stdout, cmd.Stderr = in, os.Stderr
		if err := cmd.Start(); err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	}
}

// produce writes the records in one batch.
func (c *crew) produce(records ...*kgo.Record) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.node.Kafka), kgo.DefaultProduceTopic("jobs"), kgo.ManualFlushing())
	if err != nil {
		c.t.Fatal(err)
	}
	defer client.Close()
	var produced kgo.FirstErrPromise
	for _, r := range records {
		client.Produce(c.t.Context(), r, produced.Promise())
	}
	if err := client.Flush(c.t.Context()); err != nil || produced.Err() != nil {
		c.t.Fatal(err, produced.Err())
	}
}

// await returns the output once it has n lines.
func (c *crew) await(n int) (lines []string) {
	wait.True(c.t, queueTimeout, fmt.Sprint(n, " lines of output"), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		lines = slices.Clone(c.lines)
		return len(lines) >= n
	})
	return lines
}

// awaitGroup waits until the summary of the group contains a text.
func (c *crew) awaitGroup(text string) {
	wait.For(c.t, queueTimeout, func() error {
		out, _ := moldau(c.t, c.node, "group", "describe", "workers")
		return wait.Expect(strings.Contains(out, text), "%s", out)
	})
}

// One batch holds more work than fits into a lock. With default settings, each job still runs once.
func TestSlowJobsRunOnce(t *testing.T) {
	peer.Heavy(t)
	python, c := confluent.Python(t), newCrew(t)
	var jobs []*kgo.Record
	for job := range 200 {
		jobs = append(jobs, kgo.StringRecord(strconv.Itoa(job)))
	}
	c.produce(jobs...)
	began := time.Now()
	for range 4 {
		c.start(exec.Command(python, filepath.Join("testdata", "slow_worker.py"), c.node.Kafka))
	}
	c.await(len(jobs))
	t.Logf("%d jobs ran within %v of the start of the workers", len(jobs), time.Since(began))
	distinct := func(lines []string) int { return len(slices.Compact(slices.Sorted(slices.Values(lines)))) }
	if n := distinct(c.await(0)); n != len(jobs) {
		t.Fatalf("the first %d runs had only %d different jobs", len(jobs), n)
	}
	c.awaitGroup(" lag 0 ")
	if lines := c.await(0); len(lines) != len(jobs) {
		t.Errorf("%d jobs ran %d times", len(jobs), len(lines))
	}
}
