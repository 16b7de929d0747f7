package worker

import (
	"bytes"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/internal/tabletask"
)

const (
	// A new table sees the last tailOffsets of each partition, and up to sampledOffsets or sampledBytes of all of them.
	tailOffsets, sampledOffsets, sampledBytes = 16, 10_000, 64 << 20
	// samplesMax and sampleBytesMax limit the records that it receives.
	samplesMax, sampleBytesMax = 100, 8 << 20
)

// samples holds one record for each pair of schemas.
type samples struct {
	records []*kgo.Record
	schemas map[[2]string]bool
	bytes   int
}

// schemaBytes returns the schema ID or the embedded schema of a key or a value, or nothing.
func schemaBytes(b []byte) string {
	const idBytes = 5
	if len(b) >= idBytes && b[0] == 0 {
		return string(b[:idBytes])
	}
	start, end := bytes.Index(b, []byte(`"schema"`)), bytes.LastIndex(b, []byte(`"payload"`))
	switch {
	case start < 0:
		return ""
	case end < start:
		return string(b[start:])
	}
	return string(b[start:end])
}

// add copies a record with a value, unless an earlier one has the same schemas.
func (s *samples) add(r *kgo.Record) {
	if r.Value == nil || len(s.records) >= samplesMax || s.bytes >= sampleBytesMax {
		return
	}
	schemas := [2]string{schemaBytes(r.Key), schemaBytes(r.Value)}
	if !s.schemas[schemas] {
		s.schemas[schemas] = true
		s.records = append(s.records, &kgo.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)})
		s.bytes += len(r.Key) + len(r.Value)
	}
}

// sampleRecent implements tabletask.Topic.Recent.
func (s *sinkRun) sampleRecent(
	ctx context.Context, t kadm.TopicDetail, partitions []tabletask.Partition,
) ([]*kgo.Record, error) {
	found := samples{schemas: map[[2]string]bool{}}
	for _, offsets := range []int64{tailOffsets, int64(sampledOffsets / len(partitions))} {
		for i, p := range partitions {
			left := sampledBytes / len(partitions)
			isLast := func(r *kgo.Record) bool {
				found.add(r)
				left -= len(r.Value)
				return r.Offset >= p.End-1 || (offsets > tailOffsets && left < 0)
			}
			_, err := scan(ctx, s.probing, t, int32(i), max(p.Start, p.End-offsets), p.End, s.parse, isLast)
			if err != nil {
				return nil, s.access().explainDenied(err, acl.Read, t.Topic)
			}
		}
	}
	return found.records, nil
}
