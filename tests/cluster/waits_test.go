package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// waitTimeout limits every wait. It is generous, because a busy host must not fail a test.
	waitTimeout = 2 * time.Minute
	// slow is the duration after which a wait is logged.
	slow = 5 * time.Second
	// pollEvery is the interval between checks of a condition. pollTimeout limits each check.
	pollEvery, pollTimeout = 20 * time.Millisecond, 5 * time.Second
)

// await polls until missing returns "". After waitTimeout, it fails the test with the description
// and the last result of missing. Any other problem fails the test immediately.
func (c *chaos) await(what string, missing func(ctx context.Context) string) {
	c.t.Helper()
	var wrong error
	took, err := awaited(what, waitTimeout, func(ctx context.Context) string {
		if wrong = errors.Join(c.cluster.Fallen(), c.load.clientErrors()); wrong != nil {
			return ""
		}
		return missing(ctx)
	}, func(took time.Duration, last string) {
		c.t.Logf("%6.2fs has waited %s for %s: %s", c.at(), took, what, last)
	})
	if err = errors.Join(err, wrong); err != nil {
		c.t.Fatalf("%6.2fs %v", c.at(), err)
	}
	if took >= slow {
		c.t.Logf("%6.2fs waited %s for %s", c.at(), took.Round(time.Millisecond), what)
	}
}

// awaited is await with an explicit timeout. It calls report when the wait becomes slow, and again
// each time its duration has doubled.
func awaited(what string, bound time.Duration, missing func(ctx context.Context) string, report func(took time.Duration, last string)) (time.Duration, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), bound)
	defer cancel()
	next := slow
	err := wait.Every(bound, pollEvery, func() error {
		look, done := context.WithTimeout(ctx, pollTimeout)
		defer done()
		last := missing(look)
		if took := time.Since(began); last != "" && took >= next {
			report(took.Round(time.Millisecond), last)
			next *= 2
		}
		return wait.Expect(last == "", "waiting for %s: %s", what, last)
	})
	return time.Since(began), err
}

// at returns the elapsed time of the run in seconds.
func (c *chaos) at() float64 { return float64(c.load.record.now()) / 1e9 }

// acked waits for n more acknowledgements.
func (c *chaos) acked(n int) {
	c.t.Helper()
	until := c.load.record.acknowledged() + n
	c.await(fmt.Sprint(n, " more acknowledged appends"), func(context.Context) string {
		if left := until - c.load.record.acknowledged(); left > 0 {
			return fmt.Sprint(left, " are missing")
		}
		return ""
	})
}

// awaitInSync waits until all replicas are in sync.
func (c *chaos) awaitInSync() {
	c.t.Helper()
	var names []string
	for _, t := range c.load.topics {
		names = append(names, t.name)
	}
	c.await("all replicas to be in sync", func(ctx context.Context) string {
		missing, err := node.Whole(ctx, c.admin, names...)
		if err != nil {
			return err.Error()
		}
		return missing
	})
}

// progress waits until each client has completed an operation that it started after since.
func (c *chaos) progress(since int64, clients ...string) {
	c.t.Helper()
	c.await("clients to make progress", func(context.Context) string {
		var idle []string
		for _, name := range clients {
			if !c.load.record.progressed(name, since) {
				idle = append(idle, name)
			}
		}
		if idle != nil {
			return strings.Join(idle, ", ") + " made no progress"
		}
		return ""
	})
}

// ended waits for all clients to stop after they were canceled.
func (c *chaos) ended() {
	c.t.Helper()
	c.await("clients to stop", c.load.running)
}

// abortClients stops the clients of a failed run without waiting for their records.
func (c *chaos) abortClients() {
	for _, end := range c.load.closers {
		end()
	}
	if _, err := awaited("closed clients to stop", waitTimeout, c.load.running, func(time.Duration, string) {}); err != nil {
		c.t.Error(err)
	}
}

// keepLogs saves the nodes' logs and goroutine dumps to a directory.
func (c *chaos) keepLogs(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for id := int32(1); id <= node.Nodes; id++ {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("node-%d.log", id)), []byte(c.cluster.Log(id)), 0o644); err != nil {
			return err
		}
		n := c.cluster.Node(id)
		if n == nil {
			continue
		}
		stacks, err := n.Goroutines()
		if err != nil {
			stacks = err.Error() // the node may be hung
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("node-%d.goroutines", id)), []byte(stacks), 0o644); err != nil {
			return err
		}
	}
	var programs []*program
	for _, f := range c.foreign {
		programs = append(programs, &f.program)
	}
	for _, r := range c.readers {
		programs = append(programs, &r.program)
	}
	for _, p := range programs {
		if err := os.WriteFile(filepath.Join(dir, p.name+".log"), p.stderr(), 0o644); err != nil {
			return err
		}
	}
	return nil
}
