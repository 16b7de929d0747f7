package api

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

// checkSeen compares the current state with the one in a request body that has nothing else. The body is optional.
func (r *request) checkSeen(what string, current func(*request) (state, error)) error {
	var params struct {
		Seen state `json:"seen"`
	}
	if r.ContentLength == 0 {
		return nil
	}
	err := body(r, &params)
	if err != nil {
		return err
	}
	return params.Seen.checkWith(r, what, current)
}

// checkWith is like check, but reads the current state only for a conditional request.
func (seen state) checkWith(r *request, what string, current func(*request) (state, error)) error {
	if seen == nil {
		return nil
	}
	now, err := current(r)
	if err != nil {
		return err
	}
	return seen.check(what, now)
}

// topicState tells a topic from a later one with its name.
func topicState(r *request) (state, error) {
	name := r.PathValue("topic")
	details, err := r.fetchTopics(name)
	if err != nil {
		return nil, err
	}
	d := details[name]
	return state{"topic ID": d.ID.String(), "partitions": strconv.Itoa(len(d.Partitions))}, d.Err
}

// groupState returns the committed offsets of a group, only for the query parameter topic if that is set.
func groupState(r *request) (state, error) {
	g, _, err := r.group()
	if err != nil {
		return nil, err
	}
	committed, err := r.committed(g)
	current, only := state{}, r.URL.Query().Get("topic")
	for _, o := range committed.Sorted() {
		if only == "" || o.Topic == only {
			current.addOffset(o.Topic, o.Partition, o.At)
		}
	}
	return current, err
}

func (seen state) addOffset(topic string, partition int32, offset int64) {
	if offset >= 0 {
		seen[fmt.Sprintf("%s-%d", topic, partition)] = strconv.FormatInt(offset, 10)
	}
}

// committed reads the offsets of a group from its coordinator, because those of the snapshot are seconds old.
func (r *request) committed(g *watch.Group) (kadm.Offsets, error) {
	if g.Type != groupinfo.Share {
		fetched, err := r.reader.FetchOffsets(r.Context(), g.Name)
		if err != nil {
			return nil, err
		}
		return fetched.Offsets(), fetched.Error()
	}
	ctx, cancel := r.bounded()
	defer cancel()
	committed := kadm.Offsets{}
	plan, err := r.admin().PlanReset(ctx, g.Name, nil, admin.ResetTarget{Kind: admin.ResetToLatest})
	if status(err) == http.StatusConflict { // the group has members, so the brokers reject any change
		for o := range g.Offsets.All() {
			committed.AddOffset(o.Topic, o.Partition, o.Committed, -1)
		}
		return committed, nil
	}
	for _, p := range plan {
		if p.OldOffset != nil {
			committed.AddOffset(p.Topic, p.Partition, *p.OldOffset, -1)
		}
	}
	if errors.Is(err, admin.ErrNoCommittedOffset) {
		err = nil
	}
	return committed, err
}
