package convert

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// partitionLog is the plan for one of Kafka's partition directories.
type partitionLog struct {
	seglog.PartitionName
	fs   vfs.FS
	path string

	clean, compacted bool
	// The log start offset, the recovery point and the cleaner's progress, from Kafka's checkpoints.
	start, synced, cleaned int64

	segments []*segment
	end      int64
	// kafkaEpochs is Kafka's leader epoch file. epochs describes the batches after the conversion.
	kafkaEpochs, epochs seglog.EpochCache

	// abandoned lists the .swap files that do not take effect. obsolete lists the other files to remove.
	abandoned, obsolete []string
	// dropped lists the base offsets of the segments that a .swap file replaces or that follow the end.
	dropped []int64
	// unfinished is set if Kafka did not complete the creation of the directory.
	unfinished bool
	// torn is the reason why the log is truncated, and problem the reason why it cannot be converted.
	torn, problem string
}

// segment is the plan for one segment.
type segment struct {
	base int64
	swap bool  // the file is a .swap file that Kafka's cleaner has not renamed yet
	size int64 // of the valid batches
	torn bool  // other bytes follow
	gaps []gap
}

func (s *segment) file() string {
	if s.swap {
		return seglog.FileName(s.base, seglog.LogSuffix+seglog.SwapSuffix)
	}
	return seglog.FileName(s.base, seglog.LogSuffix)
}

// gap is a range of offsets that needs an empty batch at a position of a segment.
type gap struct {
	position, first, last int64
	epoch                 int32
}

// errOrder means that a batch cannot follow the previous batch.
var errOrder = errors.New("the batches are out of order")

// survey reads the log and plans its conversion. It fails only with file system errors.
func (l *partitionLog) survey() error {
	infos, err := l.fs.List(l.path)
	if err != nil {
		return err
	}
	found := l.classify(infos)
	text, err := l.read(seglog.PartitionMetadataFile)
	if err != nil {
		return err
	}
	if _, invalid := seglog.ParsePartitionMetadata(text); invalid != nil {
		if l.unfinished = !slices.ContainsFunc(found, func(s *segment) bool { return s.size > 0 }); !l.unfinished {
			l.problem = fmt.Sprintf("%s has no valid %s: start Kafka and stop it cleanly", l.path, seglog.PartitionMetadataFile)
		}
		return nil
	}
	if text, err = l.read(seglog.LeaderEpochFile); err != nil {
		return err
	}
	entries, _ := seglog.ParseEpochs(text) // without the file, a gap belongs to the epoch before it
	l.kafkaEpochs = seglog.NewEpochCache(entries)
	for _, s := range found {
		if err := l.addSegment(s); err != nil || l.problem != "" {
			return err
		}
	}
	return nil
}

