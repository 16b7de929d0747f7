package fakesnowflake

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

// CommitLatency is the upper end of the documented time until rows are committed.
const CommitLatency = 10 * time.Second

const (
	requestsPerSecond = 10 // for each channel
	requestBytesMax   = 4 << 20
	// batchesMax stands for the rate limit: a channel rejects a request if it has this many uncommitted
	// requests, and then commits them.
	batchesMax = 10
)

type channel struct {
	name             string
	table            *table
	client, sequence int
	invalid          bool
	batches          []batch
	requests         fakes.Budget
	polled           int // the number of batches at the last status request

	committed, errorBound, lastError string
	inserted, errors                 int
}

type batch struct {
	lines [][]byte
	token string
	at    time.Time // by Server.now
}

func channelKey(pipe, name string) string { return pipe + "/" + strings.ToUpper(name) }

func (c *channel) continuation() string { return fmt.Sprintf("%d_%d", c.client, c.sequence) }

func (c *channel) status(pipe string) fakes.Object {
	optional := func(text string) any { return map[bool]any{true: text}[text != ""] }
	return fakes.Object{
		"database_name": Database, "schema_name": Schema, "pipe_name": pipe, "channel_name": c.name, "created_on_ms": 1700000000000,
		"channel_status_code":         map[bool]string{false: "SUCCESS", true: "ERR_CHANNEL_MUST_BE_REOPENED"}[c.invalid],
		"last_committed_offset_token": optional(c.committed), "rows_inserted": c.inserted, "rows_parsed": c.inserted + c.errors, "rows_error_count": c.errors,
		"last_error_offset_upper_bound": optional(c.errorBound), "last_error_message": optional(c.lastError),
	}
}

var streamPath = regexp.MustCompile(`^/v2/streaming(/data)?/databases/(?:(?i:` + Database + `)|"` + Database + `")/schemas/(?:(?i:` + Schema + `)|"` + Schema + `")/pipes/([^/:]+)(?::(bulk-channel-status|pipe-info)|/channels/([^/]+)(/rows)?)$`)

func (s *Server) stream(r *http.Request, body []byte) (int, any) {
	m := streamPath.FindStringSubmatch(r.URL.Path)
	if m == nil {
		return failure(http.StatusNotFound, "390404", "Not found.")
	}
	pipe := strings.ToUpper(m[2]) // the segment is a SQL identifier
	if quoted, ok := strings.CutPrefix(m[2], `"`); ok {
		pipe = strings.ReplaceAll(strings.TrimSuffix(quoted, `"`), `""`, `"`)
	}
	key := channelKey(pipe, m[4])
	name, isDefault := strings.CutSuffix(pipe, "-STREAMING")
	if !isDefault {
		name = s.pipes[pipe]
	}
	t, c := s.tables[name], s.channels[key]
	switch {
	case t == nil:
		return failure(http.StatusNotFound, "ERR_PIPE_DOES_NOT_EXIST_OR_NOT_AUTHORIZED", "The pipe does not exist.")
	case m[3] == "pipe-info": // only Snowflake's SDK sends this request
		return http.StatusOK, pipeInfo()
	case m[3] != "" && r.Method == http.MethodPost:
		return s.statuses(pipe, t, body)
	case m[1]+m[5] == "" && r.Method == http.MethodPut:
		if c == nil || c.table != t {
			c = &channel{name: strings.ToUpper(m[4]), table: t}
			s.channels[key] = c
		}
		c.requests.Limit, c.requests.Window = requestsPerSecond, time.Second
		c.client, c.sequence, c.invalid, c.batches, c.polled = c.client+1, 0, false, nil, 0
		return http.StatusOK, fakes.Object{"next_continuation_token": c.continuation(), "channel_status": c.status(pipe)}
	case m[1] == "" || m[5] == "" || r.Method != http.MethodPost || c == nil || c.table != t:
		return failure(http.StatusNotFound, "ERR_CHANNEL_DOES_NOT_EXIST_OR_NOT_AUTHORIZED", "The channel does not exist.")
	}
	return s.append(c, r, body)
}

// pipeInfo returns the stages of a pipe. They do not exist, because rows arrive in requests.
func pipeInfo() fakes.Object {
	stage := fakes.Object{
		"expiry_time_ms": int64(1) << 42, "location_type": "S3", "use_s3_regional_url": false, "region": "us-west-2", "bucket_name": "none", "location": "none", "path_prefix": "none",
		"storage_endpoint": "127.0.0.1", "creds": fakes.Object{"AWS_KEY_ID": "none", "AWS_SECRET_KEY": "none", "AWS_TOKEN": "none"},
	}
	key := fakes.Object{"pipe_key_id": 1, "pipe_key": strings.Repeat("A", 43) + "=", "diversifier": "none"}
	return fakes.Object{"rowset_stage_location": stage, "durable_stage_location": stage, "encryption_info": key, "parameter_overrides": fakes.Object{}}
}

