// Package historyid identifies the history to which a cluster's metadata belongs. Each recovery of the
// quorum starts a new history, which may miss changes of the previous one.
package historyid

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// ID identifies a history. The zero value is the history with which every cluster starts.
type ID struct {
	// Term is the Raft term of the recovery. It orders the histories.
	Term int32
	// Random distinguishes recoveries that have the same term. It is 0 below cluster level 4.
	Random uint64
}

// Of returns the history of an image.
func Of(img *metaimage.Image) ID {
	r := img.Recovery()
	return ID{Term: r.Term, Random: r.Random}
}

// Order is the relation of one history to another.
type Order int

// The results of Compare.
const (
	Same Order = iota
	Earlier
	Later
	// Conflicting histories were recovered separately from the same history. They use the same epochs
	// for different records, and neither replaces the other.
	Conflicting
)

// Compare returns the relation of id to other.
func (id ID) Compare(other ID) Order {
	switch {
	case id.Term < other.Term:
		return Earlier
	case id.Term > other.Term:
		return Later
	case id.Random != other.Random:
		return Conflicting
	}
	return Same
}

// Mismatch returns the error for a controller or an object store that belongs to another history than this node.
func Mismatch(what string, its, own ID) error {
	reason := "the quorum was recovered twice, from the same metadata"
	switch its.Compare(own) {
	case Earlier:
		reason = "it has not received the last recovery of the quorum"
	case Later:
		reason = "the quorum was recovered after this node's metadata was written"
	}
	return fmt.Errorf("%s belongs to history %s, but this node belongs to history %s: %s; see \"Two histories\" in docs/how-to/recover-from-failures.md", what, its, own, reason)
}

const textFormat = "%d-%016x"

// String returns the text form of the ID.
func (id ID) String() string { return fmt.Sprintf(textFormat, id.Term, id.Random) }

// Parse parses the result of String.
func Parse(text string) (ID, error) {
	var id ID
	_, err := fmt.Sscanf(text, textFormat, &id.Term, &id.Random)
	if err != nil || id.String() != text {
		return ID{}, fmt.Errorf("%q is not a history ID", text)
	}
	return id, nil
}

// Size is the length of an encoded ID.
const Size = 12

// Append appends the encoded ID to dst.
func (id ID) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(id.Term))
	return binary.BigEndian.AppendUint64(dst, id.Random)
}

// Decode decodes the result of Append.
func Decode(b [Size]byte) ID {
	return ID{Term: int32(binary.BigEndian.Uint32(b[:])), Random: binary.BigEndian.Uint64(b[4:])}
}

// SetOn adds the ID to the tagged fields of an ApiVersions request or response.
func (id ID) SetOn(tags *kmsg.Tags) { tags.Set(extension.TagHistory, id.Append(nil)) }

// In returns the ID in tagged fields. ok is false if they have none, as before version 0.5.0.
func In(tags *kmsg.Tags) (id ID, ok bool) {
	b := extension.Value(tags, extension.TagHistory)
	if len(b) != Size {
		return ID{}, false
	}
	return Decode([Size]byte(b)), true
}
