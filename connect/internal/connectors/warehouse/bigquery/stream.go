package bigquery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// The field numbers in this file are those of google/cloud/bigquery/storage/v1/storage.proto.

const (
	// requestBytesMax is the maximum size of the rows of a request. It leaves space for the descriptor
	// within the limit of 10 MB.
	requestBytesMax = 9_000_000
	// rowOverhead is the space for the tag, the length and the sequence number of a row.
	rowOverhead   = 48
	defaultStream = "/streams/_default"
	// noOffset is the offset of an append to the default stream.
	noOffset = -1
)

// The values of StorageError.StorageErrorCode.
const (
	tableNotFound   = 1
	streamNotFound  = 3
	streamFinalized = 6
	extraFields     = 7
)

// storageCode returns the StorageErrorCode of an error, or 0.
func storageCode(err error) int64 {
	return hosted.Message(hosted.AsStatus(err).Details["google.cloud.bigquery.storage.v1.StorageError"]).Int(1)
}

// isGone reports whether a stream or its table does not exist.
func isGone(err error) bool {
	code := storageCode(err)
	return code == tableNotFound || code == streamNotFound || hosted.AsStatus(err).Code == hosted.NotFound
}

// routing returns the metadata with which Google routes a call to the region of a resource.
func routing(field, resource string) http.Header {
	return http.Header{"X-Goog-Request-Params": {field + "=" + url.QueryEscape(resource)}}
}

// createStream creates a committed stream, whose rows are visible immediately.
func (a *api) createStream(ctx context.Context, table string) (string, error) {
	const committed = 1
	request := hosted.Message{}.WithText(1, a.path(table)).With(2, hosted.Message{}.WithInt(2, committed))
	response, err := a.Call(ctx, a.storage+"CreateWriteStream", routing("parent", a.path(table)), request)
	if err == nil && !strings.Contains(response.Text(1), "/streams/") {
		err = sdk.Retriable(errors.New("the response has no stream name"))
	}
	if err != nil {
		return "", fmt.Errorf("cannot create a write stream for table %s: %w", table, lagging(err))
	}
	return response.Text(1), nil
}

// finalize prevents further appends to a stream, and returns its number of rows.
func (a *api) finalize(ctx context.Context, stream string) (int64, error) {
	response, err := a.Call(ctx, a.storage+"FinalizeWriteStream", routing("name", stream), hosted.Message{}.WithText(1, stream))
	return response.Int(1), err
}

// lagging marks the errors that occur while a new table or column is not yet visible to the Storage
// Write API, which can take minutes.
func lagging(err error) error {
	status := hosted.AsStatus(err)
	switch {
	case status.Code == hosted.PermissionDenied && strings.Contains(status.Message, "may not exist"):
		return sdk.Retriable(fmt.Errorf("%w: if the table is not new, grant the role BigQuery Data Editor", err))
	case isGone(err), storageCode(err) == extraFields, status.Code == hosted.FailedPrecondition, strings.Contains(status.Message, "more fields than BigQuery schema"):
		return sdk.Retriable(err)
	}
	return err
}

// rowErrors holds the messages for the rows that BigQuery has rejected, by index. BigQuery has
// appended no row of the request.
type rowErrors map[int]string

func (e rowErrors) Error() string { return fmt.Sprintf("BigQuery rejected %d rows", len(e)) }

// parseRowErrors returns the error for RowError messages. The sink checks required columns itself, so
// such an error means that the Storage Write API does not yet see that a column is nullable.
func parseRowErrors(failed []hosted.Message, rows int) error {
	rejected := rowErrors{}
	for _, e := range failed {
		switch text := strings.ToLower(e.Text(3)); {
		case e.Int(1) < 0 || e.Int(1) >= int64(rows):
			return fmt.Errorf("BigQuery rejected an unknown row: %s", e.Text(3))
		case strings.Contains(text, "missing required field"), strings.Contains(text, "cannot be empty"):
			return sdk.Retriable(fmt.Errorf("BigQuery rejected a row: %s", e.Text(3)))
		}
		rejected[int(e.Int(1))] = e.Text(3)
	}
	return rejected
}

// writer appends rows to one stream. It keeps its connection open between requests.
type writer struct {
	api    *api
	stream string
	call   *hosted.Stream
	format format
}

// appendRequest holds the rows for an offset of a stream.
type appendRequest struct {
	rows     []hosted.Message
	defaults []string // the columns in which a missing value means the column's default
	offset   int64
}

// append appends rows. It succeeds if an earlier attempt has appended them.
func (w *writer) append(ctx context.Context, f format, r appendRequest) error {
	if w.format != f {
		w.close()
	}
	reused := w.call != nil
	response, err := w.exchange(ctx, f, r)
	if reused && sdk.IsRetriable(err) { // BigQuery closes idle connections
		response, err = w.exchange(ctx, f, r)
	}
	switch {
	case err != nil:
	case response.Get(4) != nil:
		err = parseRowErrors(response.All(4), len(r.rows))
		if !sdk.IsRetriable(err) {
			return err
		}
	case response.Get(2) != nil:
		err = w.api.StatusError(response.Get(2))
	case response.Get(1) == nil:
		err = sdk.Retriable(errors.New("the response to an append request has no result"))
	}
	if err == nil || r.offset != noOffset && hosted.AsStatus(err).Code == hosted.AlreadyExists {
		return nil
	}
	w.close() // only a new connection sees a new column
	return err
}

func (w *writer) exchange(ctx context.Context, f format, r appendRequest) (response hosted.Message, err error) {
	var data, serialized hosted.Message
	request := hosted.Message{}.WithText(1, w.stream)
	if w.call == nil {
		if w.call, err = w.api.Open(ctx, w.api.storage+"AppendRows", routing("write_stream", w.stream)); err != nil {
			return nil, err
		}
		w.format, data, request = f, data.With(1, hosted.Message{}.With(1, f.descriptor())), request.WithText(6, "moldau")
	}
	if r.offset != noOffset {
		request = request.With(2, hosted.Message{}.WithInt(1, r.offset))
	}
	for _, column := range r.defaults { // missing_value_interpretations
		const defaultValue = 2
		request = request.With(7, hosted.Message{}.WithText(1, column).WithInt(2, defaultValue))
	}
	for _, row := range r.rows {
		serialized = serialized.With(1, row)
	}
	if response, err = w.call.Exchange(ctx, request.With(4, data.With(2, serialized))); err != nil {
		w.close()
	}
	return response, err
}

func (w *writer) close() {
	w.call.Close()
	w.call = nil
}
