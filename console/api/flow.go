package api

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin/dataflow"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/service"
)

// flowTimeout is how long the graph waits for the services. A slower service is reported as unknown.
const flowTimeout = 3 * time.Second

type flowResponse struct {
	dataflow.View
	Focus *dataflow.Uses `json:"focus,omitempty"`
}

// flow returns a part of the data flow graph.
func flow(r *request) (any, error) {
	p, err := visible(r, r.cluster.Watch.Await(r.Context()))
	if err != nil {
		return nil, err
	}
	err = r.chargeFlow()
	if err != nil {
		return nil, err
	}
	return r.flowAround(r.URL.Query().Get("focus"), flowFacts(p)), nil
}

// topicFlow returns the data flow through a topic.
func topicFlow(r *request) (any, error) {
	t, p, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	err = r.chargeFlow()
	if err != nil {
		return nil, err
	}
	facts := flowFacts(p)
	if p.Topics[t.Name] == nil {
		facts.Topics[t.Name] = dataflow.Topic{Partitions: len(t.Partitions)}
		facts.Gaps = append(facts.Gaps, dataflow.Gap{What: "groups", Reason: "the console has not polled this new topic yet"})
	}
	return r.flowAround(dataflow.TopicID(t.Name), facts), nil
}

// chargeFlow charges the memory of the graph, which has an edge for each topic of each group.
func (r *request) chargeFlow() error {
	const edgeBytes = 600
	edges := 0
	for _, g := range r.cluster.Watch.Picture().Groups { //det:ok a sum
		edges += g.Offsets.TopicCount()
	}
	return service.Charge(r.Context(), edgeBytes*edges)
}

// flowAround completes the facts that the caller may see, and selects a part of their graph.
func (r *request) flowAround(focus string, facts *dataflow.Facts) flowResponse {
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, flowTimeout)
	defer cancel()
	all := facts
	if r.client != r.cluster.Client {
		all = flowFacts(r.cluster.Watch.Picture())
	}
	facts.AllTopics = len(all.Topics) > 0
	hidden := len(facts.Groups) < len(all.Groups)
	for name := range all.Topics { //det:ok computes a conjunction
		if _, ok := facts.Topics[name]; !ok {
			facts.AllTopics, hidden = false, true
		}
	}
	if hidden {
		facts.Gaps = append(facts.Gaps, dataflow.Gap{What: "other topics and groups", Reason: "your ACLs do not allow you to describe them"})
	}
	facts.AllGroups = facts.AllGroups && len(facts.Groups) == len(all.Groups)
	deployed := all.Deployed()
	dataflow.Sources{
		Client: r.client, Observer: r.cluster.Client, Clock: r.api.Clock, Deployed: deployed, Masked: r.maskedTopics(),
		Connect: flowService(r.cluster.Worker, "the Connect worker", "connect.url", deployed.Connect),
		SQL:     flowService(r.cluster.SQL, "the SQL server", "moldau.console.sql.url", deployed.SQL),
	}.Complete(ctx, facts)
	graph, q := dataflow.Build(facts), r.URL.Query()
	selection := dataflow.Selection{Focus: focus, Search: q.Get("q"), Problems: q.Get("problems") != "", Internal: q.Get("internal") != ""}
	return flowResponse{graph.View(selection), graph.Uses(focus)}
}

// flowFacts converts a snapshot.
func flowFacts(p *watch.Picture) *dataflow.Facts {
	f := &dataflow.Facts{Topics: make(map[string]dataflow.Topic, len(p.Topics))}
	f.AllGroups = p.Trouble == "" && !p.Degraded()
	if p.Trouble != "" {
		f.Gaps = append(f.Gaps, dataflow.Gap{What: "the current topics and groups", Reason: p.Trouble})
	}
	rate := func(perSecond float64) *float64 {
		if p.Stale || perSecond < 0 {
			return nil
		}
		return &perSecond
	}
	for name, t := range p.Topics { //det:ok copies a map into a map
		f.Topics[name] = dataflow.Topic{
			Partitions: len(t.Partitions), Internal: t.Internal, HasRecords: t.Records > 0, Rate: rate(t.Rate), Problem: t.Trouble,
			Offline: t.Offline > 0, Records: knownRecords(t),
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		watched := p.Groups[name]
		g := watched.Flow
		g.Name, g.Rate, g.Lags = name, rate(watched.Rate), map[string]*dataflow.Lag{}
		if p.Stale {
			g.Error = "the cluster is unreachable"
		}
		for o := range watched.Offsets.All() {
			lag := &dataflow.Lag{Records: o.Lag, Ms: o.Behind.Ms, AtLeast: o.Behind.AtLeast}
			lag.Uncommitted = o.Committed < 0
			if o.Lag > 1 || lag.Uncommitted { // one offset is often a commit marker
				lag.StalledMs = o.StalledMs(p.At)
			}
			if lag.Uncommitted && o.Lag > 0 {
				lag.Ms, lag.AtLeast = lag.StalledMs, true
			}
			if o.Unknown || p.Stale {
				lag.Records = -1
			}
			g.Lags[o.Topic] = g.Lags[o.Topic].Plus(lag)
		}
		f.Groups = append(f.Groups, g)
	}
	return f
}

// flowService returns the API of a service. It omits a service that is neither configured nor deployed
// on the cluster, because its default address is closed or belongs to another cluster.
func flowService(transport http.RoundTripper, name, setting string, deployed bool) dataflow.Service {
	s := dataflow.Service{Setting: setting}
	if found, ok := transport.(*sibling.Service); transport == nil || ok && !found.Configured() && !deployed {
		return s
	}
	// The transport replaces the address, and the context limits the duration.
	s.Endpoint = &jsonapi.Endpoint{Name: name, URL: "http://service", HTTP: httpclient.Over(withCallerCredentials{transport}, 0)}
	s.Endpoint.Unreachable = func(cause error) error {
		return explained{cause, errorText(unreachable{fmt.Errorf("cannot reach %s: %w", name, cause)})}
	}
	return s
}

// withCallerCredentials is a transport that authenticates as the caller in a request's context.
type withCallerCredentials struct{ next http.RoundTripper }

func (t withCallerCredentials) RoundTrip(r *http.Request) (*http.Response, error) {
	if header := service.CallerOf(r.Context()).Authorization(); header != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", header)
	}
	return t.next.RoundTrip(r)
}
