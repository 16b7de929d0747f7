package redis

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// The limits of one pipeline or script. Redis serves no other client while it runs a script.
const (
	batchRecordsMax = 500
	batchBytesMax   = 4 << 20
)

// sink is a task of the Redis sink.
type sink struct {
	*sdk.Task
	kind    string
	client  *client
	streams map[sdk.TopicPartition]string // the stream of each partition's last record
	// crossSlot holds the streams whose hash of positions the server has rejected, because it is a cluster
	// behind a proxy. Other streams keep the name under which their positions are stored.
	crossSlot map[string]bool
	reported  bool // the task has logged that it skips records
}

func openSink(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) {
	server, key, err := serverOf(t.Config)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return &sink{Task: t, kind: kindOf(t.Config), client: &client{server: server}, streams: map[sdk.TopicPartition]string{}, crossSlot: map[string]bool{}}, nil
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	err := s.VerifyWrites(ctx, false)
	if err != nil {
		return sdk.Partly(0, err)
	}
	for done := 0; done < len(records); {
		n, err := s.write(ctx, records[done:])
		if done += n; err != nil {
			s.client.reset() // after a failover, the address may lead to another server
			return sdk.Partly(done, err)
		}
	}
	return nil
}

// batch encodes the leading records that can be sent together. It returns an error only if the
// first record cannot be encoded.
func (s *sink) batch(records []sdk.Record) (batch []keyed, err error) {
	encode := s.update
	if s.kind == "stream" {
		encode = s.entry
	}
	for size := 0; len(batch) < min(len(records), batchRecordsMax) && size < batchBytesMax; {
		r := &records[len(batch)]
		if s.kind == "stream" && (r.From != records[0].From || r.Topic != records[0].Topic) {
			break
		}
		var k keyed
		ttl, err := s.ttlOf(r)
		if err == nil {
			k, err = encode(r, ttl)
		}
		if err != nil && len(batch) == 0 {
			return nil, err
		} else if err != nil {
			break
		}
		for _, argument := range k.command {
			size += len(argument)
		}
		batch = append(batch, k)
	}
	return batch, nil
}

// write writes one batch, and returns the number of leading records that are done. Redis may also
// have executed later commands. A retry repeats them in order, so the last write of a key wins.
func (s *sink) write(ctx context.Context, records []sdk.Record) (int, error) {
	batch, err := s.batch(records)
	if reason, ok := errors.AsType[tabular.Skip](err); ok {
		s.Skip(records[0], string(reason))
		return 1, nil
	} else if err != nil {
		if err := s.Reject(ctx, records[0], err); err != nil {
			return 0, err
		}
		return 1, nil
	}
	if s.kind == "stream" {
		return s.writeStream(ctx, records[0].From, batch)
	}
	replies, err := s.client.run(ctx, batch)
	if err != nil {
		return 0, err
	}
	for i, reply := range replies {
		failure := errorOf(reply)
		if hasCode(failure, "WRONGTYPE") {
			failure = s.Reject(ctx, records[i], failure)
		}
		if failure != nil {
			return i, failure
		}
	}
	return len(batch), nil
}

func (s *sink) writeStream(ctx context.Context, from sdk.TopicPartition, entries []keyed) (int, error) {
	replies, err := s.client.run(ctx, []keyed{s.appendEntries(from, entries)})
	if err == nil {
		err = errorOf(replies[0])
	}
	if hasCode(err, "CROSSSLOT") && !s.crossSlot[entries[0].key] {
		s.crossSlot[entries[0].key] = true
		return s.writeStream(ctx, from, entries)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot append to the stream %s: %w", entries[0].key, err)
	}
	s.streams[from] = entries[0].key
	if skipped, _ := replies[0].AsInt64(); skipped > 0 && !s.reported {
		s.reported = true
		s.Logger.Warn("skipping records that the stream has already received; to load them again, use another connector name", "stream", entries[0].key, "topic", from.Topic, "partition", from.Partition)
	}
	return len(entries), nil
}

// Flush has no work, because Put waits for the replies.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error {
	s.client.reset()
	return nil
}
