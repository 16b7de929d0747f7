package logdir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

// sampleMarks returns a marks file with one entry of each kind.
func sampleMarks() []byte {
	full := journal.EncodeMarksEntry(nil, &journal.MarksEntry{
		Id: kafka.TopicPartition{Topic: topicID(1), Partition: 3}, Synced: 40, Start: 2, AsOf: 9,
		Resume: &journal.Resume{
			End: 41, Segments: []seglog.Segment{seglog.EmptySegment(0, 5), {Base: 30, Size: 77, MaxTimestamp: 8, MaxTimestampOffset: 31, IndexEntries: 1}},
			Epochs: []seglog.EpochStart{{Epoch: 1, Offset: 0}, {Epoch: 4, Offset: 33}},
			Producers: []seglog.ProducerEntry{{ProducerID: 7, Epoch: 1, LastSequence: 3, LastOffset: 40, FirstTxnOffset: -1, Earlier: []seglog.ProducerBatch{
				{LastSequence: 0, LastOffset: 36, Timestamp: 4}, {LastSequence: 1, OffsetDelta: 1, LastOffset: 38, Timestamp: 5},
			}}},
		},
	})
	bare := journal.EncodeMarksEntry(nil, &journal.MarksEntry{Id: kafka.TopicPartition{Topic: topicID(2)}, Synced: 1})
	return journal.EncodeMarks(journal.MarksHead{Generation: 3, Sequence: 17}, 2, func(yield func([]byte) bool) {
		yield(full)
		yield(bare)
	})
}

func TestMarksRoundTrip(t *testing.T) {
	b := sampleMarks()
	h, entries, err := journal.DecodeMarks(b)
	if err != nil || h != (journal.MarksHead{Generation: 3, Sequence: 17}) || len(entries) != 2 {
		t.Fatal(h, len(entries), err)
	}
	e := entries[kafka.TopicPartition{Topic: topicID(1), Partition: 3}]
	if e == nil || e.Synced != 40 || e.Start != 2 || e.AsOf != 9 || e.Resume.End != 41 || len(e.Resume.Producers) != 1 || e.Resume.Segments[1].Size != 77 {
		t.Fatalf("%+v", e)
	}
	if got := fmt.Sprint(e.Resume.Producers[0].Earlier); got != "[{0 0 36 4} {1 1 38 5}]" {
		t.Errorf("batches before the last: %s", got)
	}
	for i := range b {
		bad := bytes.Clone(b)
		bad[i] ^= 1
		if _, _, err := journal.DecodeMarks(bad); err == nil {
			t.Fatalf("a changed byte %d goes unseen", i)
		}
		if _, _, err := journal.DecodeMarks(b[:i]); err == nil {
			t.Fatalf("%d of %d bytes pass", i, len(b))
		}
	}
}

// TestMarksVersions checks that the previous version is readable, and that an unknown version is
// reported as such rather than as corruption.
func TestMarksVersions(t *testing.T) {
	b := sampleMarks()
	for v, want := range map[byte]error{1: journal.ErrMarksVersion, 2: nil, 3: nil, 4: nil, 5: journal.ErrMarksVersion} {
		b[5] = v
		binary.BigEndian.PutUint32(b[len(b)-4:], journal.Castagnoli(b[:len(b)-4]))
		if _, entries, err := journal.DecodeMarks(b); !errors.Is(err, want) || want == nil && len(entries) != 2 {
			t.Errorf("version %d: %d entries, %v", v, len(entries), err)
		}
	}
}

// FuzzMarks checks that the decoder returns for any input with a valid checksum.
func FuzzMarks(f *testing.F) {
	f.Add(sampleMarks())
	f.Add(journal.EncodeMarks(journal.MarksHead{}, 0, func(func([]byte) bool) {}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < 4 {
			return
		}
		b = bytes.Clone(b[:len(b)-4])
		sum := journal.Castagnoli(b)
		b = append(b, byte(sum>>24), byte(sum>>16), byte(sum>>8), byte(sum))
		h, entries, err := journal.DecodeMarks(b)
		if err != nil {
			return
		}
		// Accepted input can be encoded again with the same meaning.
		table := journal.Table{Head: h}
		for _, e := range entries {
			table.Put(e, 0)
		}
		h2, again, err := journal.DecodeMarks(table.Encode())
		if err != nil || h2 != h || len(again) != len(entries) {
			t.Fatalf("%v: %+v with %d entries became %+v with %d", err, h, len(entries), h2, len(again))
		}
	})
}

