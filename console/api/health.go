package api

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/health/gather"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/service"
)

const (
	// checkTimeout limits each step of a health check.
	checkTimeout = 3 * time.Second
	// Facts that are older than factsFresh are gathered again. In the meantime they are still used, unless
	// they are older than factsStale.
	factsFresh = 2 * time.Second
	factsStale = 7 * time.Second
)

// Verdict summarizes the health of a cluster and lists its problems.
type Verdict struct {
	Level string `json:"level"` // good, warn, unknown, bad
	Text  string `json:"text"`
	More  string `json:"more"`
	Notes []Note `json:"notes"`
}

// Note describes one problem. It is a finding of `moldau doctor`.
type Note struct {
	Level string `json:"level"`
	Text  string `json:"text"`
	Page  string `json:"page"` // the page to link to, such as topics, topic or nodes; empty if there is none
	Name  string `json:"name,omitempty"`

	Check   string `json:"check"`
	Detail  string `json:"detail,omitempty"`
	Remedy  string `json:"remedy"`
	Command string `json:"command"`
	Manual  string `json:"manual"`
}

var levels = map[health.Severity]string{health.Healthy: "good", health.Warning: "warn", health.Unknown: "unknown", health.Broken: "bad"}

// verdict evaluates the health checks. p is the part of the snapshot that the caller may see. facts is nil
// if they are not gathered yet.
func verdict(p *watch.Picture, facts *health.Facts) Verdict {
	v := Verdict{Level: "unknown", Text: "Checking the cluster.", Notes: []Note{}}
	if facts != nil {
		own := *facts
		own.History = history(p)
		report := health.Evaluate(&own, false)
		v.Level, v.Text = levels[report.Status], report.Summary
		for _, f := range report.Findings {
			if f.Subject != "" && (f.Page == "topics" || f.Page == "groups" || f.Page == "connectors") {
				f.Page = strings.TrimSuffix(f.Page, "s")
			}
			v.Notes = append(v.Notes, Note{levels[f.Severity], f.Cause, f.Page, f.Subject, f.Check, f.Detail, f.Remedy, f.Command, f.Manual})
		}
	}
	partitions := 0
	for _, t := range p.Topics { //det:ok a sum
		partitions += len(t.Partitions)
	}
	brokers := plural(len(p.Nodes), "broker")
	down := len(p.Down())
	if down > 0 {
		brokers = fmt.Sprint(len(p.Nodes)-down, " of ", brokers)
	}
	v.More = strings.TrimSpace(fmt.Sprintf("%s on %s. %s", plural(partitions, "partition"), brokers, outageText(p)))
	if p.Degraded() && (facts == nil || v.Level == "good") { // the checks take longer than the probes
		v.Level, v.Text = "bad", "The cluster is degraded. Checking the details."
	}
	switch {
	case p.At == 0:
		v.Level, v.Text, v.More = "bad", "The cluster is unreachable.", p.Trouble
	case p.Stale:
		v.Level, v.Text, v.More = "bad", "The cluster is unreachable.", "Showing the last known state ("+p.Trouble+")."
	case p.Trouble != "" && down == 0:
		v.More += " The figures may be incomplete (" + p.Trouble + ")."
	case p.Counting:
		v.More += " Loading message counts and consumer groups."
	}
	return v
}

// history returns the observations that a single check cannot make.
func history(p *watch.Picture) *health.History {
	h := &health.History{LagMs: map[string]int64{}, FullInMs: map[int32]int64{}}
	for name, g := range p.Groups { //det:ok fills a map
		h.LagMs[name] = g.Behind.Ms
	}
	for _, t := range p.Transactions {
		h.Transactions = append(h.Transactions, health.Transaction{ID: t.ID, Topics: t.Topics, AgeMs: t.Age.Ms, AtLeast: t.Age.AtLeast})
	}
	for _, n := range p.Nodes {
		if n.FullInMs >= 0 {
			h.FullInMs[n.ID] = n.FullInMs
		}
	}
	return h
}

// factCache holds the facts of each client, and therefore of each user. One user's requests share a run.
type factCache struct {
	mu      sync.Mutex
	entries map[*kgo.Client]*cachedFacts
}

type cachedFacts struct {
	facts   *health.Facts
	at      clock.Mono
	running chan struct{} // closed when the current run ends; nil if there is none
}

// facts returns the caller's recent facts. If there are none, it waits for them or returns nil.
func (r *request) facts(wait bool) *health.Facts {
	facts, running := r.api.facts.get(r)
	if facts != nil || !wait {
		return facts
	}
	select {
	case <-running:
		facts, _ = r.api.facts.get(r)
	case <-r.Context().Done():
	}
	return facts
}

func (c *factCache) get(r *request) (*health.Facts, <-chan struct{}) {
	now := r.api.Clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[*kgo.Client]*cachedFacts{}
	}
	maps.DeleteFunc(c.entries, func(_ *kgo.Client, e *cachedFacts) bool { return e.running == nil && now.Sub(e.at) > factsStale })
	e := c.entries[r.client]
	if e == nil {
		e = &cachedFacts{}
		c.entries[r.client] = e
	}
	if e.running == nil && (e.facts == nil || now.Sub(e.at) > factsFresh) {
		e.running = make(chan struct{})
		go c.refresh(r, e)
	}
	if now.Sub(e.at) > factsStale {
		return nil, e.running
	}
	return e.facts, e.running
}

func (c *factCache) refresh(r *request, e *cachedFacts) {
	ctx := context.WithoutCancel(r.Context()) // other requests use the result
	may, err := service.CallerOf(ctx).MayDescribeCluster(ctx)
	config := gather.Config{Client: r.client, Clock: r.api.Clock, Timeout: checkTimeout, Restricted: !may && err == nil}
	config.NoController = r.cluster.Watch.Picture().NoQuorum
	if r.cluster.Worker != nil {
		worker := jsonapi.Endpoint{Name: "the worker", URL: "http://connect", HTTP: httpclient.Over(withCallerCredentials{r.cluster.Worker}, checkTimeout)}
		config.Connectors = func(ctx context.Context) (map[string]connectclient.Entry, error) {
			return connectclient.New(worker, r.api.Clock, 0).List(ctx, false)
		}
	}
	facts := gather.Facts(ctx, config)
	// --brokers turns off the saved context, which has the credentials for a secured cluster.
	usesContext := r.cluster.Signed && service.CallerOf(ctx) != nil
	for _, b := range facts.Brokers {
		if !usesContext && !b.Fenced && b.Unreachable == "" && facts.Flags == nil {
			facts.Flags = []string{"--brokers", b.Address}
		}
	}
	now := r.api.Clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	close(e.running)
	e.facts, e.at, e.running = facts, now, nil
}
