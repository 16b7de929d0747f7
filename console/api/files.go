package api

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/internal/cells"
	"github.com/moldau/moldau/console/internal/recordfile"
	"github.com/moldau/moldau/console/records"
)

// previewMax is the number of records shown in the preview of an import.
const previewMax = 5

// exportRecords sends the results of a search as a JSON lines or CSV file.
func (a *API) exportRecords(r *request, out *lines) error {
	reader, err := a.reader(r)
	if err != nil {
		return err
	}
	q, err := a.query(r, reader)
	if err != nil {
		return err
	}
	if q.Live {
		return badRequest("cannot export a live tail: from must be newest, oldest, time or offset")
	}
	limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	if q.Limit = min(max(limit, 0), exportedMax); limit == 0 {
		if q.Limit = exportedMax + 1; q.Filter == nil && offsetCount(q.Ranges) > exportedMax && !r.mayHaveGaps(reader.Topic) {
			return badRequest(tooMany)
		}
	}
	q.Newest = q.Newest && q.Limit <= foundMax // larger exports are in offset order
	form, name := r.URL.Query().Get("form"), strings.Map(fileRune, reader.Topic)
	contentType, ending := "application/x-ndjson", "jsonl"
	if form == "csv" {
		contentType, ending = "text/csv; charset=utf-8", "csv"
	}
	out.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name + "." + ending}))
	out.begin(contentType)
	masks, write := r.masks(), recordfile.WriteLines
	if form == "csv" {
		write = recordfile.WriteCSV
		if _, err := io.WriteString(out.w, recordfile.CSVHead); err != nil {
			return err
		}
	}
	p, err := reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, _ records.Progress) error { return write(out.w, list, masks) })
	if err != nil || p.Found > exportedMax { // abort the connection, so that a partial file does not look complete
		panic(http.ErrAbortHandler)
	}
	return nil
}

var tooMany = fmt.Sprintf("an export is limited to %d messages: start at a timestamp or an offset, or specify a partition, a filter or a limit", exportedMax)

// offsetCount returns the number of offsets in ranges, an upper bound on the number of records.
func offsetCount(ranges []records.Range) (n int64) {
	for _, part := range ranges {
		n += max(part.To-part.From, 0)
	}
	return n
}

func fileRune(c rune) rune {
	if c == '.' || c == '-' || c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' {
		return c
	}
	return '_'
}

// importRecords produces the records in an uploaded file. It produces nothing unless the whole file
// is valid. With the query parameter dry, it only returns a preview. The parameters keySubject and
// valueSubject select the schemas to serialize with, and whole is passed to recordfile.Read.
func importRecords(r *request) (any, error) {
	data, err := io.ReadAll(r.Body)
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, badRequest(fmt.Sprintf("the file is larger than %d MB: split it into smaller files", large.Limit>>20))
	} else if err != nil {
		return nil, badRequest("the upload failed: " + err.Error())
	}
	params := r.URL.Query()
	file, err := recordfile.Read(data, params.Get("whole") != "")
	if err != nil {
		return nil, badRequest(err.Error())
	}
	encode, err := r.encoder(params.Get("keySubject"), params.Get("valueSubject"))
	if err != nil {
		return nil, err
	}
	if err := r.typeCells(file, params.Get("valueSubject")); err != nil {
		return nil, err
	}
	p := newBatcher(r)
	var list []*kgo.Record
	var first []records.View
	for _, e := range file.Entries {
		if len(first) < previewMax {
			first = append(first, (&records.Record{Key: e.Key, Value: e.Value, Headers: e.Headers}).View(nil, false))
		}
		if err := encode(&e); err != nil {
			return nil, fmt.Errorf("line %d: %w", e.Line, err)
		}
		e.Topic = r.PathValue("topic")
		if p.isTooLarge(e.Record) {
			return nil, badRequest(fmt.Sprintf("line %d: the message exceeds the topic's max.message.bytes", e.Line))
		}
		list = append(list, e.Record)
	}
	r.about = fmt.Sprintf("%s (%s)", r.PathValue("topic"), plural(len(list), "message"))
	if params.Get("dry") != "" {
		return map[string]any{"records": len(list), "first": first, "ignored": orEmpty(file.Ignored)}, nil
	}
	written := 0
	err = p.produce(list, 0, func(acked []*kgo.Record) error {
		written += len(acked)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("only %d of %d messages were produced: %w", written, len(list), err)
	}
	return map[string]any{"records": written}, nil
}

// typeCells gives the cells of CSV rows the types in the latest schema of a subject, which may be empty.
func (r *request) typeCells(file recordfile.File, subject string) error {
	if !file.Untyped || subject == "" || r.cluster.SchemaOf == nil {
		return nil
	}
	latest, err := r.cluster.SchemaOf(r.Context(), subject, latestVersion)
	if err != nil {
		return badRequest("cannot load the value schema: " + err.Error())
	}
	columns := cells.Of(latest)
	for _, e := range file.Entries {
		e.Value = columns.Convert(e.Value)
	}
	return nil
}
