package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/window"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
)

const inFlightKey = "max.in.flight.requests"

// Sink returns the connector that sends records to an HTTP endpoint.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "http-sink", Classes: []string{"io.confluent.connect.http.HttpSinkConnector", "io.aiven.kafka.connect.http.HttpSinkConnector"}, Kind: sdk.Sink,
		About: "sends records to an HTTP endpoint",
		Config: append(authKeys(), []sdk.Key{
			{Name: "http.api.url", Also: []string{"http.url"}, Need: true, Check: isAddress, Doc: "The URL to send records to. ${topic} and ${key} are replaced with the record's topic and key."},
			{Name: "request.method", Default: "POST", OneOf: []string{"POST", "PUT", "PATCH", "DELETE"}, Doc: "The HTTP request method."},
			{Name: "request.body.format", Default: "json", OneOf: []string{"json", "string"}, Doc: "Whether a string value is encoded as JSON or sent unchanged. Without batches, string also sends bytes unchanged."},
			{Name: "batch.max.size", Also: []string{"batching.max.size"}, Type: sdk.Number, Default: "1", Min: 1, Max: 1_000_000, Doc: "The maximum number of records per request. Batches are sent as a JSON array."},
			{Name: inFlightKey, Type: sdk.Number, Default: "16", Min: 1, Max: 1000,
				Doc: "The maximum number of concurrent requests per task. The records of a partition are sent one " +
					"request at a time."},
			{Name: "headers", Also: []string{"http.headers.additional"}, Doc: "Additional HTTP headers, in the form Name:value|Name:value."},
			{Name: "header.separator", Default: "|", Doc: "The separator between the entries of the headers property."},
			{Name: "http.headers.content.type", Doc: "The value of the Content-Type header. The default depends on request.body.format."},
			{Name: "http.timeout", Type: sdk.Number, Default: "30", Min: 1, Max: 3600, Doc: "The maximum time to wait for a response, in seconds."},
			{Name: "max.retries", Type: sdk.Number, Default: "10", Doc: "The maximum number of times to retry a request after a retriable error."},
			{Name: "retry.backoff.ms", Type: sdk.Number, Default: "3000", Doc: "The time to wait before a retry, in milliseconds. A Retry-After response header takes precedence."},
			{Name: "behavior.on.null.values", Default: "ignore", OneOf: []string{"ignore", "fail", "delete"}, Doc: "How to handle tombstones. With delete, the connector sends a DELETE request to the URL."},
		}...),
		Adapt: func(_ string, values map[string]string) {
			if values["http.headers.additional"] != "" && values["header.separator"] == "" && !strings.Contains(values["http.headers.additional"], "|") {
				values["header.separator"] = "," // Aiven's property is a comma-separated list
			}
		},
		Check: func(_ context.Context, c *sdk.Config) []sdk.Problem {
			if _, err := parseHeaders(c.Text("headers"), c.Text("header.separator")); err != nil {
				return []sdk.Problem{{Key: "headers", Text: err.Error()}}
			}
			return checkAuth(c)
		},
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
			headers, err := parseHeaders(t.Config.Text("headers"), t.Config.Text("header.separator"))
			if err != nil {
				return nil, fmt.Errorf("headers: %w", err)
			}
			return &sink{caller: newCaller(t, "http.api.url", httpclient.FollowWrites), headers: headers}, nil
		},
	}
}

func isAddress(value string) error {
	u, err := url.Parse(strings.NewReplacer("${topic}", "t", "${key}", "k").Replace(value))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("must have the form http://host/path or https://host/path")
	}
	return nil
}

type sink struct {
	*caller
	headers []pair
}

// PutsMax implements sdk.Concurrent.
func (s *sink) PutsMax() int { return int(s.Config.Number(inFlightKey)) }

// delivery is the state of one Put.
type delivery struct {
	*sink
	given []sdk.Record
	done  int // number of those records that were sent or rejected
}

// request is the HTTP request for one or more records.
type request struct {
	method, url string
	body        []byte
	records     []int // indexes into the records of the current Put
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	d := &delivery{sink: s, given: records}
	err := d.put(ctx)
	return sdk.Partly(d.done, err)
}

func (s *delivery) put(ctx context.Context) error {
	most := int(s.Config.Number("batch.max.size"))
	var open *request
	send := func() error {
		if open == nil {
			return nil
		}
		r := open
		open = nil
		return s.send(ctx, r)
	}
	for i := range s.given {
		r := &s.given[i]
		one, err := s.request(r)
		if err != nil {
			if err := send(); err != nil { // the preceding records are valid
				return err
			}
			if err := s.Reject(ctx, *r, err); err != nil {
				return err
			}
			s.done = i + 1
			continue
		}
		if one == nil {
			s.Skip(*r, "behavior.on.null.values=ignore")
			continue
		}
		if open != nil && (len(open.records) >= most || open.url != one.url || open.method != one.method || one.method == http.MethodDelete) {
			if err := send(); err != nil {
				return err
			}
		}
		if open == nil {
			open = one
		} else {
			open.body = append(append(open.body, ','), one.body...)
		}
		open.records = append(open.records, i)
	}
	return send()
}

