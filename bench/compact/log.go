package compact

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// Log describes the data that is written before compaction starts.
type Log struct {
	Name        string
	RecordBytes int // size of a value
	Records     int
	Keys        int // number of distinct keys; each record gets a random one
}

// Logs returns the logs that both systems compact.
func Logs(scale float64) []Log {
	return []Log{
		Log{Name: "100b", RecordBytes: 100, Records: 4_000_000, Keys: 1_000_000}.Scale(scale),
		Log{Name: "1k", RecordBytes: 1 << 10, Records: 500_000, Keys: 125_000}.Scale(scale),
	}
}

// Scale multiplies the log size by factor. It keeps at least two segments, because the active
// segment is never compacted.
func (l Log) Scale(factor float64) Log {
	records := max(int(float64(l.Records)*factor), 2*segmentBytes/l.RecordBytes)
	l.Keys = l.Keys * records / l.Records
	l.Records = records
	return l
}

const (
	segmentBytes = 64 << 20
	// batchBytes is close to the broker's default size limit.
	batchBytes = 900_000
	keyBytes   = 16
	// lagIdle and lagActive are values of min.compaction.lag.ms. With lagIdle, nothing is
	// compacted. With lagActive, everything except the active segment is compacted. The last record
	// has a timestamp in the future (by ahead), because Moldau would otherwise also process the
	// active segment.
	lagIdle, lagActive = "86400000", "1"
	ahead              = 30 * time.Minute
)

// fill creates a single-partition topic and appends the log's records, which are identical for
// every server.
func (l *Log) fill(w *peer.Wire, topic string) error {
	if err := w.CreateTopic(topic, 1, 1); err != nil {
		return err
	}
	for name, value := range map[string]string{
		"cleanup.policy": "compact", "segment.bytes": strconv.Itoa(segmentBytes), "min.compaction.lag.ms": lagIdle,
	} {
		if err := set(w, topic, name, value); err != nil {
			return err
		}
	}
	random := rand.NewChaCha8([32]byte{1})
	draw := rand.New(random)
	codecs, builder := batch.NewCodecs(batch.Limits{}), batch.NewBuilder(batch.BuilderOptions{})
	key, value := make([]byte, keyBytes), make([]byte, l.RecordBytes)
	send := func(n int, at time.Time) error {
		builder.Reset(batch.BuilderOptions{})
		for range n {
			binary.BigEndian.PutUint64(key, uint64(draw.IntN(l.Keys)))
			_, _ = random.Read(value) // never fails
			if err := builder.Append(batch.NewRecord{Timestamp: at.UnixMilli(), Key: key, Value: value}); err != nil {
				return err
			}
		}
		records, err := builder.Build(codecs)
		if err != nil {
			return err
		}
		return w.Append(topic, 0, records)
	}
	perBatch, began := batchBytes/(l.RecordBytes+keyBytes+12), time.Now()
	for left := l.Records; left > 0; left -= perBatch {
		if err := send(min(perBatch, left), began); err != nil {
			return err
		}
	}
	return send(1, began.Add(ahead))
}

// set changes a topic's configuration.
func set(w *peer.Wire, topic, name, value string) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	c.Name, c.Value = name, &value
	r.Configs = append(r.Configs, c)
	request.Resources = append(request.Resources, r)
	response, err := w.Ask(request)
	if err != nil {
		return err
	}
	if code := kafka.ErrorCode(response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode); code != kafka.ErrNone {
		return fmt.Errorf("set %s of %s: %w", name, topic, code)
	}
	return nil
}
