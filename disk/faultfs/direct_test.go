package faultfs_test

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func TestRulesApplyToDirectCalls(t *testing.T) {
	injected := errors.New("injected")
	for _, c := range []struct {
		op        faultfs.Op
		mode      vfs.DirectMode
		want      error
		wantPages int64
	}{
		{faultfs.OpWrite, vfs.Volatile, injected, 1},
		{faultfs.OpWrite, vfs.Synchronous, injected, 1},
		{faultfs.OpSync, vfs.Volatile, nil, 2},
		{faultfs.OpSync, vfs.Synchronous, injected, 0},
		{faultfs.OpReserve, vfs.Volatile, injected, 2},
	} {
		fsys, _, f := fresh(t)
		direct, err := fsys.OpenDirect(f.Name(), c.mode)
		if err != nil {
			t.Fatal(err)
		}
		fsys.Add(faultfs.Rule{Ops: []faultfs.Op{c.op}, Err: injected, PartBytes: vfs.PageBytes + 1})
		_, err = direct.WriteAt(vfs.Aligned(2*vfs.PageBytes), 0)
		err = errors.Join(err, f.(vfs.Reserver).Reserve(0, 1))
		if size, _ := f.Size(); !errors.Is(err, c.want) || size != c.wantPages*vfs.PageBytes {
			t.Errorf("%+v: %d bytes, %v", c, size, err)
		}
	}
}

func TestDirectNeedsTheUnderlyingFileSystem(t *testing.T) {
	plain := struct{ vfs.FS }{memfs.New()}
	if err := faultfs.New(plain, manual.New()).CheckDirect("/"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}
