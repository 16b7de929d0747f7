package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/service"
)

const (
	hourMs = 60 * 60 * 1000
	// lagWarningMs is the time lag at which the overview warns about a group.
	lagWarningMs = 60 * 1000
	// transactionWarningMs is the age at which the overview warns about an open transaction. It is
	// five times the default transaction.timeout.ms of Kafka's producer.
	transactionWarningMs = 5 * 60 * 1000
	// diskWarningDays is how many days in advance the overview warns that a disk will be full.
	diskWarningDays = 7
)

// Verdict summarizes the health of a cluster and lists its problems.
type Verdict struct {
	Level string `json:"level"` // good, warn, bad
	Text  string `json:"text"`
	More  string `json:"more"`
	Notes []Note `json:"notes"`
}

// Note describes one problem.
type Note struct {
	Level string `json:"level"`
	Text  string `json:"text"`
	Page  string `json:"page"` // the page to link to: topics, topic, group, groups or nodes
	Name  string `json:"name,omitempty"`
}

// assessHealth derives a cluster's health from a snapshot.
func assessHealth(p *watch.Picture) Verdict { return assessWithBackup(p, nil) }

// assessWithBackup is like assessHealth, and includes the status of backups unless that is nil.
func assessWithBackup(p *watch.Picture, backup *backupapi.Status) Verdict {
	v := Verdict{Level: "good", Notes: []Note{}}
	if p.At == 0 {
		return Verdict{Level: "bad", Text: "The cluster is unreachable.", More: p.Trouble, Notes: v.Notes}
	}
	if p.Stale {
		return Verdict{Level: "bad", Text: "The cluster is unreachable.", More: "Showing the last known state (" + p.Trouble + ").", Notes: v.Notes}
	}
	if p.Trouble != "" {
		v.add("warn", p.Trouble, "nodes", "")
	}
	var leaderless, underReplicated []string
	for _, name := range slices.Sorted(maps.Keys(p.Topics)) {
		switch t := p.Topics[name]; {
		case strings.HasSuffix(t.Trouble, "no leader"):
			leaderless = append(leaderless, name)
		case t.Trouble != "":
			underReplicated = append(underReplicated, name)
		}
	}
	if len(leaderless) > 0 {
		v.add("bad", fmt.Sprintf("Offline partitions in %s: they have no leader, so clients cannot produce to them or consume from them.", abbreviate(leaderless)), one(leaderless, "topic", "topics"), leaderless[0])
	}
	if len(underReplicated) > 0 {
		v.add("warn", abbreviate(underReplicated)+one(underReplicated, " has", " have")+" under-replicated partitions.", one(underReplicated, "topic", "topics"), underReplicated[0])
	}
	for _, n := range p.Nodes {
		if n.Trouble != "" {
			v.add("bad", fmt.Sprintf("Broker %d has an offline log directory: %s", n.ID, n.Trouble), "nodes", "")
		}
		if days, ok := daysLeft(&n); ok && days < diskWarningDays {
			v.add("warn", fmt.Sprintf("At the current rate, the disk of broker %d will be full in %s.", n.ID, days), "nodes", "")
		}
	}
	v.addBackup(backup)
	v.addTransactions(p.Transactions)
	late := slices.Collect(maps.Values(p.Groups))
	late = slices.DeleteFunc(late, func(g *watch.Group) bool { return g.Behind.Ms < lagWarningMs || len(g.Members) == 0 })
	slices.SortFunc(late, func(a, b *watch.Group) int {
		return cmp.Or(cmp.Compare(b.Behind.Ms, a.Behind.Ms), strings.Compare(a.Name, b.Name))
	})
	for i, g := range late {
		if i == 3 {
			v.add("warn", fmt.Sprintf("Other consumer groups with a lag of more than one minute: %d.", len(late)-i), "groups", "")
			break
		}
		v.add("warn", fmt.Sprintf("Consumer group %s is %s behind%s.", g.Name, formatDuration(g.Behind.Ms), lagTrend(p, g)), "group", g.Name)
	}
	partitions := 0
	for _, t := range p.Topics { //det:ok a sum
		partitions += len(t.Partitions)
	}
	switch v.Level {
	case "bad":
		v.Text = "Degraded. "
	default:
		v.Text = "Healthy. "
	}
	switch {
	case p.Counting:
		v.Text += "Loading message counts and consumer groups."
	case len(v.Notes) == 0:
		v.Text += "No issues found."
	case len(v.Notes) == 1:
		v.Text += "1 issue needs attention."
	default:
		v.Text += fmt.Sprintf("%d issues need attention.", len(v.Notes))
	}
	v.More = fmt.Sprintf("%s on %s.", plural(partitions, "partition"), plural(len(p.Nodes), "broker"))
	return v
}

