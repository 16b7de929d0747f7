package seglog

import (
	"fmt"
	"strconv"
	"strings"
)

// Suffixes of a segment's files.
const (
	LogSuffix       = ".log"
	IndexSuffix     = ".index"
	TimeIndexSuffix = ".timeindex"
	TxnIndexSuffix  = ".txnindex"
	SnapshotSuffix  = ".snapshot"
	// DeletedSuffix is appended to the name of a file that is scheduled for removal.
	DeletedSuffix = ".deleted"
	// CleanedSuffix is appended while the cleaner writes the file. SwapSuffix is appended once the
	// file is about to replace other segments.
	CleanedSuffix = ".cleaned"
	SwapSuffix    = ".swap"
)

// DeletedFolderSuffix ends the name of a partition directory that is scheduled for removal.
const DeletedFolderSuffix = "-delete"

// offsetDigits is the width of an offset in a file name.
const offsetDigits = 20

// FileName returns the name of a segment file: the base offset in 20 digits, followed by suffix.
func FileName(base int64, suffix string) string {
	return fmt.Sprintf("%0*d%s", offsetDigits, base, suffix)
}

// ParseFileName splits the name of a segment file. It returns false for any other name.
func ParseFileName(name string) (base int64, suffix string, ok bool) {
	if len(name) <= offsetDigits || name[offsetDigits] != '.' {
		return 0, "", false
	}
	for _, c := range []byte(name[:offsetDigits]) {
		if c < '0' || c > '9' {
			return 0, "", false
		}
	}
	base, err := strconv.ParseInt(name[:offsetDigits], 10, 64)
	if err != nil {
		return 0, "", false
	}
	return base, name[offsetDigits:], true
}

// FolderName returns the name of a partition directory.
func FolderName(topic string, partition int32) string {
	return topic + "-" + strconv.FormatInt(int64(partition), 10)
}

// ParseFolderName splits the name of a partition directory. It returns false for any other name.
// Topic names may contain dashes, so the partition number follows the last dash.
func ParseFolderName(name string) (topic string, partition int32, ok bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return "", 0, false
	}
	digits := name[i+1:]
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != digits {
		return "", 0, false
	}
	return name[:i], int32(n), true
}

// SegmentSuffixes returns the suffixes of a segment's files. The log file comes first, so callers
// that remove files in this order never leave a log file without its indexes.
func SegmentSuffixes() []string {
	return []string{LogSuffix, IndexSuffix, TimeIndexSuffix, TxnIndexSuffix, SnapshotSuffix}
}

// PartitionName identifies a partition by topic name, as its directory name does.
type PartitionName struct {
	Topic     string
	Partition int32
}

// RestartProducersPrefix is the prefix of the files that hold the producer state below an offset, where
// a log has restarted or a full disk has lost its earlier segments.
const RestartProducersPrefix = "moldau.producers-"

// RestartProducersFile returns the name of the producer state file for a log that restarts at
// offset.
func RestartProducersFile(offset int64) string {
	return fmt.Sprintf("%s%0*d", RestartProducersPrefix, offsetDigits, offset)
}
