package salesforce

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// restRowsMax is the number of changed rows up to which a poll uses the REST API instead of one of the
// organization's daily query jobs. It is the size of a full page.
const restRowsMax = 2000

// queryPage is a page of the result of a REST query.
type queryPage struct {
	TotalSize      *int
	Done           bool
	NextRecordsURL string
	Records        []map[string]any
}

func restQuery(query string) string { return "queryAll?q=" + url.QueryEscape(query) }

// countChanges selects the REST API if the scan has few rows. It reports whether there are none.
func (s *scan) countChanges(ctx context.Context) (none bool, err error) {
	var page queryPage
	err = s.api.call(ctx, http.MethodGet, restQuery(s.query("COUNT()")), nil, &page)
	if sdk.IsRetriable(err) || ctx.Err() != nil {
		return false, errors.Join(err, ctx.Err())
	}
	if err != nil || page.TotalSize == nil { // a query job reports the cause
		return false, nil
	}
	if rest := restQuery(s.selectAll()); *page.TotalSize <= restRowsMax && len(rest) <= lookupBytesMax {
		s.rest = rest
	}
	return *page.TotalSize == 0, nil
}

// restPage returns the next page of a REST query. Its position is not stored, so a restarted task
// repeats the scan.
func (s *scan) restPage(ctx context.Context) (records []sdk.Record, done bool, err error) {
	var page queryPage
	err = s.api.call(ctx, http.MethodGet, s.rest, nil, &page)
	if hosted.AsError(err).Code == "INVALID_QUERY_LOCATOR" { // it has expired
		s.rest, err = restQuery(s.selectAll()), sdk.Retriable(err)
	}
	if err == nil && !page.Done && page.NextRecordsURL == "" {
		err = sdk.Retriable(errors.New("the result is incomplete"))
	}
	if err != nil {
		return nil, false, fmt.Errorf("cannot query %s: %w", s.object.Name, err)
	}
	for _, values := range page.Records {
		delete(values, "attributes")
		r := s.object.record(s.task.Config, values, s.objectType, s.eventType(values))
		r.SourceOffset = s.offset(cursor{})
		records = append(records, r)
	}
	s.rest = page.NextRecordsURL
	return records, page.Done, nil
}
