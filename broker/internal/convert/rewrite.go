package convert

import (
	"bufio"
	"errors"
	"io"
	"path"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// convert carries out the plan. After each step, a new survey leads to the same log.
func (l *partitionLog) convert() error {
	if l.unfinished {
		return removeAll(l.fs, path.Dir(l.path), path.Base(l.path))
	}
	// The .cleaned files are the evidence that the .swap files are incomplete, so they go last.
	if len(l.abandoned) > 0 || len(l.obsolete) > 0 {
		if err := removeAll(l.fs, l.path, l.abandoned...); err != nil {
			return err
		}
	}
	// A truncation removes the evidence that later segments are not part of the log, so they go first.
	names := l.obsolete
	for _, base := range l.dropped {
		names = append(append(names, indexFiles(base)...), seglog.FileName(base, seglog.LogSuffix), seglog.FileName(base, seglog.LogSuffix+seglog.SwapSuffix))
	}
	for _, s := range l.segments {
		if s.swap || s.torn || len(s.gaps) > 0 { // both Moldau and Kafka rebuild missing indexes
			names = append(names, indexFiles(s.base)...)
		}
	}
	if err := removeAll(l.fs, l.path, names...); err != nil {
		return err
	}
	for _, s := range l.segments {
		if err := l.convertSegment(s); err != nil {
			return err
		}
	}
	if err := syncFile(l.fs, l.path+"/"+seglog.PartitionMetadataFile, -1); err != nil {
		return err
	}
	if err := l.syncProducers(); err != nil {
		return err
	}
	if err := l.recordStanding(); err != nil {
		return err
	}
	if len(l.epochs.Entries()) == 0 { // only the file has the epoch of an empty log
		l.epochs = l.kafkaEpochs
	}
	epochs := l.epochs.TruncateStart(l.start) // recovery needs this confirmation of the log start offset
	// ReplaceFile syncs the directory, which also makes the new segments durable.
	return vfs.ReplaceFile(l.fs, l.path, seglog.LeaderEpochFile, seglog.EncodeEpochs(epochs.Entries()))
}

// recordStanding marks a replica that may have lost records. The controller elects it only if no
// other in-sync replica has a longer log.
func (l *partitionLog) recordStanding() error {
	if l.clean {
		return l.fs.RemoveAll(l.path + "/" + seglog.StandingFile)
	}
	// The file sync guarantees that the file is complete if it exists. The new entry is
	// rebuildable: a second run writes it again, and convert syncs the directory next.
	return vfs.ReplaceFile(l.fs, l.path, seglog.StandingFile, seglog.EncodeStanding(seglog.Doubtful))
}

// syncProducers makes the producer snapshot at the start of the log durable. Recovery derives all
// later producer state from the batches.
func (l *partitionLog) syncProducers() error {
	if len(l.segments) == 0 {
		return nil
	}
	file := l.path + "/" + seglog.FileName(l.segments[0].base, seglog.SnapshotSuffix)
	if found, err := exists(l.fs, file); !found {
		return err
	}
	return syncFile(l.fs, file, -1)
}

func indexFiles(base int64) []string {
	return []string{seglog.FileName(base, seglog.IndexSuffix), seglog.FileName(base, seglog.TimeIndexSuffix), seglog.FileName(base, seglog.TxnIndexSuffix)}
}

func (l *partitionLog) convertSegment(s *segment) error {
	file, size := l.path+"/"+seglog.FileName(s.base, seglog.LogSuffix), int64(-1)
	if s.swap {
		if err := l.fs.Rename(l.path+"/"+s.file(), file); err != nil {
			return err
		}
	}
	if len(s.gaps) > 0 {
		return closeGaps(l.fs, file, s)
	}
	if s.torn {
		size = s.size
	}
	return syncFile(l.fs, file, size)
}

// closeGaps replaces a segment file with a copy that has an empty batch in each gap (ADR 0030).
func closeGaps(fsys vfs.FS, file string, s *segment) (err error) {
	from, err := fsys.OpenRead(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	return replaceSegment(fsys, file, func(w io.Writer) error {
		r := bufio.NewReaderSize(io.NewSectionReader(from, 0, s.size), int(min(s.size, bufferBytes)))
		empty, position := make([]byte, batch.HeaderSize), int64(0)
		for _, g := range s.gaps {
			if _, err := io.CopyN(w, r, g.position-position); err != nil {
				return err
			}
			batch.PutEmpty(empty, g.first, g.last, g.epoch)
			if _, err := w.Write(empty); err != nil {
				return err
			}
			position = g.position
		}
		_, err := io.CopyN(w, r, s.size-position)
		return err
	})
}

// replaceSegment replaces a file with the bytes that fill writes. The caller syncs the directory.
func replaceSegment(fsys vfs.FS, file string, fill func(io.Writer) error) error {
	f, err := fsys.Create(file + tmpSuffix)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(io.NewOffsetWriter(f, 0), bufferBytes)
	if err = fill(w); err == nil {
		err = w.Flush()
	}
	if err == nil {
		err = f.Sync() // guarantee: the copy is durable before it replaces the original
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(file+tmpSuffix))
	}
	return fsys.Rename(file+tmpSuffix, file)
}
