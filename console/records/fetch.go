package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
)

const (
	fetchBytes = 1 << 20 // per response
	fetchTries = 5       // attempts while leadership changes
	// withheldTries is the number of attempts while a broker withholds the records. They take over a minute.
	withheldTries = 120
	// firstFetchesMax and firstBytes limit the reads of one call of First.
	firstFetchesMax = 4
	firstBytes      = 64 << 10
)

// errWithheld means that a response has no batch, although records may follow the fetch offset. Taking
// that for the end of the partition would omit records in silence.
var errWithheld = errors.New("the broker returns no records, because it throttles the console or its object store is slow")

// Reader reads one topic.
type Reader struct {
	Client *kgo.Client
	Topic  string
	// Committed omits the records of open and aborted transactions. As for a read_committed
	// consumer, a partition then ends at its last stable offset. Without Committed, such records
	// are marked in Record.Transaction.
	Committed bool
	// Partial lets a search continue without the partitions that it cannot read, and without the records for which
	// its filter cannot be evaluated. Its Progress names them. Otherwise such a search fails.
	Partial bool
	Formats Formats
	Decoder Decoder
	// RateMax limits the bytes per second that a search reads. With 0, only the brokers' latency
	// limits a search.
	RateMax int64
	// Pause waits before the leader is looked up again. The wait grows with each attempt.
	Pause func(try int)
	// Memory is the budget that all searches share. Decompressor belongs to it. Both have defaults for one Reader.
	Memory       *budget.Budget
	Decompressor *fetchlimit.Decompressor

	recent recentFetch

	mu       sync.Mutex
	id       kadm.TopicID
	leaders  map[int32]int32
	unread   map[int32]string   // the causes, by partition
	outcomes map[writer]outcome // of transactions above the last stable offset
}

