package logmodel

import (
	"bytes"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// While a log has a tail, Written means readable, the file of its active segment is a prefix of that
// segment, and a kill keeps only what is durable. All other logs and segments follow the stricter rules.
// The disk knows that a segment has a tail from its reservation, or from its handle for direct writes.

const (
	// drainDelay is the time within which the bytes of a tail must be in the file, plus time for the writes.
	drainDelay = time.Second + 50*time.Millisecond
	// releaseDelay is the time within which idle tails must close and return their memory.
	releaseDelay = 8 * time.Second
	// slabChunks is the smallest number of chunks that a process can have.
	slabChunks = 4
)

// drawTails gives the episode memory for tails, and batches and segments that fill their chunks.
func (s *settings) drawTails(r *rand.Rand) {
	s.chunkBytes = oneOf[int64](r, 4, 4, 4, 8, 16) << 10
	s.tailBytes = oneOf[int64](r, 1, 1, 2, 8, 16, 32) * slabChunks * s.chunkBytes
	chunk := int(s.chunkBytes)
	s.valueBytes = []int{0, 20, 100, chunk / 8, chunk / 4, chunk / 4, chunk / 2}
	s.segmentBytes = []int64{2 * s.chunkBytes, 5 * s.chunkBytes, 10 * s.chunkBytes, 20 * s.chunkBytes}
	s.dir.InlineBytesMax = oneOf(r, 0, 0, 0, chunk)
}

// owns reports whether a file is in the log's directory, whose name may have a suffix during a move.
func (l *log) owns(name string) bool {
	folder, _, _ := strings.Cut(path.Base(path.Dir(name)), ".")
	return folder == l.String()
}

func (l *log) hasTail(tails []string) bool {
	return l.options.Durability == kafka.DurabilitySync && slices.ContainsFunc(tails, l.owns)
}

// interrupt applies the end of a process, which loses what only its tails hold.
func (l *log) interrupt(tails []string) {
	if l.hasTail(tails) {
		l.written = l.durable
	}
}

// readSegment returns the file of a segment, completed by a read of its tail.
func (e *episode) readSegment(l *log, s seglog.Segment) []byte {
	hasTail := s.Base == last(l.machine.Segments()).Base && l.hasTail(e.disk.tailNames())
	raw := e.readFile(e.fileName(l, s.Base, seglog.LogSuffix))
	if !hasTail || int64(len(raw)) >= s.Size {
		return raw
	}
	position, from := int(s.Size), l.end()
	for i := len(l.history) - 1; position > len(raw); i-- {
		position, from = position-len(l.history[i].raw), l.history[i].BaseOffset
	}
	rest, _, err := read(l.part, planAll(from, l.end()))
	e.must(err)
	e.require(bytes.HasPrefix(rest, raw[position:]), "%v: the file of segment %d is no prefix of a read at offset %d", l, s.Base, from)
	return append(raw[:position], rest...)
}

// planAll plans a read up to the end of a segment.
func planAll(from, upTo int64) seglog.ReadPlan {
	return seglog.ReadPlan{From: from, UpTo: upTo, MaxBytes: math.MaxInt32, Start: seglog.Unknown(), End: seglog.Unknown()}
}

// readSlowly appends between the start of a read and its end, so that the chunks of its bytes may be reused.
func (e *episode) readSlowly(l *log) {
	batches := l.from(max(l.start, l.indexed, last(l.machine.Segments()).Base))
	if len(batches) == 0 {
		return
	}
	batches = batches[e.rand.IntN(len(batches)):]
	e.note("%v: start a read at %d", l, batches[0].BaseOffset)
	x, err := l.part.Read(planAll(batches[0].BaseOffset, l.end()))
	e.must(err)
	e.require(x != nil, "%v: the read returns nothing", l)
	defer x.Release()
	for range e.rand.IntN(4) {
		e.appendBurst(l)
	}
	var want []byte
	for _, b := range batches {
		want = append(want, b.raw...)
	}
	got := make([]byte, x.Len)
	_, err = x.File.ReadAt(got, x.Off)
	e.must(err)
	e.require(bytes.Equal(got, want), "%v: a slow read at %d returns other bytes than were appended", l, batches[0].BaseOffset)
}

// ageTails waits until the files must be complete, although the tails may still be open.
func (e *episode) ageTails(*log) {
	if len(e.disk.tailNames()) == 0 {
		return
	}
	e.note("wait for the tails to be written")
	if !e.wait(drainDelay) {
		return
	}
	for _, l := range e.logs {
		s := last(l.machine.Segments())
		size := len(e.readFile(e.fileName(l, s.Base, seglog.LogSuffix)))
		e.require(int64(size) == s.Size, "%v: after a second, the file of segment %d has %d of %d bytes", l, s.Base, size, s.Size)
	}
}

// closeTails waits until no log is busy, and checks that nothing is kept for tails.
func (e *episode) closeTails(*log) {
	if e.tailMemory() == 0 {
		return
	}
	e.note("wait for the tails to close")
	if e.wait(releaseDelay) {
		open := e.disk.tailNames()
		e.require(len(open) == 0 && e.tailMemory() == 0, "an idle process has the tails %v, and %d bytes for tails", open, e.tailMemory())
	}
}

func (p *process) tailMemory() int64 {
	if p.config.Tails == nil {
		return 0
	}
	return p.config.Tails.Bytes()
}

// reservedSegments returns the segments that have reserved space, with their full names.
func (e *episode) reservedSegments() (list []vfs.Info) {
	e.disk.Files(func(name string, _ uint64, size int64) {
		if isSegment(name) {
			list = append(list, vfs.Info{Name: name, Size: size})
		}
	})
	return slices.DeleteFunc(list, func(s vfs.Info) bool { return !e.isReserved(s.Name) })
}

// isReserved reports whether a file has reserved space after its end. A lost commit can also leave reserved
// pages inside the file, but those count toward its length.
func (e *episode) isReserved(name string) bool {
	f, err := e.disk.FS.OpenRead(name)
	if err != nil {
		return false // removed in the background
	}
	defer func() { _ = f.Close() }() // an in-memory file
	size, _ := f.Size()              // the file is open
	return f.(memfs.Supervised).Reserved(size+vfs.PageBytes-1, vfs.PageBytes)
}

// checkReleased checks that recovery has released the reserved space of each segment whose tail it has replayed.
func (e *episode) checkReleased(before []vfs.Info) {
	for _, s := range before {
		now, err := e.disk.Stat(s.Name)
		e.require(err != nil || now.Size <= s.Size || !e.isReserved(s.Name), "%s keeps reserved space after the replay of its tail", s.Name)
	}
}

// checkUse checks that no call has broken a rule of direct writes or reservations.
func (e *episode) checkUse() {
	e.disk.mu.Lock()
	defer e.disk.mu.Unlock()
	e.require(e.disk.misuse == "", "%s", e.disk.misuse)
}

// checkOnlineIfFull checks that a full disk alone has taken no log directory offline, even during a
// shutdown or before a crash.
func (e *episode) checkOnlineIfFull() {
	for _, x := range emitted[logdir.DirectoryOffline](e.process) {
		e.require(!mentions(x.Err, vfs.ErrNoSpace) || mentions(x.Err, vfs.ErrNoFiles, errInjected, errDead), "a full disk takes %s offline: %v", x.Dir, x.Err)
	}
}

// mentions compares texts, because the errors of an offline log directory deliberately do not wrap their cause.
func mentions(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return strings.Contains(err.Error(), cause.Error()) })
}
