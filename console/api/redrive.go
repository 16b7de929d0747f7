package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/internal/deadletter"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/client/admin"
)

// redriveBytesMax is the size at which a redrive produces the records that it has collected.
const redriveBytesMax = 4 << 20

// redriveParams is the body of a redrive request.
type redriveParams struct {
	To     string   `json:"to"`     // overrides the original topic
	Only   []string `json:"only"`   // if not nil, the destinations that the user has confirmed
	Rate   int      `json:"rate"`   // records per second; 0 means unlimited
	Remove bool     `json:"remove"` // delete the records from the queue after all were sent
}

// redriveProgress reports the progress of a redrive.
type redriveProgress struct {
	To       map[string]int            `json:"to"`      // number of records by target topic
	Unknown  int                       `json:"unknown"` // number of skipped records, without duplicates
	Skipped  map[deadletter.Reason]int `json:"skipped,omitempty"`
	Sent     int                       `json:"sent"`
	Removed  bool                      `json:"removed,omitempty"`
	Progress records.Progress          `json:"progress"`
	Done     bool                      `json:"done,omitempty"`
}

// collect routes dead letters until it has redriveBytesMax to send, and counts those that it skips.
func (p *redriveProgress) collect(router *letterRouter, list []*records.Record) (send []*kgo.Record, rest []*records.Record, err error) {
	for size := 0; len(list) > 0 && size < redriveBytesMax; list = list[1:] {
		rec, why, err := router.route(list[0])
		if err != nil {
			return nil, nil, err
		}
		if why == "" {
			send = append(send, rec)
			size += (&records.Record{Key: rec.Key, Value: rec.Value, Headers: rec.Headers}).Size()
			continue
		}
		p.Skipped[why]++
		if why != skipDuplicate {
			p.Unknown++
		}
	}
	return send, list, nil
}

// redrive sends the records of a dead letter queue back to their original topics and streams its
// progress. With the query parameter dry, it only counts the records for each target topic. It
// stops when the client disconnects.
func (a *API) redrive(r *request, out *lines) (err error) {
	var params redriveParams
	if err := body(r, &params); err != nil {
		return err
	}
	reader, err := a.reader(r)
	if err != nil {
		return err
	}
	state, acked := redriveProgress{To: map[string]int{}, Skipped: map[deadletter.Reason]int{}}, kadm.Offsets{}
	reader.Committed = true // aborted records must not become visible
	r.about = reader.Topic
	if params.To != "" && len(r.masks()) > 0 { // the target topic may not be masked
		return httpError{http.StatusForbidden, "this topic has masked fields, so its messages can only be sent to their original topics"}
	}
	q, err := a.query(r, reader)
	if err != nil {
		return err
	}
	q.Newest, q.Live, q.Limit = false, false, 0
	if one := r.URL.Query().Get("one") != ""; one && len(q.Ranges) == 1 {
		q.Ranges[0].To = min(q.Ranges[0].From+1, q.Ranges[0].To)
	} else if one {
		return badRequest("redriving a single message requires a partition and an offset")
	}
	if err := checkRemovable(r); params.Remove && err != nil {
		return err
	}
	dry := r.URL.Query().Get("dry") != ""
	known, err := r.fetchTopics()
	if err != nil {
		return err
	}
	if params.To != "" && (!known.Has(params.To) || params.To == reader.Topic) {
		return httpError{http.StatusNotFound, fmt.Sprintf("target topic %q does not exist or is the dead letter queue itself", params.To)}
	}
	internal, err := r.internalTopics()
	if err != nil {
		return err
	}
	if params.To != "" && internal.has(params.To) && !deadletter.IsRepartitionTopic(params.To) { // such a topic holds records, not state
		return errInternalTopic(params.To)
	}
	if params.Remove {
		err = r.checkDeletable(known[reader.Topic])
		if err != nil {
			return err
		}
	}
	defer func() {
		r.about = fmt.Sprintf("%s (%s to %s)", reader.Topic, plural(state.Sent, "message"), strings.Join(slices.Sorted(maps.Keys(state.To)), ", "))
	}()
	report := func(p records.Progress) error { state.Progress = p; return out.object(state) }
	router := &letterRouter{batcher: newBatcher(r), params: params, known: known, internal: internal, origins: map[string]*records.Reader{}, seen: map[deadletter.ID]bool{}}
	p, err := reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, p records.Progress) error {
		count := func(sent []*kgo.Record) error {
			if !dry {
				state.Sent += len(sent)
			}
			for _, rec := range sent {
				state.To[rec.Topic]++
			}
			return report(p)
		}
		for len(list) > 0 {
			send, rest, err := state.collect(router, list)
			if err != nil {
				return err
			}
			if dry {
				err = count(send)
			} else {
				err = router.produce(send, params.Rate, count)
			}
			if err != nil {
				return err
			}
			last := list[len(list)-len(rest)-1] // a batch is from one partition, in offset order
			acked.AddOffset(reader.Topic, last.Partition, last.Offset+1, -1)
			list = rest
		}
		return report(p)
	})
	if err != nil {
		return fmt.Errorf("the redrive failed after %s sent: %w", messagesWere(state.Sent), err)
	}
	if params.Remove && !dry {
		if state.Unknown > 0 {
			return fmt.Errorf("nothing was deleted, because %s skipped", messagesWere(state.Unknown))
		}
		if err := r.deleteRedriven(known[reader.Topic].ID, acked); err != nil {
			return fmt.Errorf("all messages were sent, but deleting them from the dead letter queue failed: %w", err)
		}
		state.Removed = len(acked) > 0
	}
	state.Done = true
	return report(p)
}