func (v *Verdict) add(level, text, page, name string) {
	if level == "bad" || v.Level == "good" {
		v.Level = level
	}
	v.Notes = append(v.Notes, Note{level, text, page, name})
}

// addTransactions warns about the transactions that have been open for a long time.
func (v *Verdict) addTransactions(open []watch.Transaction) {
	open = slices.DeleteFunc(slices.Clone(open), func(t watch.Transaction) bool { return t.Age.Ms < transactionWarningMs })
	for i, t := range open {
		if i == 3 {
			v.add("warn", fmt.Sprintf("Other transactions that have been open for more than %s: %d.", formatDuration(transactionWarningMs), len(open)-i), "topics", "")
			break
		}
		name, age := "A transaction", formatDuration(t.Age.Ms)
		if t.ID != "" {
			name = "Transaction " + t.ID
		}
		if t.Age.AtLeast {
			age = "at least " + age
		}
		v.add("warn", fmt.Sprintf("%s has been open for %s. Consumers of %s with isolation.level=read_committed cannot read past it.", name, age, abbreviate(t.Topics)), "topic", t.Topics[0])
	}
}

// lagTrend describes whether a group is catching up, as the end of a sentence.
func lagTrend(p *watch.Picture, g *watch.Group) string {
	var written float64
	seen := map[string]bool{}
	for _, o := range g.Offsets {
		if t := p.Topics[o.Topic]; t != nil && !seen[o.Topic] {
			seen[o.Topic] = true
			written += t.Rate
		}
	}
	switch {
	case g.Rate < 1:
		return " and is not making progress"
	case written > g.Rate*1.05:
		return fmt.Sprintf(" and is falling further behind (%.0f messages/s produced, %.0f consumed)", written, g.Rate)
	}
	left := float64(g.Lag) / max(g.Rate-written, 0.001)
	return fmt.Sprintf(" and will catch up in about %s", formatDuration(int64(left*1000)))
}

type daysOf float64

func (d daysOf) String() string { return formatDuration(int64(float64(d) * 24 * hourMs)) }

// daysLeft estimates when a node's disks will be full, from the growth of its logs in the last
// hour.
func daysLeft(n *watch.Node) (daysOf, bool) {
	if n.Free < 0 || len(n.BytesAt) < 2 {
		return 0, false
	}
	last := n.BytesAt[len(n.BytesAt)-1]
	i, _ := slices.BinarySearchFunc(n.BytesAt, last.At-hourMs, func(p watch.Point, at int64) int { return cmp.Compare(p.At, at) })
	first := n.BytesAt[min(i, len(n.BytesAt)-2)]
	grown, took := last.Value-first.Value, float64(last.At-first.At)
	if grown <= 0 || took < 5*60*1000 {
		return 0, false
	}
	return daysOf(float64(n.Free) / grown * took / (24 * hourMs)), true
}

