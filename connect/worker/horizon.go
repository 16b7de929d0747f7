package worker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/internal/horizon"
	"github.com/moldau/moldau/connect/sdk"
)

// checkpoint registers a record that has only an offset.
func (s *sourceRun) checkpoint(r *sdk.Record) {
	s.pending.done(s.pending.add(r))
	s.checkpointed = true
}

// storeHorizon stores the horizon of a source before the records of the last poll are sent.
func (s *sourceRun) storeHorizon(ctx context.Context) error {
	from, ok := s.from.(horizon.Source)
	if !ok {
		return nil
	}
	update := from.Horizon().Take()
	if update == nil {
		return nil
	}
	if s.ExactlyOnce { // the transaction commits it with the records
		s.checkpoint(&update.Record)
		return nil
	}
	s.nextPoll = s.Clock.Mono().Add(from.Horizon().Pause(update))
	if s.checkpointed { // that offset may report a gap, of which the old horizon is the only other evidence
		if err := s.client.Flush(ctx); err != nil {
			return err
		}
		if err := s.failure(); err != nil {
			return err
		}
		if err := s.store(ctx); err != nil {
			return err
		}
		s.checkpointed = false
	}
	entry, err := s.Offsets.Entry(s.id.Connector, sdk.Offset{Partition: update.Record.SourcePartition, Offset: update.Record.SourceOffset})
	if err != nil {
		return err
	}
	defer s.backlog.add().Add(-1)
	return s.writeOffsets(ctx, &kgo.Record{Topic: s.OffsetLog.Topic, Key: []byte(entry.Key), Value: entry.Value})
}

// writeOffsets writes records to the offsets topic.
func (s *sourceRun) writeOffsets(ctx context.Context, records ...*kgo.Record) error {
	if err := s.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("store the offsets: %w", s.access().explainDenied(err, acl.Write, s.OffsetLog.Topic))
	}
	return nil
}
