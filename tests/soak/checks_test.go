package soak

import (
	"encoding/json"
	"os"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// catchUpTimeout is how long all copies together may take to receive the last changes.
const catchUpTimeout = 2 * time.Minute

// checkData compares each copy of the data with the source database, and reports all that differ.
func (c *company) checkData() {
	want, err := c.readDatabase(c.source, func(t table) string { return t.from })
	must(c, err)
	for _, t := range tables {
		c.say("the source database has %d rows for %s", len(want[t.topic]), t.topic)
	}
	deadline := time.Now().Add(catchUpTimeout)
	check := func(name string, want state, read func() (state, error)) {
		c.report(name+" agrees with the source database", c.poll(deadline, func() error {
			got, err := read()
			if err != nil {
				return err
			}
			return compare(want, got)
		}))
	}
	check("the sink", want, func() (state, error) { return c.readDatabase(c.sink, table.sinkTable) })
	check("the queue", state{payments.topic: want[payments.topic]}, c.readReceipts)
	check("the cluster", want, func() (state, error) { return c.readTopics(c.primary) })
	c.awaitReady(c.startService(c.standby, "registry", "registry"))
	check("the standby", want, func() (state, error) { return c.readTopics(c.standby) })

	restored := c.restore()
	deadline = time.Now().Add(catchUpTimeout)
	check("the restored backup", want, func() (state, error) { return c.readTopics(restored) })
}

// report prints the result of a final check.
func (c *company) report(claim string, err error) {
	c.Helper()
	if err != nil {
		c.Errorf("FAILED: %s: %v", claim, err)
		return
	}
	c.say("ok: %s", claim)
}

// readReceipts returns the payments that the queue's worker has processed. A queue may repeat records.
func (c *company) readReceipts() (state, error) {
	text, err := os.ReadFile(c.path("receipts.jsonl"))
	must(c, err)
	rows, err := rowsOf(string(text), payments.columns, false)
	return state{payments.topic: slices.Compact(rows)}, err
}

// readTopics decodes the topics of a site with the site's own registry.
func (c *company) readTopics(s *site) (state, error) {
	got := state{}
	for _, t := range tables {
		out, err := c.try(s, "moldau consume -e --read-committed --format json "+t.topic)
		if err == nil {
			got[t.topic], err = rowsOf(out, t.columns, t.latest)
		}
		if err != nil {
			return nil, err
		}
	}
	return got, nil
}

// restore follows the drill of docs/how-to/restore-a-cluster.md.
func (c *company) restore() *site {
	c.expect(c.primary, "moldau backup now", "stored a whole backup")
	s := c.newSite("restored", "restored")
	s.properties = []string{"moldau.store.url=" + c.storeURL("restored")}
	c.run(nil, "cp primary.key restored.key")
	c.awaitReady(c.startNode(s, "restored", "--drill --restore '"+c.storeURL("primary")+"'"))
	c.awaitReady(c.startService(s, "registry", "registry"))
	return s
}

// checkFeatures runs the product's own verifications.
func (c *company) checkFeatures() {
	for _, line := range []string{"moldau topic verify", "moldau backup verify", "moldau mirror verify --config mirror.properties"} {
		_, err := c.try(c.primary, line)
		c.report(line, err)
	}
	c.expect(c.primary, "moldau keys status", "encryption: on")
}

// isFailure reports whether a finding fails the run. Faults leave recent warnings, but those of the copies must end.
func isFailure(f health.Finding) bool {
	return f.Severity == health.Unknown || slices.Contains([]string{"uploads-late", "backup-failing", "mirror-problem"}, f.Check)
}

// checkHealth runs `moldau doctor`, which itself fails if something is broken.
func (c *company) checkHealth() {
	for _, s := range []*site{c.primary, c.standby} {
		var r health.Report
		c.report("moldau doctor finds no failure in the "+s.name, c.poll(time.Now().Add(catchUpTimeout), func() error {
			out, err := c.try(s, "moldau doctor --format json")
			r = health.Report{}
			if err == nil {
				err = json.Unmarshal([]byte(out), &r)
			}
			if err != nil {
				return err
			}
			return wait.Expect(!slices.ContainsFunc(r.Findings, isFailure), "%s", out)
		}))
		for _, f := range r.Findings {
			c.say("%s %s: %s %s", f.Severity, f.Check, f.Cause, f.Detail)
		}
	}
}
