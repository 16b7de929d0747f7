package auditlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
)

const (
	// flushInterval is how often denials and authentications are written. Changes are written
	// immediately.
	flushInterval = time.Second
	// repeatWindow is the period during which identical entries are merged into one line with a
	// count.
	repeatWindow = time.Minute
	// distinctMax limits the distinct denials within repeatWindow, and perCallerMax limits those of
	// one caller. Further denials are merged into one entry. Allowed requests are always recorded
	// separately.
	distinctMax, perCallerMax = 10_000, 100
	// changesMax limits the queue of individual changes. Further changes are merged and counted,
	// like authentications.
	changesMax = 100_000
	// unwrittenBytesMax limits the lines that are buffered while writes to the disk fail.
	unwrittenBytesMax = 16 << 20
)

// writer appends audit entries to a file. Each change gets its own line. A repeated denial produces
// at most one line per minute.
type writer struct {
	file   auditFile
	logger *slog.Logger

	changed chan struct{} // wakes the writer

	mu      sync.Mutex
	changes []auditLine              // not yet written, in order
	seen    map[audit.Entry]*counter // keyed by the entry without its time and count
	denied  map[auditCaller]int      // the number of denials in seen for each caller

	// The writing goroutine owns these fields.
	chain     audit.Chain
	unwritten []byte // lines that have not been written to the file yet
	missing   bool   // the file was renamed, and the last check found no new file
	logged    bool   // the failure to save the last hash has been logged
}

// auditFile is an *os.File opened for appending. Another process may truncate it at any time.
type auditFile interface {
	io.WriteCloser
	Name() string
	Stat() (fs.FileInfo, error)
	Truncate(size int64) error
	Sync() error
}

type auditCaller struct{ principal, host string }

// auditLine is an entry with its count and the time of its first occurrence.
type auditLine struct {
	audit.Entry
	at time.Time
}

type counter struct {
	first, written time.Time
	count          int
}

func openWriter(path string, logger *slog.Logger) (*writer, error) {
	file, err := os.OpenFile(path, openFlags|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("moldau.audit.file: %w", err)
	}
	chain, whole, err := audit.Resume(file)
	if err == nil {
		err = file.Truncate(whole)
	}
	if err == nil && chain.Last() == "" { // the file is new, or was rotated after the last line
		chain, err = loadChain(path)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("moldau.audit.file %s: %w", path, err), file.Close())
	}
	l := newWriter(file, logger, chain)
	l.saveLastHash()
	return l, nil
}

func newWriter(file auditFile, logger *slog.Logger, chain audit.Chain) *writer {
	return &writer{
		file: file, logger: logger, changed: make(chan struct{}, 1), seen: map[audit.Entry]*counter{}, denied: map[auditCaller]int{}, chain: chain,
	}
}

// Start starts writing an audit log to a file. The function record adds an entry without blocking.
// The function stop writes the remaining entries and closes the file. If path is empty, record is
// nil.
func Start(path string, logger *slog.Logger) (record func(audit.Entry), stop func(), err error) {
	if path == "" {
		return nil, func() {}, nil
	}
	l, err := openWriter(path, logger)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	writing.Go(func() { l.run(ctx, sysclock.New()) })
	return l.record, func() { cancel(); writing.Wait() }, nil
}

// record adds an entry without waiting for the disk.
func (l *writer) record(e audit.Entry) {
	if !isChange(e) || !l.queue(e) {
		l.count(e)
		return
	}
	select {
	case l.changed <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// isChange reports whether an entry is a change to the cluster. All other entries are repetitive:
// authentications, transaction markers, and requests that failed or were denied.
func isChange(e audit.Entry) bool {
	return e.Allowed && e.Error == "" && !slices.Contains([]string{"SaslAuthenticate", "TLSHandshake", kmsg.WriteTxnMarkers.Name()}, e.Request)
}

// queue adds a change that gets its own line. It reports false if the queue is full.
func (l *writer) queue(e audit.Entry) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.changes) >= changesMax {
		return false
	}
	e.Count = 1
	l.changes = append(l.changes, auditLine{e, time.Now()})
	return true
}

