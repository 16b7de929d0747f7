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

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// saveResult is the outcome for one record of an sObject Collections request.
type saveResult struct {
	Success bool
	Errors  []struct {
		StatusCode, Message string
		Fields              []string
	}
}

// send makes one attempt to write the unfinished rows. It stops at the first invalid row if that row may
// fail the task. Unless it returns an error, it marks at least one row as done, invalid or separate, finds a record
// ID, or removes fields from a row.
func (s *sink) send(ctx context.Context, all []*row) error {
	var rows, unresolved []*row
	for _, r := range all {
		if r.err != nil && !s.tolerant {
			break
		}
		if r.done || r.err != nil {
			continue
		}
		if rows = append(rows, r); r.id == "" && (r.operation == opUpdate || r.operation == opDelete) {
			unresolved = append(unresolved, r)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if len(unresolved) > 0 {
		return s.resolve(ctx, unresolved)
	}
	parts := s.subrequests(rows)
	if parts != nil {
		return s.sendComposite(ctx, parts)
	}
	rows = firstRun(rows)
	var results []saveResult
	method, resource, body := s.request(rows)
	if err := s.api.decode(ctx, hosted.Request{Method: method, URL: resource, Body: body, Header: s.assignment(rows[0].operation)}, &results); err != nil {
		return err
	}
	if len(results) != len(rows) {
		return sdk.Retriable(fmt.Errorf("sent %d records to Salesforce, but received %d results", len(rows), len(results)))
	}
	return s.settle(rows, results)
}

const assignmentHeader = "Sforce-Auto-Assign"

// assignment returns the header that decides whether the assignment rules run. Without it, any update
// of a lead, a case or an account could change its owner.
func (s *sink) assignment(operation string) http.Header {
	rules := s.Config.Lower(assignmentKey)
	run := rules == "all" || rules == opInsert && operation == opInsert
	return http.Header{assignmentHeader: {strings.ToUpper(strconv.FormatBool(run))}}
}

func (s *sink) request(rows []*row) (method, resource string, body any) {
	ids, records := make([]string, len(rows)), make([]map[string]any, len(rows))
	for i, r := range rows {
		if ids[i], records[i] = r.id, r.fields; r.operation == opUpdate {
			r.fields["Id"] = r.id
		}
	}
	// A partial success saves a request. Inserts cannot be repeated, so they succeed together.
	body = map[string]any{"allOrNone": !s.tolerant || rows[0].operation == opInsert, "records": records}
	switch rows[0].operation {
	case opDelete:
		return http.MethodDelete, "composite/sobjects?allOrNone=false&ids=" + url.QueryEscape(strings.Join(ids, ",")), nil
	case opUpsert:
		return http.MethodPatch, "composite/sobjects/" + s.object.Name + "/" + s.external.Name, body
	case opUpdate:
		return http.MethodPatch, "composite/sobjects", body
	}
	return http.MethodPost, "composite/sobjects", body
}

// settle marks the rows according to their results. Rows that were rolled back stay unfinished.
func (s *sink) settle(rows []*row, results []saveResult) (failure error) {
	progress := false
	for i, r := range rows {
		if results[i].Success {
			r.done, progress = true, true
		}
		if results[i].Success || len(results[i].Errors) == 0 {
			continue
		}
		e := results[i].Errors[0]
		err := fmt.Errorf("the %s failed with %s: %.1000s %v", r.operation, e.StatusCode, e.Message, e.Fields)
		switch {
		case e.StatusCode == "ALL_OR_NONE_OPERATION_ROLLED_BACK":
		case e.StatusCode == "ENTITY_IS_DELETED" && r.operation == opDelete:
			r.done, progress = true, true
		case e.StatusCode == "INVALID_FIELD_FOR_INSERT_UPDATE" && r.operation == opUpsert && s.omitCreateOnly(r, e.Fields):
			progress = true
		case transient(e.StatusCode), strings.Contains(e.Message, "UNABLE_TO_LOCK_ROW"): // a trigger reports the lock under another code
			failure = sdk.Retriable(err)
		case e.StatusCode == "CANNOT_INSERT_UPDATE_ACTIVATE_ENTITY" && strings.Contains(e.Message, "entity type cannot be"):
			failure = fmt.Errorf("%w: grant the user write access to the object", err)
		default:
			r.err, progress = err, true
		}
	}
	if failure == nil && !progress {
		return sdk.Retriable(errors.New("the request was rolled back without a reason"))
	}
	return failure
}

// omitCreateOnly handles an upsert that has failed because of the given fields. If they can be set only
// at creation, the record exists, so omitCreateOnly removes all such fields and returns true.
func (s *sink) omitCreateOnly(r *row, failed []string) (omitted bool) {
	createOnly := func(name string) bool {
		f := s.object.field(name)
		return f != nil && f.Createable && !f.Updateable && f != s.external
	}
	if len(failed) == 0 || slices.ContainsFunc(failed, func(name string) bool { return !createOnly(name) }) {
		return false
	}
	for _, name := range sdk.SortedKeys(r.fields) {
		if !createOnly(name) {
			continue
		}
		delete(r.fields, name)
		omitted = true
		if !s.warned[name] {
			s.warned[name] = true
			s.Logger.Warn("omitting a field from updates, because it can be set only when a record is created", "object", s.object.Name, "field", name)
		}
	}
	return omitted
}

// resolve finds the record IDs for the external IDs of the rows.
func (s *sink) resolve(ctx context.Context, rows []*row) error {
	literals := make([]string, len(rows))
	for i, r := range rows {
		if literals[i] = r.key; s.external.schema().Type == sdk.String {
			literals[i] = quote(r.key)
		}
	}
	ids := map[string][]string{}
	query := fmt.Sprintf("SELECT Id,%s FROM %s WHERE %[1]s IN (%[3]s)", s.external.Name, s.object.Name, strings.Join(literals, ","))
	for resource := "query?q=" + url.QueryEscape(query); ; {
		var page queryPage
		if err := s.api.call(ctx, http.MethodGet, resource, nil, &page); err != nil {
			return err
		}
		for _, found := range page.Records {
			key := s.normalize(found[s.external.Name])
			ids[key] = append(ids[key], textOf(found["Id"]))
		}
		if resource = page.NextRecordsURL; page.Done {
			break
		} else if resource == "" {
			return sdk.Retriable(errors.New("the query result is incomplete"))
		}
	}
	for _, r := range rows {
		switch found := ids[s.normalize(r.key)]; {
		case len(found) == 1:
			r.id = found[0]
		case len(found) == 0 && r.operation == opDelete:
			r.done = true
		default:
			r.err = fmt.Errorf("the %s requires one record with that %s, but there are %d", r.operation, s.external.Name, len(found))
		}
	}
	return nil
}

// normalize returns the same text for the values that Salesforce treats as the same external ID.
func (s *sink) normalize(value any) string {
	if s.external.schema().Type != sdk.String {
		value, _ = sdk.Cast(value, sdk.Float64) // both sides are numbers
	}
	text := strings.TrimSpace(fmt.Sprint(value))
	if s.external.CaseSensitive {
		return text
	}
	return strings.ToLower(text)
}

// quote returns a SOQL string literal.
func quote(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\n", `\n`, "\r", `\r`, "\t", `\t`).Replace(text) + "'"
}
