package logdir

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// onFullDisk returns a log directory on a full disk, with n logs of a few durable batches each.
func onFullDisk(t *testing.T, n int) (*world, *memfs.FS) {
	t.Helper()
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) {
		c.JournalBytes, c.lazyJournal, c.DirectFilesMax = 8*journalBlockBytesMin, false, 4
	})
	w.open()
	w.drain()
	w.create(n, syncOptions())
	for range 3 {
		w.appendAll(1, 50)
		w.settle()
	}
	w.checkpoint(false)
	w.drain()
	fill(t, fsys)
	return w, fsys
}

// onSmallDisk returns a log directory with one log, one journal block, and no space for another
// block.
func onSmallDisk(t *testing.T) (*world, *memfs.FS, *testLog) {
	t.Helper()
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.JournalBytes, c.lazyJournal = 8*journalBlockBytesMin, false })
	fsys.SetCapacity(5 * journalBlockBytesMin / 2)
	l := w.openWith(1, 1, 50)
	return w, fsys, l
}

// fill uses up all free space.
func fill(t *testing.T, fsys *memfs.FS) {
	t.Helper()
	u, err := fsys.Usage(testRoot)
	if err != nil {
		t.Fatal(err)
	}
	fsys.SetCapacity(u.Total - u.Free)
}

// TestFullDiskCuts checks that on a full disk a follower can truncate its log after any number of
// leader changes, and that deleted logs are removed.
func TestFullDiskCuts(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 20)
	for i, l := range w.logs {
		l.truncate(int64(1 + i%2))
	}
	ticked := w.tick()
	fsys.OnCall(func(c memfs.Call) error { // other writers take any space that is freed
		if c.Op == memfs.OpCreate && strings.HasSuffix(c.Name, seglog.LogSuffix) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	for range 200 { // more commits than the journal has room for
		w.logs[0].restartAt(1)
	}
	fsys.OnCall(nil)
	ticked()
	for _, l := range w.logs[1:10] {
		w.delete(l)
	}
	if err := w.d.Err(); err != nil {
		t.Fatal(err)
	}
	fsys.SetCapacity(1 << 30)
	for _, l := range w.logs[10:] {
		l.append(1, 50)
		l.awaitDurable()
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	w.logs = w.logs[10:]
	n, states := reopen(t, w)
	for _, l := range w.logs {
		if st := states[l.id]; standing(st) != seglog.Intact || st.End != l.log.Next() {
			t.Errorf("%s is %s and ends at %d of %d", l.topic, standing(st), st.End, l.log.Next())
		}
	}
	if found := len(n.d.Recovered()); found != 11 {
		t.Errorf("%d logs are there, want 11", found)
	}
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// tick makes the background lane tick repeatedly until the returned function is called.
func (w *world) tick() (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-end:
				return
			default:
				_ = w.d.background.call(func() error { return nil }) // fails if the log directory is offline
			}
		}
	}()
	return func() { close(end); <-ended }
}

// delete deletes a log, retrying while there is no space.
func (w *world) delete(l *testLog) {
	w.t.Helper()
	w.mu.Lock()
	l.deleted = true
	w.mu.Unlock()
	err := w.d.Delete(l.p)
	for errors.Is(err, vfs.ErrNoSpace) {
		w.drain()
		err = w.d.Delete(l.p)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// TestFullDiskStart checks that a startup after a kill finds its logs even if the reserve was used
// up.
func TestFullDiskStart(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 20)
	for _, used := range []bool{true, false, false} {
		if err := w.d.Close(false, 0); err != nil {
			t.Fatal(err)
		}
		if used {
			if err := fsys.Remove(testRoot + "/" + durable.ReserveFile); err != nil {
				t.Fatal(err)
			}
			fill(t, fsys)
		}
		n, states := reopen(t, w)
		for _, l := range w.logs {
			if st := states[l.id]; standing(st) != seglog.Intact || st.End != 3 {
				t.Errorf("%s is %s and ends at %d", l.topic, standing(st), st.End)
			}
		}
		w = n
		w.drain()
	}
	if err := w.d.Close(true, 0); err != nil && !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatal(err)
	}
}

