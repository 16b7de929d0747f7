package simtest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// examplesMax is the maximum number of effects that an error lists for one anomaly.
const examplesMax = 5

// Effect identifies one result of an application's work, such as a row in a database.
type Effect struct {
	// Key groups the effects whose order matters, such as the payments of one account. Effects with
	// an empty key may occur in any order.
	Key string `json:"key"`
	// ID distinguishes the effects of one key.
	ID string `json:"id"`
}

// String returns "key/id", or only the ID if the key is empty.
func (e Effect) String() string {
	if e.Key == "" {
		return e.ID
	}
	return e.Key + "/" + e.ID
}

// Anomaly is a way in which the reported effects differ from the expected effects.
type Anomaly string

const (
	// Lost means that an expected effect was not reported.
	Lost Anomaly = "lost"
	// Duplicated means that an effect was reported more than once.
	Duplicated Anomaly = "duplicated"
	// Reordered means that an effect was first reported after an effect with the same key that was
	// expected later. A repeated report is only a duplicate.
	Reordered Anomaly = "reordered"
	// Unexpected means that a reported effect was never expected.
	Unexpected Anomaly = "unexpected"
)

// Verdict is the result of a run. Call [Verdict.Err] to check it.
type Verdict struct {
	// Seed is the seed of the cluster.
	Seed uint64 `json:"seed"`
	// Expected is the number of expected effects.
	Expected int `json:"expected"`
	// Reported is the number of reports, including duplicates.
	Reported int `json:"reported"`
	// Anomalies lists the affected effects for each anomaly that occurred.
	Anomalies map[Anomaly][]Effect `json:"anomalies"`
	// Inconclusive lists the reasons why the run proves nothing, such as an incident that never
	// started.
	Inconclusive []string `json:"inconclusive"`
	// Log describes the plans of the incidents and their course, with the time since the start.
	Log []string `json:"log"`
}

// Err returns nil if the run was conclusive and had no anomalies other than the allowed ones. Allow
// [Duplicated] for an application with at-least-once semantics. A run without expected or without
// reported effects is always an error.
func (v Verdict) Err(allow ...Anomaly) error {
	var problems []string
	for _, kind := range []Anomaly{Lost, Duplicated, Reordered, Unexpected} {
		if effects := v.Anomalies[kind]; len(effects) > 0 && !slices.Contains(allow, kind) {
			problems = append(problems, fmt.Sprintf("%d %s (%s)", len(effects), kind, examples(effects)))
		}
	}
	reasons := v.Inconclusive
	if len(reasons) == 0 {
		reasons = v.vacuous()
	}
	for _, reason := range reasons {
		problems = append(problems, "inconclusive: "+reason)
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(fmt.Sprintf("seed %d, %d effects expected: ", v.Seed, v.Expected) + strings.Join(problems, "; "))
}

// vacuous returns the reasons why the counts prove nothing.
func (v Verdict) vacuous() (reasons []string) {
	if v.Expected == 0 {
		reasons = append(reasons, "no effect was expected")
	}
	if v.Reported == 0 {
		reasons = append(reasons, "no effect was reported")
	}
	return reasons
}

func examples(effects []Effect) string {
	var names []string
	for _, e := range effects[:min(len(effects), examplesMax)] {
		names = append(names, e.String())
	}
	if len(effects) > examplesMax {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

// Expect declares that an effect must occur exactly once, after the effects with the same key that
// were declared before it. Call Expect when the application accepts the work, before it produces
// the record. Repeating a call has no effect.
func (c *Cluster) Expect(key, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ledger.expect(Effect{key, id}, time.Now())
}

// Report records that an effect has occurred. Call Report at the moment when the effect becomes
// permanent, for example under the lock of a fake database. Report never waits for an incident.
func (c *Cluster) Report(key, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ledger.report(Effect{key, id}, time.Now())
}

// Verdict waits for the application to finish, and compares the reported effects with the expected
// effects. The application must keep running during the call.
//
// Verdict waits until all incidents have ended, all expected effects are reported, and no further
// effect has occurred for Config.Settle. It stops waiting after timeout without progress, plus at
// most that settle time. The timeout restarts when a missing effect is reported, so a slow host
// causes no lost effects. It does not run during an incident, and restarts when an incident ends.
// On a closed cluster, Verdict returns immediately.
func (c *Cluster) Verdict(timeout time.Duration) Verdict {
	called := time.Now()
	for !c.decided(called, timeout) && c.sleep(pollMax) == nil {
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.judged = len(c.incidents)
	v := c.ledger.verdict()
	v.Seed, v.Log = c.cfg.Seed, append([]string{}, c.log...)
	v.Inconclusive = append([]string{}, v.vacuous()...)
	note := func(err error) {
		if err != nil {
			v.Inconclusive = append(v.Inconclusive, err.Error())
		}
	}
	if len(c.incidents) == 0 {
		note(fmt.Errorf("no incident was injected: inject %q for a run without faults", None))
	}
	for _, in := range c.incidents {
		note(c.problem(in))
	}
	note(errors.Join(c.failures...))
	if c.ledger.overflow {
		note(fmt.Errorf("the run has more than %d effects", effectsMax))
	}
	if v.Reported > 0 && !c.closing && time.Since(c.ledger.changed) < c.cfg.Settle {
		note(errors.New("effects were still occurring when the timeout expired"))
	}
	return v
}

// decided reports whether a call of Verdict has waited long enough.
func (c *Cluster) decided(called time.Time, timeout time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	current := c.current()
	if current != nil && current.started {
		return false
	}
	waited, quiet := min(time.Since(called), time.Since(c.ledger.advanced)), time.Since(c.ledger.changed)
	for _, in := range c.incidents {
		waited, quiet = min(waited, time.Since(in.ended)), min(quiet, time.Since(in.ended))
	}
	complete := current == nil && c.ledger.pending == 0 && len(c.ledger.expected) > 0
	return quiet >= c.cfg.Settle && (complete || waited >= timeout) || waited-c.cfg.Settle >= timeout
}
