package dump

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
)

const page = journal.PageBytes

// largeBatch returns a batch of more than two pages.
func largeBatch(t *testing.T, offset int64) []byte {
	t.Helper()
	b := batch.NewBuilder(batch.BuilderOptions{BaseOffset: offset})
	if err := b.Append(batch.NewRecord{Value: bytes.Repeat([]byte("v"), 2*page)}); err != nil {
		t.Fatal(err)
	}
	raw, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// writeCommits starts a new use of a block, and writes n commits of three pages each.
func writeCommits(t *testing.T, block []byte, generation uint64, n int64) {
	t.Helper()
	for i := range n {
		var b journal.Builder
		b.Begin(block[i*3*page:], generation, generation*10+uint64(i), i*3*page)
		b.List(kafka.TopicPartition{Topic: kafka.UUID{1}})
		b.Entry(0, &journal.Entry{First: i, Last: i, Data: buffer.Own(largeBatch(t, i))})
		b.Finish()
	}
}

func TestReusedJournalBlock(t *testing.T) {
	old := make([]byte, 12*page)
	journal.Blank(old, 0, 1)
	writeCommits(t, old, 1, 3)
	for name, c := range map[string]struct {
		change  func(block []byte)
		batches int
		damaged bool
		want    string
	}{
		"whole":             {func([]byte) {}, 2, false, "end position: 24576 generation: 2"},
		"blank":             {func(b []byte) { copy(b, old); journal.Blank(b[:page], 0, 2) }, 0, false, "end position: 0 generation: 2"},
		"interrupted write": {func(b []byte) { copy(b[5*page:], old[5*page:]) }, 1, false, "end position: 12288 generation: 2"},
		"corrupt body":      {func(b []byte) { b[page+100]++ }, 1, true, "CORRUPT position: 0 error: the commit does not match"},
		"corrupt header":    {func(b []byte) { b[20]++ }, 1, true, "CORRUPT position: 0 error: expected a commit; 12288 bytes skipped"},
		"lost page":         {func(b []byte) { clear(b[6*page : 7*page]) }, 2, true, "CORRUPT position: 24576 "},
	} {
		t.Run(name, func(t *testing.T) {
			block := bytes.Clone(old)
			writeCommits(t, block, 2, 2)
			c.change(block)
			out, err := dumped(t, "moldau.journal-0001", block, Options{})
			if errors.Is(err, ErrDamaged) != c.damaged || strings.Count(out, "isvalid: true") != c.batches {
				t.Errorf("%v\n%s", err, out)
			}
			contains(t, out, c.want)
		})
	}
}
