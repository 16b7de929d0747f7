package matrix

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// origin is the way in which a consumer chooses its first offset.
type origin string

const (
	fromStart  origin = "start"
	fromOffset origin = "offset"
	fromTime   origin = "time"
)

const (
	readCommitted   = "read_committed"
	readUncommitted = "read_uncommitted"
)

const (
	// A read may take fetchesPerBatch for each batch with a record or a marker, and spareFetches more. It gets
	// none for removed offsets or empty batches.
	fetchesPerBatch = 2
	spareFetches    = 10
	// endingFetchesMax limits the additional fetches in a gap that no record follows. The broker lets Sarama and
	// KafkaJS pass this many offsets one at a time, because the alternative makes kafka-go rewind (ADR 0030).
	endingFetchesMax = 256
	// repeatsMax limits the consecutive fetches of one offset before the end of the log.
	repeatsMax = 10
	// idleFetchesMax limits the fetches at the end of the log while records are missing. A client can still have
	// those records in its queue.
	idleFetchesMax = 100
)

// read is one pass of a consumer over a log.
type read struct {
	from       origin
	position   int64 // an offset, or a time relative to the start of the history
	isolation  string
	fetchBytes int
}

func (r read) String() string {
	return fmt.Sprintf("from %s %d, %s, fetch size %d", r.from, r.position, r.isolation, r.fetchBytes)
}

// checker compares the records and the fetches of a read with the model.
type checker struct {
	startMs    int64
	missing    []record
	ignored    []int64 // offsets that the client may deliver or omit
	gapStart   int64   // the offset after the last record or marker before end
	end        int64
	fetchesMax int

	position int64 // the offset of the latest fetch
	fetches  int
	repeats  int
}

func newChecker(log *model, r read, c client, startMs int64) *checker {
	first := log.start
	switch r.from {
	case fromOffset:
		first = r.position
	case fromTime:
		first = log.offsetAt(r.position)
	}
	k := &checker{startMs: startMs, end: log.end, position: -1}
	if r.isolation == readCommitted {
		k.end = log.stable()
	}
	k.missing = log.between(first, k.end)
	k.gapStart = log.occupiedEnd(k.end)
	k.fetchesMax = fetchesPerBatch*log.batchesBetween(first, k.end) + spareFetches
	if c.ignoresTransactions {
		k.ignored = log.markers
	} else if r.isolation == readCommitted {
		k.missing = slices.DeleteFunc(k.missing, func(r record) bool { return r.outcome == aborted })
	}
	return k
}

// complete reports whether the client has delivered all records, and its position has reached the end.
func (k *checker) complete() bool { return len(k.missing) == 0 && k.position >= k.end }

// next returns the offset of the record that the client must deliver next.
func (k *checker) next() int64 {
	if len(k.missing) == 0 {
		return k.end
	}
	return k.missing[0].offset
}

// line checks a line of the driver.
func (k *checker) line(got string) error {
	var offset int64
	_, err := fmt.Sscanf(got, "record %d", &offset)
	if err != nil {
		return fmt.Errorf("the client failed: %s", strings.TrimPrefix(got, "error "))
	}
	if slices.Contains(k.ignored, offset) {
		return nil
	}
	if len(k.missing) == 0 {
		return fmt.Errorf("wrong record: got %q after the last record", got)
	}
	want := k.missing[0].line(k.startMs)
	if got != want {
		return fmt.Errorf("wrong record: got %q, want %q", got, want)
	}
	k.missing = k.missing[1:]
	return nil
}

// fetch checks a fetch of an offset.
func (k *checker) fetch(offset int64) error {
	k.repeats++
	if offset != k.position {
		k.repeats = 1
	}
	k.position = offset
	if offset >= k.end {
		if k.repeats > idleFetchesMax {
			return fmt.Errorf("missing records: the client is at the end of the log without offset %d", k.next())
		}
		return nil
	}
	k.fetches++
	if k.repeats > repeatsMax {
		return fmt.Errorf("no progress: the client fetched offset %d %d times", offset, k.repeats)
	}
	limit := k.fetchesMax
	if offset >= k.gapStart {
		limit += endingFetchesMax
	}
	if k.fetches > limit {
		return fmt.Errorf("too many fetches: after %d the client is at offset %d of %d", k.fetches, offset, k.end)
	}
	return nil
}

// read runs one read. After a failure, it replaces the driver's process.
func (s *system) read(d *driver, c client, h *history, r read) error {
	clientID := fmt.Sprint(c.name, "-", h.seed, "-", r.from)
	fetches, stopObserving := s.proxy.observe(clientID)
	defer stopObserving()
	position := r.position
	if r.from == fromTime {
		position += s.startMs
	}
	k := newChecker(&h.log, r, c, s.startMs)
	err := d.send("read", s.proxy.bootstrap, h.topic(), clientID, r.isolation, r.fetchBytes, r.from, position)
	if err == nil {
		err = awaitRecords(d, k, fetches)
	}
	stopObserving()
	if err == nil {
		err = stopConsumer(d, k.line)
	}
	if err != nil {
		d.kill()
		return fmt.Errorf("%w%s", err, fetches.describe(k.next()))
	}
	return nil
}

func awaitRecords(d *driver, k *checker, fetches *observer) error {
	for !k.complete() {
		var err error
		select {
		case line, running := <-d.lines:
			if !running {
				return d.exitError()
			}
			err = k.line(line)
		case request := <-fetches.requests:
			offset, named := fetchOffset(request)
			if !named {
				offset = k.position
			}
			err = k.fetch(offset)
		case <-time.After(waitTimeout):
			err = fmt.Errorf("the client has stopped fetching at offset %d: %s", k.position, d.log())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stopConsumer closes the driver's consumer, and passes its last lines to check.
func stopConsumer(d *driver, check func(line string) error) error {
	err := d.send("stop")
	for err == nil {
		select {
		case line, running := <-d.lines:
			if !running {
				return d.exitError()
			}
			if line == "stopped" {
				return nil
			}
			err = check(line)
		case <-time.After(waitTimeout):
			err = errors.New("the consumer does not close")
		}
	}
	return err
}
