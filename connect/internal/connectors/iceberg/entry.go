package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/moldau/moldau/internal/codec/avrobin"
)

// unknownNumber stands for a null snapshot ID or sequence number.
const unknownNumber = -1

// entry is an entry of a stored manifest, with its inherited numbers.
type entry struct {
	status, snapshot, sequence, fileSequence int64
	path                                     string
	rows                                     int64
	// file is the encoded data_file. A rewrite copies it, so that no statistic is lost or altered.
	file []byte
}

// manifestFile is the content of a stored manifest.
type manifestFile struct {
	manifest
	header   map[string]string
	fileType string // the Avro type of data_file
	entries  []entry
}

// avroField is a field in the schema of a manifest.
type avroField struct {
	Name string
	Type json.RawMessage
}

// readContainer returns the header and the encoded values of an Avro file. The reader of package ocf
// does not expose those bytes.
func readContainer(file []byte) (header map[string]string, values []byte, err error) {
	const magic, markerBytes = "Obj\x01", 16
	in := avrobin.NewReader(file)
	if string(in.Fixed(len(magic))) != magic {
		return nil, nil, errors.New("the file is not an Avro file")
	}
	header = map[string]string{}
	in.Items(func() {
		name := string(in.Bytes())
		header[name] = string(in.Bytes())
	})
	marker := string(in.Fixed(markerBytes))
	for hasMore(in) {
		in.Long() // the number of values
		block := in.Bytes()
		if string(in.Fixed(markerBytes)) != marker {
			return nil, nil, errors.New("a block is incomplete")
		}
		if block, err = decompress(header["avro.codec"], block); err != nil {
			return nil, nil, err
		}
		if values = append(values, block...); len(values) > listBytesMax {
			return nil, nil, fmt.Errorf("the content is larger than %d bytes", listBytesMax)
		}
	}
	return header, values, in.Err()
}

// hasMore reports whether a reader has unread bytes and no error.
func hasMore(in avrobin.Reader) bool { return in.Err() == nil && in.End() != nil }

func decompress(name string, block []byte) ([]byte, error) {
	var codec ocf.Codec
	switch name {
	case "", "null":
		return block, nil
	case "deflate":
		codec = ocf.DeflateCodec(0)
	case "snappy":
		codec = ocf.SnappyCodec()
	case "zstandard":
		codec = ocf.MustZstdCodec(nil, nil)
	default:
		return nil, fmt.Errorf("the codec %.20q is not supported", name)
	}
	defer codec.Close()
	return codec.(ocf.BoundedDecompressor).DecompressBounded(block, listBytesMax)
}

// decodeManifest reads a manifest of format version 1 or 2, given its entry in a manifest list.
func decodeManifest(file []byte, m manifest) (*manifestFile, error) {
	header, values, err := readContainer(file)
	if err != nil {
		return nil, err
	}
	var record struct{ Fields []avroField }
	if err := json.Unmarshal([]byte(header["avro.schema"]), &record); err != nil {
		return nil, err
	}
	f := &manifestFile{manifest: m, header: header}
	delete(header, "avro.schema")
	delete(header, "avro.codec")
	delete(header, "iceberg.schema") // describes the Avro schema
	types := make([]*avro.Schema, len(record.Fields))
	for i, field := range record.Fields {
		if types[i], err = avro.Parse(string(field.Type)); err != nil {
			return nil, err
		}
		if field.Name == "data_file" {
			f.fileType = string(field.Type)
		}
	}
	var counts [3]int64
	for len(values) > 0 {
		var e entry
		if e, values, err = decodeEntry(values, record.Fields, types); err != nil {
			return nil, err
		}
		f.entries = append(f.entries, e.inherit(m))
		counts[countIndex(e.status)]++
	}
	if counts != m.files { // a file that ends after any block is valid Avro
		return nil, fmt.Errorf("the manifest has %v added, existing and deleted files, but its list expects %v", counts, m.files)
	}
	return f, nil
}

