package bundle

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/kafka"
)

// Range is a byte range of a bundle's object.
type Range struct{ Offset, Length uint32 }

func (r Range) end() int64 { return int64(r.Offset) + int64(r.Length) }

// cover returns the shortest range that contains both ranges.
func (r Range) cover(other Range) Range {
	start := min(r.Offset, other.Offset)
	return Range{Offset: start, Length: uint32(max(r.end(), other.end())) - start}
}

// Run is a range of an object that holds consecutive bytes of the bundle's content.
type Run struct {
	Content uint32 // the offset of those bytes, as in a Piece
	Range
}

func (r Run) precedes(next Run) bool {
	return r.Content+r.Length == next.Content && r.end() == int64(next.Offset)
}

// Upload reports the end of a bundle's upload to a follower that has references to it.
type Upload struct {
	Bundle ID
	Ranges []Range // to download, with one request each; empty if the upload has failed
	Runs   []Run   // of the follower's pieces, in ascending order of Content
}

// Whole returns the Upload of an object that starts with size bytes of unchanged content. A size of 0 reports a
// failure.
func Whole(id ID, size uint32) Upload {
	if size == 0 {
		return Upload{Bundle: id}
	}
	all := Range{Length: size}
	return Upload{Bundle: id, Ranges: []Range{all}, Runs: []Run{{Range: all}}}
}

// Bytes returns the size of the download.
func (u Upload) Bytes() (total int64) {
	for _, r := range u.Ranges {
		total += int64(r.Length)
	}
	return total
}

// Matches reports whether data has the number and the sizes of the ranges.
func (u Upload) Matches(data [][]byte) bool {
	return slices.EqualFunc(u.Ranges, data, func(r Range, b []byte) bool { return int64(r.Length) == int64(len(b)) })
}

// Extract appends the bytes of a piece to dst, without copying them. data must match the ranges. Extract returns
// false if the download does not contain the piece.
func (u Upload) Extract(dst [][]byte, p Piece, data [][]byte) ([][]byte, bool) {
	end := int64(p.Offset) + int64(p.Length)
	for next := int64(p.Offset); next < end; {
		after := sort.Search(len(u.Runs), func(i int) bool { return int64(u.Runs[i].Content) > next })
		if after == 0 {
			return nil, false
		}
		run := u.Runs[after-1]
		position := int64(run.Offset) + next - int64(run.Content)
		i := slices.IndexFunc(u.Ranges, func(r Range) bool { return int64(r.Offset) <= position && position < r.end() })
		if i < 0 || position >= run.end() {
			return nil, false
		}
		length := min(end-next, run.end()-position, u.Ranges[i].end()-position)
		dst = append(dst, data[i][position-int64(u.Ranges[i].Offset):][:length])
		next += length
	}
	return dst, true
}

// AreWhole reports whether AppendUploads can encode the uploads.
func AreWhole(uploads []Upload) bool {
	return !slices.ContainsFunc(uploads, func(u Upload) bool {
		whole := Whole(u.Bundle, uint32(u.Bytes()))
		return !slices.Equal(u.Ranges, whole.Ranges) || !slices.Equal(u.Runs, whole.Runs)
	})
}

// AppendUploads encodes a list of uploads by their sizes.
func AppendUploads(dst []byte, uploads []Upload) []byte {
	for _, u := range uploads {
		dst = binary.BigEndian.AppendUint32(u.Bundle.appendTo(dst), uint32(u.Bytes()))
	}
	return dst
}

// ReadUploads decodes the rest of r, which AppendUploads has encoded. The caller checks r for errors.
func ReadUploads(r *kafka.Reader) (uploads []Upload) {
	for r.Len() > 0 && !r.Bad() {
		uploads = append(uploads, Whole(readID(r), r.Uint32()))
	}
	return uploads
}

// AppendRanges encodes a list of uploads with their ranges and runs.
func AppendRanges(dst []byte, uploads []Upload) []byte {
	for _, u := range uploads {
		dst = append(u.Bundle.appendTo(dst), byte(len(u.Ranges)))
		for _, r := range u.Ranges {
			dst = r.appendTo(dst)
		}
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(u.Runs)))
		for _, run := range u.Runs {
			dst = run.appendTo(binary.BigEndian.AppendUint32(dst, run.Content))
		}
	}
	return dst
}

// ReadRanges decodes the rest of r, which AppendRanges has encoded. The caller checks r for errors.
func ReadRanges(r *kafka.Reader) (uploads []Upload) {
	for r.Len() > 0 && !r.Bad() {
		u := Upload{Bundle: readID(r)}
		for range uint8(r.Int8()) {
			u.Ranges = append(u.Ranges, readRange(r))
		}
		for left := r.Uint32(); left > 0 && !r.Bad(); left-- {
			u.Runs = append(u.Runs, Run{Content: r.Uint32(), Range: readRange(r)})
		}
		uploads = append(uploads, u)
	}
	return uploads
}

func (r Range) appendTo(dst []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, r.Offset), r.Length)
}

func readRange(r *kafka.Reader) Range { return Range{Offset: r.Uint32(), Length: r.Uint32()} }
