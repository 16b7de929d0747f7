package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/shareapi"
	"github.com/moldau/moldau/internal/service"
)

// maskedTopics returns the topics of the masks that apply to the caller.
func (r *request) maskedTopics() (topics []string) {
	if c := service.CallerOf(r.Context()); c != nil && c.Name != "" && slices.Contains(r.api.Unmasked, c.Name) {
		return nil
	}
	for _, mask := range r.api.Masks {
		topics = append(topics, mask.Topic)
		if !strings.HasSuffix(mask.Topic, "*") { // the dead letters, and their own dead letters, copy the records
			topics = append(topics, mask.Topic+shareapi.DeadLetterSuffix+"*")
		}
	}
	return topics
}

// callSQL sends a request to the SQL server as the caller, and returns the body of its response. The
// console builds these requests itself, so a browser cannot omit the restrictions in them.
func (r *request) callSQL(method, path string, body []byte) (io.ReadCloser, error) {
	if r.cluster.SQL == nil {
		return nil, httpError{http.StatusNotImplemented, "SQL is not configured: set moldau.console.sql.url"}
	}
	req, err := http.NewRequestWithContext(r.Context(), method, path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if header := service.CallerOf(r.Context()).Authorization(); header != "" {
		req.Header.Set("Authorization", header)
	}
	resp, err := r.cluster.SQL.RoundTrip(req)
	if err != nil {
		return nil, unreachable{fmt.Errorf("cannot reach the SQL server: %w", err)}
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	var failure struct{ Message string }
	_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&failure) // the status is reported in any case
	status := http.StatusBadGateway
	if resp.StatusCode == http.StatusForbidden || resp.StatusCode == http.StatusBadRequest {
		status = resp.StatusCode
	}
	return nil, httpError{status, "the SQL server responded with " + resp.Status + ": " + cmp.Or(failure.Message, "it is not a Moldau SQL server")}
}

// sqlCatalog returns the streams, tables and queries, with the rates of their topics.
func sqlCatalog(r *request) (any, error) {
	body, err := r.callSQL(http.MethodGet, "/moldau/catalog?"+url.Values{"masked": r.maskedTopics()}.Encode(), nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var catalog struct {
		Sources   []map[string]any `json:"sources"`
		Queries   json.RawMessage  `json:"queries"`
		Functions []string         `json:"functions"`
		Keywords  []string         `json:"keywords"`
	}
	if err := json.NewDecoder(body).Decode(&catalog); err != nil {
		return nil, fmt.Errorf("cannot decode the response of the SQL server: %w", err)
	}
	topics := r.cluster.Watch.Glance(r.Context()).Topics
	for _, source := range catalog.Sources {
		name, _ := source["topic"].(string)
		if t, ok := topics[name]; ok && source != nil {
			source["rate"] = t.Rate
		}
	}
	return catalog, nil
}

// runSQL executes a script, and streams its events. The SQL server enforces the console's masks and its
// read-only setting, because only that server knows what a statement reads and changes.
func (a *API) runSQL(r *request, out *lines) error {
	var script struct {
		Text       string            `json:"ksql"`
		Properties map[string]string `json:"properties"`
		Variables  map[string]string `json:"variables"`
	}
	if err := body(r, &script); err != nil {
		return err
	}
	request, _ := json.Marshal(map[string]any{ // strings have a JSON form
		"ksql": script.Text, "properties": script.Properties, "variables": script.Variables,
		"readOnly": a.ReadOnly, "masked": r.maskedTopics(), "warnings": true,
	})
	events, err := r.callSQL(http.MethodPost, "/moldau/script", request)
	if err != nil {
		return err
	}
	defer events.Close()
	finish := func(err error) { // records the current statement, if it is a change
		if r.about != "" {
			a.logChange(r, "ran", err)
		}
		r.about = ""
	}
	defer finish(errors.New("the outcome is unknown, because the connection was lost"))
	for decoder := json.NewDecoder(events); ; {
		var e sqlEvent
		if err := decoder.Decode(&e); err != nil {
			return unreachable{fmt.Errorf("the connection to the SQL server was lost: %w", err)}
		}
		switch {
		case e.Failure != nil:
			finish(errors.New("the statement failed")) // the message can quote data that other users may not read
		case e.Done, e.Begin != nil:
			if finish(nil); e.Begin != nil {
				r.about = e.Begin.Change
			}
		}
		if err := out.object(e); err != nil || e.Done || e.Failure != nil {
			return err
		}
	}
}

// sqlEvent is a line of the response to a script.
type sqlEvent struct {
	Begin *struct {
		Change string `json:"change,omitempty"`
	} `json:"begin,omitempty"`
	Text    *string         `json:"text,omitempty"`
	Warning string          `json:"warning,omitempty"`
	Table   json.RawMessage `json:"table,omitempty"`
	Row     []*sqlCell      `json:"row,omitempty"`
	Deleted []*sqlCell      `json:"deleted,omitempty"`
	Session json.RawMessage `json:"session,omitempty"`
	Failure json.RawMessage `json:"failure,omitempty"`
	Done    bool            `json:"done,omitempty"`
}

// sqlCell is a value as text, because JavaScript would round a large number.
type sqlCell string

// UnmarshalJSON implements json.Unmarshaler.
func (c *sqlCell) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, (*string)(c))
	}
	*c = sqlCell(data)
	return nil
}
