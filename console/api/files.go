package api

import (
	"fmt"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/moldau/moldau/console/internal/recordfile"
	"github.com/moldau/moldau/console/records"
)

// exportRecords sends the results of a search as a JSON lines or CSV file. For a live tail, it sends
// the records between the positions in the parameters resume and position.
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
		q.Live = false
		q.Ranges, err = reader.Between(r.Context(), r.URL.Query().Get("resume"), r.URL.Query().Get("position"))
	}
	if err != nil {
		return searchError(reader, err)
	}
	limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	if q.Limit = min(max(limit, 0), exportedMax); limit == 0 {
		if q.Limit = exportedMax + 1; q.Filter == nil && offsetCount(q.Ranges) > exportedMax && !r.mayHaveGaps(reader.Topic) {
			return badRequest(tooMany)
		}
	}
	q.Newest = q.Newest && q.Limit <= foundMax // larger exports start with the oldest record
	q.Merged = true
	if r.URL.Query().Get("check") != "" {
		return a.checkExport(r, reader, q, out)
	}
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
	p, err := reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, _ records.Progress) error {
		defer out.limitWrites()()
		return write(out.w, list, masks)
	})
	if err == nil && p.Found > exportedMax {
		err = badRequest(tooMany)
	}
	if err != nil { // abort the connection, so that a partial file does not look complete
		// A client that keeps the partial file finds the cause in its last line.
		_ = out.object(map[string]string{"error": errorText(searchError(reader, err))})
		panic(http.ErrAbortHandler)
	}
	return nil
}

// checkExport reports the errors that an export would have, because a browser does not show why a download has
// failed. Only an export with a filter needs a scan for that.
func (a *API) checkExport(r *request, reader *records.Reader, q records.Query, out *lines) error {
	if q.Filter == nil && offsetCount(q.Ranges) <= exportedMax {
		return out.object(searchUpdate{Done: true})
	}
	q.Merged = false
	p, err := reader.Search(r.Context(), a.Clock, q, func(_ []*records.Record, p records.Progress) error {
		return out.object(searchUpdate{Progress: p})
	})
	if err != nil {
		return searchError(reader, err)
	}
	if p.Found > exportedMax {
		return badRequest(tooMany)
	}
	return out.object(searchUpdate{Progress: p, Done: true})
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
