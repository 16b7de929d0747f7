package engine

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/plan"
)

// warnEvery is the minimum interval between two warnings of one kind from a push query.
const warnEvery = 5 * time.Second

// warningBytesMax limits the description of a problem in a warning.
const warningBytesMax = 512

// warner tells the caller of a query that is not persistent about its problems. It sums them up by kind.
type warner struct {
	q       *Query
	sink    Sink
	kinds   [exec.Misplaced + 1]unreported
	relayed []string
}

// unreported holds the problems of one kind since the last warning.
type unreported struct {
	count  int64
	first  string
	warned bool
	at     clock.Mono
}

// effects describes each kind of problem. The argument is the count.
var effects = [...]string{
	exec.Decode:  "records skipped because they cannot be read: %d",
	exec.Process: "errors in expressions, whose results are NULL or incomplete: %d",
	exec.Encode:  "results skipped because they cannot be encoded: %d",
	exec.Produce: "results skipped because they cannot be written: %d",
	exec.Late:    "late records, which are missing from the results: %d",
	exec.Deleted: "records skipped because they were deleted while the query ran: %d",
}

func (w *warner) add(p exec.Problem) {
	message, u := w.q.e.problems.report(w.q.ID, p), &w.kinds[p.Kind]
	if u.count == 0 {
		u.first = fmt.Sprintf("%.*s", warningBytesMax, message)
	}
	u.count += p.Count()
}

// relay keeps a warning, such as that of another server, until the next call of send.
func (w *warner) relay(message string) { w.relayed = append(w.relayed, message) }

// tick sends the warnings of a push query that are due.
func (w *warner) tick() error {
	if w.q.Mode != plan.Push {
		return nil
	}
	return w.send(warnEvery)
}

// send sends a warning for each kind that has had none for the given time.
func (w *warner) send(quiet time.Duration) error {
	for ; len(w.relayed) > 0; w.relayed = w.relayed[1:] {
		if err := w.sink.Warn(w.relayed[0]); err != nil {
			return err
		}
	}
	for kind := range w.kinds {
		u := &w.kinds[kind]
		if u.count == 0 {
			continue
		}
		now := w.q.e.host.Clock.Mono()
		if u.warned && now.Sub(u.at) < quiet {
			continue
		}
		message := u.first
		if kind < len(effects) {
			message = fmt.Sprintf(effects[kind]+"; the first: %s", u.count, u.first)
		}
		*u = unreported{warned: true, at: now}
		if err := w.sink.Warn(message); err != nil {
			return err
		}
	}
	return nil
}
