package engine

import (
	"bytes"
	"testing"
)

// FuzzUnpack checks that any record of a Packed source ends after a finite number of rows.
func FuzzUnpack(f *testing.F) {
	p := packer{open: make([]openPack, 2), room: packBytesMax}
	var out []Message
	for _, m := range []Message{{Key: []byte("a"), Time: 9}, {Key: []byte{}, Value: []byte("v"), Time: 3, Headers: []Header{{"h", nil}}}} {
		out = p.add(out, &m, false)
	}
	for n := range len(out[0].Value) + 1 {
		f.Add(out[0].Value[:n])
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		var u unpacker
		for u.start(&Message{Value: value}, 0); u.more(); u.next() {
			if u.err != nil || int(u.row.row) > len(value) {
				t.Fatalf("the row %d follows an invalid one", u.row.row)
			}
		}
		if bytes.Equal(value, out[0].Value) && (u.err != nil || u.row.row != 1 || u.row.Time != 3) {
			t.Errorf("the last row is %+v: %v", u.row, u.err)
		}
	})
}

// countingKV counts the reads of single keys.
type countingKV struct {
	KV
	reads int
}

func (c *countingKV) Get(key []byte) ([]byte, error) {
	c.reads++
	return c.KV.Get(key)
}

func TestInsertDoesNotRead(t *testing.T) {
	spec, base := &StoreSpec{Name: "s", Kind: Window, Topic: "log"}, &countingKV{KV: NewMemory()}
	old, fresh := bytes.Repeat([]byte{1}, 13), bytes.Repeat([]byte{2}, 13)
	if err := Restore(spec, base, []Message{{Key: old, Value: []byte("of an interrupted commit")}}, 1); err != nil {
		t.Fatal(err)
	}
	task, err := Open(&Plan{}, &Sub{Stores: []*StoreSpec{spec}}, 0, nil, map[string]KV{"s": base}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s := task.Store("s")
	s.Insert(fresh, []byte("12345678"))
	s.Insert(old, []byte("12345678"))
	if base.reads > 0 {
		t.Errorf("Insert read %d keys", base.reads)
	}
	s.Expire(old)
	if out := task.Flush(); len(out) != 2 || !bytes.Equal(out[0].Key, old) || out[0].Value != nil {
		t.Errorf("the changelog lacks the tombstone of the key that was not new: %v", out)
	}
}

// TestPairsFitTheirTopic checks that a pair shares a pack unless the topic would reject that pack.
func TestPairsFitTheirTopic(t *testing.T) {
	const room = 1 << 20
	for size, want := range map[int]int{packBytesMax: 1, room * 2 / 3: 2} {
		p := packer{signed: true, open: make([]openPack, 2), room: room}
		var out []Message
		for _, sign := range []byte{Removal, Addition} {
			out = p.add(out, &Message{Key: []byte("k"), Value: append(make([]byte, size), sign)}, false)
		}
		if len(out) != want {
			t.Errorf("a pair of rows with %d bytes has %d packs, want %d", size, len(out), want)
		}
	}
}
