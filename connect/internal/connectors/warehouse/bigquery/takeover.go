package bigquery

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// upsertPrefix starts the name under which a lane that writes to the default stream appears in the
// journal.
const upsertPrefix = "upserts/"

// takeOver makes the task the only writer of the lanes, and determines their positions.
//
// It registers its new streams in the journal before it reads the journal. If two tasks take over a
// route concurrently, at least one of them therefore finds and finalizes the stream of the other.
func (s *sink) takeOver(ctx context.Context, lanes []*lane) error {
	if s.ConfirmAssignment != nil { // a task that has lost its partitions should not disturb their owner
		if err := s.ConfirmAssignment(ctx); err != nil {
			return err
		}
	}
	if err := s.register(ctx, lanes); err != nil {
		return err
	}
	routes, own := make([]string, len(lanes)), map[string]bool{}
	for i, l := range lanes {
		routes[i], own[l.stream] = l.name, true
	}
	entries, err := s.readJournal(ctx, routes, own)
	if err != nil {
		return err
	}
	counts, expired, err := s.fence(ctx, entries)
	if err == nil && len(counts) > 0 { // the previous owners may have continued until they were fenced
		entries, err = s.readJournal(ctx, routes, own)
	}
	if err == nil && !s.Config.Bool(repeatKey) {
		err = checkExpired(lanes, entries, expired)
	}
	if err != nil {
		return err
	}
	if err := s.retry(ctx, func() error { return s.journal.write(ctx, settle(entries, counts)) }); err != nil {
		return err
	}
	for _, l := range lanes {
		var last entry
		for _, e := range entries {
			if e.After.Next > 0 && e.After.Next <= l.rows[0].record.Offset { // the group has committed these offsets
				e.Before = e.After
			}
			if e.route == l.name && e.Before.Compare(last.Before) > 0 {
				last = e
			}
		}
		l.resume(last)
	}
	return nil
}

// register gives each lane a stream, and notes the stream in the journal.
func (s *sink) register(ctx context.Context, lanes []*lane) error {
	if err := s.journal.create(ctx); err != nil {
		return err
	}
	err := errors.Join(parallel(lanes, func(l *lane) (err error) {
		switch {
		case l.stream != "": // from an earlier attempt
		case s.upserts:
			l.stream, l.writer.stream = upsertPrefix+rand.Text(), s.api.path(l.Table)+defaultStream
		default:
			err = s.retry(ctx, func() (err error) {
				l.stream, err = s.api.createStream(ctx, l.Table)
				return err
			})
			l.writer.stream = l.stream
		}
		return err
	})...)
	if err != nil {
		return err
	}
	entries := make([]entry, len(lanes))
	for i, l := range lanes {
		entries[i] = entry{route: l.name, stream: l.stream}
	}
	return s.retry(ctx, func() error { return s.journal.write(ctx, entries) })
}

// readJournal returns the entries for the streams of other tasks. It verifies that the query sees
// the task's own streams, because the takeover relies on reading everything that was acknowledged.
func (s *sink) readJournal(ctx context.Context, routes []string, own map[string]bool) (entries []entry, err error) {
	err = s.retry(ctx, func() error {
		all, err := s.journal.read(ctx, routes)
		if err != nil {
			return err
		}
		total := len(all)
		if entries = slices.DeleteFunc(all, func(e entry) bool { return own[e.stream] }); total-len(entries) < len(own) {
			return sdk.Retriable(fmt.Errorf("the new entries of the journal table %s are not visible yet", s.journal.table))
		}
		return nil
	})
	return entries, err
}

// unknownRows is the row count of a stream that has expired.
const unknownRows = -1

// fence finalizes the streams that are not known to be final, and returns their row counts. expired holds those that
// no longer exist.
func (s *sink) fence(ctx context.Context, entries []entry) (counts map[string]int64, expired []string, _ error) {
	counts = map[string]int64{}
	for _, e := range entries {
		if e.step == finalStep || strings.HasPrefix(e.stream, upsertPrefix) {
			continue
		}
		err := s.retry(ctx, func() (err error) {
			counts[e.stream], err = s.api.finalize(ctx, e.stream)
			return err
		})
		if isGone(err) {
			expired = append(expired, e.stream)
		}
		if isGone(err) || storageCode(err) == streamFinalized || hosted.AsStatus(err).Code == hosted.InvalidArgument {
			s.Logger.Warn("the row count of a write stream is unavailable", "stream", e.stream, "error", err)
			counts[e.stream], err = unknownRows, nil
		}
		if err != nil {
			return nil, nil, fmt.Errorf("cannot finalize the write stream %s: %w", e.stream, err)
		}
	}
	return counts, expired, nil
}

const repeatKey = "repeatUnverifiedRows"

// checkExpired returns an error if a lane is about to write the records of a request that an expired stream may have
// received.
func checkExpired(lanes []*lane, entries []entry, expired []string) error {
	var unverified []string
	for _, e := range entries {
		i := slices.IndexFunc(lanes, func(l *lane) bool { return l.name == e.route })
		if i < 0 || e.step == finalStep || !slices.Contains(expired, e.stream) || e.stream == lanes[i].refused {
			continue
		}
		l := lanes[i]
		first := tabular.PositionOf(&l.rows[0].record)
		if first.Next <= e.After.Next && first.Compare(e.After) <= 0 { // a recreated topic has newer records
			unverified = append(unverified, fmt.Sprintf("offsets %d to %d of %s-%d in table %s",
				max(e.Before.Next, first.Next-1), e.After.Next-1, l.From.Topic, l.From.Partition, l.Table))
		}
	}
	if len(unverified) == 0 {
		return nil
	}
	return fmt.Errorf("the write stream of an interrupted request has expired, so BigQuery may already have the %s. "+
		"Look for those rows. If they exist, delete them. Then set %s=true until the task has passed them",
		strings.Join(unverified, ", and the "), repeatKey)
}

// settle sets Before to the final position in the entries of the finalized streams, and returns
// these entries.
func settle(entries []entry, counts map[string]int64) (settled []entry) {
	for i := range entries {
		e := &entries[i]
		rows, ok := counts[e.stream]
		if !ok {
			continue
		}
		if rows >= e.Rows && e.After != (tabular.Position{}) {
			e.Before = e.After
		}
		if e.step, e.After = finalStep, e.Before; rows != unknownRows {
			e.Rows = rows
		}
		settled = append(settled, *e)
	}
	return settled
}
