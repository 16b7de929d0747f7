package file

import (
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"github.com/moldau/moldau/connect/sdk"
)

// headBytes is the number of leading bytes that cheaply distinguishes most files.
const headBytes = 256

// progress records how far a file has been read, and the checksums that identify the file.
type progress struct {
	position int64
	// from is the start of the next record. It is less than position if the last line was read
	// without a line break, because that line may still grow.
	from     int64
	sum      uint32 // checksum of all bytes before position
	summed   bool   // false for offsets of Kafka's connector and of earlier versions
	head     uint32 // checksum of the first headSize bytes
	headSize int64
	version  version // the file's version when it was read
	more     bool    // the file had further lines when it was read
	gone     bool    // the file was not found under any of the configured names

	identity identity
}

// isAfter reports whether p is later progress than other.
func (p *progress) isAfter(other progress) bool {
	byTime := cmp.Compare(p.version.modifiedMicros, other.version.modifiedMicros)
	return cmp.Or(byTime, cmp.Compare(p.position, other.position)) > 0
}

// version changes whenever a file is written.
type version struct{ size, modifiedMicros int64 }

func versionOf(info os.FileInfo) version { return version{info.Size(), info.ModTime().UnixMicro()} }

func progressOf(offset map[string]any) progress {
	number := func(name string) int64 {
		n, _ := sdk.Cast(offset[name], sdk.Int64) // a value that is not a number is treated as 0
		value, _ := n.(int64)
		return max(value, 0)
	}
	p := progress{
		position: number("position"), sum: uint32(number("sum")), summed: offset["sum"] != nil, head: uint32(number("head")), headSize: min(number("headSize"), headBytes),
		version: version{number("size"), number("modified")}, gone: offset["gone"] == true,
	}
	p.more = offset["more"] == true
	p.identity.inode, _ = offset["inode"].(int64) // it may be negative
	p.identity.createdNano = number("created")
	p.from = max(p.position-number("unended"), 0)
	if p.summed && number("summed") != p.position { // a user has altered the position
		p.summed, p.from = false, p.position
	}
	return p
}

func (p *progress) offset() map[string]any {
	const fieldsMax = 12 // each line has an offset, so the map must not grow
	o := make(map[string]any, fieldsMax)
	o["position"], o["head"], o["headSize"] = p.position, int64(p.head), p.headSize
	o["size"], o["modified"] = p.version.size, p.version.modifiedMicros
	if p.summed {
		o["sum"], o["summed"] = int64(p.sum), p.position
	}
	if p.from < p.position {
		o["unended"] = p.position - p.from
	}
	if p.identity.inode != 0 {
		o["inode"], o["created"] = p.identity.inode, p.identity.createdNano
	}
	if p.more {
		o["more"] = true
	}
	if p.gone {
		o["gone"] = true
	}
	return o
}

// sumOf returns the checksum of a byte range of a file. It returns false if the file is too short.
func sumOf(file *os.File, from, to int64) (uint32, bool, error) {
	sum := crc32.NewIEEE()
	_, err := io.CopyN(sum, io.NewSectionReader(file, from, to-from), to-from)
	if errors.Is(err, io.EOF) {
		return 0, false, nil
	}
	return sum.Sum32(), err == nil, err
}

func hasSum(file *os.File, from, to int64, want uint32) (bool, error) {
	sum, whole, err := sumOf(file, from, to)
	return whole && sum == want, err
}

// fits reports whether a file starts with the bytes that were read.
func (p *progress) fits(file *os.File, info os.FileInfo) (bool, error) {
	if info.Size() < p.position {
		return false, nil
	}
	if same, err := hasSum(file, 0, p.headSize, p.head); !same || !p.summed || versionOf(info) == p.version {
		return same, err
	}
	return hasSum(file, 0, p.position, p.sum)
}
