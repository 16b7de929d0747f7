package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/console/internal/offsets"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/job"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

type groupRow struct {
	Name     string             `json:"name"`
	State    string             `json:"state"`
	Type     string             `json:"type"`
	Members  int                `json:"members"`
	Topics   int                `json:"topics"`
	Lag      int64              `json:"lag"`
	Behind   watch.Lateness     `json:"behind"`
	Rate     float64            `json:"rate"`
	Error    string             `json:"error,omitempty"`
	Line     []watch.Point      `json:"line"`
	InFlight *shareapi.InFlight `json:"inFlight,omitempty"`
}

// knownLag returns the lag of a group, or -1 if any part of it is unknown.
func knownLag(g *watch.Group) int64 {
	if g.Error != "" || g.Unknown {
		return -1
	}
	return g.Lag
}

// knownMembers returns the number of members, or -1 if the group could not be described.
func knownMembers(g *watch.Group) int {
	if g.Error != "" && len(g.Members) == 0 {
		return -1
	}
	return len(g.Members)
}

// lagHistory returns the history of a group's lag, unless it covers topics that the caller may not describe.
func (r *request) lagHistory(g *watch.Group, since int64) (records, ms []watch.Point) {
	if g.Partial {
		return nil, nil
	}
	return r.cluster.Watch.Lag(g.Name, since)
}

func groups(r *request) (any, error) { return groupsOfType(r, "") }

// groupsOfType lists the groups of one type, or all groups if the type is empty.
func groupsOfType(r *request, only string) (any, error) {
	p, err := visible(r, r.cluster.Watch.Glance(r.Context()))
	if err != nil {
		return nil, err
	}
	q := r.URL.Query()
	want, rows, hidden := strings.ToLower(q.Get("q")), []groupRow{}, 0
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		g := p.Groups[name]
		if !strings.Contains(strings.ToLower(name), want) || only != "" && g.Type != only {
			continue
		}
		if job.IsGroup(name) && q.Get("internal") == "" {
			hidden++
			continue
		}
		rows = append(rows, groupRow{
			Name: name, State: g.State, Type: g.Type, Members: knownMembers(g), Topics: g.Offsets.TopicCount(),
			Lag: knownLag(g), Behind: g.Behind, Rate: g.Rate, Error: g.Error, InFlight: inFlight(g),
		})
	}
	switch q.Get("sort") {
	case "name":
	case "members":
		slices.SortStableFunc(rows, func(a, b groupRow) int { return cmp.Compare(b.Members, a.Members) })
	case "lag":
		slices.SortStableFunc(rows, func(a, b groupRow) int { return cmp.Compare(b.Lag, a.Lag) })
	default: // users look for the largest lag first
		slices.SortStableFunc(rows, func(a, b groupRow) int {
			return cmp.Or(cmp.Compare(b.Behind.Ms, a.Behind.Ms), cmp.Compare(b.Lag, a.Lag))
		})
	}
	total := len(rows)
	rows = page(r, rows)
	for i := range rows {
		rows[i].Line, _ = r.lagHistory(p.Groups[rows[i].Name], p.At-hourMs)
	}
	return map[string]any{
		"at": p.At, "groups": rows, "total": total, "hidden": hidden, "counting": p.Counting, "stale": p.Stale,
	}, nil
}

func (r *request) group() (*watch.Group, *watch.Picture, error) {
	p, err := visible(r, r.cluster.Watch.Await(r.Context()))
	if err != nil {
		return nil, nil, err
	}
	name := r.URL.Query().Get("name")
	r.about = name
	if g := p.Groups[name]; g != nil {
		return g, p, nil
	}
	return nil, nil, httpError{http.StatusNotFound, fmt.Sprintf("consumer group %q does not exist, or you are not authorized to describe it", name)}
}

func group(r *request) (any, error) {
	g, p, err := r.group()
	if err != nil {
		return nil, err
	}
	lag, behind := r.lagHistory(g, p.At-24*hourMs)
	members, committed := g.Members, slices.Collect(g.Offsets.All())
	if members == nil {
		members = []watch.Member{}
	}
	if committed == nil {
		committed = []watch.Offset{}
	}
	return map[string]any{
		"name": g.Name, "state": g.State, "type": g.Type, "protocol": g.Protocol, "members": members, "offsets": committed, "lag": knownLag(g), "behind": g.Behind,
		"inFlight": inFlight(g), "topology": g.Topology, "partial": g.Partial,
		"rate": g.Rate, "error": g.Error, "lagLine": lag, "behindLine": behind, "at": p.At, "stale": p.Stale, "pace": strings.TrimPrefix(strings.TrimPrefix(lagTrend(p, g), " and "), " "),
	}, nil
}

