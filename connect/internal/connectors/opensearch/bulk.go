package opensearch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
)

// result is the server's response to one action, or its error response to a whole request.
type result struct {
	Index  string `json:"_index"`
	Status int    `json:"status"`
	Error  struct {
		Type   string `json:"type"`
		Reason string `json:"reason"`
	} `json:"error"`
}

func (r *result) err() error {
	return fmt.Errorf("the server rejected the document (%d): %s: %s", r.Status, r.Error.Type, r.Error.Reason)
}

// isTransient reports whether the same action may succeed later.
func (r *result) isTransient() bool {
	return r.Status == http.StatusRequestTimeout || r.Status == http.StatusConflict || r.Status == http.StatusTooManyRequests || r.Status >= 500 ||
		r.Error.Type == "index_closed_exception"
}

// isMalformed reports whether the document itself caused the error. Any other error, such as a full
// disk or a missing permission, would affect every document.
func (r *result) isMalformed() bool {
	if r.Status != http.StatusBadRequest {
		return r.Status == http.StatusRequestEntityTooLarge
	}
	switch r.Error.Type {
	case "mapper_parsing_exception", "document_parsing_exception", "mapper_exception", "strict_dynamic_mapping_exception", "action_request_validation_exception",
		"not_x_content_exception", "x_content_parse_exception", "json_parse_exception", "parse_exception":
		return true
	case "illegal_argument_exception": // the server also uses this type for problems of the index
		return !slices.ContainsFunc([]string{"write index", "data stream", "pipeline with id", "shards open", "index associated with it"}, func(text string) bool {
			return strings.Contains(r.Error.Reason, text)
		})
	}
	return false
}

// send repeats a batch until no action is pending.
func (s *sink) send(ctx context.Context, batch []*action) error {
	pause := s.Config.Millis("retry.backoff.ms")
	for try := int64(0); ; try++ {
		err := s.VerifyWrites(ctx, try > 0)
		for todo := pendingOf(batch); len(todo) > 0 && err == nil; todo = pendingOf(batch) {
			err = s.once(ctx, todo)
		}
		if !sdk.IsRetriable(err) || try >= s.Config.Number("max.retries") || ctx.Err() != nil {
			return err
		}
		s.Retrying(err)
		if !s.Sleep(ctx, retry.Between(pause, max(pause, time.Minute)).Delay(int(try))) {
			return ctx.Err()
		}
	}
}

// pendingOf returns the actions to send. If an action is pending, the later actions for the same
// document become pending again, so that an older record never overwrites a newer record.
func pendingOf(batch []*action) (out []*action) {
	repeated := map[document]bool{}
	for _, a := range batch {
		if a.outcome == pending || a.outcome == stored && repeated[a.document] {
			a.outcome, repeated[a.document] = pending, true
			out = append(out, a)
		}
	}
	return out
}

// once sends one bulk request and sets the outcomes. Unless it fails, an action stays pending only
// if it has lost its version after a conflict.
func (s *sink) once(ctx context.Context, batch []*action) error {
	var body []byte
	for _, a := range batch {
		body = a.append(body)
	}
	text, status, err := s.request(ctx, http.MethodPost, "/_bulk", body)
	if err != nil {
		return err
	}
	if status/100 != 2 {
		return s.requestFailed(ctx, batch, status, text)
	}
	var response struct {
		Items []map[string]result `json:"items"`
	}
	if err := json.Unmarshal(text, &response); err != nil || len(response.Items) != len(batch) {
		return errors.Join(errors.New("the server did not return a valid bulk response"), err)
	}
	results := make([]result, len(batch))
	for i, item := range response.Items {
		for _, r := range item { //det:ok the map has one entry
			results[i] = r
		}
	}
	return s.applyResults(ctx, batch, results)
}

// requestFailed handles an error for a whole request. If a single document may have caused the
// error, it divides the batch to find that document.
func (s *sink) requestFailed(ctx context.Context, batch []*action, status int, text []byte) error {
	var r result
	_ = json.Unmarshal(text, &r) // a proxy does not respond with JSON
	r.Status = status
	err := fmt.Errorf("the server returned %d: %s", status, text[:min(len(text), 500)])
	switch {
	case r.isTransient():
		return sdk.Retriable(err)
	case status != http.StatusRequestEntityTooLarge && r.Error.Type != "action_request_validation_exception":
		return err
	case len(batch) == 1:
		s.malformed(batch[0], err)
		return nil
	}
	half := len(batch) / 2
	if err := s.once(ctx, batch[:half]); err != nil {
		return err
	}
	return s.once(ctx, batch[half:])
}

// applyResults sets the outcome of each action.
func (s *sink) applyResults(ctx context.Context, batch []*action, results []result) error {
	var conflicts []*action
	var conflict, transient, fatal error
	for i, a := range batch {
		switch r := &results[i]; {
		case r.Status/100 == 2, r.Status == http.StatusNotFound && a.op == "delete":
			a.outcome = stored
			s.setLastIndex(a.record.From, r.Index)
		case r.Status == http.StatusConflict && a.version > 0 && s.Config.Lower("behavior.on.version.conflict") != "overwrite":
			s.drop(a, "behavior.on.version.conflict", r.err())
		case r.Status == http.StatusConflict && a.version > 0:
			conflicts, conflict = append(conflicts, a), r.err()
		case r.isTransient():
			transient = sdk.Retriable(r.err())
		case r.isMalformed():
			s.malformed(a, r.err())
		default:
			fatal = r.err()
		}
	}
	if fatal == nil && len(conflicts) > 0 {
		fatal = s.overwrite(ctx, conflicts, conflict)
	}
	return cmp.Or(fatal, transient)
}

// overwrite prepares actions to replace documents that have a higher version. That version is not
// newer if the key has moved to another partition or if the topic was recreated. If the records are
// being delivered again, the newer records follow. Only a task that has lost its partitions would
// cause harm, so overwrite checks the assignment first.
func (s *sink) overwrite(ctx context.Context, conflicts []*action, cause error) error {
	if s.ConfirmAssignment != nil {
		if err := s.ConfirmAssignment(ctx); err != nil {
			return fmt.Errorf("cannot resolve a version conflict: %w", err)
		}
	}
	s.Logger.Warn("overwriting documents after a version conflict", "documents", len(conflicts), "index", conflicts[0].index, "error", cause)
	for _, a := range conflicts {
		a.version = 0
	}
	return nil
}
