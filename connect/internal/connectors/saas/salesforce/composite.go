package salesforce

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// These are Salesforce's limits for a composite request.
	subrequestsMax, collectionsMax = 25, 5
	// singleDeletesMax is the longest run of deletes that takes a subrequest for each row instead of a collection.
	singleDeletesMax = (subrequestsMax - collectionsMax) / collectionsMax
)

// subrequest is a part of a composite request.
type subrequest struct {
	Method    string            `json:"method"`
	URL       string            `json:"url"`
	Reference string            `json:"referenceId"`
	Body      json.RawMessage   `json:"body,omitempty"`
	Headers   map[string]string `json:"httpHeaders,omitempty"`

	rows       []*row
	collection bool
}

// firstRun returns the leading rows that have the same operation.
func firstRun(rows []*row) []*row {
	end := slices.IndexFunc(rows, func(r *row) bool { return r.operation != rows[0].operation })
	if end < 0 {
		return rows
	}
	return rows[:end]
}

// subrequests returns a composite request for the leading runs of rows, or nil if it would not save a request.
// The rows keep their order, because triggers, lookups and unique fields can depend on it.
func (s *sink) subrequests(rows []*row) (parts []subrequest) {
	if s.Config.Given(eventKey) || len(firstRun(rows)) == len(rows) { // an event cannot be rolled back
		return nil
	}
	runs, collections := 0, 0
	for ; len(rows) > 0 && !rows[0].separate; runs++ {
		run := firstRun(rows)
		next := s.subrequestsOf(run)
		if next != nil && next[0].collection {
			collections++
		}
		if next == nil || len(parts)+len(next) > subrequestsMax || collections > collectionsMax {
			break
		}
		parts, rows = append(parts, next...), rows[len(run):]
	}
	if runs < 2 {
		return nil
	}
	for i := range parts {
		parts[i].Reference = fmt.Sprint("r", i)
	}
	return parts
}

// subrequestsOf returns nil if a run cannot be part of a composite request.
func (s *sink) subrequestsOf(run []*row) (parts []subrequest) {
	if run[0].operation == opDelete && len(run) <= singleDeletesMax {
		for i, r := range run {
			resource := s.api.root() + "sobjects/" + s.object.Name + "/" + r.id
			parts = append(parts, subrequest{Method: http.MethodDelete, URL: resource, rows: run[i : i+1]})
		}
		return parts
	}
	method, resource, body := s.request(run)
	part := subrequest{Method: method, URL: s.api.root() + resource, rows: run, collection: true}
	if body != nil {
		var err error
		part.Body, err = json.Marshal(body)
		if err != nil || bytes.Contains(part.Body, []byte("@{")) { // Salesforce would take that text for a reference
			return nil
		}
		part.Headers = map[string]string{assignmentHeader: s.assignment(run[0].operation).Get(assignmentHeader)}
	}
	return []subrequest{part}
}

// sendComposite writes all rows of the subrequests or none. In the latter case, separate requests will find the cause.
func (s *sink) sendComposite(ctx context.Context, parts []subrequest) error {
	var response struct{ CompositeResponse []subresponse }
	err := s.api.decode(ctx, hosted.Request{
		Method: http.MethodPost, URL: "composite", Header: s.assignment(opUpdate),
		// With collation, Salesforce may reorder the subrequests.
		Body: map[string]any{"allOrNone": true, "collateSubrequests": false, "compositeRequest": parts},
	}, &response)
	results := response.CompositeResponse
	switch {
	case err != nil && hosted.AsError(err).Status != http.StatusBadRequest:
		return err
	case err == nil && len(results) != len(parts):
		const format = "sent %d subrequests to Salesforce, but received %d results"
		return sdk.Retriable(fmt.Errorf(format, len(parts), len(results)))
	}
	committed := err == nil
	for i, result := range results {
		committed = committed && result.succeeded(parts[i])
	}
	for _, part := range parts {
		for _, r := range part.rows {
			r.done, r.separate = committed, !committed
		}
	}
	return nil
}

type subresponse struct {
	HTTPStatusCode int
	Body           json.RawMessage
}

func (r subresponse) succeeded(part subrequest) bool {
	if r.HTTPStatusCode/100 != 2 || !part.collection {
		return r.HTTPStatusCode/100 == 2
	}
	var results []saveResult
	err := json.Unmarshal(r.Body, &results)
	failed := func(result saveResult) bool { return !result.Success }
	return err == nil && len(results) == len(part.rows) && !slices.ContainsFunc(results, failed)
}
