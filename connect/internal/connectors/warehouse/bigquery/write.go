package bigquery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// drain writes all buffered rows. Each round appends one batch to every lane that has rows.
func (s *sink) drain(ctx context.Context) error {
	for {
		lanes, err := s.ready(ctx)
		if err != nil || len(lanes) == 0 {
			return err
		}
		entries := make([]entry, len(lanes))
		for i, l := range lanes {
			entries[i] = l.announce()
		}
		if err := s.retry(ctx, func() error { return s.journal.write(ctx, entries) }); err != nil {
			return err
		}
		var failed error
		for i, err := range parallel(lanes, func(l *lane) error { return s.send(ctx, l) }) {
			failed = cmp.Or(failed, s.conclude(ctx, lanes[i], err))
		}
		if failed != nil {
			return failed
		}
	}
}

// ready returns the lanes that have rows to write. It takes them over if necessary, and removes the
// rows that their tables already hold.
func (s *sink) ready(ctx context.Context) ([]*lane, error) {
	isEmpty := func(l *lane) bool { return len(l.rows) == 0 }
	lanes := slices.DeleteFunc(slices.Collect(maps.Values(s.lanes)), isEmpty)
	slices.SortFunc(lanes, func(a, b *lane) int { return a.Compare(b.Route) })
	if unowned := slices.DeleteFunc(slices.Clone(lanes), func(l *lane) bool { return l.owned }); len(unowned) > 0 {
		if err := s.takeOver(ctx, unowned); err != nil {
			return nil, err
		}
	}
	for _, l := range lanes {
		if err := s.admit(ctx, l); err != nil {
			return nil, err
		}
		if isEmpty(l) {
			s.observe(l)
		}
	}
	return slices.DeleteFunc(lanes, isEmpty), nil
}

var errRejectedEarlier = errors.New("BigQuery rejected the row before the task restarted")

// admit assigns positions to the new rows of a lane.
func (s *sink) admit(ctx context.Context, l *lane) error {
	for i := l.admitted; i < len(l.rows); i++ {
		r := l.rows[i]
		isNew, err := l.progress.Admit(s.Logger, l.Route, tabular.PositionOf(&r.record))
		if isNew {
			r.position = l.progress.Position
			l.rows[l.admitted] = r
			l.admitted++
		} else if err == nil && slices.Contains(l.rejected, r.record.Offset) {
			err = s.Reject(ctx, r.record, errRejectedEarlier)
		}
		if err != nil {
			l.rows = slices.Delete(l.rows, l.admitted, i)
			return err
		}
	}
	l.rows = slices.Delete(l.rows, l.admitted, len(l.rows))
	return nil
}

// send appends the next batch of a lane. It repeats the identical request, which BigQuery recognizes
// by its offset or by its sequence numbers.
func (s *sink) send(ctx context.Context, l *lane) error {
	batch, defaults := l.batch()
	offset := l.offset
	messages := make([]hosted.Message, len(batch))
	for i, r := range batch {
		if messages[i] = r.message; s.upserts {
			messages[i], offset = r.message.WithText(sequenceField, r.position.Sequence()), noOffset
		}
	}
	return s.retry(ctx, func() error {
		err := l.writer.append(ctx, batch[0].format, appendRequest{messages, defaults, offset})
		if offset != noOffset && isGone(err) { // the stream has expired, so a repetition is useless
			return err
		}
		return lagging(err)
	})
}

// conclude handles the outcome of send.
func (s *sink) conclude(ctx context.Context, l *lane, err error) error {
	if err == nil {
		l.advance()
		s.observe(l)
		return nil
	}
	if rejected, ok := err.(rowErrors); ok {
		l.unsettled = 0
		return s.rejectRows(ctx, l, rejected)
	}
	s.tables.Forget(l.Table)
	if isGone(err) && !l.repeated {
		l.refused = l.stream
	}
	unusable := isGone(err) || storageCode(err) == streamFinalized || hosted.AsStatus(err).Code == hosted.OutOfRange
	if !s.upserts && (unusable || !sdk.IsRetriable(err)) { // new streams have a quota, so throttling keeps the stream
		l.abandon()
	}
	if unusable {
		err = sdk.Retriable(err) // with a new stream
	}
	return fmt.Errorf("cannot write to table %s: %w", l.Table, err)
}

// rejectRows removes the rows that BigQuery has rejected.
func (s *sink) rejectRows(ctx context.Context, l *lane, rejected rowErrors) error {
	for removed, index := range slices.Sorted(maps.Keys(rejected)) {
		at := index - removed
		if err := s.Reject(ctx, l.rows[at].record, fmt.Errorf("BigQuery rejected the row for table %s: %s", l.Table, rejected[index])); err != nil {
			return err
		}
		l.rejected = append(l.rejected, l.rows[at].record.Offset)
		l.rows, l.admitted = slices.Delete(l.rows, at, at+1), l.admitted-1
	}
	return nil
}

func (s *sink) retry(ctx context.Context, f func() error) error {
	return hosted.Retry(ctx, s.Task, s.Config.Number("bigQueryRetry"), s.Config.Millis("bigQueryRetryWait"), f)
}
