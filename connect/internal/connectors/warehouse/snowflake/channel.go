package snowflake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// requestBytesMax is Snowflake's limit for the rows of one request.
const requestBytesMax = 4_000_000

// compressBytesMin is the size from which a request is compressed. Snowflake limits the throughput of a
// channel by the compressed size.
const compressBytesMin = 256 << 10

var compressor = sync.OnceValue(func() *zstd.Encoder {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest)) // the option is valid
	return e
})

// line is an encoded row, and the position of its route after the row.
type line struct {
	text     []byte
	position tabular.Position
	offset   int64 // of the record
}

// channel is the state of one route.
type channel struct {
	tabular.Route
	pipe, name string
	// continuation is the token for the next append. It is empty if the channel must be opened.
	continuation string
	opened       bool // the channel has been opened at least once
	progress     tabular.Progress

	lines   []line // the rows that Snowflake has not committed
	sent    int    // the number of leading lines that were appended since the channel was opened
	sentAt  time.Time
	movedAt time.Time // when Snowflake last committed a row, or received the first row that it has not committed

	skipped int64 // the number of rows that Snowflake had skipped when the task opened the channel
	// suspect includes the last row that Snowflake had skipped by then, and reason is its error.
	suspect tabular.Position
	reason  string
	stored  storedRows
}

// problem returns the name under which the task reports that the channel is stuck.
func (c *channel) problem() string { return fmt.Sprint(c.Route) }

// status is the status of a channel. The two error counts are the same value in different responses.
type status struct {
	Name       string `json:"channel_name"`
	Code       string `json:"channel_status_code"`
	Committed  string `json:"last_committed_offset_token"`
	ErrorCount int64  `json:"rows_error_count"`
	Errors     int64  `json:"rows_errors"`
	ErrorBound string `json:"last_error_offset_upper_bound"`
	Error      string `json:"last_error_message"`
}

func (s *status) skipped() int64 { return max(s.ErrorCount, s.Errors) }

func (s *status) healthy() bool { return s.Code == "SUCCESS" || s.Code == "ACTIVE" }

// formatToken returns the offset token for a position: the last offset, the time and the topic,
// separated by colons.
func formatToken(p tabular.Position) string {
	return fmt.Sprintf("%d:%d:%d", p.Next-1, p.Time, p.Topic)
}

// parseToken reverses formatToken. The token of Snowflake's connector has only the offset, and
// includes records of any time until now.
func parseToken(token string, now time.Time) (p tabular.Position, err error) {
	if token == "" {
		return p, nil
	}
	offset, rest, hasTime := strings.Cut(token, ":")
	p.Time = now.UnixMilli()
	if p.Next, err = strconv.ParseInt(offset, 10, 64); err == nil && hasTime {
		_, err = fmt.Sscanf(rest, "%d:%d", &p.Time, &p.Topic)
	}
	if p.Next++; err != nil {
		return p, fmt.Errorf("the offset token %.100q belongs to another application: use another connector name", token)
	}
	return p, nil
}

func (a *api) pipePath(pipe string) string {
	return "/databases/" + pathSegment(a.database) + "/schemas/" + pathSegment(a.schema) + "/pipes/" + pathSegment(pipe)
}

// pathSegment encodes a name for a path. Snowflake parses the segment as a SQL identifier, which would
// fold an unquoted name to upper case.
func pathSegment(name string) string {
	if !plainName.MatchString(name) {
		name = quote(name)
	}
	return url.PathEscape(name)
}

// plainName matches the names that need no quotes, including those of their default pipes.
var plainName = regexp.MustCompile(`^[A-Z_][A-Z0-9_$]*(-STREAMING)?$`)

// open opens a channel. Snowflake fences the previous writer and discards its uncommitted rows.
func (s *sink) open(ctx context.Context, c *channel) error {
	if s.ConfirmAssignment != nil { // a task that has lost its partitions should not disturb their owner
		if err := s.ConfirmAssignment(ctx); err != nil {
			return err
		}
	}
	var response struct {
		Continuation string `json:"next_continuation_token"`
		Status       status `json:"channel_status"`
	}
	err := s.api.stream(ctx, http.MethodPut, s.api.pipePath(c.pipe)+"/channels/"+url.PathEscape(c.name), nil, struct{}{}, &response)
	if err == nil && (response.Continuation == "" || !response.Status.healthy()) {
		err = sdk.Retriable(fmt.Errorf("the channel has the status %q", response.Status.Code))
	}
	if err != nil {
		s.tables.Forget(c.Table)
		return fmt.Errorf("cannot open channel %s of pipe %s: %w", c.name, c.pipe, err)
	}
	c.name = cmp.Or(response.Status.Name, c.name) // status requests need Snowflake's spelling
	s.observe(c.Route, c.pipe, c.name, response.Status.Committed)
	err = s.ledger.Check(ctx, nil) // an append would hide a restore
	if err == nil && !c.opened {
		err = c.start(&response.Status, s.Now())
	}
	if err = cmp.Or(err, s.confirm(c, &response.Status)); err != nil {
		return err
	}
	c.continuation, c.sent, c.opened = response.Continuation, 0, true
	return nil
}

