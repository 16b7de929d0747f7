package engine

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"io"
	"maps"
	"slices"

	"github.com/klauspost/compress/flate"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// metadataLenMax is the default of offset.metadata.max.bytes.
const metadataLenMax = 4096

// compressedMeta starts metadata whose rest is the plain encoding in DEFLATE's format. Version 0.5.0 cannot read
// it. That version could not commit such a task either, so it needs no cluster level. Brokers must still
// find the note.
const compressedMeta = "z" + streamsinfo.PermanentNote

// plainLenMax limits the decompressed metadata.
const plainLenMax = 1 << 20

// metadata returns the offset metadata of a task: its clocks and its notes. It omits the notes if a
// broker would reject the result as too long. If that is not enough, it compresses the clocks.
func metadata(at int64, times map[string]*int64, notes map[string]int64) string {
	times = maps.Clone(times)
	times[streamsinfo.PermanentNote] = new(int64)
	all := make(map[string]*int64, len(times)+len(notes))
	maps.Copy(all, times)
	for name, n := range notes { //det:ok builds a map
		all[name] = &n
	}
	if text := encodeMeta(at, all); len(text) <= metadataLenMax {
		return text
	}
	text := encodeMeta(at, times)
	if len(text) <= metadataLenMax {
		return text
	}
	compressed := bytes.NewBufferString(compressedMeta)
	_ = flate.StatelessDeflate(compressed, plainMeta(at, times), true, nil) // a buffer cannot fail
	return base64.StdEncoding.EncodeToString(compressed.Bytes())
}

// Notes returns the numbers that a task committed with its offsets. For each name, it returns the
// largest value.
func Notes(committed []Offset) map[string]int64 {
	notes := map[string]int64{}
	for _, o := range committed {
		_, numbers := decodeMeta(o.Metadata)
		for name, n := range numbers { //det:ok builds a map
			notes[name] = max(notes[name], n)
		}
	}
	return notes
}

// IsTaskMetadata reports whether a task has committed an offset with this metadata. Tools that set offsets, such as
// kafka-streams-application-reset, write none.
func IsTaskMetadata(text string) bool {
	_, times := decodeMeta(text)
	return times != nil
}

// encodeMeta encodes offset metadata as Kafka Streams does: version 2, the partition time, and then
// names with their times.
func encodeMeta(at int64, times map[string]*int64) string {
	return base64.StdEncoding.EncodeToString(plainMeta(at, times))
}

func plainMeta(at int64, times map[string]*int64) []byte {
	b := binary.BigEndian.AppendUint64([]byte{2}, uint64(at))
	if len(times) > 0 {
		b = binary.BigEndian.AppendUint32(b, uint32(len(times)))
		for _, name := range slices.Sorted(maps.Keys(times)) {
			b = binary.BigEndian.AppendUint32(b, uint32(len(name)))
			b = append(b, name...)
			b = binary.BigEndian.AppendUint64(b, uint64(*times[name]))
		}
	}
	return b
}

// decodeMeta decodes offset metadata. It treats metadata in any other format as empty.
func decodeMeta(text string) (at int64, times map[string]int64) {
	b, err := base64.StdEncoding.DecodeString(text)
	deflated, compressed := bytes.CutPrefix(b, []byte(compressedMeta))
	if err == nil && compressed {
		b, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(deflated)), plainLenMax))
	}
	if err != nil || len(b) < 9 || b[0] < 1 || b[0] > 2 {
		return -1, nil
	}
	at, b = int64(binary.BigEndian.Uint64(b[1:])), b[9:]
	times = map[string]int64{}
	if len(b) < 4 {
		return at, times
	}
	for b = b[4:]; len(b) >= 4; {
		n := int(binary.BigEndian.Uint32(b))
		if b = b[4:]; n < 0 || n > len(b)-8 {
			break
		}
		times[string(b[:n])] = int64(binary.BigEndian.Uint64(b[n:]))
		b = b[n+8:]
	}
	return at, times
}