// address returns the URL for a record.
func (s *sink) address(r *sdk.Record) (string, error) {
	template, key := s.Config.Text("http.api.url"), ""
	path, query, hasQuery := strings.Cut(template, "?")
	if strings.Contains(template, "${key}") {
		plain, err := window.Key(r.Key)
		if err != nil {
			return "", err
		}
		text, err := sdk.Cast(plain.Value, sdk.String)
		if err != nil {
			return "", fmt.Errorf("record key: %w", err)
		}
		key, _ = text.(string)
	}
	if strings.Contains(path, "${key}") && (key == "" || key == "." || key == "..") { // the request would address the whole collection
		return "", fmt.Errorf("the record key %q cannot replace ${key} in the path of the URL", key)
	}
	path = strings.NewReplacer("${topic}", url.PathEscape(r.Topic), "${key}", url.PathEscape(key)).Replace(path)
	if !hasQuery {
		return path, nil
	}
	return path + "?" + strings.NewReplacer("${topic}", escapeQuery(r.Topic), "${key}", escapeQuery(key)).Replace(query), nil
}

// request returns the request for one record, or nil if the configuration skips the record.
func (s *sink) request(r *sdk.Record) (out *request, err error) {
	if r.Value.Value == nil {
		switch s.Config.Lower("behavior.on.null.values") {
		case "ignore":
			return nil, nil
		case "fail":
			return nil, errors.New("the record has no value")
		}
	}
	out = &request{method: strings.ToUpper(s.Config.Text("request.method"))}
	if out.url, err = s.address(r); err != nil {
		return nil, err
	}
	if r.Value.Value == nil {
		out.method = http.MethodDelete
		return out, nil
	}
	message, err := window.Message(r)
	if err != nil {
		return nil, err
	}
	if text, ok := r.Value.Value.(string); ok && s.Config.Lower("request.body.format") == "string" {
		out.body = []byte(text)
		return out, nil
	}
	if raw, ok := r.Value.Value.([]byte); ok && s.Config.Lower("request.body.format") == "string" && s.Config.Number("batch.max.size") == 1 {
		out.body = raw
		return out, nil
	}
	out.body, err = sdk.JSON{}.Append(nil, message)
	return out, err
}

func (s *delivery) send(ctx context.Context, r *request) error {
	if s.Config.Number("batch.max.size") > 1 && r.method != http.MethodDelete {
		r.body = append(append([]byte{'['}, r.body...), ']')
	}
	for try := int64(0); ; try++ {
		pause, err := s.once(ctx, r)
		if err == nil {
			s.done = r.records[len(r.records)-1] + 1
			return nil
		}
		if !sdk.IsRetriable(err) {
			if !r.isRecordError(err) {
				return err
			}
			return s.reject(ctx, r, err)
		}
		if try >= s.Config.Number("max.retries") || ctx.Err() != nil {
			return err
		}
		s.Retrying(err)
		if !s.Sleep(ctx, max(pause, s.Config.Millis("retry.backoff.ms"))) {
			return ctx.Err()
		}
	}
}

// isRecordError reports whether err was caused by the request's records. Any other error, such as a
// wrong password, would affect every record and fails the task.
func (r *request) isRecordError(err error) bool {
	var statusErr statusError
	if !errors.As(err, &statusErr) {
		return false
	}
	switch statusErr.status {
	case http.StatusBadRequest, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong, http.StatusUnprocessableEntity:
		return true
	case http.StatusNotFound, http.StatusGone: // there is nothing to delete
		return r.method == http.MethodDelete
	}
	return false
}

// reject rejects the record of a failed request. For a batch, it first determines which record is
// invalid.
func (s *delivery) reject(ctx context.Context, r *request, reason error) error {
	if len(r.records) == 1 {
		err := s.Reject(ctx, s.given[r.records[0]], reason)
		if err == nil {
			s.done = r.records[0] + 1
		}
		return err
	}
	for i, index := range r.records {
		one, err := s.request(&s.given[index])
		if err != nil {
			return err
		}
		one.records = r.records[i : i+1]
		if err := s.send(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

// once sends a request without retrying. pause is the delay that the server requests before a
// retry.
func (s *sink) once(ctx context.Context, r *request) (pause time.Duration, err error) {
	req, err := http.NewRequestWithContext(ctx, r.method, r.url, bytes.NewReader(r.body))
	if err != nil {
		return 0, err
	}
	kind := s.Config.Text("http.headers.content.type")
	if kind == "" {
		kind = "application/json"
		if s.Config.Lower("request.body.format") == "string" {
			kind = "text/plain; charset=utf-8"
		}
	}
	req.Header.Set("Content-Type", kind)
	setHeaders(req, s.headers)
	a, pause, err := s.call(ctx, req, errorBytesMax)
	if a.status == http.StatusMultiStatus { // the body has no standard format, and may report failures
		return 0, fmt.Errorf("%s returned 207 Multi-Status, which does not confirm the records: %s", req.URL.Redacted(), a.body)
	}
	return pause, err
}

// Flush does nothing, because Put waits for each response.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error { s.client.CloseIdleConnections(); return nil }
