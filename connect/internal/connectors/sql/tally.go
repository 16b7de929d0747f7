package sql

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

const (
	// A tally takes further positions until it has tallyRows rows. talliesMax limits the rows that a check counts.
	tallyRows  = 250_000
	talliesMax = 4
	// tallyAge is how long a tally is checked after it has last grown.
	tallyAge = 24 * time.Hour
	// tallyFactor is the minimum ratio of the time between two checks to their duration.
	tallyFactor = 200
)

// tally is the number of rows that were read in a range of positions that has left the window. The range ends at
// the start of the next tally, or at the floor of the window.
type tally struct {
	after   *position // nil is the start of the table
	rows    int64
	grownAt time.Time
	// marks has a hash of each row's position, so that a deleted row does not hide a late one. Offsets have no room for
	// them, so after a restart they are incomplete until the first check.
	marks []uint32
}

func markOf(p position) uint32 {
	var b [20]byte
	binary.BigEndian.PutUint64(b[:], uint64(p.id))
	binary.BigEndian.PutUint64(b[8:], uint64(p.time.Unix()))
	binary.BigEndian.PutUint32(b[16:], uint32(p.time.Nanosecond()))
	return crc32.ChecksumIEEE(b[:])
}

// renew replaces the rows with those that the range has now, and returns how many of them are new.
func (t *tally) renew(marks []uint32) (appeared int64) {
	slices.Sort(marks)
	slices.Sort(t.marks)
	known := t.marks
	for _, mark := range marks {
		for len(known) > 0 && known[0] < mark {
			known = known[1:]
		}
		if len(known) > 0 && known[0] == mark {
			known = known[1:]
		} else {
			appeared++
		}
	}
	appeared -= t.rows - int64(len(t.marks)) // each row without a mark may be one of them
	if appeared <= 0 {
		t.rows, t.marks = int64(len(marks)), marks
	}
	return appeared
}

// count adds the positions that leave the window to the last tally.
func (w *window) count(expired []sighting, now time.Time) {
	if n := len(w.older); n == 0 || w.older[n-1].rows >= tallyRows {
		w.older = append(w.older[max(0, n+1-talliesMax):], tally{after: w.floor})
	}
	last := &w.older[len(w.older)-1]
	last.grownAt = now
	for _, s := range expired {
		last.rows += int64(s.rows)
		for range s.rows {
			last.marks = append(last.marks, markOf(s.position))
		}
	}
}

// checkTallies returns an error if a range has rows that were not read. The source cannot always tell which
// they are, so the user must choose between duplicates and a loss. Rows enter the result of a query all the time.
func (t *table) checkTallies(ctx context.Context) error {
	w, began := &t.window, t.Now()
	if began.Before(t.talliesDue) || t.Config.Text("query") != "" {
		return nil
	}
	for i := range w.older {
		old, end := &w.older[i], w.floor
		if i+1 < len(w.older) {
			end = w.older[i+1].after
		}
		marks := make([]uint32, 0, len(old.marks))
		query := func(columns string) *statement { // t.query would hide rows while the clock repeats an hour
			b := &statement{dialect: t.dialect}
			where := t.between(b, old.after, end)
			b.WriteString("SELECT " + columns + " FROM " + t.from + " WHERE " + strings.Join(where, " AND "))
			return b
		}
		err := t.eachPosition(ctx, query, func(at position) bool {
			marks = append(marks, markOf(at))
			return int64(len(marks)) < old.rows+tallyRows
		})
		if err != nil {
			return err
		}
		appeared := old.renew(marks)
		if appeared > 0 {
			return t.missed(appeared, old.after)
		}
	}
	settled := t.writers.settled
	w.older = slices.DeleteFunc(w.older, func(old tally) bool { return settled.Sub(old.grownAt) > tallyAge })
	t.talliesDue = t.Now().Add(max(t.Config.Millis("table.poll.interval.ms"), tallyFactor*t.Now().Sub(began)))
	return nil
}

func (t *table) missed(rows int64, after *position) error {
	return fmt.Errorf("%d rows have appeared among the rows that were read earlier, as after a long transaction: "+
		"%s; timestamp.delay.interval.ms can prevent this", rows, t.choice(after))
}

// choice is the remedy if the topic lacks data of the rows after a position, which may be nil. Records have no key, so
// only the user knows whether consumers can take those rows again.
func (t *table) choice(after *position) string {
	again := []byte("null")
	if after != nil {
		again, _ = json.Marshal(t.offset(after)) // numbers
	}
	skip, _ := json.Marshal(t.offset(t.at))
	return fmt.Sprintf("stop the connector, and set the table's offset to %s to read all those rows again, "+
		"or to %s to skip them", again, skip)
}
