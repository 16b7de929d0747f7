package api

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/service"
)

const hourMs = 60 * 60 * 1000

// lagTrend describes whether a group is catching up, as the end of a sentence.
func lagTrend(p *watch.Picture, g *watch.Group) string {
	var written float64
	seen := map[string]bool{}
	for o := range g.Offsets.All() {
		if t := p.Topics[o.Topic]; t != nil && !seen[o.Topic] {
			seen[o.Topic] = true
			written += max(t.Rate, 0)
		}
	}
	switch {
	case g.Rate < 0:
		return " and its progress is unknown"
	case g.Rate < 1:
		return " and is not making progress"
	case written > g.Rate*1.05:
		return fmt.Sprintf(" and is falling further behind (%.0f messages/s produced, %.0f consumed)", written, g.Rate)
	}
	left := float64(g.Lag) / max(g.Rate-written, 0.001)
	return fmt.Sprintf(" and will catch up in about %s", health.Duration(int64(left*1000)))
}

func plural(n int, noun string) string { return health.Plural(n, noun) }

func abbreviate(names []string) string { return health.Abbreviate(names) }

func (a *API) clusters(w http.ResponseWriter, r *http.Request) {
	type entry struct {
		Name     string `json:"name"`
		Level    string `json:"level"`
		Text     string `json:"text"`
		Nodes    int    `json:"nodes"`
		Registry bool   `json:"registry"`
		Connect  bool   `json:"connect"`
	}
	out := struct {
		Clusters []entry `json:"clusters"`
		User     string  `json:"user"`
		Leaves   bool    `json:"leaves"` // whether the user can sign out; false with a client certificate
		ReadOnly bool    `json:"readOnly"`
	}{User: callerName(r.Context()), Leaves: a.SignedIn != nil && a.SignedIn(r), ReadOnly: a.ReadOnly}
	all, _ := service.CallerOf(r.Context()).MayDescribeCluster(r.Context())
	for _, c := range a.Clusters {
		if !c.Signed && !all {
			continue
		}
		p := c.Watch.Picture()
		req := &request{Request: r, cluster: c, client: c.Client, api: a}
		seen := p
		if caller := service.CallerOf(r.Context()); caller != nil && c.Signed {
			req.client = caller.Client
			// The result omits other users' topics and groups.
			seen = &watch.Picture{At: p.At, Stale: p.Stale, NoQuorum: p.NoQuorum, Nodes: p.Nodes}
		}
		v := verdict(seen, req.facts(false)) // every page waits for this response
		out.Clusters = append(out.Clusters, entry{c.Name, v.Level, v.Text, len(p.Nodes), c.Registry != nil, c.Connect != nil})
	}
	reply(w, out, nil)
}

func overview(r *request) (any, error) {
	p := r.cluster.Watch.Glance(r.Context())
	seen, err := visible(r, p)
	if err != nil {
		return nil, err
	}
	var records, bytes int64
	internal, unknown := 0, p.Stale
	for _, t := range seen.Topics { //det:ok sums
		if !t.Internal {
			records += t.Records
			unknown = unknown || t.Unknown
		}
		if t.Bytes > 0 {
			bytes += t.Bytes
		}
		if t.Internal {
			internal++
		}
	}
	groups := slices.DeleteFunc(slices.Collect(maps.Keys(seen.Groups)), job.IsGroup) //det:ok only counted
	var left *float64
	for _, n := range seen.Nodes {
		days := float64(n.FullInMs) / (24 * hourMs)
		if days >= 0 && (left == nil || days < *left) {
			left = &days
		}
	}
	if p.Counting {
		records, bytes = watch.Later, watch.Later
	} else if unknown {
		records = -1
	}
	facts := r.facts(!p.Degraded() && p.At != 0)
	var backup *backupapi.Status
	if facts != nil {
		backup = facts.Backup
	}
	written := r.cluster.Watch.Written("", p.At-hourMs)
	if !r.seesCluster() {
		written = r.cluster.Watch.WrittenTo(seen.Topics, p.At-hourMs)
	}
	return map[string]any{
		"at": p.At, "clusterId": p.ClusterID, "controller": p.Controller, "verdict": verdict(seen, facts), "backup": backup, "nodes": seen.Nodes,
		"topics": len(seen.Topics) - internal, "internal": internal, "groups": len(groups),
		"records": records, "bytes": bytes,
		"written": written, "daysLeft": left, "counting": p.Counting, "stale": p.Stale, "checking": facts == nil,
	}, nil
}