// start adopts the state that the previous writer has left.
func (c *channel) start(s *status, now time.Time) (err error) {
	if c.progress.Position, err = parseToken(s.Committed, now); err == nil && s.skipped() > 0 {
		c.skipped, c.reason = s.skipped(), s.Error
		c.suspect, err = parseToken(cmp.Or(s.ErrorBound, s.Committed), now)
	}
	return err
}

// confirm releases the rows that Snowflake has committed. It fails if Snowflake has skipped a row.
// Snowflake does not identify that row, so the restarted task calls checkStored.
func (s *sink) confirm(c *channel, status *status) error {
	if status.skipped() > c.skipped {
		return fmt.Errorf("Snowflake skipped %d rows for table %s: %s", status.skipped()-c.skipped, c.Table, status.Error)
	}
	c.skipped = status.skipped()
	committed, err := parseToken(status.Committed, s.Now())
	if err != nil {
		return err
	}
	if committed.Includes(c.progress.Position) { // another task may have written further
		c.progress.Position = committed
	}
	n := 0
	for ; n < len(c.lines) && committed.Includes(c.lines[n].position); n++ {
		s.buffered -= len(c.lines[n].text)
	}
	if n > 0 {
		c.movedAt = s.Now()
		s.ClearProblem(c.problem())
		s.observe(c.Route, c.pipe, c.name, status.Committed)
	}
	c.lines, c.sent = slices.Delete(c.lines, 0, n), max(c.sent-n, 0)
	return nil
}

// send appends the rows that are not sent yet. After a request with an unknown outcome, it reopens
// the channel to learn which rows Snowflake has.
func (s *sink) send(ctx context.Context, c *channel) error {
	return s.retry(ctx, func() error {
		if c.continuation == "" {
			if err := s.open(ctx, c); err != nil {
				return err
			}
		}
		for c.sent < len(c.lines) {
			if err := s.append(ctx, c); err != nil {
				if hosted.AsError(err).Status != http.StatusTooManyRequests {
					c.continuation = ""
				}
				return fmt.Errorf("cannot write to table %s: %w", c.Table, err)
			}
		}
		return nil
	})
}

func (s *sink) append(ctx context.Context, c *channel) error {
	var body []byte
	end := c.sent
	for ; end < len(c.lines) && len(body)+len(c.lines[end].text) <= requestBytesMax; end++ {
		body = append(body, c.lines[end].text...)
	}
	query := url.Values{
		"continuationToken": {c.continuation}, "startOffsetToken": {formatToken(c.lines[c.sent].position)}, "endOffsetToken": {formatToken(c.lines[end-1].position)},
	}
	var response struct {
		Continuation string `json:"next_continuation_token"`
	}
	header := http.Header{"Content-Type": {"application/x-ndjson"}}
	if len(body) >= compressBytesMin {
		body = compressor().EncodeAll(body, nil)
		header.Set("Content-Encoding", "zstd")
	}
	path := "/data" + s.api.pipePath(c.pipe) + "/channels/" + url.PathEscape(c.name) + "/rows?" + query.Encode()
	if err := s.api.stream(ctx, http.MethodPost, path, header, body, &response); err != nil {
		return err
	}
	if response.Continuation == "" {
		return sdk.Retriable(errors.New("the response has no continuation token"))
	}
	if c.sent == 0 {
		c.movedAt = s.Now()
	}
	c.continuation, c.sent, c.sentAt = response.Continuation, end, s.Now()
	return nil
}

// statusChannelsMax is the maximum number of channels in one status request.
const statusChannelsMax = 100

// statuses returns the status of each named channel that exists.
func (a *api) statuses(ctx context.Context, pipe string, names []string) (map[string]*status, error) {
	var response struct {
		Statuses map[string]*status `json:"channel_statuses"`
	}
	err := a.stream(ctx, http.MethodPost, a.pipePath(pipe)+":bulk-channel-status", nil, map[string]any{"channel_names": names}, &response)
	return response.Statuses, err
}

// poll reads the status of channels, which are sorted by table.
func (s *sink) poll(ctx context.Context, channels []*channel) error {
	for len(channels) > 0 {
		var names []string
		for _, c := range channels {
			if c.pipe != channels[0].pipe || len(names) == statusChannelsMax {
				break
			}
			names = append(names, c.name)
		}
		var statuses map[string]*status
		if err := s.retry(ctx, func() (err error) {
			statuses, err = s.api.statuses(ctx, channels[0].pipe, names)
			return err
		}); err != nil {
			return fmt.Errorf("cannot read the channel status of pipe %s: %w", channels[0].pipe, err)
		}
		for _, c := range channels[:len(names)] {
			if status := statuses[c.name]; status == nil || !status.healthy() {
				c.continuation = ""
			} else if err := s.confirm(c, status); err != nil {
				return err
			}
		}
		channels = channels[len(names):]
	}
	return nil
}
