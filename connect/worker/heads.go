package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// topicHeads describes how far all tasks of a sink have got in a topic.
type topicHeads struct {
	atMs  int64 // when the task started to read them
	heads []capture.Head
	used  int // the number of partitions up to the last one that has had a record
	// grown means that a head has a FormerCount. unhashed means that the keys do not determine the partitions in
	// Kafka's default way, so that the heads' counts are accidents.
	grown, unhashed bool
	offline         unseen // the partitions without a leader, unless the keys that may come from them wait
}

// others returns the heads without that of one partition.
func (t *topicHeads) others(partition int32) []capture.Head {
	others := make([]capture.Head, 0, len(t.heads))
	for p, head := range t.heads {
		if p != int(partition) {
			others = append(others, head)
		}
	}
	return others
}

// truncateOf returns the truncate that a record is, or the zero value.
func truncateOf(raw *kgo.Record) (capture.Truncate, error) {
	for _, h := range raw.Headers {
		if h.Key == capture.TruncateHeader {
			return capture.ParseTruncate(h.Value)
		}
	}
	return capture.Truncate{}, nil
}

func isSuperseded(raw *kgo.Record) bool {
	return slices.ContainsFunc(raw.Headers, func(h kgo.RecordHeader) bool { return h.Key == capture.SupersededHeader })
}

// probeMetadataAge is the shortest time for which a client can cache metadata. A probe must see new partitions.
const probeMetadataAge = 10 * time.Millisecond

// prober returns a client for single fetches. The sink's own client would queue them behind its long-polling fetch.
func (s *sinkRun) prober() (*kgo.Client, error) {
	var err error
	if s.probing == nil {
		id := s.id.clientID("connector-consumer-")
		s.probing, err = s.Client(id, kgo.MetadataMinAge(probeMetadataAge))
	}
	return s.probing, err
}

func (s *sinkRun) closeProber() {
	if s.probing != nil {
		s.CloseClient(s.probing)
	}
}

// probe calls read with the prober until it succeeds, or the brokers reject it.
func (s *sinkRun) probe(ctx context.Context, read func(*kgo.Client) error) error {
	return s.attempt(ctx, retryTimeout, func() error {
		client, err := s.prober()
		if err == nil {
			err = read(client)
		}
		_, isRejected := errors.AsType[*kerr.Error](err)
		if !isRejected || kerr.IsRetriable(err) {
			return sdk.Retriable(err)
		}
		return err
	})
}

// headPlace selects the records that readHeadsAt describes.
type headPlace int

const (
	atCommitted headPlace = iota
	atLogStart
)

// readHeads reads the records at the committed offsets of a topic. Committed offsets are all that the tasks share.
func (s *sinkRun) readHeads(ctx context.Context, topic string) (*topicHeads, error) {
	found, err := s.readHeadsAt(ctx, topic, atCommitted, nil)
	if err == nil {
		found.assumeGrowth(s.heads[topic])
		s.heads[topic] = found
	}
	return found, err
}

// readHeadsAt reads no record before the offsets in least, which may be nil.
func (s *sinkRun) readHeadsAt(
	ctx context.Context, topic string, at headPlace, least unseen,
) (found *topicHeads, err error) {
	err = s.probe(ctx, func(client *kgo.Client) (err error) {
		found, err = s.readHeadsOnce(ctx, client, topic, at, least)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the positions of the tasks in %s: %w", topic, err)
	}
	return found, nil
}

// A head's sample ends at one of these limits. After partitions were added, at most half of the keys stay in their
// partition, so sampleKeys keys do not all stay.
const sampleKeys, sampleRecords, sampleBytes = 32, 10_000, 4 << 20

// sample collects the head of a partition, and the hashes of its first keys.
type sample struct {
	capture.Head
	hashes         []uint32
	records, bytes int
	lastMs         int64
}

// note adds a record to a sample, and reports whether that is complete.
func (s *sinkRun) note(to *sample, r *kgo.Record) bool {
	marker, _ := truncateOf(r) // the partition's own task reports an invalid header
	if marker.ID != 0 {
		if !to.HasRow {
			to.Truncate = cmp.Or(to.Truncate, marker.ID)
		}
		return false
	}
	if !to.HasRow {
		to.HasRow, to.TimeMs, to.Format = true, r.Timestamp.UnixMilli(), s.keyFormat(r.Key)
	}
	if r.Key == nil {
		return true
	}
	hash := s.keyHash(r)
	if !slices.Contains(to.hashes, hash) {
		to.hashes = append(to.hashes, hash)
	}
	to.lastMs = r.Timestamp.UnixMilli()
	to.records, to.bytes = to.records+1, to.bytes+len(r.Key)+len(r.Value)
	return len(to.hashes) >= sampleKeys || to.records >= sampleRecords || to.bytes >= sampleBytes
}

func (s *sinkRun) readHeadsOnce(
	ctx context.Context, client *kgo.Client, topic string, at headPlace, least unseen,
) (*topicHeads, error) {
	found := &topicHeads{atMs: s.Clock.Wall(), offline: unseen{}}
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx, topic)
	if cmp.Or(err, topics.Error()) != nil {
		return nil, cmp.Or(err, topics.Error())
	}
	list := func(isolation int8, timestamp int64) (offsets map[int32]int64) {
		if err == nil {
			offsets, err = listOnline(ctx, client, topics[topic], isolation, timestamp)
		}
		return offsets
	}
	written := list(0, logEnd) // before the stable offsets, so that a difference is a transaction
	ends, begins := list(readCommitted, logEnd), list(0, logStart)
	if err != nil {
		return nil, fmt.Errorf("list offsets: %w", err)
	}
	group, err := admin.FetchOffsets(ctx, s.access().sinkGroup)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("fetch the offsets of group %s: %w", s.access().sinkGroup, err)
	}
	present := int32(len(topics[topic].Partitions))
	for p := range present {
		committed, isKnown := group.Lookup(topic, p)
		end, isOnline := ends[p]
		if written[p] > 0 || committed.At > 0 {
			found.used = int(p) + 1
		}
		if !isOnline {
			found.heads, found.offline[p] = append(found.heads, capture.Head{Unknown: true}), max(committed.At, 0)
			continue
		}
		from := max(begins[p], least[p])
		if at == atCommitted {
			from = max(from, committed.At)
		}
		var read sample
		isLast := func(r *kgo.Record) bool { return s.note(&read, r) }
		more, err := scan(ctx, client, topics[topic], p, from, end, s.parse, isLast)
		if err != nil {
			return nil, err
		}
		head, count := read.Head, capture.PartitionCount(read.hashes, p, present)
		found.unhashed = found.unhashed || count == 0
		if count != 0 && count < present {
			head.FormerCount, found.grown = count, true
		}
		hasMore := more || written[p] > end
		if at == atCommitted { // noticeOlderKeys looks for a key that it has never seen
			head.Hashes, head.SampledMs = read.hashes, read.lastMs
			if !hasMore {
				head.SampledMs = max(read.lastMs, found.atMs)
			}
		}
		head.Unknown = !head.HasRow && hasMore
		mayBeSkipped := s.plan.fromLatest() && (!isKnown || committed.At < 0)
		if mayBeSkipped && head.Truncate == 0 && head.HasRow {
			head = capture.Head{Unknown: true}
		}
		found.heads = append(found.heads, head)
	}
	return found, nil
}