func decodeEntry(values []byte, fields []avroField, types []*avro.Schema) (entry, []byte, error) {
	e := entry{status: unknownNumber, snapshot: unknownNumber, sequence: unknownNumber, fileSequence: unknownNumber}
	for i, field := range fields {
		var value any
		rest, err := types[i].Decode(values, &value)
		if err != nil {
			return e, nil, err
		}
		switch field.Name {
		case "status":
			e.status = numberOf(value)
		case "snapshot_id":
			e.snapshot = numberOf(value)
		case "sequence_number":
			e.sequence = numberOf(value)
		case "file_sequence_number":
			e.fileSequence = numberOf(value)
		case "data_file":
			file, _ := value.(object)
			e.path, _ = file["file_path"].(string)
			e.rows = numberOf(file["record_count"])
			e.file = values[:len(values)-len(rest)]
		}
		values = rest
	}
	if e.path == "" || countIndex(e.status) < 0 {
		return e, nil, errors.New("an entry has no path or no valid status")
	}
	return e, values, nil
}

func numberOf(value any) int64 {
	switch n := value.(type) {
	case int32:
		return int64(n)
	case int64:
		return n
	}
	return unknownNumber
}

// countIndex returns the index of a status in the counts of a manifest, or -1.
func countIndex(status int64) int {
	return slices.Index([]int64{statusAdded, statusExisting, statusDeleted}, status)
}

// inherit replaces the null numbers of an entry with the numbers of its manifest.
func (e entry) inherit(m manifest) entry {
	if e.snapshot == unknownNumber {
		e.snapshot = m.snapshot
	}
	inherits := e.status == statusAdded || m.sequence == 0 // version 1 has no sequence numbers
	if inherits && e.sequence == unknownNumber {
		e.sequence = m.sequence
	}
	if inherits && e.fileSequence == unknownNumber {
		e.fileSequence = m.sequence
	}
	return e
}

func (e entry) append(to []byte) []byte {
	to = avrobin.AppendLong(to, e.status)
	for _, n := range [...]int64{e.snapshot, e.sequence, e.fileSequence} {
		if n == unknownNumber {
			to = append(to, absent)
		} else {
			to = avrobin.AppendLong(append(to, present), n)
		}
	}
	return append(to, e.file...)
}

// rewrite returns a manifest in which a snapshot lists the live files of other manifests as existing,
// or as deleted if removes is true for their path. The files keep their sequence numbers, which decide
// which deletes apply to them. The manifests must have the same specification and fileType, and the
// newest must be first.
func rewrite(files []*manifestFile, snapshot int64, removes func(path string) bool) ([]byte, manifest, error) {
	first := files[0]
	m := manifest{spec: first.spec, content: first.content, snapshot: snapshot, minSequence: math.MaxInt64}
	count := 0
	var values []byte
	for _, f := range files {
		for _, e := range f.entries {
			if e.status == statusDeleted {
				continue
			}
			if e.sequence == unknownNumber {
				return nil, m, fmt.Errorf("the manifest %s has no sequence number for %s", f.path, e.path)
			}
			if removes(e.path) {
				e.status = statusDeleted
				e.snapshot = snapshot
			} else {
				e.status = statusExisting
				m.minSequence = min(m.minSequence, e.sequence)
			}
			values = e.append(values)
			count++
			m.files[countIndex(e.status)]++
			m.rows[countIndex(e.status)] += e.rows
		}
	}
	data, err := avroFile(entrySchema(json.RawMessage(first.fileType)), first.header, count, values)
	if err != nil {
		return nil, m, err
	}
	m.length = int64(len(data))
	m.partitions, err = mergeSummaries(files)
	return data, m, err
}

func removesNone(string) bool { return false }
func removesAll(string) bool  { return true }

// mergeSummaries returns partition summaries that cover manifests, or nil if a manifest has none.
func mergeSummaries(files []*manifestFile) ([]summary, error) {
	first := files[0]
	if len(files) == 1 || len(first.partitions) == 0 {
		return first.partitions, nil
	}
	var s schema
	var p spec
	if err := errors.Join(json.Unmarshal([]byte(first.header["schema"]), &s), json.Unmarshal([]byte(first.header["partition-spec"]), &p.Fields)); err != nil {
		return nil, err
	}
	l, err := newLayout(s, p)
	if err != nil {
		return nil, err
	}
	fields := make([]stats, len(l.transforms))
	for _, f := range files {
		if len(f.partitions) != len(fields) {
			return nil, nil
		}
		for i, part := range f.partitions {
			t := l.transforms[i].result
			fields[i].add(t, part.lower)
			fields[i].add(t, part.upper)
			if part.containsNull {
				fields[i].add(t, nil)
			}
		}
	}
	return summariesOf(l, fields), nil
}