// sampleBlock returns a block with two commits.
func sampleBlock() []byte {
	var body []byte
	body = journal.AppendEntry(body, 0, &journal.Entry{Segment: 3, Position: 10, First: 4, Last: 6, Data: buffer.Own([]byte("batches"))})
	body = journal.AppendOffsetItem(body, journal.ItemCut, 1, 9)
	body = journal.AppendOffsetItem(body, journal.ItemLogStart, 0, 5)
	body = journal.AppendMark(body, kafka.TopicPartition{Topic: topicID(5)}, 8)
	list := journal.AppendID(journal.AppendID(nil, kafka.TopicPartition{Topic: topicID(1)}), kafka.TopicPartition{Topic: topicID(2), Partition: 1})
	block := make([]byte, 4*journal.PageBytes)
	for page := range 4 {
		h := journal.Head{Kind: journal.KindBlank, Generation: 6, Position: uint32(page * journal.PageBytes)}
		h.Put(block[page*journal.PageBytes:])
	}
	for k := range 2 {
		h := journal.Head{
			Kind: journal.KindCommit, Generation: 6, Sequence: uint64(20 + k), Position: uint32(k * journal.PageBytes), Count: 2,
			ListCRC: journal.Castagnoli(list), BodyLen: uint32(len(body)), BodyCRC: journal.Castagnoli(body),
		}
		at := block[k*journal.PageBytes:]
		h.Put(at)
		copy(at[journal.HeadLen:], list)
		copy(at[journal.HeadLen+len(list):], body)
	}
	return block
}

func TestReadBlock(t *testing.T) {
	r, err := journal.ReadBlock(sampleBlock(), 0)
	if err != nil || len(r.Commits) != 2 || r.Broken || r.Generation != 6 {
		t.Fatalf("%+v %v", r, err)
	}
	var items []journal.Item
	c := r.Commits[0]
	if err := journal.ParseBody(c.Body, c.Ids, 20, func(it journal.Item) { items = append(items, it) }); err != nil || len(items) != 4 {
		t.Fatal(items, err)
	}
	if it := items[0]; it.Segment != 3 || it.Position != 10 || it.First != 4 || it.Last != 6 || string(it.Data) != "batches" {
		t.Errorf("%+v", it)
	}
	// Done commits are skipped. A corrupt header is detected, and a commit after it is found.
	if r, _ = journal.ReadBlock(sampleBlock(), 20); len(r.Commits) != 0 {
		t.Errorf("%d commits of a block that begins with a done one", len(r.Commits))
	}
	bad := sampleBlock()
	bad[20] ^= 1
	if r, _ = journal.ReadBlock(bad, 0); !r.Broken || len(r.Commits) != 1 || r.Commits[0].Head.Sequence != 21 {
		t.Errorf("%+v", r)
	}
	bad = sampleBlock()
	bad[2*journal.PageBytes+20] ^= 1
	if r, _ = journal.ReadBlock(bad, 0); !r.Broken || len(r.Commits) != 2 {
		t.Errorf("corrupt blank page: %+v", r)
	}
}

// FuzzJournal checks that the reader returns for any block with valid header checksums, and that
// its items are within the input.
func FuzzJournal(f *testing.F) {
	f.Add(sampleBlock(), uint8(2))
	f.Fuzz(func(t *testing.T, b []byte, sums uint8) {
		b = bytes.Clone(b)
		for at := 0; at+journal.PageBytes <= len(b) && at < int(sums)*journal.PageBytes; at += journal.PageBytes {
			h, err := journal.ParseHead(b[at:], int64(at))
			if err != nil {
				continue
			}
			if n := journal.HeadLen + int64(h.Count)*journal.ListEntryLen + int64(h.BodyLen); n <= int64(len(b)-at) {
				list := b[at+journal.HeadLen:][:h.Count*journal.ListEntryLen]
				h.ListCRC, h.BodyCRC = journal.Castagnoli(list), journal.Castagnoli(b[at+journal.HeadLen+len(list):][:h.BodyLen])
				h.Put(b[at:])
			}
		}
		r, err := journal.ReadBlock(b, 0)
		if err != nil {
			return
		}
		for i := range r.Commits {
			c := &r.Commits[i]
			total := 0
			_ = journal.ParseBody(c.Body, c.Ids, c.Head.Sequence, func(it journal.Item) { total += len(it.Data) })
			if total > len(b) {
				t.Fatalf("items of %d bytes in a block of %d", total, len(b))
			}
		}
	})
}
