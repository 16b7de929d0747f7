package group

import (
	"fmt"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// reader decodes the fields of a record.
type reader struct{ kafka.Reader }

func newReader(b []byte) reader { return reader{kafka.NewReader(b)} }

func (r *reader) string() []byte { return r.Take(int(r.Int16())) }

func (r *reader) compactString() []byte { return r.Take(int(r.Uvarint()) - 1) }

// offsetKey is the key of a committed offset. group and topic alias the record's bytes.
type offsetKey struct {
	group, topic []byte
	partition    int32
}

// decodeOffsetKey decodes the part of the key after the version. Versions 0 and 1 have the same
// layout.
func decodeOffsetKey(b []byte) (offsetKey, error) {
	r := newReader(b)
	k := offsetKey{group: r.string(), topic: r.string(), partition: r.Int32()}
	if r.Bad() {
		return k, fmt.Errorf("committed offset key: %w", kafka.ErrShort)
	}
	return k, nil
}

// decodeOffsetValue decodes a committed offset of any supported version.
func decodeOffsetValue(b []byte) (committed, error) {
	r := newReader(b)
	c := committed{leaderEpoch: -1}
	version, expire, metadata := r.Int16(), int64(-1), []byte(nil)
	if version < 0 || version > offsetValueMax {
		return c, fmt.Errorf("committed offset: %w %d", codec.ErrVersion, version)
	}
	c.offset = r.Int64()
	if version >= 3 {
		c.leaderEpoch = r.Int32()
	}
	if version >= 4 {
		metadata = r.compactString()
	} else {
		metadata = r.string()
	}
	c.commitTime = r.Int64()
	switch {
	case version == 1:
		expire = r.Int64()
		if r.Len() == extension.OffsetTopicIDBytes {
			copy(c.topicID[:], r.Take(extension.OffsetTopicIDBytes))
		}
	case version >= 4:
		c.topicID = decodeTopicIDTag(&r)
	}
	if r.Bad() {
		return c, fmt.Errorf("committed offset version %d: %w", version, kafka.ErrShort)
	}
	if len(metadata) > 0 || expire >= 0 {
		c.rare = &rare{metadata: string(metadata), expires: expire}
	}
	return c, nil
}

// decodeTopicIDTag decodes the tagged fields of a committed offset and returns the topic ID. It
// skips other tags.
func decodeTopicIDTag(r *reader) (id kafka.UUID) {
	for n := r.Uvarint(); n > 0 && !r.Bad(); n-- {
		tag := r.Uvarint()
		field := r.Take(int(r.Uvarint()))
		if tag != 0 || r.Bad() {
			continue
		}
		if len(field) != len(id) {
			r.Fail(kafka.ErrShort)
			break
		}
		copy(id[:], field)
	}
	return id
}
