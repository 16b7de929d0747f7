package logmodel

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// fork returns a copy of the episode with a new process after a crash. Its log directories are not open yet.
func (e *episode) fork(how fault) *episode {
	image, tails := e.disk.imageOf(how)
	c := &episode{shared: e.shared, settings: e.settings}
	for _, l := range e.logs {
		l = l.clone()
		l.interrupt(tails)
		c.logs = append(c.logs, l)
	}
	c.start(image)
	return c
}

// succeed runs f, which no fault may interrupt.
func (e *episode) succeed(f func()) {
	x, interrupted := e.attempt(f)
	e.require(!interrupted, "a call fails without a fault: %v", x.err)
}

// damageCopy damages the files of a copy of the disk, and recovers the copy.
func (e *episode) damageCopy(l *log) {
	e.flush(l)
	batches, at := e.verify(l), slices.Index(e.logs, l)
	e.disk.arm(noFault)
	e.checkAlive()
	if injected, _ := e.disk.state(); injected.fault == ioError {
		return
	}
	how := oneOf(e.rand, kill, powerLoss)
	e.note("on a copy after a %s:", how)
	defer e.note("back on the original")
	c := e.fork(how)
	c.settings.faultEvery = 1 << 30
	defer c.abandon()
	c.succeed(func() {
		l, state := c.logs[at], crash{power: how == powerLoss}
		if c.rand.IntN(4) == 0 {
			c.damageJournal(state)
			return
		}
		if c.rand.IntN(2) == 0 {
			c.openDirs()
			if c.adoptAll(state); !slices.Contains(c.logs, l) {
				return
			}
			batches = c.scan(l)
			var image *memfs.FS
			image, state = c.shutDown()
			c.start(image)
		}
		oneOf(c.rand, c.damageHints, c.damageHints, c.damageTimes, c.forceScan, c.damageMarks, c.damageSegment, c.damageFolder)(l, batches, state)
	})
}

// replace changes a file of a process that has not started. A nil content removes the file.
func (e *episode) replace(name string, content []byte) {
	e.note("replace %s with %d bytes, or remove it: %t", name, len(content), content == nil)
	if content == nil {
		e.must(e.disk.FS.RemoveAll(name))
		e.must(e.disk.FS.SyncDir(path.Dir(name)))
		return
	}
	e.must(vfs.ReplaceFile(e.disk.FS, path.Dir(name), path.Base(name), content))
}

// garble removes a file, shortens it, or fills it with random bytes.
func (e *episode) garble(name string) {
	raw := e.readFile(name)
	noise := make([]byte, len(raw))
	for i := range noise {
		noise[i] = byte(e.rand.Uint32())
	}
	kept := oneOf(e.rand, len(raw)/2, max(0, len(raw)-2)) // the latter shortens the last number of a checkpoint
	e.replace(name, oneOf(e.rand, nil, []byte{}, append([]byte{}, raw[:kept]...), noise))
}

// recoverTwice recovers the damaged copy, appends to it, and recovers it again.
func (e *episode) recoverTwice(c crash) {
	e.openDirs()
	e.adoptAll(c)
	e.createLogs()
	e.appendBurst(e.logs[0])
	e.reboot(nil)
}

// damageHints damages files that recovery can rebuild or ignore.
func (e *episode) damageHints(l *log, _ []stored, c crash) {
	names := []string{e.folder(l) + "/" + seglog.LeaderEpochFile}
	for _, file := range []string{seglog.HighWatermarkFile, seglog.LogStartFile, seglog.RecoveryPointFile, seglog.CleanerFile} {
		names = append(names, e.settings.paths[l.dir]+"/"+file)
	}
	for _, info := range e.list(e.folder(l)) {
		if slices.Contains([]string{seglog.IndexSuffix, seglog.TimeIndexSuffix, seglog.SnapshotSuffix}, path.Ext(info.Name)) {
			names = append(names, e.folder(l)+"/"+info.Name)
		}
	}
	for range 1 + e.rand.IntN(len(names)) {
		e.garble(oneOf(e.rand, names...))
	}
	for _, l := range e.logs {
		l.hwSaved, l.cleanedSaved, l.detailedFrom = 0, 0, l.end()
	}
	e.openDirs()
	e.adoptAll(c)
}

// damageTimes points every second entry of each time index to the last batch of its segment with that timestamp.
// Such a corrupt entry is the hardest to notice, because its batch agrees with it.
func (e *episode) damageTimes(l *log, batches []stored, c crash) {
	for _, b := range batches {
		name := e.fileName(l, b.segment, seglog.TimeIndexSuffix)
		raw := e.readFile(name)
		for i := len(raw)/seglog.TimeEntryLen - 1; i >= 0; i -= 2 {
			if was := seglog.TimeEntryAt(raw, b.segment, i); was.Timestamp == b.timestamp && was.Offset < b.end-1 {
				copy(raw[i*seglog.TimeEntryLen:], seglog.AppendTimeEntry(nil, b.segment, seglog.TimeEntry{Timestamp: b.timestamp, Offset: b.end - 1}))
				e.replace(name, raw)
			}
		}
	}
	e.openDirs()
	e.adoptAll(c)
	if slices.Contains(e.logs, l) {
		batches = e.verify(l)
		for range 20 { // few timestamps lead to a given entry
			e.checkQueries(l, batches)
		}
	}
}

