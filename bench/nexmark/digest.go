package nexmark

import (
	"bytes"
	"context"
	"errors"
	"hash/fnv"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// digest summarizes the rows of a stream, or the final rows of a table, in any order.
type digest struct {
	rows int64
	sum  uint64
}

// readDigest reads a topic to its end. closed reports that the topic has a result of the closing events.
func readDigest(ctx context.Context, broker, topic string, table bool) (d digest, closed bool, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return d, false, err
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return d, false, err
	}
	closing, latest := strconv.AppendInt(nil, closingID, 10), map[string]uint64{}
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return d, false, err
		}
		for r := range fetches.RecordsAll() {
			switch next = r.Offset + 1; {
			case r.Attrs.IsControl():
			case bytes.Contains(r.Key, closing) || bytes.Contains(r.Value, closing):
				closed = true
			case !table:
				d.rows, d.sum = d.rows+1, d.sum+hashRow(r.Key, r.Value)
			case r.Value == nil:
				delete(latest, string(r.Key))
			default:
				latest[string(r.Key)] = hashRow(r.Key, r.Value)
			}
		}
	}
	for _, h := range latest { //det:ok a sum
		d.rows, d.sum = d.rows+1, d.sum+h
	}
	return d, closed, nil
}

// hashRow hashes the values in the key and the value of a record. It ignores their names and their
// order, because the systems put different columns into the key. Each part is a JSON scalar, or a
// flat JSON object whose strings contain no commas.
func hashRow(parts ...[]byte) uint64 {
	var sum uint64
	h := fnv.New64a()
	for _, part := range parts {
		fields, object := bytes.CutPrefix(bytes.TrimSuffix(part, []byte("}")), []byte("{"))
		for field := range bytes.SplitSeq(fields, []byte(",")) {
			if object {
				_, field, _ = bytes.Cut(field, []byte(":"))
			}
			if len(field) > 0 {
				h.Reset()
				h.Write(canonical(field))
				sum += h.Sum64()
			}
		}
	}
	return sum * (sum>>32 | 1) // not linear, so that values cannot move between rows
}

// canonical converts a timestamp to milliseconds, and a decimal to its shortest form.
func canonical(value []byte) []byte {
	if value[0] != '"' && bytes.ContainsAny(value, ".E") {
		if f, err := strconv.ParseFloat(string(value), 64); err == nil {
			return strconv.AppendFloat(nil, f, 'f', -1, 64)
		}
	}
	if len(value) > len(time.DateTime) && value[5] == '-' {
		if t, err := time.Parse(`"`+time.DateTime+`"`, string(value)); err == nil {
			return strconv.AppendInt(nil, t.UnixMilli(), 10)
		}
	}
	return value
}
