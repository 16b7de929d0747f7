package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin"
)

// pageSize is the number of rows in one page of a list.
const pageSize = 100

// page returns the page of a list that the query parameter from selects.
func page[T any](r *request, all []T) []T {
	from, _ := strconv.Atoi(r.URL.Query().Get("from"))
	from = min(max(from, 0), len(all))
	return all[from:min(from+pageSize, len(all))]
}

type topicRow struct {
	Name       string         `json:"name"`
	Internal   bool           `json:"internal,omitempty"`
	Partitions int            `json:"partitions"`
	Replicas   int            `json:"replicas"`
	Records    int64          `json:"records"`
	AtMost     bool           `json:"atMost,omitempty"` // Records is an upper bound
	Bytes      int64          `json:"bytes"`
	Remote     int64          `json:"remoteBytes,omitempty"`
	Rate       float64        `json:"rate"`
	Trouble    string         `json:"trouble,omitempty"`
	Groups     int            `json:"groups"`
	Behind     watch.Lateness `json:"behind"` // the largest time lag of any group
	Line       []watch.Point  `json:"line"`
	Cleanup    string         `json:"cleanup,omitempty"`
	Retention  string         `json:"retention,omitempty"`
}

// knownRecords returns the record count of a topic, or -1 if any part of it is unknown.
func knownRecords(t *watch.Topic) int64 {
	if t.Unknown && t.Records != watch.Later {
		return -1
	}
	return t.Records
}

// longestLags returns the longest time lag of any group, by topic.
func longestLags(p *watch.Picture) map[string]watch.Lateness {
	longest := map[string]watch.Lateness{}
	for _, name := range slices.Sorted(maps.Keys(p.Groups)) {
		if p.Groups[name].Behind.Ms == 0 {
			continue
		}
		for o := range p.Groups[name].Offsets.All() {
			if o.Behind.Ms > longest[o.Topic].Ms {
				longest[o.Topic] = o.Behind
			}
		}
	}
	return longest
}

func topics(r *request) (any, error) {
	p, err := visible(r, r.cluster.Watch.Glance(r.Context()))
	if err != nil {
		return nil, err
	}
	q := r.URL.Query()
	want, internal := strings.ToLower(q.Get("q")), q.Get("internal") != ""
	rows, hidden := []topicRow{}, 0
	behind := longestLags(p)
	for _, name := range slices.Sorted(maps.Keys(p.Topics)) {
		t := p.Topics[name]
		if !strings.Contains(strings.ToLower(name), want) {
			continue
		}
		if t.Internal && !internal {
			hidden++
			continue
		}
		row := topicRow{
			Name: name, Internal: t.Internal, Partitions: len(t.Partitions), Replicas: t.Replicas,
			Records: knownRecords(t), Bytes: t.Bytes, Rate: t.Rate, Trouble: t.Trouble, Remote: t.RemoteBytes,
		}
		for _, g := range t.Groups {
			if p.Groups[g] != nil { // the caller may describe it
				row.Groups++
			}
		}
		row.Behind = behind[name]
		rows = append(rows, row)
	}
	by := map[string]func(a, b topicRow) int{
		"partitions": func(a, b topicRow) int { return cmp.Compare(b.Partitions, a.Partitions) },
		"records":    func(a, b topicRow) int { return cmp.Compare(b.Records, a.Records) },
		"bytes":      func(a, b topicRow) int { return cmp.Compare(b.Bytes+b.Remote, a.Bytes+a.Remote) },
		"rate":       func(a, b topicRow) int { return cmp.Compare(b.Rate, a.Rate) },
		"behind":     func(a, b topicRow) int { return cmp.Compare(b.Behind.Ms, a.Behind.Ms) },
	}
	if order := by[q.Get("sort")]; order != nil {
		slices.SortStableFunc(rows, order)
	}
	total := len(rows)
	rows = page(r, rows)
	r.decorate(rows, p.At)
	return map[string]any{"at": p.At, "topics": rows, "total": total, "hidden": hidden, "counting": p.Counting, "stale": p.Stale}, nil
}

// decorate adds the fields that are computed only for the rows of the current page.
func (r *request) decorate(rows []topicRow, at int64) {
	var names []string
	for i := range rows {
		rows[i].Line = r.cluster.Watch.Written(rows[i].Name, at-hourMs)
		names = append(names, rows[i].Name)
	}
	if len(names) == 0 {
		return
	}
	r, cancel := r.optional()
	defer cancel()
	configs, _ := r.reader.DescribeTopicConfigs(r.Context(), names...) // the list is useful even without configurations
	gaps := r.withGaps(configs, names...)
	for i := range rows {
		rows[i].AtMost = rows[i].Records > 0 && gaps[rows[i].Name]
	}
	for _, c := range configs {
		i := slices.Index(names, c.Name)
		for _, setting := range c.Configs {
			if i < 0 || setting.Value == nil {
				continue
			}
			switch setting.Key {
			case "cleanup.policy":
				rows[i].Cleanup = *setting.Value
			case "retention.ms":
				rows[i].Retention = *setting.Value
			}
		}
	}
}

