package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// sampleBytes is the size of the beginning, and the maximum size of the last line, in a fingerprint.
	sampleBytes = 256
	// shiftBytesMax is how far an edit may move the last line of a fingerprint.
	shiftBytesMax = 1 << 20

	fingerprintFormat = "file %q %d %x %d %x"
)

// fingerprint describes a file after a write. An older copy has the same beginning, but not the last
// line. A rotated file has another beginning.
type fingerprint struct {
	name       string
	size       int64
	head       uint32
	tailLength int64
	tail       uint32
}

// Verify implements sdk.Verifier.
func (s *sink) Verify(_ context.Context, receipts []sdk.Receipt) (err error) {
	for i := range receipts {
		r := &receipts[i]
		var old fingerprint
		_, invalid := fmt.Sscanf(r.Text, fingerprintFormat, &old.name, &old.size, &old.head, &old.tailLength, &old.tail)
		if invalid == nil && (r.Due || r.Written) && s.mayWrite(old.name) {
			err = errors.Join(err, s.inspect(old.name, func(file *os.File, _ int64) error {
				lost, err := old.lostIn(file)
				if lost {
					r.Loss = fmt.Sprintf("the file %s no longer has the line at byte %d", old.name, old.size-old.tailLength)
				}
				return err
			}))
		}
		if r.Written {
			err = errors.Join(err, s.inspect(s.last[r.From], func(file *os.File, size int64) error {
				f, err := fingerprintOf(file, size)
				if err == nil {
					r.Text = fmt.Sprintf(fingerprintFormat, f.name, f.size, f.head, f.tailLength, f.tail)
				}
				return err
			}))
		}
	}
	return err
}

// mayWrite reports whether the configuration can select a file. A receipt must not make the task read others.
func (s *sink) mayWrite(name string) bool {
	prefix, _, varies := strings.Cut(s.task.Config.Text("file"), "$")
	return name == prefix || varies && strings.HasPrefix(name, prefix) && !strings.Contains(name[len(prefix):], "../")
}

// inspect calls f if a name is that of a regular file.
func (s *sink) inspect(name string, f func(file *os.File, size int64) error) error {
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	if err != nil {
		return err
	}
	file, err := s.task.Config.Host.Files.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return f(file, info.Size())
}

// readRange returns the bytes of a range that a file has.
func readRange(file *os.File, from, to int64) ([]byte, error) {
	from = max(from, 0)
	return io.ReadAll(io.NewSectionReader(file, from, to-from))
}

func fingerprintOf(file *os.File, size int64) (fingerprint, error) {
	head, err := readRange(file, 0, min(size, sampleBytes))
	tail, err2 := readRange(file, size-sampleBytes, size)
	tail = tail[bytes.LastIndexByte(bytes.TrimSuffix(tail, []byte("\n")), '\n')+1:]
	return fingerprint{file.Name(), size, crc32.ChecksumIEEE(head), int64(len(tail)), crc32.ChecksumIEEE(tail)}, errors.Join(err, err2)
}

// lostIn reports whether a file is an older copy of the file that the fingerprint describes.
func (f fingerprint) lostIn(file *os.File) (bool, error) {
	tail, err := readRange(file, f.size-min(f.tailLength, sampleBytes), f.size)
	if err != nil || crc32.ChecksumIEEE(tail) == f.tail {
		return false, err
	}
	head, err := readRange(file, 0, min(f.size, sampleBytes))
	if err != nil || crc32.ChecksumIEEE(head) != f.head {
		return false, err
	}
	near, err := readRange(file, f.size-shiftBytesMax, f.size+shiftBytesMax)
	for line := range bytes.Lines(near) {
		if crc32.ChecksumIEEE(line[max(len(line)-sampleBytes, 0):]) == f.tail {
			return false, err
		}
	}
	return err == nil, err
}
