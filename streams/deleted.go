package streams

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

// Deleted is a range of offsets that retention or DeleteRecords removed from an input partition before
// the application read it. To is exclusive. The range can include transaction markers and aborted records.
type Deleted struct {
	Topic     string
	Partition int32
	From, To  int64
}

func (d Deleted) Error() string {
	return fmt.Sprintf("the offsets %d to %d of %s-%d were deleted before they were read: increase the retention of the topic", d.From, d.To-1, d.Topic, d.Partition)
}

// stop returns the error of a run that has no OnDeleted.
func (d Deleted) stop() error {
	return permanent{fmt.Errorf("%w, and set OnDeleted to continue without these records", d)}
}

// noteDeleted reports the offsets that the client skipped to reach the start of the log. The task must
// not have received the records of f yet.
func (s *session) noteDeleted(ctx context.Context, t *engine.Task, f kgo.FetchTopicPartition) error {
	d := Deleted{f.Topic, f.Partition, t.Unread(f.Topic), min(f.LogStartOffset, f.Records[0].Offset)}
	if d.From < 0 || d.To <= d.From {
		return nil
	}
	if s.a.cfg.OnDeleted == nil {
		return s.stopAt(ctx, d)
	}
	t.Stats.Deleted += d.To - d.From
	s.a.cfg.Logger.Warn("records were deleted before they were read and are not in the results", "topic", d.Topic, "partition", d.Partition, "offset", d.From, "count", d.To-d.From)
	s.a.cfg.OnDeleted(d)
	return nil
}

// stopAt returns the error for deleted records. An instance that was frozen can also miss records that the new owner
// of its task has processed and purged. It only has to rejoin the group.
func (s *session) stopAt(ctx context.Context, d Deleted) error {
	offsets, err := kadm.NewClient(s.cl).FetchOffsets(ctx, s.a.plan().App)
	if err != nil {
		return err
	}
	committed, _ := offsets.Lookup(d.Topic, d.Partition)
	if committed.At >= d.To {
		return fmt.Errorf("another instance has processed %s-%d", d.Topic, d.Partition)
	}
	return d.stop()
}

// noteDeleted reports the unread offsets of a feed that precede the start of its log.
func (x *transient) noteDeleted(f *feed, start int64) error {
	if x.cfg.ToEnd {
		start = min(start, f.end)
	}
	d := Deleted{f.topic, f.partition, f.next, start}
	switch {
	case d.To <= d.From:
	case x.cfg.OnDeleted == nil:
		return d.stop()
	default:
		x.cfg.OnDeleted(d)
	}
	return nil
}