// formatDuration formats a duration in its most readable unit.
func formatDuration(ms int64) string {
	switch s := ms / 1000; {
	case s < 120:
		return plural(int(s), "second")
	case s < 120*60:
		return plural(int(s/60), "minute")
	case s < 48*3600:
		return plural(int(s/3600), "hour")
	default:
		return plural(int(min(s/86400, 99999)), "day")
	}
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprint(n, " ", what, "s")
}

func one(list []string, single, many string) string {
	if len(list) == 1 {
		return single
	}
	return many
}

// abbreviate lists up to two names, followed by the number of remaining names.
func abbreviate(list []string) string {
	switch len(list) {
	case 1, 2:
		return strings.Join(list, " and ")
	}
	return fmt.Sprintf("%s, %s and %d more", list[0], list[1], len(list)-2)
}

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
		v := assessHealth(p)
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
	internal := 0
	for _, t := range seen.Topics { //det:ok sums
		records += t.Records
		if t.Bytes > 0 {
			bytes += t.Bytes
		}
		if t.Internal {
			internal++
		}
	}
	var left *float64
	for _, n := range p.Nodes {
		if days, ok := daysLeft(&n); ok && (left == nil || float64(days) < *left) {
			left = (*float64)(&days)
		}
	}
	if p.Counting {
		records, bytes = watch.Later, watch.Later
	}
	backup := backupStatus(r, p.Stale || p.At == 0)
	written := r.cluster.Watch.Written("", p.At-hourMs)
	return map[string]any{
		"at": p.At, "clusterId": p.ClusterID, "controller": p.Controller, "verdict": assessWithBackup(seen, backup), "backup": backup, "nodes": seen.Nodes,
		"topics": len(seen.Topics) - internal, "internal": internal, "groups": len(seen.Groups), "records": records, "bytes": bytes,
		"written": written, "daysLeft": left, "counting": p.Counting, "stale": p.Stale,
	}, nil
}

// visible returns the part of a snapshot that the caller may describe. Without authentication, that
// is the whole snapshot.
func visible(r *request, p *watch.Picture) (*watch.Picture, error) {
	if r.client == r.cluster.Client {
		return p, nil
	}
	listed, err := r.reader.ListTopicsWithInternal(r.Context())
	if err != nil {
		return nil, err
	}
	seen := *r.withoutPaths(p)
	seen.Topics, seen.Groups = map[string]*watch.Topic{}, map[string]*watch.Group{}
	for name, t := range p.Topics { //det:ok copies a map into a map
		if _, ok := listed[name]; ok {
			seen.Topics[name] = t
		}
	}
	seen.Transactions = nil
	for _, t := range p.Transactions { // without IDs, which the caller may not be allowed to describe
		if topics := slices.DeleteFunc(slices.Clone(t.Topics), func(name string) bool { return seen.Topics[name] == nil }); len(topics) > 0 {
			seen.Transactions = append(seen.Transactions, watch.Transaction{Topics: topics, Age: t.Age})
		}
	}
	groups, err := r.describableGroups()
	for name, g := range p.Groups { //det:ok copies a map into a map
		if _, ok := groups[name]; ok {
			seen.Groups[name] = g.Within(seen.Topics)
		}
	}
	return &seen, err
}

// withoutPaths returns a snapshot without the log directories and the errors that can name them,
// unless the caller may describe the cluster.
func (r *request) withoutPaths(p *watch.Picture) *watch.Picture {
	if may, _ := service.CallerOf(r.Context()).MayDescribeCluster(r.Context()); may {
		return p
	}
	const hidden = "the details require the Describe permission on the cluster"
	seen := *p
	seen.Nodes = slices.Clone(p.Nodes)
	for i := range seen.Nodes {
		n := &seen.Nodes[i]
		if n.Dirs = []watch.Dir{}; n.Trouble != "" {
			n.Trouble = hidden
		}
	}
	if seen.Trouble != "" {
		seen.Trouble = "some brokers did not respond; " + hidden
	}
	return &seen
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