// resetOffsets resets the committed offsets of a group. With the query parameter dry, it only
// returns the plan.
func resetOffsets(r *request) (any, error) {
	g, _, err := r.group()
	if err != nil {
		return nil, err
	}
	var params struct {
		Topic      string  `json:"topic"`      // empty means all of the group's topics
		Partitions []int32 `json:"partitions"` // empty means all
		To         string  `json:"to"`         // start, end, time, offset, by
		At         string  `json:"at"`         // a timestamp
		Offset     int64   `json:"offset"`     // for offset and by
		Seen       state   `json:"seen"`       // from the dry run
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	target := offsets.Target{Kind: offsets.Kind(params.To), Value: params.Offset}
	if !target.Kind.Valid() {
		return nil, badRequest("to must be start, end, time, offset or by")
	}
	if target.Kind == offsets.Time {
		zone, err := r.zone()
		if err != nil {
			return nil, err
		}
		if target.Value, err = records.ParseTime(params.At, zone); err != nil {
			return nil, badRequest(err.Error())
		}
	}
	selected, err := r.partitionsToReset(g, params.Topic, params.Partitions)
	if err != nil {
		return nil, err
	}
	moves, err := offsets.Plan(r.Context(), r.reader, selected, target)
	if err != nil {
		return nil, err
	}
	if len(moves) == 0 {
		return nil, badRequest("the selected partitions have no committed offset to shift")
	}
	var again, skipped int64
	current := state{}
	for _, m := range moves {
		current.addOffset(m.Topic, m.Partition, m.From)
		if m.From >= 0 {
			again += max(m.From-m.To, 0)
			skipped += max(m.To-m.From, 0)
		}
	}
	result := map[string]any{"moves": moves, "again": again, "skipped": skipped, "omitted": len(selected) - len(moves)}
	if r.URL.Query().Get("dry") != "" {
		result["seen"] = current
		return result, nil
	}
	if len(g.Members) > 0 && g.State != "Empty" {
		return nil, httpError{http.StatusConflict, fmt.Sprintf("the group has %s: stop all consumers before resetting offsets", plural(len(g.Members), "member"))}
	}
	err = params.Seen.check("the offsets", current)
	if err != nil {
		return nil, err
	}
	plan := make([]admin.OffsetReset, len(moves))
	for i, m := range moves {
		plan[i] = admin.OffsetReset{Topic: m.Topic, Partition: m.Partition, NewOffset: m.To}
	}
	ctx, cancel := r.bounded()
	defer cancel()
	return result, r.admin().CommitReset(ctx, g.Name, plan)
}

// partitionsToReset returns the partitions of a topic, or of all topics of the group if topic is
// empty. It includes those without a committed offset, in which the group would otherwise start
// according to auto.offset.reset. If only is not empty, it selects partitions by number.
func (r *request) partitionsToReset(g *watch.Group, topic string, only []int32) ([]offsets.Move, error) {
	committed, err := r.committed(g)
	if err != nil {
		return nil, err
	}
	names := []string{topic}
	if topic == "" {
		names = slices.Sorted(maps.Keys(committed))
	}
	if len(names) == 0 {
		return nil, badRequest("the group has no offsets to reset")
	}
	details, err := r.fetchTopics(names...) // the snapshot may not have the newest partitions
	if err != nil {
		return nil, err
	}
	var moves []offsets.Move
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, httpError{status(d.Err), fmt.Sprintf("cannot list the partitions of topic %q: %s", d.Topic, errorText(d.Err))}
		}
		for _, partition := range d.Partitions.Numbers() {
			if len(only) > 0 && !slices.Contains(only, partition) {
				continue
			}
			m := offsets.Move{Topic: d.Topic, Partition: partition, From: -1}
			if o, ok := committed.Lookup(d.Topic, partition); ok {
				m.From = o.At
			}
			moves = append(moves, m)
		}
	}
	for _, partition := range only {
		if !slices.ContainsFunc(moves, func(m offsets.Move) bool { return m.Partition == partition }) {
			return nil, badRequest(fmt.Sprintf("partition %d does not exist in %s", partition, abbreviate(names)))
		}
	}
	return moves, nil
}

// deleteOffsets deletes a group's committed offsets for a topic that it no longer consumes, so that
// the topic stops counting toward its lag.
func deleteOffsets(r *request) (any, error) {
	g, _, err := r.group()
	if err != nil {
		return nil, err
	}
	topic, of := r.URL.Query().Get("topic"), kadm.TopicsSet{}
	err = r.checkSeen("the offsets", groupState)
	if err != nil {
		return nil, err
	}
	r.about = g.Name + " for " + topic
	committed, err := r.committed(g)
	if err != nil {
		return nil, err
	}
	for _, o := range committed[topic] {
		if o.At >= 0 {
			of.Add(topic, o.Partition)
		}
	}
	if len(of) == 0 {
		return nil, httpError{http.StatusNotFound, fmt.Sprintf("the group has no committed offsets for topic %q", topic)}
	}
	ctx, cancel := r.bounded()
	defer cancel()
	return nil, r.admin().DeleteOffsets(ctx, g.Name, g.Type, of)
}

func deleteGroup(r *request) (any, error) {
	r.about = r.URL.Query().Get("name")
	err := r.checkSeen("the offsets", groupState)
	if err != nil {
		return nil, err
	}
	ctx, cancel := r.bounded()
	defer cancel()
	_, err = r.admin().DeleteGroups(ctx, admin.DeleteGroupsOptions{}, r.about)
	return nil, admin.FirstFailure(err)
}
