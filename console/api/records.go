package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/console/records"
)

const (
	foundMax    = 500       // maximum number of records that a search returns
	exportedMax = 1_000_000 // maximum number of records in an export
)

// reader returns a Reader of committed records. With the parameter uncommitted, it also reads the
// records of aborted and open transactions, unless the parameter committed is set too.
func (a *API) reader(r *request) (*records.Reader, error) {
	params := r.URL.Query()
	formats, err := r.formats()
	if err != nil {
		return nil, err
	}
	decoder := r.cluster.Decoder
	if r.cluster.DecoderOf != nil {
		decoder = r.cluster.DecoderOf(r.Context())
	}
	return &records.Reader{
		Client: r.client, Topic: r.PathValue("topic"), Committed: params.Get("uncommitted") == "" || params.Get("committed") != "",
		Formats: formats, Decoder: decoder, RateMax: a.SearchRate, Memory: a.Memory, Decompressor: a.Decompressor,
	}, nil
}

// query parses the search parameters. The parameter from is newest, oldest, live, time or offset;
// the last two take their value from at. The parameter q is a filter, partition is a partition
// number, and until is a timestamp. A live tail continues at the position in resume.
func (a *API) query(r *request, reader *records.Reader) (q records.Query, err error) {
	params := r.URL.Query()
	zone, err := r.zone()
	if err != nil {
		return q, err
	}
	if q.Filter, err = records.ParseFilter(params.Get("q"), zone); err != nil {
		return q, badRequest(err.Error())
	}
	if masks := r.masks(); len(masks) > 0 && q.Filter != nil {
		return q, httpError{http.StatusForbidden, "filters are not allowed on this topic because it has masked fields"}
	}
	partition, fromTime, until, fromOffset := int64(-1), int64(0), int64(0), int64(-1)
	if text := params.Get("partition"); text != "" {
		if partition, err = strconv.ParseInt(text, 10, 32); err != nil || partition < 0 {
			return q, badRequest(fmt.Sprintf("invalid partition %q", text))
		}
	}
	switch from := cmp.Or(params.Get("from"), "newest"); from {
	case "newest":
		q.Newest = true
	case "live":
		q.Live, q.NewPartitions = true, partition < 0
	case "oldest":
	case "time":
		if fromTime, err = records.ParseTime(params.Get("at"), zone); err != nil {
			return q, badRequest(err.Error())
		}
	case "offset":
		if fromOffset, err = strconv.ParseInt(params.Get("at"), 10, 64); err != nil || fromOffset < 0 {
			return q, badRequest(fmt.Sprintf("invalid offset %q", params.Get("at")))
		}
	default:
		return q, badRequest(fmt.Sprintf("invalid value %q for from: must be newest, oldest, live, time or offset", from))
	}
	if text := params.Get("until"); text != "" {
		if until, err = records.ParseTime(text, zone); err != nil {
			return q, badRequest(err.Error())
		}
	}
	if q.Live && params.Get("resume") != "" {
		q.Ranges, err = reader.Resume(r.Context(), params.Get("resume"))
		return q, searchError(reader, err)
	}
	q.Ranges, err = reader.Bounds(r.Context(), int32(partition), fromTime, until, fromOffset)
	if err == nil && len(q.Ranges) == 0 && partition >= 0 {
		return q, httpError{http.StatusNotFound, fmt.Sprintf("topic %s has no partition %d", reader.Topic, partition)}
	}
	if err == nil && reader.Committed {
		q.Withheld, err = reader.Stable(r.Context(), q.Ranges)
	}
	return q, searchError(reader, err)
}

// searchError gives a status to the errors of a search, whose messages already have a cause and a remedy.
func searchError(reader *records.Reader, err error) error {
	_, undecided := errors.AsType[records.UndecidedError](err)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return httpError{http.StatusNotFound,
			fmt.Sprintf("topic %q does not exist, or you are not authorized to describe it", reader.Topic)}
	case errors.Is(err, records.ErrRecreated):
		return httpError{http.StatusConflict, err.Error()}
	case errors.As(err, new(records.UnreadError)):
		return httpError{http.StatusServiceUnavailable, err.Error()}
	case undecided, errors.Is(err, records.ErrPosition):
		return badRequest(err.Error())
	}
	return err
}

type searchUpdate struct {
	Records  []records.View   `json:"records,omitempty"`
	Progress records.Progress `json:"progress"`
	Done     bool             `json:"done,omitempty"`
	// Ended is the error of a live tail that cannot resume.
	Ended string `json:"ended,omitempty"`
}

// searchRecords streams the matching records as it finds them.
func (a *API) searchRecords(r *request, out *lines) error {
	reader, err := a.reader(r)
	if err != nil {
		return err
	}
	reader.Partial = true
	q, err := a.query(r, reader)
	if err != nil {
		return err
	}
	q.Merged = true
	limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
	if q.Limit = min(max(limit, 1), foundMax); limit == 0 {
		q.Limit = 100
	}
	if q.Live {
		q.Limit = 0
	}
	masks := r.masks()
	if err := out.object(searchUpdate{}); err != nil { // lets the page show immediately that the search has started
		return err
	}
	p, err := reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, p records.Progress) error {
		f := searchUpdate{Progress: p}
		for _, rec := range list {
			f.Records = append(f.Records, rec.View(masks, false))
		}
		return out.object(f)
	})
	err = searchError(reader, err)
	if err != nil && q.Live && status(err) < http.StatusInternalServerError {
		return out.object(searchUpdate{Progress: p, Ended: errorText(err)})
	}
	if err != nil {
		return err
	}
	return out.object(searchUpdate{Progress: p, Done: true})
}

// oneRecord returns a single record without truncating it. By default, it also returns a record of
// an aborted or open transaction.
func (a *API) oneRecord(r *request) (any, error) {
	reader, err := a.reader(r)
	if err != nil {
		return nil, err
	}
	reader.Committed = r.URL.Query().Get("committed") != ""
	partition, err := strconv.ParseInt(r.URL.Query().Get("partition"), 10, 32)
	offset, offsetErr := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64)
	if err != nil || offsetErr != nil {
		return nil, badRequest("a partition and an offset are required")
	}
	var view *records.View
	q := records.Query{Ranges: []records.Range{{Partition: int32(partition), From: offset, To: offset + 1}}, Limit: 1}
	_, err = reader.Search(r.Context(), a.Clock, q, func(list []*records.Record, _ records.Progress) error {
		for _, rec := range list {
			v := rec.View(r.masks(), true)
			view = &v
		}
		return nil
	})
	if err == nil && view == nil {
		return nil, httpError{http.StatusNotFound, "the message no longer exists: it was deleted or compacted"}
	}
	return view, err
}