// forceScan records that a log is damaged, so that recovery reads all its batches.
func (e *episode) forceScan(l *log, _ []stored, c crash) {
	e.replace(e.folder(l)+"/"+seglog.StandingFile, oneOf(e.rand, []byte("version: 0\nstanding: damaged\n"), []byte("noise")))
	epochs := e.folder(l) + "/" + seglog.LeaderEpochFile // the scan compares the batches with it
	if raw := e.readFile(epochs); len(raw) > 2 && e.rand.IntN(2) == 0 {
		e.replace(epochs, raw[:len(raw)-2])
	}
	l.detailedFrom, c.clean = l.end(), false
	e.openDirs()
	e.require(found(e.dirs[l.dir], l.id).State.Evidence.Recorded == seglog.Damaged, "%v does not stay damaged", l)
	e.adoptAll(c)
	e.require(len(e.readFile(e.folder(l)+"/"+seglog.StandingFile)) == 0, "the standing of %v is not cleared", l)
	e.reboot(nil)
}

// damageMarks removes the marks after a clean shutdown, which leaves a Kafka log directory, or corrupts them.
func (e *episode) damageMarks(l *log, _ []stored, c crash) {
	if !c.clean {
		e.recoverTwice(c)
		return
	}
	name, corrupt := e.settings.paths[l.dir]+"/moldau.marks", e.rand.IntN(2) == 0
	if raw := e.readFile(name); corrupt {
		e.flip(e.disk.FS, name, e.between(8, int64(len(raw)-1)))
	} else {
		e.replace(name, nil)
	}
	for _, l := range e.logs {
		l.forgetful = true
	}
	e.openDirs()
	standing := standingOf(&found(e.dirs[l.dir], l.id).State)
	e.require(corrupt == (standing == seglog.Doubtful), "%v is %s, and the marks are corrupt: %t", l, standing, corrupt)
	e.adoptAll(crash{power: corrupt || c.power})
	e.reboot(nil)
}

// damageSegment corrupts or removes synced batches. Recovery must keep the earlier batches, save the
// later ones, and classify the log as damaged until the broker clears that.
func (e *episode) damageSegment(l *log, batches []stored, c crash) {
	batches = slices.DeleteFunc(batches, func(b stored) bool { return b.BaseOffset <= max(l.start, l.indexed) })
	if !c.clean || len(batches) == 0 {
		e.recoverTwice(c)
		return
	}
	b, tail := oneOf(e.rand, batches...), last(batches)
	name := e.fileName(l, b.segment, seglog.LogSuffix)
	if e.rand.IntN(2) == 0 {
		e.replace(name, e.readFile(name)[:b.position+e.between(0, int64(len(b.raw)-1))])
	} else {
		e.flip(e.disk.FS, name, b.position+e.rand.Int64N(oneOf(e.rand, 17, int64(len(b.raw)))))
		e.replace(e.folder(l)+"/"+seglog.StandingFile, seglog.EncodeStanding(seglog.Damaged))
	}
	for range 2 {
		e.openDirs()
		e.must(e.dirs[l.dir].CutUngranted(l.id, tail.LeaderEpoch)) // no checksum covers the leader epoch
		st := found(e.dirs[l.dir], l.id).State
		e.require(st.End == b.BaseOffset || st.End == b.end && st.Evidence.LastEpoch > b.LeaderEpoch, "%v has damage at offset %d, and is recovered as %+v", l, b.BaseOffset, st)
		e.require(standingOf(&st) == seglog.Damaged, "%v has lost synced records silently: %+v", l, st.Evidence)
		if tail.segment > b.segment {
			e.checkSaved(l, tail.raw)
		}
		image, _ := e.stop(powerLoss)
		e.start(image)
	}
}

// checkSaved checks that a truncated batch is saved for the operator, and that an event reports it.
func (e *episode) checkSaved(l *log, raw []byte) {
	saved := slices.ContainsFunc(e.list(e.folder(l)), func(info vfs.Info) bool {
		return strings.HasPrefix(info.Name, "moldau.damaged-") && bytes.Contains(e.readFile(e.folder(l)+"/"+info.Name), raw)
	})
	e.require(saved, "%v has not saved its truncated batches", l)
}

