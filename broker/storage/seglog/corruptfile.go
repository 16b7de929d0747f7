package seglog

import (
	"hash/crc32"
	"strconv"
	"strings"
)

// CorruptFile is the file in a partition directory that lists the segments with known corruption.
// It is a text file with the line "version: 0", a line "segment: BASE" for each segment, and a checksum.
const CorruptFile = "moldau.corrupt"

// ExchangeFile is an empty file in a partition directory. While it exists, every file with the
// suffix .log.cleaned is complete and must replace its segment.
const ExchangeFile = "moldau.exchange"

// EncodeCorrupt returns the contents of CorruptFile.
func EncodeCorrupt(bases []int64) []byte {
	text := []byte("version: 0\n")
	for _, base := range bases {
		text = append(strconv.AppendInt(append(text, "segment: "...), base, 10), '\n')
	}
	sum := crc32.ChecksumIEEE(text)
	return append(strconv.AppendUint(append(text, "checksum: "...), uint64(sum), 10), '\n')
}

// DecodeCorrupt decodes CorruptFile. ok is false if the contents are invalid.
func DecodeCorrupt(text []byte) (bases []int64, ok bool) {
	for line := range strings.Lines(string(text)) {
		if base, err := strconv.ParseInt(strings.TrimPrefix(strings.TrimSpace(line), "segment: "), 10, 64); err == nil {
			bases = append(bases, base)
		}
	}
	return bases, string(EncodeCorrupt(bases)) == string(text)
}
