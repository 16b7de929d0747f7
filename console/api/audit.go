package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/service"
)

const (
	// auditScanMax limits the lines of a partition that one request reads, in steps of auditStep.
	auditScanMax, auditStep = 20_000, 500
	auditTimeout            = 10 * time.Second
)

// auditLine is a line of the audit log.
type auditLine struct {
	audit.Entry
	At   int64  `json:"at"`
	Node string `json:"node"`

	offset int64
}

// auditScan is what one request has read of a partition.
type auditScan struct {
	lines  []auditLine // the matches, by descending offset
	from   int64       // the lowest offset that was covered
	oldest int64       // the time of the last line that was read, or 0 if no line is left before it
}

// endAt leaves the first line before a time, and all lower offsets, to the next page.
func (s *auditScan) endAt(at int64) {
	i := slices.IndexFunc(s.lines, func(l auditLine) bool { return l.At < at })
	if i >= 0 {
		s.lines, s.from = s.lines[:i], s.lines[i].offset+1
	}
}

// auditPage is a part of the audit log, newest first.
type auditPage struct {
	Topic string      `json:"topic"`
	Lines []auditLine `json:"lines"`
	// Older is the parameter before of the next page: an offset for each partition. It is empty on the last page.
	Older string `json:"older,omitempty"`
	// Unread lists the partitions whose lines are missing, because they have no leader that responds.
	Unread []int `json:"unread,omitempty"`
}

var errNoAuditTopic = errors.New("the cluster does not collect its audit log in a topic: " +
	"set moldau.audit.file and moldau.audit.topic on each broker")

// auditTopic returns the topic to which the brokers copy their audit logs. Its name is no secret, so the console's own
// user reads it.
func (r *request) auditTopic() (string, error) {
	own := *r
	own.client = r.cluster.Client
	configs, err := own.liveBrokerConfigs()
	if err == nil && configs["moldau.audit.topic"] == "" {
		err = errNoAuditTopic
	}
	return configs["moldau.audit.topic"], err
}

// readAudit reads one page of the audit log with the caller's credentials.
func (r *request) readAudit() (*auditPage, error) {
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, auditTimeout)
	defer cancel()
	bounded := *r
	bounded.Request = r.WithContext(ctx)
	r = &bounded
	topic, err := r.auditTopic()
	if err != nil {
		return nil, err
	}
	ends, starts, err := r.auditRange(topic)
	if err != nil {
		return nil, err
	}
	// The page ends where the busiest partition's part ends. Otherwise it would have gaps that the next page fills.
	scans := make([]auditScan, len(ends))
	var horizon int64
	for partition, end := range ends {
		scans[partition], err = r.scanAudit(topic, int32(partition), starts[partition], end)
		if err != nil {
			return nil, err
		}
		horizon = max(horizon, scans[partition].oldest)
	}
	page := &auditPage{Topic: topic, Lines: []auditLine{}}
	var cursor []string
	hasOlder := false
	for partition, scan := range scans {
		if scan.oldest < horizon { // one partition always advances, even if its times are out of order
			scan.endAt(horizon)
		}
		if ends[partition] < 0 {
			page.Unread = append(page.Unread, partition)
		}
		page.Lines = append(page.Lines, scan.lines...)
		cursor = append(cursor, strconv.FormatInt(scan.from, 10))
		hasOlder = hasOlder || scan.from > starts[partition]
	}
	if hasOlder {
		page.Older = strings.Join(cursor, ",")
	}
	slices.SortStableFunc(page.Lines, func(a, b auditLine) int { return cmp.Compare(b.At, a.At) })
	return page, nil
}

// auditRange returns the offsets that a page may read, by partition, if the caller may read the topic. The end of
// a partition is negative if this page or a newer one has found it unavailable.
func (r *request) auditRange(topic string) (ends, starts []int64, err error) {
	if r.cluster.Signed {
		may, err := service.CallerOf(r.Context()).May(r.Context(), kmsg.ACLOperationRead, topic)
		if !may {
			const denied = "it requires the Read permission on the topic in moldau.audit.topic"
			return nil, nil, cmp.Or[error](err, httpError{http.StatusForbidden, denied})
		}
	}
	if len(r.masksOf(topic)) > 0 {
		return nil, nil, httpError{http.StatusForbidden, "its topic has masked fields (moldau.console.masks)"}
	}
	reader := records.Reader{Client: r.client, Topic: topic, Partial: true}
	ranges, err := reader.Bounds(r.Context(), -1, 0, 0, -1)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil, fmt.Errorf("topic %s does not exist yet: the brokers' logs have the cause", topic)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, part := range ranges {
		ends, starts = append(ends, part.To), append(starts, part.From)
	}
	if !slices.ContainsFunc(ends, func(end int64) bool { return end >= 0 }) {
		return nil, nil, fmt.Errorf("topic %s has no leader that responds", topic)
	}
	before := strings.FieldsFunc(r.URL.Query().Get("before"), func(c rune) bool { return c == ',' })
	for i, text := range before[:min(len(before), len(ends))] {
		offset, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, nil, badRequest("invalid parameter before: must be a list of offsets")
		}
		ends[i] = min(ends[i], offset)
	}
	return ends, starts, nil
}

// scanAudit reads a partition backward until it has found a page of lines.
func (r *request) scanAudit(topic string, partition int32, start, end int64) (scan auditScan, err error) {
	reader := records.Reader{Client: r.client, Topic: topic}
	reader.Memory, reader.Decompressor = r.api.Memory, r.api.Decompressor
	kind, text := r.URL.Query().Get("kind"), strings.ToLower(r.URL.Query().Get("q"))
	for scan.from = end; scan.from > max(start, end-auditScanMax); {
		step := make([]*records.Record, min(scan.from-start, auditStep))
		for i := range step {
			step[i], err = reader.At(r.Context(), r.api.Clock, partition, scan.from-int64(len(step)-i))
			if err != nil {
				return scan, err
			}
		}
		for _, record := range slices.Backward(step) {
			if len(scan.lines) == pageSize {
				return scan, nil
			}
			scan.from--
			line, isValid := parseAuditLine(record)
			if !isValid {
				continue
			}
			line.offset, scan.oldest = scan.from, line.At
			if line.matches(kind, text) {
				scan.lines = append(scan.lines, line)
			}
		}
	}
	if scan.from <= start {
		scan.oldest = 0
	}
	return scan, nil
}

func parseAuditLine(record *records.Record) (line auditLine, isValid bool) {
	if record == nil || json.Unmarshal(record.Value, &line.Entry) != nil {
		return line, false
	}
	at, err := time.Parse(time.RFC3339, line.Time)
	line.At, line.Node = at.UnixMilli(), string(record.Key)
	return line, err == nil
}

// matches reports whether a line has a kind (changes by default, denials or logins), and contains a lower-case text.
func (l *auditLine) matches(kind, text string) bool {
	own := "changes"
	switch {
	case !l.Allowed:
		own = "denials"
	case l.Request == "SaslAuthenticate", l.Request == "TLSHandshake":
		own = "logins"
	case l.Request == kmsg.WriteTxnMarkers.Name(): // brokers send one for each transaction
		return false
	}
	all := strings.Join([]string{l.Principal, l.Host, l.Request, l.Resource, l.Name, l.Settings, l.Values}, " ")
	return own == cmp.Or(kind, "changes") && strings.Contains(strings.ToLower(all), text)
}
