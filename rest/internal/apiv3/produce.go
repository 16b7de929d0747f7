package apiv3

import (
	"cmp"
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// reportBytes estimates the memory for the request and the report of a record.
	reportBytes     = 1 << 10
	entryIDBytesMax = 80
)

// write produces records and returns their reports.
func (c *call) write(requests []recordRequest) []recordReport {
	conversion := &converter{call: c, name: c.PathValue("topic"), lookups: map[formats.Selector]lookup{}}
	reports := make([]recordReport, len(requests))
	records, err := c.api.Producer.Produce(c.Context(), c.Client, conversion.name, func() ([]producer.Record, error) {
		if err := c.Charge(int64(len(requests)) * reportBytes); err != nil {
			return nil, err
		}
		records, now := make([]producer.Record, len(requests)), c.api.Producer.Now()
		for i := range requests {
			records[i] = conversion.record(&requests[i], &reports[i], now)
		}
		return records, nil
	})
	for i := range reports {
		r := &reports[i]
		if err != nil {
			r.err = cmp.Or(requests[i].err, err)
			continue
		}
		r.Cluster, r.Topic, r.Partition, r.Offset, r.err = c.cluster, conversion.name, records[i].Partition, records[i].Offset, records[i].Err
		r.Timestamp = time.UnixMilli(records[i].Timestamp).UTC().Format(time.RFC3339Nano)
	}
	return reports
}

// failure returns an error that is reported within a successful response.
func (c *call) failure(err error) *wire.Error {
	e := wire.ErrorOf(err)
	if e.Code == wire.Unauthorized {
		service.AuditDenial(c.Context())
	}
	return e
}

// produceStream responds to each record with one line. A failed record does not end the stream, but an error
// of the stream itself does.
func produceStream(c *call) error {
	started := false
	send := func(reports ...recordReport) error {
		var out []byte
		for i := range reports {
			reports[i].Code = http.StatusOK
			var report any = &reports[i]
			if reports[i].err != nil {
				report = c.failure(reports[i].err)
			}
			line, err := wire.Marshal(report)
			if err != nil {
				return err
			}
			out = append(append(out, line...), "\r\n"...)
		}
		started = true
		return c.SendPart(http.StatusOK, out)
	}
	err := c.Stream(func(objects [][]byte) error {
		requests := make([]recordRequest, len(objects))
		for i, text := range objects {
			requests[i].err = asBadRequest(wire.Unmarshal(text, &requests[i]))
		}
		return send(c.write(requests)...)
	})
	switch {
	case !started:
		return cmp.Or(err, errEmptyBody())
	case err != nil:
		return send(recordReport{err: err})
	}
	return nil
}

func produceBatch(c *call) error {
	body, err := decode[struct {
		Entries []recordRequest `json:"entries"`
	}](c)
	if err != nil {
		return err
	}
	if n := len(body.Entries); n == 0 || n > c.api.BatchEntriesMax {
		return wire.Errorf(wire.InvalidBatch, "A batch must have 1 to %d entries (api.v3.produce.batch.maximum.entries).", c.api.BatchEntriesMax)
	}
	seen := map[wire.Text]bool{}
	for _, e := range body.Entries {
		if e.ID == "" || len(e.ID) > entryIDBytesMax || seen[e.ID] {
			return wire.Errorf(wire.InvalidBatch, "Each entry needs a distinct id of 1 to %d characters.", entryIDBytesMax)
		}
		seen[e.ID] = true
	}
	var successes []recordReport
	var failures []object
	for i, report := range c.write(body.Entries) {
		report.ID = string(body.Entries[i].ID)
		if report.err == nil {
			successes = append(successes, report)
			continue
		}
		e := c.failure(report.err)
		failures = append(failures, object{"id": report.ID, "error_code": e.Code, "message": e.Message})
	}
	return c.Reply(http.StatusMultiStatus, object{"successes": successes, "failures": failures})
}
