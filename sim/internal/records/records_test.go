package records_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/sim/internal/records"
)

// golden returns a batch that Apache Kafka wrote.
func golden(t *testing.T, name string) []byte {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("../../../broker/storage/batch/testdata/kafka", name+".bin"))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// read decodes the only batch in raw.
func read(raw []byte) (*records.Batch, error) {
	b, rest, err := records.Next(raw)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow", len(rest))
	}
	if err == nil {
		err = b.Check()
	}
	if err == nil && !b.Control {
		err = new(records.Reader).Read(b)
	}
	return b, err
}

func text(b *records.Batch) string {
	var s strings.Builder
	for _, r := range b.Records {
		fmt.Fprintf(&s, "%d@%d %q=%q ", b.BaseOffset+int64(r.Delta), r.TimestampMs, r.Key, r.Value)
	}
	return s.String()
}

// Batches that Kafka wrote decode correctly (see broker/storage/batch/testdata/kafka/Goldens.java).
func TestReadsKafkaBatches(t *testing.T) {
	const small = `1000@1700000000000 "key"="value" 1001@1700000000500 ""="no key" 1002@1699999999000 "key"="" 1003@1700000000001 ""="" 1004@1700000000400 ""="" `
	for _, name := range []string{"none", "gzip", "snappy", "lz4", "lz4hc", "zstd"} {
		b, err := read(golden(t, name))
		if err != nil || text(b) != small {
			t.Errorf("%s: %s, %v", name, text(b), err)
			continue
		}
		if b.ProducerID != 0x1234 || b.ProducerEpoch != 7 || b.BaseSequence != 42 || b.LeaderEpoch != 9 || b.LastOffset() != 1004 {
			t.Errorf("%s: %+v", name, b)
		}
	}
	for _, name := range []string{"large-gzip", "large-snappy", "large-lz4", "large-lz4hc", "large-zstd"} {
		b, err := read(golden(t, name))
		if err != nil || len(b.Records) != 100 || len(b.Records[99].Value) != 1000 || string(b.Records[99].Key) != "k99" {
			t.Errorf("%s: %d records, %v", name, len(b.Records), err)
		}
	}
	if b, err := read(golden(t, "append-time")); err != nil || b.Records[0].TimestampMs != b.Records[2].TimestampMs {
		t.Errorf("append-time: %s, %v", text(b), err)
	}
	if b, err := read(golden(t, "gaps")); err != nil || text(b) != `101@5 "a"="b" 107@4 "c"="" ` {
		t.Errorf("gaps: %s, %v", text(b), err)
	}
	if b, err := read(golden(t, "commit")); err != nil || !b.Control {
		t.Errorf("commit: %+v, %v", b, err)
	}
}

// Encoding and decoding round-trips with every codec.
func TestRoundTripWithEveryCodec(t *testing.T) {
	var w records.Writer
	for codec := records.None; codec <= records.Zstd; codec++ {
		for _, w.Framed = range []bool{false, true} {
			sent := &records.Batch{Codec: codec, ProducerID: 5, BaseSequence: 3, Records: []records.Record{
				{TimestampMs: 70, Key: []byte("k"), Value: bytes.Repeat([]byte("v"), 100_000)}, {TimestampMs: 90}, {TimestampMs: 20, Value: []byte("x")},
			}}
			raw, err := w.Write(sent)
			if err != nil {
				t.Fatal(err)
			}
			got, err := read(raw)
			if err != nil || got.Codec != codec || got.ProducerID != 5 || got.BaseSequence != 3 || len(got.Records) != 3 ||
				!bytes.Equal(got.Records[0].Value, sent.Records[0].Value) || got.Records[2].TimestampMs != 20 || got.Records[2].Delta != 2 {
				t.Errorf("%s: %v", codec, err)
			}
		}
	}
}

// A header that contradicts its records is an error, and so are corrupt bytes.
func TestRejectsInvalidBatches(t *testing.T) {
	var w records.Writer
	raw, err := w.Write(&records.Batch{Records: []records.Record{{TimestampMs: 7}, {TimestampMs: 9}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		at      int
		message string
		wrong   byte
	}{
		{23 + 3, "before its last record", 0}, {35 + 7, "greatest timestamp", 8}, {57 + 3, "claims 3 records", 3}, {22, "unknown codec 7", 7}, {61, "cut off", 0x7e},
	} {
		bad := bytes.Clone(raw)
		bad[c.at] = c.wrong
		if _, err := read(bad); err == nil || !strings.Contains(err.Error(), "checksum") {
			t.Errorf("byte %d: %v, want a wrong checksum", c.at, err)
		}
		records.Sum(bad)
		if _, err := read(bad); err == nil || !strings.Contains(err.Error(), c.message) {
			t.Errorf("byte %d: %v, want %q", c.at, err, c.message)
		}
	}
	if _, err := read(raw[:len(raw)-1]); !errors.Is(err, records.ErrPartial) {
		t.Errorf("%v", err)
	}
	binary.BigEndian.PutUint32(raw[8:], 3)
	if _, err := read(raw); err == nil || errors.Is(err, records.ErrPartial) {
		t.Errorf("a length of 3: %v", err)
	}
}
