package api

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

// originHeaders are the headers that name the original topic of a dead letter. Kafka Connect and
// Moldau set the first, and Spring Kafka sets the second.
var originHeaders = [...]string{"__connect.errors.topic", "kafka_dlt-original-topic"}

// errorHeaders are the prefixes of the headers that describe the error of a dead letter.
var errorHeaders = [...]string{"__connect.errors.", "kafka_dlt-"}

// deadLetterSuffixes are the common suffixes that turn a topic name into the name of its dead
// letter queue.
var deadLetterSuffixes = [...]string{".dead-letters", ".dead-letter", "-dead-letters", "-dead-letter", ".dlq", "-dlq", ".DLT", "-dlt", "_dlq", ".dlt", "-DLT"}

// origin returns the original topic of a dead letter, or "" if it is unknown.
func origin(topic string, headers []kgo.RecordHeader) string {
	for _, h := range headers {
		if slices.Contains(originHeaders[:], h.Key) {
			return string(h.Value)
		}
	}
	for _, ending := range deadLetterSuffixes {
		if source, ok := strings.CutSuffix(topic, ending); ok && source != "" {
			return source
		}
	}
	return ""
}

// withoutErrorHeaders returns a copy of a dead letter, addressed to the given topic, without the
// headers that describe the error.
func withoutErrorHeaders(rec *records.Record, to string) *kgo.Record {
	out := &kgo.Record{Topic: to, Key: rec.Key, Value: rec.Value}
	for _, h := range rec.Headers {
		if !slices.ContainsFunc(errorHeaders[:], func(beginning string) bool { return strings.HasPrefix(h.Key, beginning) }) {
			out.Headers = append(out.Headers, h)
		}
	}
	return out
}

// redriveProgress reports the progress of a redrive.
type redriveProgress struct {
	To       map[string]int   `json:"to"`      // number of records by target topic
	Unknown  int              `json:"unknown"` // number of records without a valid target topic
	Sent     int              `json:"sent"`
	Removed  bool             `json:"removed,omitempty"`
	Progress records.Progress `json:"progress"`
	Done     bool             `json:"done,omitempty"`
}

// redrive sends the records of a dead letter queue back to their original topics and streams its
// progress. With the query parameter dry, it only counts the records for each target topic. It
// stops when the client disconnects.
func (a *API) redrive(r *request, out *lines) (err error) {
	var params struct {
		To     string `json:"to"`     // overrides the original topic
		Rate   int    `json:"rate"`   // records per second; 0 means unlimited
		Remove bool   `json:"remove"` // delete the records from the queue after all were sent
	}
	if err := body(r, &params); err != nil {
		return err
	}
	reader, err := a.reader(r)
	if err != nil {
		return err
	}
	state, acked := redriveProgress{To: map[string]int{}}, kadm.Offsets{}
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
	defer func() {
		r.about = fmt.Sprintf("%s (%s to %s)", reader.Topic, plural(state.Sent, "message"), strings.Join(slices.Sorted(maps.Keys(state.To)), ", "))
	}()
	report := func(p records.Progress) error { state.Progress = p; return out.object(state) }
	p, err := reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, p records.Progress) error {
		var send []*kgo.Record
		for _, rec := range list {
			to := params.To
			if to == "" {
				to = origin(reader.Topic, rec.Headers)
			}
			if !known.Has(to) || to == reader.Topic {
				state.Unknown++
				continue
			}
			if dry {
				state.To[to]++
				continue
			}
			send = append(send, withoutErrorHeaders(rec, to))
		}
		if dry || len(list) == 0 {
			return report(p)
		}
		if err := a.producePaced(r.Context(), r.client, send, params.Rate, func(sent []*kgo.Record) error {
			state.Sent += len(sent)
			for _, rec := range sent {
				state.To[rec.Topic]++
			}
			return report(p)
		}); err != nil {
			return err
		}
		last := list[len(list)-1] // a batch is from one partition, in offset order
		acked.AddOffset(reader.Topic, last.Partition, last.Offset+1, -1)
		return nil
	})
	if err != nil {
		return fmt.Errorf("the redrive failed after %s sent: %w", messagesWere(state.Sent), err)
	}
	if params.Remove && !dry {
		if state.Unknown > 0 {
			return fmt.Errorf("nothing was deleted: %s not sent because the target topic is unknown or does not exist", messagesWere(state.Unknown))
		}
		if err := r.admin().DeleteRecords(r.Context(), acked); err != nil {
			return fmt.Errorf("all messages were sent, but deleting them from the dead letter queue failed: %w", err)
		}
		state.Removed = len(acked) > 0
	}
	state.Done = true
	return report(p)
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

// producePaced produces records at no more than rate per second, and calls sent for each
// acknowledged batch.
func (a *API) producePaced(ctx context.Context, client *kgo.Client, list []*kgo.Record, rate int, sent func([]*kgo.Record) error) error {
	for len(list) > 0 {
		n := min(len(list), 1000)
		if rate > 0 {
			n = min(n, max(rate/10, 1))
		}
		if err := client.ProduceSync(ctx, list[:n]...).FirstErr(); err != nil {
			return err
		}
		if err := sent(list[:n]); err != nil {
			return err
		}
		list = list[n:]
		if rate > 0 && !a.Clock.Sleep(time.Duration(n)*time.Second/time.Duration(rate), ctx.Done()) {
			return ctx.Err()
		}
	}
	return nil
}
