package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const testBlockBytes = 32 * PageBytes

func testID() kafka.TopicPartition { return kafka.TopicPartition{Topic: kafka.UUID{1}, Partition: 2} }

func payload(sequence uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(sequence)}).Read(b) // never fails
	return b
}

// encode returns a commit that lists the partition several times and has one entry of n bytes.
func encode(generation, sequence uint64, position int64, listed, n int) []byte {
	var b Builder
	size := Span(int64(HeadLen + listed*ListEntryLen + EntryHeadLen + n))
	b.Begin(bytes.Repeat([]byte{0xff}, int(size)), generation, sequence, position)
	for range listed {
		b.List(testID())
	}
	b.Entry(0, &Entry{Data: buffer.Own(payload(sequence, n))})
	return b.Finish()
}

// reused returns a block of generation 2 that is full of the commits 1 to 8 of generation 1.
func reused() []byte {
	block := make([]byte, testBlockBytes)
	for i := range int64(8) {
		copy(block[i*4*PageBytes:], encode(1, uint64(i+1), i*4*PageBytes, 1, 3*PageBytes))
	}
	Blank(block[:PageBytes], 0, 2)
	return block
}

func read(t *testing.T, floor uint64, blocks ...[]byte) *Replay {
	t.Helper()
	fsys := memfs.New()
	var names []string
	for i, block := range blocks {
		names = append(names, FilePrefix+string(rune('a'+i)))
		if err := errors.Join(fsys.MkdirAll("/d"), vfs.ReplaceFile(fsys, "/d", names[i], block)); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Read(fsys, "/d", names, MarksHead{Sequence: floor}, 2)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestCommitsOfEverySize moves the ends of the list and of the body across the stamps.
func TestCommitsOfEverySize(t *testing.T) {
	for _, listed := range []int{1, 202, 203, 406, 407} {
		for n := PageBytes - 300; n < 2*PageBytes; n += 1 + n%29 {
			block, commit := reused(), encode(2, 9, 0, listed, n)
			copy(block, commit)
			r, err := ReadBlock(block, 8)
			if err != nil || r.Broken || len(r.Commits) != 1 {
				t.Fatalf("%d partitions and %d bytes: %+v, %v", listed, n, r, err)
			}
			c := r.Commits[0]
			if len(c.Ids) != listed || c.Ids[listed-1] != testID() || !bytes.HasSuffix(c.Body, payload(9, n)) || c.Head.Size() != int64(len(commit)) {
				t.Fatalf("%d partitions and %d bytes: the commit differs", listed, n)
			}
		}
	}
}

// TestPartialCommit writes every subset of the pages of commit 10, with and without a later commit.
func TestPartialCommit(t *testing.T) {
	const pages, first, last, all = 3, 1, 4, 7
	for _, at := range []int64{0, 2 * PageBytes} {
		for subset := range all + 1 {
			for _, followed := range []bool{false, true} {
				block, floor := reused(), uint64(9)
				if at > 0 {
					floor = 8
					copy(block, encode(2, 9, 0, 1, PageBytes))
				}
				commit := encode(2, 10, at, 1, 2*PageBytes)
				for i := range int64(pages) {
					if subset&(1<<i) != 0 {
						copy(block[at+i*PageBytes:], commit[i*PageBytes:][:PageBytes])
					}
				}
				if followed {
					copy(block[at+pages*PageBytes:], encode(2, 11, at+pages*PageBytes, 1, 10))
				}
				r := read(t, floor, block)
				unfinished := !followed && (subset&first == 0 || subset&last == 0)
				doubtful := r.All || r.Touched[testID()]
				if doubtful != (subset != all && !unfinished) || unfinished && r.Sequence != 9 {
					t.Errorf("pages %03b at %d, followed %t: %+v", subset, at, followed, r.Damages)
				}
			}
		}
	}
}

func TestInvalidStampIsCorruption(t *testing.T) {
	for name, page := range map[string][]byte{"zeros": make([]byte, PageBytes), "misdirected": reused()[5*PageBytes:][:PageBytes]} {
		for _, at := range []int64{PageBytes, 2 * PageBytes} { // the last page of the commit, and the next page
			block := reused()
			copy(block, encode(2, 9, 0, 1, PageBytes))
			copy(block[at:], page)
			if r := read(t, 8, block); len(r.Damages) == 0 {
				t.Errorf("%s at %d go unnoticed", name, at)
			}
		}
	}
}

// TestBothVersions reads a block of version 1 and a later block of version 2.
func TestBothVersions(t *testing.T) {
	old := make([]byte, testBlockBytes)
	putOld := func(h Head) {
		b := old[h.Position:]
		h.Put(b)
		binary.BigEndian.PutUint16(b[4:], versionUnstamped)
		binary.BigEndian.PutUint32(b[44:], Castagnoli(b[:44]))
	}
	for at := uint32(0); at < testBlockBytes; at += PageBytes {
		putOld(Head{Kind: KindBlank, Generation: 1, Position: at})
	}
	list, body := AppendID(nil, testID()), AppendEntry(nil, 0, &Entry{Data: buffer.Own(payload(1, 3*PageBytes))})
	copy(old[HeadLen:], append(list, body...))
	putOld(Head{Kind: KindCommit, Generation: 1, Sequence: 1, Count: 1, ListCRC: Castagnoli(list), BodyLen: uint32(len(body)), BodyCRC: Castagnoli(body)})
	current := make([]byte, testBlockBytes)
	Blank(current, 0, 2)
	copy(current, encode(2, 2, 0, 1, 3*PageBytes))
	r := read(t, 0, current, old)
	items := r.Items[testID()]
	if len(r.Damages) > 0 || len(items) != 2 {
		t.Fatalf("%d items: %+v", len(items), r.Damages)
	}
	for i, it := range items {
		if !bytes.Equal(it.Data, payload(uint64(i+1), 3*PageBytes)) {
			t.Errorf("entry %d differs", i)
		}
	}
}
