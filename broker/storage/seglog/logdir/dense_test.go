package logdir

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// Reads of ordinary appends need no check. A truncation invalidates the result of an earlier check.
func TestDenseBytes(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(3, 1, 10)
	defer func() { _ = w.d.Close(false, 0) }()
	isDense := func(from int64) bool {
		e, err := l.p.Read(seglog.ReadPlan{From: from, UpTo: 3, MaxBytes: 1 << 20, Start: seglog.Unknown(), End: seglog.Unknown()})
		if e == nil {
			t.Fatal(err)
		}
		defer e.Release()
		dense := e.Dense()
		e.NoteDense()
		return dense
	}
	if !isDense(0) {
		t.Error("ordinary appends are not dense")
	}

	l.truncate(1)
	empty := make([]byte, batch.HeaderSize)
	batch.PutEmpty(empty, 0, 0, l.epoch)
	h, _ := batch.ParseHeader(empty)
	op := l.log.Append(w.clk.Wall(), seglog.BatchOf(&h), l.epoch, buffer.Own(empty))
	w.d.Submit([]Order{{P: l.p, Op: op}})
	l.append(1, 10)
	if !isDense(2) {
		t.Error("the append after an empty batch is not dense")
	}
	if isDense(0) {
		t.Error("a range with an empty batch is dense")
	}
	if !isDense(0) {
		t.Error("the result of a check is forgotten")
	}
}