// open looks up the leaders of the partitions.
func (r *Reader) open(ctx context.Context) error {
	req, wanted := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	wanted.Topic = &r.Topic
	req.Topics = append(req.Topics, wanted)
	meta, err := req.RequestWith(ctx, r.Client) // kadm would return the leaders from the client's cache
	if err != nil {
		return err
	}
	if len(meta.Topics) == 0 {
		return kerr.UnknownTopicOrPartition
	}
	topic := meta.Topics[0]
	if topic.ErrorCode != 0 {
		return kerr.ErrorForCode(topic.ErrorCode)
	}
	leaders := map[int32]int32{}
	for _, p := range topic.Partitions {
		leaders[p.Partition] = p.Leader
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.id != (kadm.TopicID{}) && r.id != topic.TopicID {
		return ErrRecreated
	}
	r.id, r.leaders = topic.TopicID, leaders
	return nil
}

// leader returns the leader of a partition, or -1 if it has none.
func (r *Reader) leader(partition int32) (node int32, id kadm.TopicID, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	node, known = r.leaders[partition]
	return node, r.id, known
}

// fetched is the result of one fetch from one partition.
type fetched struct {
	records []*Record
	next    int64 // offset of the next fetch; the requested offset if the response was empty
	bytes   int   // size on the wire
	memory  int   // of the response and its records

	// Only a search sets these fields.
	scanned   scanned
	undecided []undecided
}

// fetchUpTo reads records starting at an offset, with a limit on the size of the response. It finds the leader of
// the source itself.
func (r *Reader) fetchUpTo(ctx context.Context, at source, offset, bytes int64) (out fetched, err error) {
	for try := 0; ; try++ {
		var known bool
		at.leader, at.id, known = r.leader(at.partition)
		if !known {
			return out, fmt.Errorf("topic %s has no partition %d", r.Topic, at.partition)
		}
		if at.leader >= 0 {
			if r.RateMax > 0 {
				bytes = min(bytes, r.RateMax) // otherwise a rate-limited search would show nothing for a long time
			}
			out, err = r.awaitRecords(ctx, at, offset, int32(bytes))
		} else {
			err = kerr.LeaderNotAvailable
		}
		retriable := err != nil && (kerr.IsRetriable(err) || isDisconnect(err))
		if !retriable || ctx.Err() != nil || try == fetchTries {
			return out, err
		}
		r.Pause(try)
		if err := r.open(ctx); err != nil {
			return out, err
		}
	}
}

// awaitRecords repeats fetchFrom while the broker withholds the records.
func (r *Reader) awaitRecords(ctx context.Context, at source, offset int64, bytesMax int32) (fetched, error) {
	for try := 0; ; try++ {
		out, err := r.fetchFrom(ctx, at, offset, bytesMax)
		if !errors.Is(err, errWithheld) || ctx.Err() != nil || try == withheldTries {
			return out, err
		}
		r.Pause(min(try, fetchTries))
	}
}

// First returns the first record at or after an offset, and the offset of that record. It reads
// little data. If it finds no record, it returns nil and the offset at which it stopped.
func (r *Reader) First(ctx context.Context, leader int32, id kadm.TopicID, partition int32, offset int64) (*Record, int64, error) {
	bytes := int32(1) // a response always has a whole batch, which usually suffices
	for range firstFetchesMax {
		got, err := r.fetchFrom(ctx, source{leader: leader, id: id, partition: partition}, offset, bytes)
		if errors.Is(err, errWithheld) {
			return nil, offset, nil
		}
		if err != nil || got.next == offset {
			return nil, offset, err
		}
		if len(got.records) > 0 {
			return got.records[0], got.records[0].Offset, nil
		}
		offset, bytes = got.next, firstBytes
	}
	return nil, offset, nil
}

// source is a partition of the Reader's topic, with its leader.
type source struct {
	leader    int32
	id        kadm.TopicID
	partition int32
	filter    Filter // if not nil, batches without a match may be omitted
	room      *room  // if not nil, it must cover the decoded records
}

// fetchFrom reads records from a leader. It always starts with a read_committed request, because
// only the response to that lists the aborted transactions.
func (r *Reader) fetchFrom(ctx context.Context, at source, offset int64, bytesMax int32) (out fetched, err error) {
	resp, err := r.request(ctx, at, offset, bytesMax, true)
	unstable := err == nil && !r.Committed && resp.next == offset && offset < resp.end
	if unstable {
		resp, err = r.request(ctx, at, offset, bytesMax, false)
	}
	if err != nil {
		return out, err
	}
	list := resp.committed
	if !r.Committed {
		list = slices.DeleteFunc(slices.Clone(resp.records), func(rec *kgo.Record) bool { return rec.Attrs.IsControl() })
	}
	all, decoder := make([]Record, len(list)), r.decoder()
	out = fetched{records: make([]*Record, len(all)), next: resp.next, bytes: resp.bytes, memory: resp.memory}
	for i, rec := range list {
		all[i] = Record{Key: rec.Key, Value: rec.Value, Headers: rec.Headers, Partition: at.partition, Offset: rec.Offset, Timestamp: rec.Timestamp.UnixMilli(), decoder: decoder, formats: r.Formats}
		out.records[i] = &all[i]
	}
	if unstable {
		return out, r.markUnstable(ctx, at, resp, out.records)
	}
	markAborted(list, resp.committed, out.records)
	return out, nil
}

// response is a parsed Fetch response for one partition.
type response struct {
	records   []*kgo.Record // all records and markers; nil if the Reader reads only committed records
	committed []*kgo.Record // nil for a read_uncommitted request
	next      int64         // as in fetched
	end       int64         // the high watermark
	bytes     int
	memory    int
}

// request sends one Fetch request.
func (r *Reader) request(ctx context.Context, at source, offset int64, bytesMax int32, readCommitted bool) (out response, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 0, 1, bytesMax
	if readCommitted {
		req.IsolationLevel = 1
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = at.partition, offset, bytesMax, -1
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID, t.Partitions = r.Topic, at.id, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, r.Client.Broker(int(at.leader)))
	if err != nil {
		return out, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return out, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 { // Kafka throttles in this way
		return out, errWithheld
	}
	raw := &resp.Topics[0].Partitions[0]
	end := raw.HighWatermark
	if readCommitted {
		end = raw.LastStableOffset
	}
	// A throttled response need not have the partition's offsets.
	if raw.ErrorCode == 0 && len(raw.RecordBatches) == 0 && (offset < end || resp.ThrottleMillis > 0) {
		proven, err := gap.Proven(ctx, r.Client, resp, r.Topic, at.partition, offset)
		if !proven {
			return out, cmp.Or(err, errWithheld)
		}
	}
	return r.parse(at, raw, offset, readCommitted)
}

// parse parses the response to a request for an offset. It may modify raw.
func (r *Reader) parse(at source, raw *kmsg.FetchResponseTopicPartition, offset int64, readCommitted bool) (out response, err error) {
	out.next = offset
	if err := kerr.ErrorForCode(raw.ErrorCode); err != nil {
		return out, err
	}
	out.bytes, out.end = len(raw.RecordBatches), raw.HighWatermark
	out.memory = out.bytes
	decompressor := r.decompressor()
	if at.filter != nil && r.Committed { // otherwise the filter could depend on Record.Transaction
		p := pruner{filter: at.filter, decompressor: decompressor, room: at.room}
		p.record = Record{Partition: at.partition, decoder: r.decoder(), formats: r.Formats}
		raw.RecordBatches, out.next = p.prune(raw.RecordBatches)
	}
	var denied error
	charge := func(size fetchlimit.Size) error {
		out.memory += size.Memory()
		denied = at.room.cover(out.memory)
		return denied
	}
	parse := func(isolation kgo.IsolationLevel, markers bool) ([]*kgo.Record, error) {
		part := decompressor.ParseCharged(kgo.ProcessFetchPartitionOpts{
			Offset: offset, IsolationLevel: isolation, KeepControlRecords: markers, Topic: r.Topic, Partition: at.partition,
		}, raw, charge)
		if part.Cut { // batches that were pruned can follow the ones that were not parsed
			out.next = offset
		}
		out.next = max(out.next, part.Next, offset)
		return part.Records, cmp.Or(denied, part.Err) // both calls must parse the same batches
	}
	if readCommitted {
		out.committed, err = parse(kgo.ReadCommitted(), false)
	}
	if !r.Committed && err == nil {
		out.records, err = parse(kgo.ReadUncommitted(), true)
	}
	return out, err
}

// decompressor returns the Reader's decompressor, which reuses its state between batches.
func (r *Reader) decompressor() *fetchlimit.Decompressor {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Decompressor == nil {
		r.Decompressor = fetchlimit.NewDecompressor(budget.New())
	}
	return r.Decompressor
}

// decoder returns the Decoder with the topic name bound.
func (r *Reader) decoder() Decoder {
	if r.Decoder == nil {
		return nil
	}
	return func(_ string, isKey bool, data []byte) *Decoded { return r.Decoder(r.Topic, isKey, data) }
}