// fetchTopics requests fresh metadata for the named topics, or for all topics if none are named. It
// requests the authorized operations too, because that bypasses the client's metadata cache.
func (r *request) fetchTopics(names ...string) (kadm.TopicDetails, error) {
	return r.reader.ListTopicsWithInternal(kadm.WithAuthorizedOps(r.Context()), names...)
}

// findTopic returns the request's topic if the caller may describe it.
func (r *request) findTopic() (*watch.Topic, *watch.Picture, error) {
	p, err := visible(r, r.cluster.Watch.Await(r.Context()))
	if err != nil {
		return nil, nil, err
	}
	name := r.PathValue("topic")
	if t := p.Topics[name]; t != nil {
		return t, p, nil
	}
	detail, err := r.fetchTopics(name) // the topic may be newer than the snapshot
	if err != nil {
		return nil, nil, err
	}
	d, ok := detail[name]
	if !ok || d.Err != nil {
		return nil, nil, errors.Join(httpError{404, fmt.Sprintf("topic %q does not exist, or you are not authorized to describe it", name)})
	}
	t := &watch.Topic{Name: name, Internal: admin.IsInternalTopic(name), Bytes: -1}
	for _, part := range d.Partitions.Sorted() {
		t.Partitions = append(t.Partitions, watch.Partition{Number: part.Partition, Leader: part.Leader, Replicas: part.Replicas, ISR: part.ISR, Bytes: -1})
		t.Replicas = len(part.Replicas)
	}
	return t, p, nil
}

func topic(r *request) (any, error) {
	t, p, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	type reader struct {
		Name    string         `json:"name"`
		State   string         `json:"state"`
		Members int            `json:"members"`
		Lag     int64          `json:"lag"`
		Behind  watch.Lateness `json:"behind"`
	}
	readers := []reader{}
	for _, name := range t.Groups {
		g := p.Groups[name]
		if g == nil {
			continue
		}
		row := reader{Name: name, State: cmp.Or(g.State, "unknown"), Members: knownMembers(g)}
		for _, o := range g.OffsetsOf(t.Name) {
			if o.Unknown || g.Error != "" {
				row.Lag = -1
			} else if row.Lag >= 0 {
				row.Lag += o.Lag
			}
			if o.Behind.Ms > row.Behind.Ms {
				row.Behind = o.Behind
			}
		}
		readers = append(readers, row)
	}
	return map[string]any{
		"name": t.Name, "internal": t.Internal, "partitions": t.Partitions, "replicas": t.Replicas,
		"records": knownRecords(t), "bytes": t.Bytes, "remoteBytes": t.RemoteBytes, "rate": t.Rate,
		"atMost": t.Records > 0 && r.mayHaveGaps(t.Name), "trouble": t.Trouble, "groups": readers, "written": r.cluster.Watch.Written(t.Name, p.At-24*hourMs), "at": p.At, "nodes": len(p.Nodes), "stale": p.Stale,
	}, nil
}

func createTopic(r *request) (any, error) {
	var params struct {
		Name       string            `json:"name"`
		Partitions int32             `json:"partitions"`
		Replicas   int16             `json:"replicas"`
		Settings   map[string]string `json:"settings"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	r.about = params.Name
	if err := removeUnits(params.Settings); err != nil {
		return nil, err
	}
	spec := admin.TopicSpec{
		Partitions: cmp.Or(params.Partitions, -1), ReplicationFactor: cmp.Or(params.Replicas, -1), Configs: params.Settings,
	}
	_, err := r.admin().CreateTopics(r.Context(), spec, params.Name)
	return map[string]any{"name": params.Name}, admin.FirstFailure(err)
}

func deleteTopic(r *request) (any, error) {
	err := r.rejectInternal(r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	err = r.checkSeen("the topic", topicState)
	if err != nil {
		return nil, err
	}
	err = r.admin().CheckDeletion(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, badRequest(err.Error())
	}
	_, err = r.admin().DeleteTopics(r.Context(), false, r.PathValue("topic"))
	return nil, admin.FirstFailure(err)
}

func addPartitions(r *request) (any, error) {
	var params struct {
		Count int   `json:"count"`
		Seen  state `json:"seen"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	err := params.Seen.checkWith(r, "the topic", topicState)
	if err != nil {
		return nil, err
	}
	return nil, r.admin().GrowTopic(r.Context(), r.PathValue("topic"), params.Count, false)
}

// emptyTopic deletes all records up to the current end offsets.
func emptyTopic(r *request) (any, error) {
	name := r.PathValue("topic")
	err := r.rejectInternal(name)
	if err != nil {
		return nil, err
	}
	err = r.checkSeen("the topic", topicState)
	if err != nil {
		return nil, err
	}
	configs, _ := r.configValues(admin.TopicResource(name)) // the deletion does not require DescribeConfigs
	if configs["cleanup.policy"] == "compact" {
		return nil, badRequest("brokers do not delete the messages of a topic that is only compacted; " +
			"set cleanup.policy to compact,delete first, or produce a tombstone for each key")
	}
	ends, err := r.reader.ListEndOffsets(r.Context(), name)
	if err != nil {
		return nil, err
	}
	return nil, r.admin().DeleteRecords(r.Context(), ends.Offsets())
}
