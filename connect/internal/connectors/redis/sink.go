package redis

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	// scriptRecordsMax limits one script. Redis serves no other client while it runs a script.
	scriptRecordsMax = 500
	// batchBytesMax limits one pipeline.
	batchBytesMax = 4 << 20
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
	// The stream had received records of the last script, so a second script in the pipeline would not run.
	repeating bool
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
	if s.repeating {
		records = records[:min(len(records), scriptRecordsMax)]
	}
	for size := 0; len(batch) < len(records) && size < batchBytesMax; {
		r := &records[len(batch)]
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
		return s.writeStream(ctx, records, batch)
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

// writeStream appends the entries of the leading records with a pipeline of scripts.
func (s *sink) writeStream(ctx context.Context, records []sdk.Record, entries []keyed) (done int, err error) {
	type position struct {
		from   sdk.TopicPartition
		stream string
	}
	var scripts []keyed
	var ends []int
	preceding := map[position]command{}
	for start, end := 0, 0; start < len(entries); start = end {
		at := position{records[start].From, entries[start].key}
		for end < min(len(entries), start+scriptRecordsMax) && at == (position{records[end].From, entries[end].key}) {
			end++
		}
		scripts, ends = append(scripts, s.appendEntries(at.from, preceding[at], entries[start:end])), append(ends, end)
		preceding[at] = entries[end-1].command
	}
	replies, err := s.client.run(ctx, scripts)
	for i, end := range ends {
		from, stream := records[done].From, entries[done].key
		if err == nil {
			err = errorOf(replies[i])
		}
		if hasCode(err, "CROSSSLOT") && !s.crossSlot[stream] {
			s.crossSlot[stream] = true
			return done, nil
		}
		if err != nil {
			return done, fmt.Errorf("cannot append to the stream %s: %w", stream, err)
		}
		skipped, _ := replies[i].AsInt64()
		s.repeating = skipped != 0
		if skipped < 0 {
			return done, nil
		}
		s.streams[from], done = stream, end
		if skipped > 0 && !s.reported {
			s.reported = true
			s.Logger.Warn("skipping records that the stream has already received; to load them again, use another "+
				"connector name", "stream", stream, "topic", from.Topic, "partition", from.Partition)
		}
	}
	return done, nil
}

// Flush has no work, because Put waits for the replies.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error {
	s.client.reset()
	return nil
}
