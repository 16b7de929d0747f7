package broker_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	rottenSegment = "data/t-0/00000000000000000000.log"
	rottenRecords = 40
)

// filledTopic returns a running node with records in t-0.
func filledTopic(t *testing.T, fsys vfs.FS) (*node, *client) {
	t.Helper()
	n := launchWithoutJournal(t, fsys, rotProperties...)
	c := n.client()
	c.createTopic("t", 1)
	for i := range rottenRecords {
		if p := c.produce("t", 0, -1, records(t, batch.CodecNone, fmt.Sprintf("%d %s", i, strings.Repeat("x", 300)))); p.ErrorCode != 0 {
			t.Fatal(kafka.ErrorCode(p.ErrorCode))
		}
	}
	return n, c
}

// rotten corrupts a byte of the batch that contains record 20.
func rotten(t *testing.T, fsys vfs.FS, at int) {
	t.Helper()
	err := change(fsys, rottenSegment, func(f vfs.File, size int64) error {
		raw := make([]byte, size)
		if _, err := f.ReadAt(raw, 0); err != nil && err != io.EOF {
			return err
		}
		begin := 0
		for range 20 {
			_, b, _, err := batch.Next(raw[begin:])
			if err != nil {
				return err
			}
			begin += len(b)
		}
		_, err := f.WriteAt([]byte{raw[begin+at] ^ 0x55}, int64(begin+at))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Corruption found by a fetch or a timestamp lookup returns an error, is reported once, and is
// remembered. After a restart the records after the corrupt batch are still readable.
func TestDamageFoundByReading(t *testing.T) {
	const magic, value = 16, 100 // positions within a batch
	fetch := func(c *client) kafka.ErrorCode { return kafka.ErrorCode(c.fetch("t", 0, 20).ErrorCode) }
	search := func(c *client) kafka.ErrorCode { return kafka.ErrorCode(c.listOffset("t", 0, 1).ErrorCode) }
	for name, look := range map[string]struct {
		at   int
		read func(c *client) kafka.ErrorCode
	}{
		"fetch":  {magic, fetch},
		"search": {value, search},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := memfs.New()
			n, c := filledTopic(t, fsys)
			if name == "search" { // the lookup finds the batch that will be corrupted
				c.deleteRecords("t", 0, 20)
			}
			if code := look.read(c); code != kafka.ErrNone {
				t.Fatalf("of a log that is whole: %s", code)
			}
			n.stop()
			rotten(t, fsys, look.at)
			events := &eventLog{}
			n, err := launch(t, fsys, 2, events, rotProperties...) // nothing is read after a clean shutdown
			if err != nil {
				t.Fatal(err)
			}
			c = n.client()
			for range 3 {
				if code := look.read(c); code != kafka.ErrCorruptMessage {
					t.Fatalf("responded with %s", code)
				}
			}
			c.eventually("the report", func() bool { return strings.Contains(events.String(), "no-good-copy") })
			if got := strings.Count(events.String(), "corruption-found"); got != 1 {
				t.Errorf("reported %d times:\n%s", got, events)
			}
			n.stop()
			events = &eventLog{}
			if n, err = launch(t, fsys, 3, events, rotProperties...); err != nil {
				t.Fatal(err)
			}
			defer n.stop()
			c = n.client()
			if code, after := fetch(c), c.fetch("t", 0, 21); code != kafka.ErrCorruptMessage || after.ErrorCode != 0 || after.HighWatermark != rottenRecords {
				t.Errorf("after a restart the corrupt batch returns %s, and the next returns %s:\n%s", code, kafka.ErrorCode(after.ErrorCode), events)
			}
		})
	}
}