// visible returns the part of a snapshot that the caller may describe. Without authentication, that
// is the whole snapshot.
func visible(r *request, p *watch.Picture) (*watch.Picture, error) {
	if r.client == r.cluster.Client {
		return p, nil
	}
	listed, err := r.describableTopics(r.Context())
	if err != nil {
		return nil, err
	}
	seen := *p
	seen.Topics, seen.Groups = map[string]*watch.Topic{}, map[string]*watch.Group{}
	for name, t := range p.Topics { //det:ok copies a map into a map
		if _, ok := listed[name]; ok {
			seen.Topics[name] = t
		}
	}
	if !r.seesCluster() {
		hideClusterFigures(&seen)
	}
	seen.Transactions = nil
	for _, t := range p.Transactions { // without IDs, which the caller may not be allowed to describe
		if topics := slices.DeleteFunc(slices.Clone(t.Topics), func(name string) bool { return seen.Topics[name] == nil }); len(topics) > 0 {
			seen.Transactions = append(seen.Transactions, watch.Transaction{Topics: topics, Age: t.Age})
		}
	}
	groups, err := r.describableGroups(p)
	for name, g := range p.Groups { //det:ok copies a map into a map
		if _, ok := groups[name]; ok {
			seen.Groups[name] = g.Within(seen.Topics)
		}
	}
	return &seen, err
}

// seesCluster reports whether the caller may describe the cluster.
func (r *request) seesCluster() bool {
	may, _ := service.CallerOf(r.Context()).MayDescribeCluster(r.Context())
	return may
}

// hideClusterFigures removes the figures that include other users' topics, the log directories, and
// the errors that can name them. It counts the replicas of the snapshot's topics instead.
func hideClusterFigures(p *watch.Picture) {
	const hidden = "the details require the Describe permission on the cluster"
	leads := map[int32]int{}
	replicas := map[int32]int{}
	for _, t := range p.Topics { //det:ok counts
		for _, partition := range t.Partitions {
			leads[partition.Leader]++
			for _, id := range partition.Replicas {
				replicas[id]++
			}
		}
	}
	p.Nodes = slices.Clone(p.Nodes)
	for i, n := range p.Nodes {
		p.Nodes[i] = watch.Node{
			ID: n.ID, Host: n.Host, Port: n.Port, Rack: n.Rack, Leads: leads[n.ID], Replicas: replicas[n.ID],
			Bytes: -1, Total: -1, Free: -1, Dirs: []watch.Dir{}, Down: n.Down, FullInMs: -1,
		}
		if n.Trouble != "" {
			p.Nodes[i].Trouble = hidden
		}
	}
	if p.Trouble != "" {
		p.Trouble = "some brokers did not respond; " + hidden
	}
}

// find returns the topics and groups whose names contain the query text.
func find(r *request) (any, error) {
	p, err := visible(r, r.cluster.Watch.Glance(r.Context()))
	if err != nil {
		return nil, err
	}
	type hit struct {
		Page string `json:"page"`
		Name string `json:"name"`
	}
	const hitsMax = 20
	want, hits := strings.ToLower(r.URL.Query().Get("q")), []hit{}
	take := func(page string, list []string) {
		slices.SortStableFunc(list, func(a, b string) int {
			return strings.Index(strings.ToLower(a), want) - strings.Index(strings.ToLower(b), want)
		})
		for _, name := range list {
			if len(hits) < hitsMax && strings.Contains(strings.ToLower(name), want) {
				hits = append(hits, hit{page, name})
			}
		}
	}
	if want != "" {
		take("topic", slices.Sorted(maps.Keys(p.Topics)))
		take("group", slices.Sorted(maps.Keys(p.Groups)))
	}
	return map[string]any{"hits": hits}, nil
}
