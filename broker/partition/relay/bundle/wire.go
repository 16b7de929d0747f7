package bundle

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/moldau/moldau/broker/kafka"
)

// Mode is the path on which a follower wants the records of one leader.
type Mode uint8

const (
	// ModeNetwork requests all records in the responses.
	ModeNetwork Mode = iota
	// ModeProbe is like ModeNetwork, and also requests one probe.
	ModeProbe
	// ModeStore permits references.
	ModeStore
)

// Grant is the part of a follower's Fetch that selects the path. It applies until the next Fetch.
type Grant struct {
	Mode Mode
	// Attempt numbers the requests for a probe on one connection, from 1.
	Attempt int32
}

// AppendTo encodes the grant.
func (g Grant) AppendTo(dst []byte) []byte {
	return binary.BigEndian.AppendUint32(append(dst, byte(g.Mode)), uint32(g.Attempt))
}

// ReadGrant decodes a grant. The caller checks r for errors.
func ReadGrant(r *kafka.Reader) Grant { return Grant{Mode: Mode(r.Int8()), Attempt: r.Int32()} }

// Piece is a byte range of a bundle's content.
type Piece struct {
	Bundle         ID
	Offset, Length uint32
}

// Reference replaces the records of a partition in a response. The records are the concatenation of its
// pieces.
type Reference struct {
	Checksum uint32 // CRC-32C of the records
	Pieces   []Piece
}

// Checksum returns the checksum of the concatenation of parts.
func Checksum(parts ...[]byte) (sum uint32) {
	for _, part := range parts {
		sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), part)
	}
	return sum
}

// extend appends a piece, and merges it with an adjacent one.
func (ref *Reference) extend(p Piece) {
	if len(ref.Pieces) > 0 {
		last := &ref.Pieces[len(ref.Pieces)-1]
		if last.Bundle == p.Bundle && last.Offset+last.Length == p.Offset {
			last.Length += p.Length
			return
		}
	}
	ref.Pieces = append(ref.Pieces, p)
}

// AppendTo encodes the reference.
func (ref *Reference) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, ref.Checksum)
	for _, p := range ref.Pieces {
		dst = binary.BigEndian.AppendUint32(p.Bundle.appendTo(dst), p.Offset)
		dst = binary.BigEndian.AppendUint32(dst, p.Length)
	}
	return dst
}

// ReadReference decodes the rest of r as a reference with at least one piece. The caller checks r for errors.
func ReadReference(r *kafka.Reader) *Reference {
	ref := &Reference{Checksum: r.Uint32()}
	for len(ref.Pieces) == 0 || r.Len() > 0 && !r.Bad() {
		ref.Pieces = append(ref.Pieces, Piece{Bundle: readID(r), Offset: r.Uint32(), Length: r.Uint32()})
	}
	return ref
}

func (id ID) appendTo(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(id.CreatedMs)), id.Number)
}

func readID(r *kafka.Reader) ID { return ID{CreatedMs: r.Int64(), Number: uint64(r.Int64())} }
