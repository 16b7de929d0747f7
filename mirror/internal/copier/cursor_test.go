package copier

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// encode returns a batch for the offsets first to last, with records at the first count of them.
func encode(first, last int64, count int32, timestamp int64) []byte {
	b := kmsg.RecordBatch{FirstOffset: first, Magic: 2, LastOffsetDelta: int32(last - first), NumRecords: count, MaxTimestamp: timestamp, ProducerID: -1}
	for i := range count {
		r := kmsg.Record{OffsetDelta: i, Value: []byte("v")}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	b.Length = int32(49 + len(b.Records))
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

func parse(t *testing.T, data []byte) (all []mirroring.Batch) {
	t.Helper()
	for len(data) > 0 {
		b, err := mirroring.ParseBatch(data)
		if err != nil {
			t.Fatal(err)
		}
		all, data = append(all, b), data[b.Size:]
	}
	return all
}

// Whatever gaps the source has and wherever responses end, the appends are consecutive, within the limits
// of an append, and contain the source's batches unchanged.
func TestCopiesCoverEveryOffset(t *testing.T) {
	for seed := range uint64(300) {
		draw := rand.New(rand.NewPCG(seed, 0))
		var source [][]byte
		end := int64(0)
		for i := range int64(30) {
			end += []int64{0, 0, 0, 1, 7, mirrorapi.SpanMax - 3, 3 * mirrorapi.SpanMax}[draw.IntN(7)]
			count := 1 + draw.Int32N(4)
			source, end = append(source, encode(end, end+int64(count)-1, count, i)), end+int64(count)
		}
		c, next := cursor{epoch: -1, compacted: true}, int64(0)
		var copied []mirroring.Batch
		for fetches := 0; next < end; fetches++ {
			c.verify = draw.IntN(3) == 0
			i := slices.IndexFunc(source, func(raw []byte) bool { return parse(t, raw)[0].Last >= c.offset() })
			data := slices.Concat(source[i:]...)
			data = data[:min(len(data), len(source[i])+draw.IntN(400))]
			before := bytes.Clone(data)
			out, err := c.take(&kmsg.FetchResponseTopicPartition{RecordBatches: data, HighWatermark: end})
			if err != nil || fetches > 1000 || !bytes.Equal(data, before) {
				t.Fatalf("seed %d: fetch %d at %d: %v", seed, fetches, next, err)
			}
			first := next
			for _, b := range parse(t, out.data) {
				if b.Base != next || b.Last-first >= mirrorapi.SpanMax {
					t.Fatalf("seed %d: batch %+v at offset %d of an append from %d", seed, b, next, first)
				}
				if next = b.Last + 1; b.Count > 0 {
					copied = append(copied, b)
				}
			}
		}
		if !slices.Equal(copied, parse(t, slices.Concat(source...))) {
			t.Fatalf("seed %d: the copies differ from the source", seed)
		}
	}
}

// The target ends with the batch 10 to 14, and the mirror verifies it.
func TestResumption(t *testing.T) {
	last, following := encode(10, 14, 5, 1), encode(15, 15, 1, 2)
	legacy := slices.Clone(following)
	legacy[16] = 1
	for name, c := range map[string]struct {
		compacted bool
		start     int64
		data      [][]byte
		next      int64
		stop      string
	}{
		"unchanged":              {data: [][]byte{last, following}, next: 16},
		"rewritten":              {data: [][]byte{encode(10, 14, 5, 9), following}, stop: "other records"},
		"rewritten, compacted":   {compacted: true, data: [][]byte{encode(10, 14, 5, 9)}, stop: "other records"},
		"cleaned":                {compacted: true, data: [][]byte{encode(10, 14, 2, 0), following}, next: 16},
		"removed":                {compacted: true, data: [][]byte{encode(20, 20, 1, 2)}, next: 21},
		"extended by a cleaner":  {compacted: true, data: [][]byte{encode(5, 19, 2, 0), encode(20, 20, 1, 2)}, next: 21},
		"cleaned, then deleting": {data: [][]byte{encode(10, 14, 2, 0), following}, next: 16},
		"removed, then deleting": {data: [][]byte{encode(20, 20, 1, 2)}, next: 21},
		"records across the end": {compacted: true, data: [][]byte{encode(12, 19, 8, 0)}, stop: "truncated or recreated"},
		"longer, compacted":      {compacted: true, data: [][]byte{encode(10, 19, 10, 0)}, stop: "overlaps the end"},
		"starts earlier":         {compacted: true, data: [][]byte{encode(8, 14, 7, 9), following}, stop: "other records"},
		"starts later":           {compacted: true, data: [][]byte{encode(14, 14, 1, 9), following}, stop: "other records"},
		"deleted up to the end":  {start: 15, data: [][]byte{following}, next: 16},
		"deleted within a batch": {start: 17, data: [][]byte{encode(15, 19, 5, 2)}, next: 20},
		"overtaken":              {start: 16, data: [][]byte{encode(16, 19, 4, 2)}, stop: "deleted the offsets 15 to 15"},
		"overtaken, compacted":   {compacted: true, start: 16, data: [][]byte{encode(18, 19, 2, 2)}, stop: "deleted the offsets 15 to 15"},
		"overtaken, now empty":   {start: 30, stop: "deleted the offsets 15 to 29"},
		"an old message format":  {data: [][]byte{last, legacy}, stop: "message format v1"},
	} {
		cur := cursor{next: 15, last: parse(t, last)[0], hasLast: true, verify: true, start: c.start, compacted: c.compacted}
		_, err := cur.take(&kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(c.data...), LogStartOffset: c.start, HighWatermark: 30})
		if c.stop == "" && (err != nil || cur.next != c.next) || c.stop != "" && !(errors.As(err, new(stopError)) && strings.Contains(err.Error(), c.stop)) {
			t.Errorf("%s: next %d, error %v", name, cur.next, err)
		}
	}
}

// A cleaner changes the checksum of a batch with a tombstone, although it keeps all records.
func TestResumptionAfterADeleteHorizon(t *testing.T) {
	const attributesEnd, deleteHorizon = 22, 1 << 6
	plain, cleaned, rewritten := encode(10, 14, 5, 1), encode(10, 14, 5, 1), encode(10, 14, 5, 9)
	cleaned[attributesEnd] |= deleteHorizon
	binary.BigEndian.PutUint32(cleaned[17:], crc32.Checksum(cleaned[21:], crc32.MakeTable(crc32.Castagnoli)))
	for name, c := range map[string]struct {
		target, source []byte
		stops          bool
	}{
		"in the target": {target: cleaned, source: plain},
		"in the source": {target: plain, source: cleaned},
		"other records": {target: cleaned, source: rewritten, stops: true},
	} {
		cur := cursor{next: 15, last: parse(t, c.target)[0], hasLast: true, verify: true}
		_, err := cur.take(&kmsg.FetchResponseTopicPartition{RecordBatches: c.source, HighWatermark: 30})
		if (err != nil) != c.stops {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// A cleaner or an accepted loss has emptied one copy of the last batch. The mirror copied it in epoch 3.
func TestResumptionAfterAnEmptiedBatch(t *testing.T) {
	const epochAt, unknown = 12, -1
	inEpoch := func(epoch uint32, raw []byte) []byte {
		binary.BigEndian.PutUint32(raw[epochAt:], epoch)
		return raw
	}
	whole := func(epoch uint32) []byte { return inEpoch(epoch, encode(10, 14, 5, 1)) }
	empty := func(epoch uint32) []byte { return inEpoch(epoch, mirroring.AppendEmpty(nil, 10, 14)) }
	for name, c := range map[string]struct {
		target, source []byte
		epoch          int32
		compacted      bool
		want           mirroring.Match
	}{
		"a loss in the source":           {whole(0), empty(3), 3, false, mirroring.OnlyInTarget},
		"a gap in the source":            {whole(0), inEpoch(4, encode(15, 15, 1, 2)), 3, false, mirroring.OnlyInTarget},
		"compaction in the source":       {whole(0), empty(3), 3, true, mirroring.Consistent},
		"a loss in another history":      {whole(0), empty(4), 3, false, mirroring.Different},
		"compaction in another history":  {whole(0), empty(4), 3, true, mirroring.Different},
		"an earlier policy":              {empty(0), whole(3), 3, false, mirroring.Consistent},
		"an earlier policy, no epoch":    {empty(0), whole(3), unknown, false, mirroring.OnlyInSource},
		"new records at emptied offsets": {empty(0), whole(4), 3, false, mirroring.Different},
	} {
		cur := cursor{next: 15, last: parse(t, c.target)[0], hasLast: true, verify: true, epoch: c.epoch, compacted: c.compacted}
		out, err := cur.take(&kmsg.FetchResponseTopicPartition{RecordBatches: c.source, HighWatermark: 30})
		if out.match != c.want || (err != nil) != (c.want == mirroring.Different) {
			t.Errorf("%s: got %d and the error %v, want %d", name, out.match, err, c.want)
		}
	}
}

// No later record can have replaced the last records of a compacted source.
func TestResumptionAtTheEndOfACompactedSource(t *testing.T) {
	whole := encode(10, 14, 5, 1)
	empty := mirroring.AppendEmpty(nil, 10, 14)
	extended := encode(5, 14, 5, 1)
	for name, c := range map[string]struct {
		target, source []byte
		want           mirroring.Match
	}{
		"a loss in the source":             {whole, empty, mirroring.OnlyInTarget},
		"a cleaned loss in the source":     {whole, extended, mirroring.OnlyInTarget},
		"a loss in the target":             {empty, whole, mirroring.OnlyInSource},
		"a cleaned loss in the target":     {extended, whole, mirroring.OnlyInSource},
		"compaction within the batch":      {whole, encode(10, 14, 2, 1), mirroring.Consistent},
		"only the target extended a batch": {extended, empty, mirroring.Consistent},
		"only the source extended a batch": {empty, extended, mirroring.Consistent},
	} {
		cur := cursor{next: 15, last: parse(t, c.target)[0], hasLast: true, verify: true, epoch: -1, compacted: true}
		out, err := cur.take(&kmsg.FetchResponseTopicPartition{RecordBatches: c.source, HighWatermark: 15})
		if out.match != c.want || err != nil {
			t.Errorf("%s: got %d and the error %v, want %d", name, out.match, err, c.want)
		}
	}
}