// checkDeletable returns an error if the brokers would not delete the records of a dead letter queue.
func (r *request) checkDeletable(queue kadm.TopicDetail) error {
	if isDenied(queue, kadm.OpDelete) {
		return httpError{http.StatusForbidden, "nothing was sent, because deleting the messages requires the Delete permission on topic " + queue.Topic}
	}
	_, err := r.admin().PlanPurge(r.Context(), admin.PurgeSpec{}, r.PathValue("topic"))
	if err != nil {
		return fmt.Errorf("nothing was sent, because the messages could not be deleted afterwards: %w", err)
	}
	return nil
}

// isDenied reports whether the brokers have listed the caller's operations on a topic without op.
func isDenied(topic kadm.TopicDetail, op kadm.ACLOperation) bool {
	return len(topic.AuthorizedOperations) > 0 && !slices.Contains(topic.AuthorizedOperations, op)
}

// deleteRedriven deletes the records before the given offsets, if the request's topic still has the given
// ID. DeleteRecords identifies a topic only by its name, and a redrive can take hours.
func (r *request) deleteRedriven(id kadm.TopicID, before kadm.Offsets) error {
	name := r.PathValue("topic")
	current, err := r.fetchTopics(name)
	if err = cmp.Or(err, current[name].Err); err != nil {
		return err
	}
	if current[name].ID != id {
		return fmt.Errorf("topic %s was recreated during the redrive", name)
	}
	return r.admin().DeleteRecords(r.Context(), before)
}

func messagesWere(n int) string {
	if n == 1 {
		return "1 message was"
	}
	return fmt.Sprint(n, " messages were")
}

// checkRemovable returns an error if the records that a request redrives cannot be deleted
// afterwards. Kafka deletes all records of a partition before an offset, so the redrive must not
// skip any.
func checkRemovable(r *request) error {
	params := r.URL.Query()
	switch from := params.Get("from"); {
	case params.Get("q") != "" || params.Get("one") != "":
		return badRequest("messages can be deleted only if all of them are redriven")
	case from == "time" || from == "offset":
		return badRequest("messages can be deleted only if the redrive starts at the oldest message (from=oldest)")
	}
	return nil
}
