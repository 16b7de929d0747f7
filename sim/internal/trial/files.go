package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/internal/records"
)

// This file reads Kafka's file formats without the broker's code.

const (
	fileBytesMax = 64 << 20
	offsetEntry  = 8
	timeEntry    = 12
)

// Checkpoint returns the offsets in one of Kafka's checkpoints, by the name of the partition's
// directory. A missing file has none.
func Checkpoint(disk vfs.FS, dir, file string) map[string]int64 {
	offsets := map[string]int64{}
	raw, _ := vfs.ReadFile(disk, path.Join(dir, file), fileBytesMax)
	for line := range strings.Lines(string(raw)) {
		if f := strings.Fields(line); len(f) == 3 {
			offsets[f[0]+"-"+f[1]], _ = strconv.ParseInt(f[2], 10, 64) // the comparison reports a 0
		}
	}
	return offsets
}

// stored is a batch in a segment.
type stored struct {
	position, last int64
	timestamp      int64 // the largest of the segment so far
}

// CheckSegments checks that the segments of a log have valid batches for all offsets from start to
// end. It also compares the index files of the segments from the offset indexedFrom on with those batches.
func CheckSegments(disk vfs.FS, dir string, start, end, indexedFrom int64) error {
	infos, err := disk.List(dir)
	if err != nil {
		return err
	}
	files := map[int64]string{}
	for _, info := range infos {
		digits, suffix, _ := strings.Cut(info.Name, ".")
		base, err := strconv.ParseInt(digits, 10, 64)
		// The last rename of a cleaned segment is not synced, because recovery repeats it.
		if err == nil && (suffix == "log.swap" || suffix == "log" && files[base] == "") {
			files[base] = path.Join(dir, info.Name)
		}
	}
	bases := slices.Sorted(maps.Keys(files))
	for len(bases) > 1 && bases[1] <= start {
		bases = bases[1:]
	}
	next := start
	for i, base := range bases {
		if base > next || i > 0 && base < next {
			return fmt.Errorf("segment %d follows offset %d", base, next)
		}
		name := path.Join(dir, fmt.Sprintf("%020d", base))
		var batches []stored
		raw, err := vfs.ReadFile(disk, files[base], fileBytesMax)
		if err == nil {
			batches, next, err = scan(raw, base)
		}
		if err == nil && base >= indexedFrom {
			err = checkIndexes(disk, name, base, batches)
		}
		if err != nil {
			return fmt.Errorf("segment %d: %w", base, err)
		}
	}
	if next != end && start < end { // an empty log needs no segment, and may still have deleted ones
		return fmt.Errorf("the segments end at offset %d, not %d", next, end)
	}
	return nil
}

// CheckBatches checks that raw consists of valid batches for exactly the offsets from start to end.
func CheckBatches(raw []byte, start, end int64) error {
	_, next, err := scan(raw, start)
	if err == nil && next != end {
		return fmt.Errorf("it ends at offset %d instead of %d", next, end)
	}
	return err
}

// scan returns the batches of a segment and the offset after them.
func scan(all []byte, base int64) (batches []stored, next int64, err error) {
	next, timestamp := base, int64(-1)
	for raw := all; len(raw) > 0; {
		h, rest, err := records.Next(raw)
		if err == nil {
			err = h.Check()
		}
		if err != nil {
			return nil, 0, fmt.Errorf("after offset %d: %w", next, err)
		}
		if h.BaseOffset != next {
			return nil, 0, fmt.Errorf("a batch starts at offset %d, not %d", h.BaseOffset, next)
		}
		if !h.Empty() {
			timestamp = max(timestamp, h.MaxTimestamp())
		}
		batches = append(batches, stored{int64(len(all) - len(raw)), h.LastOffset(), timestamp})
		raw, next = rest, h.LastOffset()+1
	}
	return batches, next, nil
}

// readIndex returns the contents of an index file. A missing file is empty.
func readIndex(disk vfs.FS, file string, entryBytes int) ([]byte, error) {
	raw, err := vfs.ReadFile(disk, file, fileBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case len(raw)%entryBytes != 0:
		return nil, fmt.Errorf("%s has a partial entry", path.Base(file))
	}
	return raw, err
}

// skipTo returns the batch that ends at an offset, and the batches after it.
func skipTo(batches []stored, last int64) (b stored, rest []stored, ok bool) {
	i := slices.IndexFunc(batches, func(b stored) bool { return b.last == last })
	if i < 0 {
		return b, nil, false
	}
	return batches[i], batches[i+1:], true
}

// checkIndexes checks the two indexes of a segment. As in Kafka, the time index must have the largest
// timestamp up to each entry of the offset index.
func checkIndexes(disk vfs.FS, name string, base int64, batches []stored) error {
	indexed, err := checkOffsetIndex(disk, name+".index", base, batches)
	if err != nil {
		return err
	}
	timestamps, err := checkTimeIndex(disk, name+".timeindex", base, batches)
	if err != nil {
		return err
	}
	for _, b := range indexed {
		if b.timestamp >= 0 && !slices.Contains(timestamps, b.timestamp) {
			return fmt.Errorf("the offset index has offset %d, but the time index is missing the timestamp %d", b.last, b.timestamp)
		}
	}
	return nil
}

// checkOffsetIndex checks that the entries ascend, and that each has the position of its batch. It
// returns those batches.
func checkOffsetIndex(disk vfs.FS, file string, base int64, batches []stored) (indexed []stored, err error) {
	raw, err := readIndex(disk, file, offsetEntry)
	for e := range slices.Chunk(raw, offsetEntry) {
		last, position := base+int64(binary.BigEndian.Uint32(e)), int64(binary.BigEndian.Uint32(e[4:]))
		b, rest, ok := skipTo(batches, last)
		if !ok || b.position != position {
			return nil, fmt.Errorf("the offset index has offset %d at position %d, which is no later batch", last, position)
		}
		batches, indexed = rest, append(indexed, b)
	}
	return indexed, err
}

// checkTimeIndex checks that the entries ascend, and that each has the largest timestamp up to its
// batch. It returns the timestamps.
func checkTimeIndex(disk vfs.FS, file string, base int64, batches []stored) (timestamps []int64, err error) {
	raw, err := readIndex(disk, file, timeEntry)
	latest := int64(-1)
	for e := range slices.Chunk(raw, timeEntry) {
		timestamp, last := int64(binary.BigEndian.Uint64(e)), base+int64(binary.BigEndian.Uint32(e[8:]))
		b, rest, ok := skipTo(batches, last)
		if !ok || b.timestamp != timestamp || timestamp <= latest {
			return nil, fmt.Errorf("the time index has timestamp %d at offset %d after timestamp %d, but the batches have %d", timestamp, last, latest, b.timestamp)
		}
		batches, latest, timestamps = rest, timestamp, append(timestamps, timestamp)
	}
	return timestamps, err
}
