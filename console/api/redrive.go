package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/redrive"
	"github.com/moldau/moldau/internal/client/job"
)

// redriveProgress is a line of the response to a preview, or to a request that waits for its redrive.
type redriveProgress struct {
	To       map[string]int   `json:"to"`      // number of records by target topic
	Unknown  int              `json:"unknown"` // number of skipped records that no redrive has sent
	Skipped  map[string]int   `json:"skipped,omitempty"`
	Sent     int              `json:"sent"`
	Removed  bool             `json:"removed,omitempty"`
	Progress records.Progress `json:"progress"`
	Done     bool             `json:"done,omitempty"`
}

func progressOf(r job.Record, p records.Progress) redriveProgress {
	return redriveProgress{r.To, redrive.Unsent(r.Skipped), r.Skipped, r.Sent, r.Removed, p, r.State == job.Done}
}

// redrive starts or continues a job that sends dead letters back to their original topics. See jobRequest for its
// parameters. With the query parameter dry, it only counts the letters for each target topic.
func (a *API) redrive(original *request, out *lines) error {
	r, err := original.forJob()
	if err != nil {
		return err
	}
	defer r.abandon()
	plan, err := a.planRedrive(r.request)
	if err != nil {
		return err
	}
	queue, err := plan.Prepare(r.Context())
	if err != nil {
		return redriveError(err)
	}
	if r.URL.Query().Get("dry") != "" {
		var last redriveProgress
		err = plan.Preview(r.Context(), func(counts job.Record, p records.Progress) error {
			last = progressOf(counts, p)
			return out.object(last)
		})
		if err != nil {
			return err
		}
		last.Done = true
		return out.object(last)
	}
	record := plan.NewRecord(r.id)
	options, err := json.Marshal(plan.Options)
	if err != nil {
		return err
	}
	record.Body = string(options)
	config := job.Config{Record: record, TopicID: queue.ID, Rate: plan.Rate}
	if r.URL.Query().Get("one") == "" { // a single letter has no progress
		config.Group = r.group()
	}
	run, err := r.start(config, plan.Work)
	if err != nil {
		return err
	}
	if !r.waits {
		return out.object(run.view())
	}
	result, err := run.await(original.Context(), func(now job.Record) error {
		return out.object(progressOf(now, records.Progress{Withheld: plan.Query.Withheld}))
	})
	if err != nil {
		return fmt.Errorf("the redrive failed after %s sent: %w", messagesWere(result.Sent), err)
	}
	return nil
}

func (a *API) planRedrive(r *request) (*redrive.Redrive, error) {
	plan := &redrive.Redrive{Clock: a.Clock, IsMasked: func(topic string) bool { return len(r.masksOf(topic)) > 0 }}
	err := body(r, &plan.Options)
	if err == nil {
		plan.Reader, err = a.reader(r)
	}
	if err != nil {
		return nil, err
	}
	plan.Reader.Committed = true             // aborted records must not become visible
	if plan.To != "" && len(r.masks()) > 0 { // the target topic may not be masked
		const text = "this topic has masked fields, so its messages can only be sent to their original topics"
		return nil, httpError{http.StatusForbidden, text}
	}
	plan.Query, err = a.query(r, plan.Reader)
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Get("one") != "" {
		if len(plan.Query.Ranges) != 1 {
			return nil, badRequest("redriving a single message requires a partition and an offset")
		}
		part := &plan.Query.Ranges[0]
		part.To = min(part.From+1, part.To)
	}
	if plan.Remove {
		err = checkRemovable(r)
	}
	internal, internalErr := r.internalTopics()
	plan.IsInternal = internal.has
	return plan, cmp.Or(err, internalErr)
}

func redriveError(err error) error {
	_, isDenied := errors.AsType[*job.AccessError](err)
	switch {
	case errors.Is(err, redrive.ErrNoTarget):
		return httpError{http.StatusNotFound, err.Error()}
	case isDenied, errors.Is(err, redrive.ErrInternal), errors.Is(err, redrive.ErrNoDelete):
		return httpError{http.StatusForbidden, err.Error()}
	}
	return err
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
