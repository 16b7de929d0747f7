package logmodel

import (
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// markDelay is the time within which the journal must record that a log is durable, plus time for a retry.
const markDelay = 220 * time.Millisecond

// wait lets time pass, and reports whether no fault has delayed the background work.
func (e *episode) wait(d time.Duration) bool {
	short := e.disk.relieve()
	before, _ := e.disk.state()
	e.clock.Sleep(d, nil)
	e.applyCompletions()
	e.checkAlive()
	after, _ := e.disk.state()
	if short || e.disk.relieve() || before != after || after.fault == ioError {
		return false
	}
	if d > interval && e.disk.forget(after) {
		e.short = false
	}
	return !e.short
}

// pause waits until the marks must be in the journal.
func (e *episode) pause(l *log) {
	e.note("pause")
	if durable := l.durable; e.wait(markDelay) && durable > l.found && l.options.Durability == kafka.DurabilitySync {
		l.marked = max(l.marked, durable)
	}
}

// freeze lets seconds pass in which nothing runs, as in a paused process. Each background job is then late.
func (e *episode) freeze(l *log) {
	e.appendBurst(l)
	d := oneOf(e.rand, time.Second, 3*time.Second, 8*time.Second)
	e.note("freeze for %v", d)
	e.clock.frozen.Add(int64(d))
	e.wait(interval)
}

// idle waits until all background work must be complete, and checks that it is.
func (e *episode) idle(*log) {
	e.note("idle")
	if !e.wait(e.settings.dir.MarksInterval + 4*interval) {
		return
	}
	for _, l := range e.logs {
		e.require(l.durable == l.end(), "%v is durable up to %d, not %d", l, l.durable, l.end())
		e.checkCheckpoints(l)
		l.marked, l.hwSaved = l.end(), l.hw
		e.checkFolder(l)
	}
	e.require(e.buffers.Load() == 0, "%d buffers are not released", e.buffers.Load())
	open := int64(0)
	for i, dir := range e.dirs {
		logs := len(slices.DeleteFunc(slices.Clone(e.logs), func(l *log) bool { return l.dir != i }))
		folders, blocks := e.countRoot(e.settings.paths[i])
		s, idle := dir.Stats(), e.settings.dir.HandlesMax
		e.require(folders == logs && s.Partitions == logs, "%s has %d directories and %d partitions for %d logs", dir.Path(), folders, s.Partitions, logs)
		e.require(s.PendingBytes == 0 && (idle == 0 || s.OpenFiles <= logs+idle), "%s is idle with %+v", dir.Path(), s)
		if e.disk.CheckDirect("/") == nil {
			blocks *= 2
		}
		open += int64(1 + blocks + s.OpenFiles + s.Tails)
	}
	e.require(e.disk.open.Load() <= open, "%d files are open, but only %d are accounted for", e.disk.open.Load(), open)
}

func (e *episode) list(dir string) []vfs.Info {
	infos, err := e.disk.FS.List(dir)
	e.require(err == nil, "cannot list %s: %v", dir, err)
	return infos
}

// countRoot counts the partition directories and the journal blocks of a log directory.
func (e *episode) countRoot(path string) (folders, blocks int) {
	for _, info := range e.list(path) {
		switch {
		case info.Dir && !strings.HasSuffix(info.Name, "-stray"):
			folders++
		case strings.HasPrefix(info.Name, "moldau.journal-"):
			blocks++
			if strings.HasSuffix(info.Name, ".tmp") { // a block that is being filled has another descriptor
				blocks++
			}
		}
	}
	return folders, blocks
}

// checkFolder checks that the directory of an idle log has no files of removed segments.
func (e *episode) checkFolder(l *log) {
	for _, info := range e.list(e.folder(l)) {
		base, suffix, ok := seglog.ParseFileName(info.Name)
		live := slices.ContainsFunc(l.machine.Segments(), func(s seglog.Segment) bool { return s.Base == base })
		leftover := suffix == seglog.LogSuffix && !live || strings.Count(suffix, ".") > 1 || suffix == seglog.SnapshotSuffix && base > l.end()
		e.require(!ok || !leftover, "%v keeps the file %s", l, info.Name)
	}
}
