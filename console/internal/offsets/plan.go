package offsets

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
)

// Kind is a reset strategy.
type Kind string

// The reset strategies. The comments give the meaning of Target.Value.
const (
	Start  Kind = "start"
	End    Kind = "end"
	Time   Kind = "time"   // milliseconds since the Unix epoch; selects the first record at or after that time, or the end
	Offset Kind = "offset" // the offset
	By     Kind = "by"     // shift from the committed offset; negative values move back
)

// Valid reports whether k is a known strategy.
func (k Kind) Valid() bool { return slices.Contains([]Kind{Start, End, Time, Offset, By}, k) }

func (k Kind) resetKind() admin.ResetKind {
	switch k {
	case Start:
		return admin.ResetToEarliest
	case End:
		return admin.ResetToLatest
	case Time:
		return admin.ResetToTime
	case By:
		return admin.ResetShiftBy
	}
	return admin.ResetToOffset
}

// Target specifies the new offset in each partition. An offset outside the log is clamped to the
// log's start or end.
type Target struct {
	Kind  Kind
	Value int64
}

// Move is the effect of a reset on one partition.
type Move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"` // -1 if no offset was committed
	To        int64  `json:"to"`
}

// Plan fills in To and returns the moves, sorted. The By strategy omits partitions without a
// committed offset. Plan fails if a leader does not return an offset, because a guess would make
// the group skip or reprocess records.
func Plan(ctx context.Context, client *kadm.Client, moves []Move, target Target) ([]Move, error) {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m Move) bool { return target.Kind == By && m.From < 0 })
	if len(moves) == 0 {
		return []Move{}, nil // without a topic, kadm would list all topics
	}
	slices.SortFunc(moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	plan := make([]admin.OffsetReset, len(moves))
	for i, m := range moves {
		plan[i] = admin.OffsetReset{Topic: m.Topic, Partition: m.Partition, OldOffset: &m.From}
	}
	if err := admin.ResolveReset(ctx, client, plan, admin.ResetTarget{Kind: target.Kind.resetKind(), Value: target.Value}); err != nil {
		return nil, err
	}
	for i := range moves {
		moves[i].To = plan[i].NewOffset
	}
	return moves, nil
}