func (s *Server) append(c *channel, r *http.Request, body []byte) (int, any) {
	size := len(body)
	if r.Header.Get("Content-Encoding") == "zstd" {
		decoder, _ := zstd.NewReader(nil) // has no options
		defer decoder.Close()
		body, _ = decoder.DecodeAll(body, nil) // an invalid body has no final newline
	}
	switch {
	case size > requestBytesMax:
		return failure(http.StatusRequestEntityTooLarge, "ERR_REQUEST_TOO_LARGE", "The rows are too large.")
	case c.invalid || r.URL.Query().Get("continuationToken") != c.continuation():
		return failure(http.StatusBadRequest, "STALE_CONTINUATION_TOKEN_SEQUENCER", "Channel sequencer in the continuation token is stale. Please reopen the channel")
	case !bytes.HasSuffix(body, []byte("\n")) || !utf8.Valid(body):
		return failure(http.StatusBadRequest, "ERR_MALFORMED_REQUEST", "Each row must be UTF-8 and end with a newline.")
	case s.now != nil && !c.requests.Take(s.now()):
		return failure(http.StatusTooManyRequests, "ERR_RATE_LIMITED", "Too many requests.")
	case s.now == nil && len(c.batches) >= batchesMax:
		s.commit(c, len(c.batches))
		return failure(http.StatusTooManyRequests, "ERR_RATE_LIMITED", "Too many requests.")
	}
	b := batch{lines: bytes.Split(body[:len(body)-1], []byte("\n")), token: r.URL.Query().Get("endOffsetToken")}
	if s.now != nil {
		b.at = s.now()
	}
	c.batches, c.sequence = append(c.batches, b), c.sequence+1
	return http.StatusOK, fakes.Object{"next_continuation_token": c.continuation()}
}

// due returns the number of batches that are old enough to commit. Without a clock, those are the
// batches that were pending at the previous status request.
func (s *Server) due(c *channel) (n int) {
	if s.now == nil {
		return min(c.polled, len(c.batches))
	}
	for n < len(c.batches) && s.now().Sub(c.batches[n].at) >= CommitLatency {
		n++
	}
	return n
}

// statuses commits the requests that are due.
func (s *Server) statuses(pipe string, t *table, body []byte) (int, any) {
	var request struct {
		Names []string `json:"channel_names"`
	}
	_ = json.Unmarshal(body, &request) // an invalid request names no channel
	statuses := fakes.Object{}
	for _, name := range request.Names {
		if c := s.channels[channelKey(pipe, name)]; c != nil && c.name == name && c.table == t {
			s.commit(c, s.due(c))
			c.polled, statuses[name] = len(c.batches), c.status(pipe)
		}
	}
	return http.StatusOK, fakes.Object{"channel_statuses": statuses}
}

func (s *Server) commit(c *channel, n int) {
	for _, b := range c.batches[:n] {
		for _, line := range b.lines {
			if len(line) == 0 { // Snowflake's SDK sends empty lines
				continue
			}
			row, err := c.table.parse(line)
			if err == nil && s.skip != nil && s.skip(row) {
				err = errors.New("the row violates a rule of the table")
			}
			if err != nil {
				c.errors, c.errorBound, c.lastError = c.errors+1, b.token, err.Error()
				continue
			}
			c.table.rows, c.inserted = append(c.table.rows, row), c.inserted+1
		}
		c.committed = b.token
	}
	c.batches, c.polled = c.batches[n:], 0
}

func (t *table) parse(line []byte) (fakes.Row, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(line, &fields); err != nil {
		return nil, err
	}
	row := fakes.Row{}
	for name, raw := range fields { //det:ok builds a map
		i, text := t.find(name), string(raw)
		if i < 0 || text == "null" {
			continue
		}
		if t.columns[i].kind != "VARIANT" {
			_ = json.Unmarshal(raw, &text) // only a string changes
		}
		if row[t.columns[i].name] = text; !isValid(t.columns[i].kind, text) {
			return nil, fmt.Errorf("failed to cast the value of column %s", name)
		}
	}
	for _, c := range t.columns {
		if _, ok := row[c.name]; c.required && !ok {
			return nil, fmt.Errorf("NULL result in the non-nullable column %s", c.name)
		}
	}
	return row, nil
}

var literals = map[string]*regexp.Regexp{
	"BOOLEAN": regexp.MustCompile(`^(true|false)$`), "FLOAT": regexp.MustCompile(`^(NaN|-?Inf|-?[\d.]+(e[-+]\d+)?)$`), "NUMBER": regexp.MustCompile(`^-?\d+(\.\d+)?$`),
	"DATE": regexp.MustCompile(`^\d{4}-\d\d-\d\d$`), "TIME": regexp.MustCompile(`^([01]\d|2[0-3]):\d\d:\d\d(\.\d+)?$`), "ARRAY": regexp.MustCompile(`^\[`), "OBJECT": regexp.MustCompile(`^\{`),
	"TIMESTAMP_NTZ": regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z?$`), "BINARY": regexp.MustCompile(`^[A-Za-z0-9+/]*=*$`),
}

func isValid(kind, text string) bool {
	name, arguments, _ := strings.Cut(kind, "(")
	var size, scale int
	_, _ = fmt.Sscanf(arguments, "%d,%d", &size, &scale) // most types have fewer arguments
	whole, _, _ := strings.Cut(strings.TrimLeft(text, "-0"), ".")
	switch {
	case name == "VARCHAR":
		return utf8.RuneCountInString(text) <= size
	case name == "NUMBER" && len(whole) > size-scale:
		return false
	}
	return literals[name] == nil || literals[name].MatchString(text)
}
