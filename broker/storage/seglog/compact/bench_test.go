package compact

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// BenchmarkClean compacts an in-memory log of a million keys with four records each.
func BenchmarkClean(b *testing.B) {
	const keys, records, perBatch = 1_000_000, 4_000_000, 7000
	draw := rand.New(rand.NewPCG(1, 2))
	codecs, key, value := batch.NewCodecs(batch.Limits{}), make([]byte, 16), make([]byte, 100)
	var log [][]byte
	size := int64(0)
	for at := 0; at < records; at += perBatch {
		builder := batch.NewBuilder(batch.BuilderOptions{})
		for range perBatch {
			binary.BigEndian.PutUint64(key, draw.Uint64N(keys))
			if err := builder.Append(batch.NewRecord{Key: key, Value: value}); err != nil {
				b.Fatal(err)
			}
		}
		raw, err := builder.Build(codecs)
		if err != nil {
			b.Fatal(err)
		}
		batch.SetBaseOffset(raw, int64(at))
		log, size = append(log, raw), size+int64(len(raw))
	}
	each := func(show func(batch.Header, []byte) error) {
		for _, raw := range log {
			h, one, _, err := batch.Next(raw)
			if err == nil {
				err = show(h, one)
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	}
	b.SetBytes(size)
	for b.Loop() {
		x := NewIndex(NewKeys(128<<20, 0.9), codecs, 0, nil)
		each(x.Batch)
		f := NewFilter(Rules{Keys: x.Keys, End: x.End()}, codecs)
		f.Begin(0)
		each(func(h batch.Header, one []byte) error {
			err := f.Batch(h, one)
			f.Take(false)
			return err
		})
	}
}
