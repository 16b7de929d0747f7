package matrix

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// severity orders the ways in which a history can fail.
type severity int

const (
	passed severity = iota
	stalled
	reordered
	repeated // or visible although aborted
	lost
)

func (s severity) String() string {
	return [...]string{"passed", "stalled", "reordered", "repeated", "lost"}[s]
}

// violation is a broken promise of a client.
type violation struct {
	severity severity
	text     string
}

func (v violation) Error() string { return v.text }

// transactionResult is what the application knows about a transaction.
type transactionResult int

const (
	neverCommitted transactionResult = iota
	inDoubt                          // the commit has failed
	hasCommitted
)

// sendResult is what the client has reported about a record.
type sendResult int

const (
	unreported sendResult = iota
	acknowledged
	rejected
)

// sentRecord is a record that a history has sent. Its key is its index in the ledger.
type sentRecord struct {
	partition   int
	burst, send int
	transaction *transactionResult // nil outside a transaction
	result      sendResult
}

// promised reports whether the application can rely on the record.
func (s *sentRecord) promised() bool {
	return s.result == acknowledged && (s.transaction == nil || *s.transaction == hasCommitted)
}

// visibility is the state of a stored record for a read_committed consumer.
type visibility int

const (
	visible visibility = iota
	hidden
	undecided
	erased // the topic was deleted or the run ended before the marker arrived
)

type storedRecord struct {
	key        int
	producerID int64
	visibility visibility
}

// storedLog holds all records that a partition has had, including the deleted ones.
type storedLog struct {
	records []storedRecord
	next    int64 // the offset to read next
}

func parseRecordKey(key string) (int, error) { return strconv.Atoi(strings.TrimRight(key, "x")) }

// add adds a record, or applies a marker.
func (l *storedLog) add(r *kgo.Record) error {
	if r.Attrs.IsControl() {
		const commitMarker = "\x00\x00\x00\x01"
		result := hidden
		if string(r.Key) == commitMarker {
			result = visible
		}
		l.decide(result, func(s storedRecord) bool { return s.producerID == r.ProducerID })
		return nil
	}
	key, err := parseRecordKey(string(r.Key))
	if err != nil || !slices.Equal(r.Key, r.Value) {
		return fmt.Errorf("offset %d has the key %q and the value %q", r.Offset, r.Key, r.Value)
	}
	s := storedRecord{key: key, producerID: r.ProducerID}
	if r.Attrs.IsTransactional() {
		s.visibility = undecided
	}
	l.records = append(l.records, s)
	return nil
}

func (l *storedLog) decide(result visibility, applies func(storedRecord) bool) {
	for i, s := range l.records {
		if s.visibility == undecided && applies(s) {
			l.records[i].visibility = result
		}
	}
}

// erase continues with the log of a new topic.
func (l *storedLog) erase() {
	l.decide(erased, func(storedRecord) bool { return true })
	l.next = 0
}

// ledger compares what a client has reported with what the partitions have stored.
type ledger struct {
	records       []*sentRecord
	logs          []storedLog
	bursts, sends int
	transaction   *transactionResult // the latest
}

func (l *ledger) transactionHas(result sendResult) bool {
	return slices.ContainsFunc(l.records, func(s *sentRecord) bool {
		return s.transaction == l.transaction && s.result == result
	})
}

// check returns the most severe violation.
func (l *ledger) check(c client) violation {
	var worst violation
	found := func(s severity, format string, args ...any) {
		if s > worst.severity {
			worst = violation{s, fmt.Sprintf(format, args...)}
		}
	}
	copies := make([]int, len(l.records))
	exempt := make([]bool, len(l.records))
	exposed := map[*transactionResult]bool{}
	for partition, log := range l.logs {
		var earlier []int
		for _, s := range log.records {
			if s.key >= len(l.records) || l.records[s.key].partition != partition {
				found(lost, "partition %d has record %d, which was not sent to it", partition, s.key)
				continue
			}
			exempt[s.key] = exempt[s.key] || s.visibility == erased
			if s.visibility != visible {
				continue
			}
			copies[s.key]++
			exposed[l.records[s.key].transaction] = true
			if copies[s.key] > 1 || l.records[s.key].result != acknowledged {
				continue
			}
			i := slices.IndexFunc(earlier, func(key int) bool { return l.mustPrecede(c, s.key, key) })
			if i >= 0 {
				found(reordered, "record %d is stored after record %d", s.key, earlier[i])
			}
			earlier = append(earlier, s.key)
		}
	}
	for key, s := range l.records {
		missing := copies[key] == 0 && !exempt[key]
		switch {
		case missing && s.promised():
			found(lost, "the acknowledged record %d is missing", key)
		case s.transaction != nil && *s.transaction == neverCommitted && copies[key] > 0:
			found(repeated, "record %d is visible, but its transaction was not committed", key)
		case s.transaction != nil && *s.transaction == inDoubt && missing && exposed[s.transaction]:
			found(lost, "record %d is missing, but other records of its transaction are visible", key)
		case copies[key] > 1 && !c.plainProducer:
			found(repeated, "record %d is stored %d times", key, copies[key])
		}
	}
	return worst
}

// mustPrecede reports whether the client promises to store record a before record b of the same partition.
func (l *ledger) mustPrecede(c client, a, b int) bool {
	concurrent := l.records[a].burst == l.records[b].burst && l.records[a].send != l.records[b].send
	return a < b && !(concurrent && c.unorderedSends)
}

func (l *ledger) String() string {
	var lines []string
	for partition, log := range l.logs {
		line := fmt.Sprintf("  partition %d has", partition)
		for _, s := range log.records {
			line += fmt.Sprint(" ", s.key, [...]string{"", "(aborted)", "(open)", "(erased)"}[s.visibility])
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

func TestLedgerFindsViolations(t *testing.T) {
	for name, test := range map[string]struct {
		client      client
		transaction *transactionResult
		stored      []int
		want        severity
	}{
		"complete":                   {stored: []int{0, 1, 2}},
		"missing":                    {stored: []int{0, 0, 2}, want: lost},
		"twice":                      {stored: []int{0, 1, 1, 2}, want: repeated},
		"twice without idempotence":  {client: client{plainProducer: true}, stored: []int{0, 1, 1, 2}},
		"swapped":                    {stored: []int{1, 0, 2}, want: reordered},
		"swapped concurrent sends":   {client: client{unorderedSends: true}, stored: []int{1, 0, 2}},
		"swapped consecutive bursts": {client: client{unorderedSends: true}, stored: []int{0, 2, 1}, want: reordered},
		"aborted":                    {transaction: new(neverCommitted)},
		"aborted but visible":        {transaction: new(neverCommitted), stored: []int{1}, want: repeated},
		"committed but missing":      {transaction: new(hasCommitted), want: lost},
		"in doubt and missing":       {transaction: new(inDoubt)},
		"in doubt and partial":       {transaction: new(inDoubt), stored: []int{0, 1}, want: lost},
	} {
		l := ledger{logs: make([]storedLog, 1)}
		for send, burst := range []int{0, 0, 1} {
			s := &sentRecord{burst: burst, send: send, transaction: test.transaction, result: acknowledged}
			l.records = append(l.records, s)
		}
		for _, key := range test.stored {
			l.logs[0].records = append(l.logs[0].records, storedRecord{key: key})
		}
		got := l.check(test.client)
		if got.severity != test.want {
			t.Errorf("%s: got %s (%v), want %s", name, got.severity, got, test.want)
		}
	}
}