// damageFolder removes the directory of a log or its topic ID. The log must stay lost until it is created again.
func (e *episode) damageFolder(l *log, batches []stored, c crash) {
	if len(batches) == 0 {
		return
	}
	removed := e.rand.IntN(2) == 0
	if removed {
		e.replace(e.folder(l), nil)
	} else {
		e.garble(e.folder(l) + "/" + seglog.PartitionMetadataFile)
	}
	for range 2 {
		e.openDirs()
		dir := e.dirs[l.dir]
		known := c.clean || l.marked == l.end()
		if !dir.Lost(l.topic, l.id) && !known {
			return
		}
		e.require(dir.Lost(l.topic, l.id) && found(dir, l.id) == nil, "%v does not count as lost", l)
		e.require(dir.LostEnd(l.id) <= l.end() && (dir.LostEnd(l.id) == l.end() || !known), "%v has lost the offsets up to %d, not %d", l, l.end(), dir.LostEnd(l.id))
		if e.rand.IntN(2) == 0 {
			e.recreateLost(l, !removed && c.clean, last(batches).raw)
			return
		}
		image, _ := e.stop(powerLoss)
		e.start(image)
	}
}

// recreateLost creates a lost log again, which must be empty after a crash.
func (e *episode) recreateLost(l *log, saves bool, raw []byte) {
	_, err := e.dirs[l.dir].Create([]logdir.Spec{{Topic: l.topic, ID: l.id}})
	if e.must(err); saves {
		e.checkSaved(l, raw)
	}
	e.require(!e.dirs[l.dir].Lost(l.topic, l.id), "%v stays lost after its creation", l)
	image, _ := e.stop(powerLoss)
	e.start(image)
	e.openDirs()
	r := found(e.dirs[l.dir], l.id)
	e.require(r != nil && r.State.End == r.State.LogStart && !e.dirs[l.dir].Lost(l.topic, l.id), "%v is recovered as %+v after its creation", l, r)
}

// commit is a commit in a journal block. It may be from an earlier use of the block.
type commit struct {
	journal.Head
	file string
}

func (e *episode) commitsIn(root string) (commits []commit) {
	for _, info := range e.list(root) {
		if name := root + "/" + info.Name; strings.HasPrefix(info.Name, journal.FilePrefix) {
			raw := e.readFile(name)
			for at := 0; at < len(raw); at += journal.PageBytes {
				if h, err := journal.ParseHead(raw[at:], int64(at)); err == nil && h.Kind == journal.KindCommit {
					commits = append(commits, commit{h, name})
				}
			}
		}
	}
	return commits
}

// loseWrite makes the first page of a commit, the last one or all of them look as if they were never written.
func (e *episode) loseWrite(x commit) {
	from, to := int64(x.Position), int64(x.Position)+x.Size()
	switch e.rand.IntN(3) {
	case 0:
		to = from + journal.PageBytes
	case 1:
		from = to - journal.PageBytes
	}
	e.note("lose the write of positions %d to %d of %s", from, to, x.file)
	raw := e.readFile(x.file)
	journal.Blank(raw[from:to], from, x.Generation)
	e.replace(x.file, raw)
}

// damageJournal corrupts a commit, or loses one that another follows. Each log must then be complete, or doubtful.
func (e *episode) damageJournal(c crash) {
	commits := e.commitsIn(oneOf(e.rand, e.settings.paths...))
	if len(commits) == 0 {
		return
	}
	// No gap in the sequence numbers reveals the loss of the first commit in the newest block.
	x := slices.MinFunc(commits, func(a, b commit) int {
		return cmp.Or(cmp.Compare(b.Generation, a.Generation), cmp.Compare(a.Position, b.Position))
	})
	// Nor does it reveal that a commit of several pages in that block only seems unfinished.
	largest := slices.MaxFunc(commits, func(a, b commit) int {
		return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Size(), b.Size()))
	})
	x = oneOf(e.rand, x, largest, oneOf(e.rand, commits...), oneOf(e.rand, commits...))
	followed := slices.ContainsFunc(commits, func(y commit) bool { return y.Generation == x.Generation && y.Sequence > x.Sequence })
	if followed && e.rand.IntN(2) == 0 {
		e.loseWrite(x)
	} else {
		size := journal.HeadLen + journal.ListEntryLen*int64(x.Count) + int64(x.BodyLen)
		e.flip(e.disk.FS, x.file, int64(x.Position)+e.rand.Int64N(min(size, oneOf(e.rand, 48, 68, size))))
	}
	e.openDirs()
	reported := len(emitted[recovery.JournalDamaged](e.process)) > 0
	for _, l := range e.logs {
		r := found(e.dirs[l.dir], l.id)
		e.require(r != nil, "recovery does not find %v", l)
		e.require(reported || !r.State.Evidence.CommitTouched, "no event reports the commit that makes %v doubtful", l)
		l.corrupt, l.marked = standingOf(&r.State) != seglog.Intact, 0
	}
	e.adoptAll(c)
}
