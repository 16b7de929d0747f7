package salesforce

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/retry"
)

// jobWaitMax is the maximum time between two requests for the state of a job.
const jobWaitMax = 15 * time.Second

// cursor is a position in the results of a query job. Salesforce retains the results for seven days.
type cursor struct {
	job     string
	locator string // identifies the page; empty for the first page
	lastID  string // the last row of that page that was delivered
}

func readCursor(offset map[string]any) cursor {
	return cursor{textOf(offset["job"]), textOf(offset["locator"]), textOf(offset["lastId"])}
}

// addTo adds the cursor to an offset and returns the offset.
func (c cursor) addTo(offset map[string]any) map[string]any {
	if c.job != "" {
		offset["job"], offset["locator"], offset["lastId"] = c.job, c.locator, c.lastID
	}
	return offset
}

func textOf(value any) string { text, _ := value.(string); return text }

// scan reads the rows of an object with a Bulk API 2.0 query, or with a REST query if there are few
// changes or the Bulk API does not support the object.
type scan struct {
	task   *sdk.Task
	api    *session
	object *object
	// objectType is the value of _ObjectType.
	objectType string
	conditions []string
	// initial means that no row was delivered before. Deleted rows are then omitted.
	initial bool
	// offset returns the source offset for a cursor.
	offset func(cursor) map[string]any

	counted bool   // countChanges has succeeded
	rest    string // the next page of the REST query, or empty

	cursor
	complete bool
	wait     time.Duration
}

// next returns the records of the next page, or no records while the job runs. done reports whether
// the page is the last.
func (s *scan) next(ctx context.Context) (records []sdk.Record, done bool, err error) {
	if s.job == "" && !s.initial && !s.counted {
		done, err = s.countChanges(ctx)
		if done || err != nil {
			return nil, done, err
		}
		s.counted = true
	}
	if s.job == "" && s.rest == "" {
		if err := s.start(ctx); hosted.AsError(err).Code == "INVALIDENTITY" {
			s.rest = restQuery(s.selectAll())
		} else if err != nil {
			return nil, false, err
		}
	}
	if s.rest != "" {
		return s.restPage(ctx)
	}
	if !s.complete {
		err = s.await(ctx)
	}
	if s.complete {
		records, done, err = s.page(ctx)
	}
	if e := hosted.AsError(err); e.Code != "" && (e.Status == http.StatusNotFound || e.Status == http.StatusConflict) {
		s.cursor, s.complete = cursor{}, false // the job has expired, or it has another API version
		err = sdk.Retriable(fmt.Errorf("the query of %s must be repeated: %w", s.object.Name, err))
	}
	return records, done, err
}

func (s *scan) selectAll() string { return s.query(strings.Join(s.object.columns(), ",")) }

// query returns the SOQL query for the rows of the scan.
func (s *scan) query(columns string) string {
	query, conditions := "SELECT "+columns+" FROM "+s.object.Name, s.conditions
	if s.initial && s.object.field("IsDeleted") != nil {
		conditions = append(slices.Clone(conditions), "IsDeleted = false")
	}
	if len(conditions) > 0 {
		query += " WHERE " + strings.Join(conditions, " AND ")
	}
	return query
}

func (s *scan) start(ctx context.Context) error {
	var job struct{ ID string }
	if err := s.api.call(ctx, http.MethodPost, "jobs/query", map[string]string{"operation": "queryAll", "query": s.selectAll()}, &job); err != nil {
		return fmt.Errorf("cannot query %s: %w", s.object.Name, err)
	}
	if job.ID == "" {
		return sdk.Retriable(errors.New("the new query job has no ID"))
	}
	s.cursor, s.wait = cursor{job: job.ID}, time.Second
	s.task.Sleep(ctx, s.wait)
	return nil
}

func (s *scan) await(ctx context.Context) error {
	var job struct{ State, ErrorMessage string }
	if err := s.api.call(ctx, http.MethodGet, "jobs/query/"+url.PathEscape(s.job), nil, &job); err != nil {
		return err
	}
	switch job.State {
	case "JobComplete":
		s.complete = true
	case "Failed", "Aborted":
		err := fmt.Errorf("query job %s for %s has the state %s: %s", s.job, s.object.Name, job.State, job.ErrorMessage)
		s.cursor = cursor{}
		return err
	default:
		s.wait = retry.Between(time.Second, jobWaitMax).Next(s.wait)
		s.task.Sleep(ctx, s.wait)
	}
	return nil
}

func (s *scan) page(ctx context.Context) (records []sdk.Record, done bool, err error) {
	query := url.Values{"maxRecords": {s.task.Config.Text(pageRowsKey)}}
	if s.locator != "" {
		query.Set("locator", s.locator)
	}
	resp, err := s.api.do(ctx, hosted.Request{Method: http.MethodGet, URL: "jobs/query/" + url.PathEscape(s.job) + "/results?" + query.Encode(), Header: http.Header{"Accept": {"text/csv"}}})
	if err != nil {
		return nil, false, fmt.Errorf("cannot read a page of %s=%s rows: %w", pageRowsKey, s.task.Config.Text(pageRowsKey), err)
	}
	rows, err := parseCSV(string(resp.Body))
	next := resp.Header.Get("Sforce-Locator")
	if err == nil && (next == "" || resp.Header.Get("Sforce-NumberOfRecords") != strconv.Itoa(max(0, len(rows)-1))) {
		err = errors.New("the page does not match its headers")
	}
	if err != nil {
		return nil, false, sdk.Retriable(fmt.Errorf("the results of query job %s are invalid: %w", s.job, err))
	}
	for i := 1; i < len(rows); i++ {
		values := make(map[string]any, len(rows[0])+2)
		for j, name := range rows[0] {
			if rows[i][j] != "" { // Salesforce has no empty strings
				values[name] = rows[i][j]
			}
		}
		id := textOf(values["Id"])
		if id != "" && id == s.lastID {
			records = nil
			continue
		}
		r := s.object.record(s.task.Config, values, s.objectType, s.eventType(values))
		r.SourceOffset = s.offset(cursor{s.job, s.locator, id})
		records = append(records, r)
	}
	s.locator, s.lastID = next, ""
	return records, next == "null", nil
}

func (s *scan) eventType(values map[string]any) string {
	switch {
	case values["IsDeleted"] == "true", values["IsDeleted"] == true:
		return deleted
	case s.initial || values["CreatedDate"] == values["LastModifiedDate"]:
		return created
	}
	return updated
}

// conclude sets the source partition of the records, and sets the offset of the last record. Without
// records, it returns a record that only stores the offset.
func conclude(records []sdk.Record, partition, offset map[string]any) []sdk.Record {
	if len(records) == 0 {
		records = make([]sdk.Record, 1)
	}
	for i := range records {
		records[i].SourcePartition = partition
	}
	records[len(records)-1].SourceOffset = offset
	return records
}
