package broker_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// testTimeout is the longest that a test waits for anything. It is not a performance requirement.
const testTimeout = 60 * time.Second

// eventLog records a node's events at level Warn and above.
type eventLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *eventLog) Emit(e event.Event) {
	if e.Level() < slog.LevelWarn {
		return
	}
	var b strings.Builder
	b.WriteString(e.Kind())
	for _, a := range e.Attrs() {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, b.String())
}

func (l *eventLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "\n")
}

// launch starts a node and returns its startup error, if any.
func launch(t *testing.T, fsys vfs.FS, seed uint64, events event.Sink, properties ...config.Property) (*node, error) {
	t.Helper()
	n := newNode(t, seed, broker.Config{Settings: nodeSettings(t, properties...), FS: fsys, Events: events})
	n.begin()
	if ready, err := n.started(); !ready {
		return nil, err
	}
	return n, nil
}

// withoutTails makes every append write to its segment at once. Otherwise that depends on how fast a test appends.
var withoutTails = config.Property{Name: "moldau.disk.tail.bytes", Value: "0"}

// launchWithoutJournal starts a node that syncs the file of a single busy partition, as if its appends were
// large. Recovery would restore small appends from the journal, and undo the damage that a test does.
func launchWithoutJournal(t *testing.T, fsys vfs.FS, properties ...config.Property) *node {
	t.Helper()
	n := newNode(t, 1, broker.Config{Settings: nodeSettings(t, append(properties, withoutTails)...), FS: fsys, Events: &eventLog{}, Tuning: tune.Params{DirectFilesMax: 1}})
	n.begin()
	if ready, err := n.started(); !ready {
		t.Fatal(err)
	}
	return n
}

// quit stops a node whose clean shutdown may fail.
func (n *node) quit() error {
	n.cancel()
	return <-n.ended
}

// multi produces raw to the partitions first through first+count-1 and returns their responses.
func (c *client) multi(topic string, first, count int32, timeoutMs int32, raw []byte) []kmsg.ProduceResponseTopicPartition {
	c.t.Helper()
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 9, -1, timeoutMs
	tp := kmsg.NewProduceRequestTopic()
	tp.Topic = topic
	for i := range count {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = first+i, raw
		tp.Partitions = append(tp.Partitions, p)
	}
	req.Topics = append(req.Topics, tp)
	return c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions
}

// readAll fetches a partition from its start. It returns an error if it cannot read to the end.
func (c *client) readAll(topic string, partition int32) (all []string, err error) {
	c.t.Helper()
	for offset := int64(0); ; {
		p := c.fetch(topic, partition, offset)
		if p.ErrorCode != 0 {
			return all, fmt.Errorf("%s-%d at %d: %w", topic, partition, offset, kafka.ErrorCode(p.ErrorCode))
		}
		got, next, err := parseRun(p.RecordBatches)
		all = append(all, got...)
		if err != nil {
			return all, fmt.Errorf("%s-%d at %d: %w", topic, partition, offset, err)
		}
		if offset = max(offset, next); offset >= p.HighWatermark {
			return all, nil
		}
		if len(got) == 0 {
			return all, fmt.Errorf("%s-%d: nothing at %d below the high watermark %d", topic, partition, offset, p.HighWatermark)
		}
	}
}

// parseRun decodes fetched batches. It skips a truncated last batch.
func parseRun(raw []byte) (values []string, next int64, err error) {
	codecs := batch.NewCodecs(batch.Limits{})
	for len(raw) >= 12 && len(raw) >= 12+int(binary.BigEndian.Uint32(raw[8:])) {
		h, b, rest, err := batch.Next(raw)
		if err == nil {
			err = batch.CheckCRC(b)
		}
		if err != nil {
			return values, next, err
		}
		body, err := codecs.Body(h, b)
		if err != nil {
			return values, next, err
		}
		for it := batch.Records(h, bytes.Clone(body)); ; {
			r, ok, err := it.Next()
			if err != nil {
				return values, next, err
			}
			if !ok {
				break
			}
			values = append(values, string(r.Value))
			next = r.Offset + 1
		}
		raw = rest
	}
	return values, next, nil
}

// commit commits an offset for a group without members.
func (c *client) commit(group, topic string, partition int32, at int64) kafka.ErrorCode {
	c.t.Helper()
	req := commitRequest(group, topic, at)
	req.Topics[0].Partitions[0].Partition = partition
	for deadline := time.Now().Add(testTimeout); ; {
		code := kafka.ErrorCode(c.roundTrip(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		if code != kafka.ErrCoordinatorLoadInProgress || time.Now().After(deadline) {
			return code
		}
	}
}

// commitRequest builds a request that commits an offset of partition 0 from outside the group.
func commitRequest(group, topic string, at int64) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 8, group, -1
	tp := kmsg.NewOffsetCommitRequestTopic()
	tp.Topic = topic
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset, p.LeaderEpoch = at, -1
	tp.Partitions = append(tp.Partitions, p)
	req.Topics = append(req.Topics, tp)
	return req
}

// committed returns a group's committed offset. It retries while the coordinator loads.
func (c *client) committed(group, topic string, partition int32) (int64, error) {
	c.t.Helper()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version, req.Group = 7, group
	tp := kmsg.NewOffsetFetchRequestTopic()
	tp.Topic, tp.Partitions = topic, []int32{partition}
	req.Topics = append(req.Topics, tp)
	for deadline := time.Now().Add(testTimeout); ; {
		resp := c.roundTrip(req).(*kmsg.OffsetFetchResponse)
		code := kafka.ErrorCode(resp.ErrorCode)
		if code == kafka.ErrNone {
			p := resp.Topics[0].Partitions[0]
			return p.Offset, nil
		}
		if time.Now().After(deadline) || code != kafka.ErrCoordinatorLoadInProgress && code != kafka.ErrNotCoordinator && code != kafka.ErrCoordinatorNotAvailable {
			return -1, code
		}
	}
}

// findCoordinator triggers the creation of the offsets topic.
func (c *client) findCoordinator(group string) {
	c.t.Helper()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKeys = 4, []string{group}
	c.eventually("the coordinator of "+group, func() bool {
		return c.roundTrip(req).(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode == 0
	})
}