// count merges an entry with identical earlier entries.
func (l *writer) count(e audit.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.seen[e]
	if n == nil && !e.Allowed {
		if l.denied[auditCaller{e.Principal, e.Host}] >= perCallerMax {
			e = audit.Entry{Principal: e.Principal, Host: e.Host, Request: "many"}
		} else if len(l.seen) >= distinctMax {
			e = audit.Entry{Principal: "many", Request: "many"}
		}
		n = l.seen[e]
	}
	if n == nil {
		n = &counter{}
		l.seen[e] = n
		if !e.Allowed {
			l.denied[auditCaller{e.Principal, e.Host}]++
		}
	}
	if n.count++; n.count == 1 {
		n.first = time.Now()
	}
}

// forget drops the counter of an entry, so that its next occurrence is written without delay.
func (l *writer) forget(e audit.Entry) {
	delete(l.seen, e)
	if by := (auditCaller{e.Principal, e.Host}); !e.Allowed {
		if l.denied[by]--; l.denied[by] == 0 {
			delete(l.denied, by)
		}
	}
}

// due returns the entries to write now, in chronological order.
func (l *writer) due(now time.Time, all bool) (entries []audit.Entry) {
	lines := l.take(now, all)
	slices.SortStableFunc(lines, func(a, b auditLine) int { return a.at.Compare(b.at) })
	for _, line := range lines {
		line.Time = line.at.UTC().Format(time.RFC3339Nano)
		entries = append(entries, line.Entry)
	}
	return entries
}

// take removes and returns the changes, and the counted entries whose repeatWindow has elapsed.
func (l *writer) take(now time.Time, all bool) (lines []auditLine) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, l.changes = l.changes, nil
	for e, n := range l.seen { //det:ok each entry becomes a separate line
		switch old := now.Sub(n.written) >= repeatWindow; {
		case n.count > 0 && (old || all):
			line := auditLine{e, n.first}
			line.Count = n.count
			lines = append(lines, line)
			n.written, n.count = now, 0
			if e.Allowed && len(l.seen) > distinctMax { // the map is over its limit, so drop the entry early
				l.forget(e)
			}
		case n.count == 0 && old:
			l.forget(e)
		}
	}
	return lines
}

// run writes entries until ctx is done, and then writes the remaining entries.
func (l *writer) run(ctx context.Context, on clock.Clock) {
	for more := true; more; {
		more = l.await(ctx, on)
		err := l.write(l.due(time.Now(), !more))
		if !more { // stop waiting for the rotation tool to create the file
			err = errors.Join(err, l.write(nil))
		}
		if err != nil {
			l.logger.Error("cannot write the audit log", "file", l.file.Name(), "error", err)
		}
	}
	if err := l.file.Close(); err != nil {
		l.logger.Error("cannot close the audit log", "error", err)
	}
}

// await blocks until it is time to write. It returns false when ctx is done. While lines are
// unwritten, a change does not end the wait early: either a rotation is about to create the new
// file, or the disk is failing.
func (l *writer) await(ctx context.Context, on clock.Clock) bool {
	if len(l.unwritten) > 0 {
		return on.Sleep(flushInterval, ctx.Done())
	}
	timer := on.NewTimer(flushInterval)
	defer timer.Stop()
	select {
	case <-l.changed:
	case <-timer.C():
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// write appends entries to the file, after any lines that earlier calls could not write.
func (l *writer) write(entries []audit.Entry) error {
	for _, e := range entries {
		if len(l.unwritten) < unwrittenBytesMax {
			l.unwritten = l.chain.Append(l.unwritten, e)
		}
	}
	if len(l.unwritten) == 0 {
		return nil
	}
	moved := l.reopenIfRenamed() // on failure, the lines go to the old file
	if l.missing {
		return moved
	}
	before, err := l.file.Stat()
	if err != nil {
		return errors.Join(moved, err)
	}
	if _, err := l.file.Write(l.unwritten); err != nil { // the write may have been partial
		return errors.Join(moved, err, l.file.Truncate(before.Size()))
	}
	l.unwritten = nil
	synced := l.file.Sync() // guarantee: a written line survives a power failure
	l.saveLastHash()
	return errors.Join(moved, synced)
}