// TestFullDiskRetries checks that retrying producers do not use up the journal.
func TestFullDiskRetries(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 20)
	fsys.SetCapacity(1 << 30)
	fsys.OnCall(func(c memfs.Call) error { // no space for marks or blocks either
		if c.Op == memfs.OpWrite && strings.HasSuffix(c.Name, seglog.LogSuffix) ||
			c.Op == memfs.OpCreate && strings.HasPrefix(c.Name, testRoot+"/moldau.") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	for range 100 {
		w.appendAll(1, 50)
		w.await(func() bool {
			for _, l := range w.logs {
				if l.failed == nil {
					return false
				}
			}
			return true
		})
		if err := w.d.Err(); err != nil {
			t.Fatal(err)
		}
		for _, l := range w.logs {
			l.resume()
		}
		w.drain()
	}
	fsys.OnCall(nil)
	w.appendAll(1, 50)
	w.settle()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// resume voids the appends that were rejected for lack of space, and continues.
func (l *testLog) resume() {
	end := l.failed.UpTo
	l.log.Void(end)
	l.w.mu.Lock()
	for l.history[len(l.history)-1].last >= end {
		l.history = l.history[:len(l.history)-1]
	}
	l.failed, l.ordered = nil, end
	l.w.mu.Unlock()
	l.w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpResume, Offset: end}}})
}

// TestFullDiskMarks covers a journal with one block and no space for another. The marks of a slowly
// growing log must not fill it permanently: it is emptied and accepts commits again.
func TestFullDiskMarks(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, _, l := onSmallDisk(t)
	err := w.d.committer.call(func(c *committer) error {
		room, err := c.j.room(), c.j.next()
		if left := c.j.room(); !errors.Is(err, errJournalFull) || room == 0 || left != room {
			t.Errorf("of %d bytes %d are left where there is no other block: %v", room, left, err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	commits := uint64(0)
	for i := range 60 {
		if i == 40 { // more than one block holds
			commits = w.d.Stats().JournalCommits
		}
		l.append(1, 50)
		l.awaitDurable()
		w.clk.Advance(markDelay)
		w.drain()
		if err := w.d.committer.call(func(*committer) error { return nil }); err != nil || l.failed != nil {
			t.Fatal(err, l.failed)
		}
	}
	if w.d.Stats().JournalCommits == commits {
		t.Errorf("the journal took %d commits, and no more", commits)
	}
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestFullDiskWithoutReserve checks that a one-block journal is emptied even if the disk has room
// only for moldau.marks, so that truncations keep working.
func TestFullDiskWithoutReserve(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys, l := onSmallDisk(t)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Name == testRoot+"/"+durable.ReserveFile && (c.Op == memfs.OpCreate || c.Op == memfs.OpWrite) {
			return vfs.ErrNoSpace
		}
		return nil
	})
	err := w.d.disk.Reserve.Insist(func() error { // other writers take the reserve's space
		_, err := fsys.Stat(testRoot + "/" + durable.ReserveFile)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return vfs.ErrNoSpace
	})
	if err != nil {
		t.Fatal(err)
	}
	ticked := w.tick()
	for range 200 { // more commits than one block has room for
		l.restartAt(1)
	}
	ticked()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestFullDiskWaits checks that operations that need the journal wait while both the disk and the
// journal are full.
func TestFullDiskWaits(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 6)
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpCreate && strings.HasPrefix(c.Name, testRoot+"/moldau.") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	ticked := w.tick()
	cut, moved := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(cut)
		for range 200 { // more commits than the journal has room for
			w.logs[0].restartAt(1)
		}
	}()
	for full := false; !full; {
		err := w.d.committer.call(func(c *committer) error {
			full = len(c.j.free) == 0 && c.j.room() < journal.HeadLen+cutCost
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	go func() {
		defer close(moved)
		w.logs[1].moveStart(rand.New(rand.NewPCG(1, 0)))
	}()
	w.logs[2].append(1, 50)
	w.logs[2].awaitDurable()
	if err := w.d.Delete(w.logs[3].p); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("deletion: %v", err)
	}
	if err := w.d.Err(); err != nil {
		t.Fatal(err)
	}
	fsys.OnCall(nil)
	<-cut
	<-moved
	ticked()
	w.delete(w.logs[3])
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestFullDiskDeletes checks that appends and marks leave journal space for deletions, and that a
// moldau.marks that does not fit leaves no partial file.
func TestFullDiskDeletes(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 6)
	fsys.SetCapacity(1 << 30) // only for records
	marks := testRoot + "/" + journal.MarksFile + durable.TmpSuffix
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpCreate && c.Name != marks && strings.HasPrefix(c.Name, testRoot+"/moldau.") || c.Op == memfs.OpWrite && c.Name == marks {
			return vfs.ErrNoSpace
		}
		return nil
	})
	for range 200 { // more commits than the journal has room for
		w.appendAll(1, 50)
		w.settle()
		w.clk.Advance(markDelay)
		w.drain()
	}
	if err := w.d.Delete(w.logs[0].p); err != nil {
		t.Fatal(err)
	}
	w.logs[1].moveStart(rand.New(rand.NewPCG(1, 0)))
	err := w.d.background.call(func() error {
		_, err := fsys.Stat(marks)
		return err
	})
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a part of moldau.marks is there: %v", err)
	}
	fsys.OnCall(nil)
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}