// read returns the contents of a file, or nil if the file does not exist.
func (l *partitionLog) read(name string) ([]byte, error) {
	text, err := vfs.ReadFile(l.fs, l.path+"/"+name, fileBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

// classify returns the segments in order. As in Kafka, a .swap file replaces the segment with the
// same base offset, unless a .cleaned file at or below that offset shows that it is incomplete.
func (l *partitionLog) classify(infos []vfs.Info) (found []*segment) {
	firstCleaned := int64(math.MaxInt64)
	for _, info := range infos {
		if base, suffix, ok := seglog.ParseFileName(info.Name); ok && strings.HasSuffix(suffix, seglog.CleanedSuffix) {
			firstCleaned = min(firstCleaned, base)
		}
	}
	for _, info := range infos { // List is sorted, so a .swap file follows the segment that it replaces
		base, suffix, ok := seglog.ParseFileName(info.Name)
		switch {
		case !ok:
			if strings.HasPrefix(info.Name, seglog.RestartProducersPrefix) || strings.HasSuffix(info.Name, tmpSuffix) {
				l.obsolete = append(l.obsolete, info.Name)
			}
		case suffix == seglog.LogSuffix:
			found = append(found, &segment{base: base, size: info.Size})
		case suffix == seglog.LogSuffix+seglog.SwapSuffix && base < firstCleaned:
			found = slices.DeleteFunc(found, func(s *segment) bool { return s.base == base })
			found = append(found, &segment{base: base, size: info.Size, swap: true})
		case strings.HasSuffix(suffix, seglog.SwapSuffix):
			l.abandoned = append(l.abandoned, info.Name)
		case strings.HasSuffix(suffix, seglog.CleanedSuffix), strings.HasSuffix(suffix, seglog.DeletedSuffix), strings.HasSuffix(suffix, tmpSuffix):
			l.obsolete = append(l.obsolete, info.Name)
		}
	}
	return found
}

// addSegment continues the log with a segment.
func (l *partitionLog) addSegment(s *segment) error {
	if n := len(l.segments); n > 0 {
		previous := l.segments[n-1]
		if s.base > l.end && l.torn == "" && l.mayBeTorn() && !l.compacted && l.end >= l.cleaned {
			l.torn = fmt.Sprintf("the records up to offset %d are missing", s.base-1)
		}
		switch {
		case l.torn != "", s.base < l.end && previous.swap:
			l.dropped = append(l.dropped, s.base)
			return nil
		case s.base < l.end:
			l.problem = fmt.Sprintf("%s/%s overlaps the previous segment: %s", l.path, s.file(), repairAdvice)
			return nil
		}
		l.fill(previous, s.base, math.MaxInt32)
	}
	l.segments, l.end, s.size = append(l.segments, s), s.base, 0
	err := eachBatch(l.fs, l.path+"/"+s.file(), func(position int64, h *batch.Header, b []byte) error {
		if h.BaseOffset < l.end || h.LeaderEpoch < l.epochs.Latest().Epoch || h.LastOffset()-s.base > math.MaxInt32 || h.NextOffset() < 0 {
			return &invalidError{position: position, cause: errOrder}
		}
		if _, err := seglog.ReadBatch(h, b); err != nil {
			return &invalidError{position: position, cause: err}
		}
		l.fill(s, h.BaseOffset, h.LeaderEpoch)
		l.advance(h.LeaderEpoch, h.NextOffset())
		s.size += int64(len(b))
		return nil
	})
	invalid := new(invalidError)
	switch {
	case !errors.As(err, &invalid):
		return err
	case errors.Is(err, errOldFormat):
		l.problem = fmt.Sprintf("%s/%s has messages in a format older than v2: copy the topic to a new topic, or delete the old records if you do not need them", l.path, s.file())
	case l.mayBeTorn() && !errors.Is(err, errOrder):
		l.torn, s.torn = fmt.Sprintf("%s: %v", s.file(), invalid), true
	default:
		l.problem = fmt.Sprintf("%s/%s is corrupt (%v): %s", l.path, s.file(), invalid, repairAdvice)
	}
	return nil
}

const repairAdvice = "if the partition has another in-sync replica, move this directory out of the log directory, and let Kafka copy the replica again"

// mayBeTorn reports whether a crash can have lost the data after the current end.
func (l *partitionLog) mayBeTorn() bool { return !l.clean && l.end >= l.synced }

// fill plans empty batches at the end of s for the offsets up to next, one for each leader epoch.
// epochMax is the epoch of the batch at next.
func (l *partitionLog) fill(s *segment, next int64, epochMax int32) {
	if next > l.end && next-1-s.base > math.MaxInt32 {
		l.problem = fmt.Sprintf("%s/%s is followed by a gap of more than 2^31 offsets, which is not supported", l.path, s.file())
		return
	}
	for l.end < next {
		to, following := next, epochMax
		if i := slices.IndexFunc(l.kafkaEpochs.Entries(), func(e seglog.EpochStart) bool { return e.Offset > l.end }); i >= 0 {
			to, following = min(to, l.kafkaEpochs.Entries()[i].Offset), l.kafkaEpochs.Entries()[i].Epoch
		}
		epoch := max(l.kafkaEpochs.EpochOf(l.end), l.epochs.Latest().Epoch)
		if epoch < 0 && following < math.MaxInt32 { // the gap precedes all known epochs
			epoch = following
		}
		epoch = min(epoch, epochMax)
		s.gaps = append(s.gaps, gap{position: s.size, first: l.end, last: to - 1, epoch: epoch})
		l.advance(epoch, to)
	}
}

// advance moves the end past a batch.
func (l *partitionLog) advance(epoch int32, next int64) {
	if epoch > l.epochs.Latest().Epoch {
		l.epochs = l.epochs.Assign(epoch, l.end)
	}
	l.end = next
}
