// Package restorepoint reads the restore points in a simulated object store, so that package truth can compare
// each of them with the history. It decodes the stored formats itself, because a restore shares its decoder
// with the backup.
package restorepoint

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/truth"
)

// errMissing means that the store does not have an object that a restore point needs.
var errMissing = errors.New("the object is missing")

// envelopeBytes is the size of the checksum and the format number that precede a JSON document.
const envelopeBytes = 5

// ref is a range of bytes in an object.
type ref struct {
	Sequence       int64
	Random         uint64
	Offset, Length int64
}

// Reader reads the restore points of one cluster. It is not safe for concurrent use.
type Reader struct {
	Bucket *simstore.Bucket

	seen    map[string]bool
	extents map[ref][]*records.Batch // of the latest point
}

// Check compares the restore points that are new since the previous call with the history. It returns an error for a
// point that cannot be read. An expired point may have lost its objects, but the newest point never expires if
// keepsNewest is set.
func (r *Reader) Check(ledger *truth.Ledger, keepsNewest bool) error {
	names, newest := r.unseen()
	for _, name := range names {
		point, err := r.read(name)
		switch {
		case err == nil:
			ledger.CheckRestorePoint(point)
		case !errors.Is(err, errMissing) || keepsNewest && name == newest:
			return fmt.Errorf("cannot read the restore point %s: %w", path.Base(name), err)
		}
	}
	return nil
}

// unseen returns the names of the restore points that no earlier call has returned, oldest first, and the name of the
// newest point.
func (r *Reader) unseen() (names []string, newest string) {
	if r.seen == nil {
		r.seen = map[string]bool{}
	}
	for _, name := range r.Bucket.Names() {
		if !strings.Contains(name, "/backup/points/") || path.Ext(name) != ".whole" && path.Ext(name) != ".partial" {
			continue
		}
		if !r.seen[name] {
			names = append(names, name)
		}
		r.seen[name], newest = true, name
	}
	return names, newest
}

// read returns the contents of a restore point.
func (r *Reader) read(name string) (*truth.RestorePoint, error) {
	object, found := r.Bucket.Object(name)
	if !found {
		return nil, fmt.Errorf("%s: %w", name, errMissing)
	}
	x := reading{Reader: r, prefix: path.Dir(path.Dir(name)) + "/data/", next: map[ref][]*records.Batch{}}
	var at ref
	var head struct {
		Point struct{ TimeMs int64 }
		Logs  []ref
	}
	x.decode(object, &at)
	x.decode(x.bytes(at), &head)
	for _, page := range head.Logs {
		x.index.Write(x.bytes(page))
	}
	point := &truth.RestorePoint{Name: path.Base(name), TimeMs: head.Point.TimeMs, Whole: path.Ext(name) == ".whole"}
	for x.index.Len() > 0 && x.err == nil {
		point.Logs = append(point.Logs, x.log())
	}
	r.extents = x.next
	return point, x.err
}

// reading is one call of read. After an error, its methods return zero values.
type reading struct {
	*Reader
	prefix string
	index  bytes.Buffer // the descriptions of the logs
	next   map[ref][]*records.Batch
	err    error
}

func (x *reading) fail(err error) {
	if x.err == nil {
		x.err = err
	}
}

func (x *reading) decode(document []byte, into any) {
	x.fail(json.Unmarshal(document[min(envelopeBytes, len(document)):], into))
}

func (x *reading) bytes(at ref) []byte {
	name := fmt.Sprintf("%s%012d-%016x", x.prefix, at.Sequence, at.Random)
	data, found := x.Bucket.Object(name)
	switch {
	case !found:
		x.fail(fmt.Errorf("%s: %w", name, errMissing))
	case at.Offset < 0 || at.Length < 0 || at.Offset+at.Length > int64(len(data)):
		x.fail(fmt.Errorf("%s has no %d bytes at position %d", name, at.Length, at.Offset))
	default:
		return data[at.Offset:][:at.Length]
	}
	return nil
}

func (x *reading) number() int64 {
	n, err := binary.ReadVarint(&x.index)
	x.fail(err)
	return n
}

// log decodes the next description of a log, and reads its extents.
func (x *reading) log() (log truth.SavedLog) {
	copy(log.TopicID[:], x.index.Next(len(log.TopicID)))
	log.Index, log.Start, log.End, log.Stale = int32(x.number()), x.number(), x.number(), x.number() != 0
	for n := x.number(); n > 0 && x.err == nil; n-- {
		at := ref{x.number(), uint64(x.number()), x.number(), x.number()}
		for range 5 { // the checksum, the offsets, the epoch and a flag
			x.number()
		}
		log.Batches = append(log.Batches, x.batches(at)...)
	}
	return log
}

// batches returns the batches of an extent. Most extents were in the previous point too.
func (x *reading) batches(at ref) []*records.Batch {
	data := x.bytes(at)
	list, known := x.extents[at]
	for !known && len(data) > 0 {
		b, rest, err := records.Next(data)
		if err != nil {
			x.fail(fmt.Errorf("the extent %+v: %w", at, err))
			return nil
		}
		list, data = append(list, b), rest
	}
	if x.err == nil {
		x.next[at] = list
	}
	return list
}
