package plant

import "slices"

// writePath returns the bugs in journal commits and in the tails of busy partitions.
func writePath() []Plant {
	plants := slices.Concat(commits(), tailWrites(), tailSpace(), tailReads())
	for i := range plants {
		plants[i].Scenario, plants[i].By = "storage-engine", []string{"beliefs"}
	}
	return plants
}

const (
	logdirPath = "broker/storage/seglog/logdir/"
	tailPath   = "broker/storage/tail/"
)

func commits() []Plant {
	return []Plant{
		{
			Name: "commit-volatile", About: "a direct commit is not synchronous",
			Edits: []Edit{{logdirPath + "growth.go", "Dir.openDirect", "vfs.Synchronous", "vfs.Volatile"}},
		},
		{
			Name: "unfinished-commit-is-damage", About: "a commit that a kill has interrupted makes its partitions doubtful",
			Edits: []Edit{{logdirPath + "journal/block.go", "decodeBlock", "if r.unfinished(b, at, &h) {", "if r.unfinished(b, at, &h) && at < 0 {"}},
		},
		{
			Name: "stale-first-page-accepted", About: "a stale page ends a journal block although a later commit follows",
			Edits: []Edit{{logdirPath + "journal/block.go", "decodeBlock", "|| r.hasCommitFrom(b, at+PageBytes)", ""}},
		},
		{
			Name: "stale-last-page-accepted", About: "a commit counts as unfinished although a later commit follows",
			Edits: []Edit{{logdirPath + "journal/block.go", "blockRead.unfinished", "&& !r.hasCommitFrom(b, end)", ""}},
		},
		{
			Name: "old-blocks-hide-lost-commit", About: "the unused blocks of an earlier process hide the loss of a block's first commit",
			Edits: []Edit{{logdirPath + "journal/read.go", "readBlocks", "b.Generation > blocks[i-1].Generation+1", "b.Generation < blocks[i-1].Generation"}},
		},
		{
			Name: "block-keeps-generation", About: "a reused journal block keeps its generation",
			Edits: []Edit{{logdirPath + "block.go", "Dir.blank", "b.generation, b.position = d.generation.Add(1), 0", "b.position = 0"}},
		},
	}
}

func tailWrites() []Plant {
	return []Plant{
		{
			Name: "unfinished-batch-is-damage", About: "a batch whose write a kill has interrupted makes its replica doubtful",
			Edits: []Edit{{logdirPath + "recovery/repair.go", "partition.repair", "&& !s.unfinished", ""}},
		},
		{
			Name: "direct-write-misaligned", About: "a direct write starts in the middle of a page",
			Edits: []Edit{{tailPath + "flush.go", "extent.plan", "directFrom: roundUp(e.written, vfs.PageBytes)", "directFrom: e.written"}},
		},
		{
			Name: "direct-write-concurrent", About: "a drain does not wait for a direct write to the same file",
			Edits: []Edit{{tailPath + "flush.go", "Tail.write", "t.io.Lock()\ndefer t.io.Unlock()", ""}},
		},
		{
			Name: "sync-without-drain", About: "a segment is synced without the bytes of its tail",
			Edits: []Edit{{logdirPath + "tails.go", "segmentFile.Sync", "if t := f.s.tail.Load(); t != nil", "if t := f.s.tail.Load(); t != nil && f.File == nil"}},
		},
		{
			Name: "roll-without-drain", About: "the next segment is created before the tail is written",
			Edits: []Edit{{logdirPath + "lane.go", "lane.write", "if err := s.closeTail(); err != nil {", "if err := error(nil); err != nil {"}},
		},
		{
			Name: "truncation-without-drain", About: "a truncation is committed before the tail is written",
			Edits: []Edit{{logdirPath + "truncate.go", "cutOp.prepare", "if err := o.p.closeTail(); err != nil {", "if err := error(nil); err != nil {"}},
		},
		{
			Name: "old-tail-not-drained", About: "the bytes of an open tail stay unwritten for more than a second",
			Edits: []Edit{{tailPath + "writer.go", "Tail.age", ">= unwrittenFor-tick", ">= 1000*unwrittenFor"}},
		},
		{
			Name: "tail-error-ignored", About: "a failed direct write counts as written",
			Edits: []Edit{{tailPath + "flush.go", "writePieces", "f.WriteAt(piece, position); err != nil {", "f.WriteAt(piece, position); err != nil && position < 0 {"}},
		},
		{
			Name: "tail-error-rejects-append", About: "a tail's write that lacks space is treated like a rejected append",
			Edits: []Edit{{tailPath + "flush.go", "Tail.check", "if err != nil && t.err == nil {", "if errors.Is(err, vfs.ErrNoSpace) { return err }; if err != nil && t.err == nil {"}},
		},
	}
}

func tailSpace() []Plant {
	return []Plant{
		{
			Name: "tail-without-reservation", About: "appends enter a tail without reserved space",
			Edits: []Edit{{tailPath + "flush.go", "Tail.reserve", "file.Reserve(from, to-from) != nil", "file == nil"}},
		},
		{
			Name: "reservation-kept", About: "a closed tail keeps its reserved space",
			Edits: []Edit{{tailPath + "flush.go", "Tail.close", "t.check(t.releaseSpace())", "t.check(nil)"}},
		},
		{
			Name: "reservation-kept-by-recovery", About: "recovery keeps the reserved space of a tail that it replays",
			Edits: []Edit{{logdirPath + "recovery/partition.go", "partition.replaySegment", "if p.files[i].Size > size {", "if p.files[i].Size < size {"}},
		},
		{
			Name: "idle-tail-stays", About: "an idle partition keeps its tail and its memory",
			Edits: []Edit{{tailPath + "writer.go", "Writer.maintain", "if slow[t] {", "if slow[t] && t == nil {"}},
		},
	}
}

func tailReads() []Plant {
	return []Plant{
		{
			Name: "chunk-reused-without-eviction", About: "a tail still reads from a chunk that has been reused",
			Edits: []Edit{{tailPath + "arena.go", "pool.take", "if kept {", "if kept && c == nil {"}},
		},
		{
			Name: "chunks-outlive-truncation", About: "a tail keeps its chunks when its segment is truncated",
			Edits: []Edit{{tailPath + "tail.go", "Tail.Drop", "t.chunks, t.written, t.durable, t.end, t.evictedTo = nil,", "t.written, t.durable, t.end, t.evictedTo ="}},
		},
		{
			Name: "reader-misses-tail", About: "a reader is sent to the file for bytes that are only in memory",
			Edits: []Edit{{logdirPath + "tails.go", "segmentFile.serving", "t.Serves(off, n) {", "t.Serves(off, n) && n < 0 {"}},
		},
	}
}
