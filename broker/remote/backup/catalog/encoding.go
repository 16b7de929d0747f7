package catalog

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// AppendLog appends the encoding of a Log: its topic id, followed by varints.
func AppendLog(dst []byte, l *Log) []byte {
	dst = appendInts(append(dst, l.ID.Topic[:]...), int64(l.ID.Partition), l.Start, l.End, flag(l.Stale), int64(len(l.Extents)))
	for i := range l.Extents {
		e := &l.Extents[i]
		dst = appendInts(dst, e.Sequence, int64(e.Random), e.Offset, e.Length, int64(e.CRC), e.From, e.To-e.From, int64(e.Epoch), flag(e.Packed))
	}
	return dst
}

func appendInts(dst []byte, values ...int64) []byte {
	for _, v := range values {
		dst = binary.AppendVarint(dst, v)
	}
	return dst
}

func flag(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// decoder reads varints and bytes. After an error it returns zeros.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) int() int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 {
		d.rest, d.failed = nil, true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bytes(n int64) (b []byte) {
	if n < 0 || n > int64(len(d.rest)) {
		d.rest, d.failed = nil, true
		return nil
	}
	b, d.rest = d.rest[:n], d.rest[n:]
	return b
}

// DecodeLogs decodes a sequence of Logs, each of which must be complete.
func DecodeLogs(b []byte) (logs []Log, err error) {
	for d := (decoder{rest: b}); len(d.rest) > 0; {
		var l Log
		copy(l.ID.Topic[:], d.bytes(int64(len(l.ID.Topic))))
		l.ID.Partition, l.Start, l.End, l.Stale = int32(d.int()), d.int(), d.int(), d.int() != 0
		for n := d.int(); n > 0 && !d.failed; n-- {
			e := Extent{Ref: Ref{Object{d.int(), uint64(d.int())}, d.int(), d.int(), uint32(d.int())}, From: d.int()}
			e.To, e.Epoch, e.Packed = e.From+d.int(), int32(d.int()), d.int() != 0
			l.Extents = append(l.Extents, e)
		}
		if d.failed || !l.Complete() {
			return nil, fmt.Errorf("%w: invalid description of partition %s", ErrCorrupt, l.ID)
		}
		logs = append(logs, l)
	}
	return logs, nil
}

// EncodeImage encodes the records of an image, each after its length. It omits the nodes'
// registrations, which no restore uses.
func EncodeImage(img *metaimage.Image) (b []byte, err error) {
	var one []byte
	for r := range img.Records() {
		switch r.(type) {
		case *metarecord.RegisterBroker, *metarecord.RegisterController:
			continue
		}
		if one, err = metarecord.EncodeAt(one[:0], r, img.MetadataVersion()); err != nil {
			return nil, err
		}
		b = append(appendInts(b, int64(len(one))), one...)
	}
	return b, nil
}

// DecodeImage is the inverse of EncodeImage.
func DecodeImage(cluster string, b []byte) (*metaimage.Image, error) {
	loader := metaimage.NewLoader(cluster)
	for d := (decoder{rest: b}); len(d.rest) > 0; {
		r, err := metarecord.Decode(d.bytes(d.int()))
		if err == nil {
			err = loader.Add(r)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot load the metadata of the backup: %w", err)
		}
	}
	return loader.Image(0, 0), nil
}
