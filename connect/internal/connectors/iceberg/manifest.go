package iceberg

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/twmb/avro/ocf"

	"github.com/moldau/moldau/internal/codec/avrobin"
)

// The statuses of a manifest's entries.
const statusExisting, statusAdded, statusDeleted = 0, 1, 2

// contentDeletes is the content of a manifest of delete files. The content of other manifests is 0.
const contentDeletes = 1

// dataFile describes a stored Parquet file.
type dataFile struct {
	path        string
	partition   string
	rows, bytes int64
	columns     []stats // for each leaf
	// sequence is the data sequence number of rows that were copied from other files, or nil.
	sequence *int64
}

// manifest is an entry of a manifest list.
type manifest struct {
	path                  string
	length, spec, content int64
	sequence, minSequence int64
	snapshot              int64
	files, rows           [3]int64 // added, existing and deleted
	partitions            []summary
	keyMetadata           []byte
}

// summary describes the values of one partition field in a manifest.
type summary struct {
	containsNull bool
	containsNaN  any // a bool, or nil if unknown
	lower, upper []byte
}

// fileSchema returns the Avro type of data_file.
func fileSchema(l *layout) object {
	var partition []object
	for i, f := range l.spec.Fields {
		partition = append(partition, optionalField(f.FieldID, avroName(f.Name), avroType(l.transforms[i].result, f.FieldID)))
	}
	fields := []object{
		requiredField(134, "content", "int"), requiredField(100, "file_path", "string"), requiredField(101, "file_format", "string"),
		requiredField(102, "partition", avroRecord("r102", partition...)), requiredField(103, "record_count", "long"), requiredField(104, "file_size_in_bytes", "long"),
		optionalField(109, "value_counts", avroMap(119, 120, "long")), optionalField(110, "null_value_counts", avroMap(121, 122, "long")),
		optionalField(125, "lower_bounds", avroMap(126, 127, "bytes")), optionalField(128, "upper_bounds", avroMap(129, 130, "bytes")),
	}
	if l.content != dataRows {
		fields = append(fields, optionalField(135, "equality_ids", object{"type": "array", "element-id": 136, "items": "int"}))
	}
	return avroRecord("r2", fields...)
}

func entrySchema(file any) object {
	return avroRecord("manifest_entry",
		requiredField(0, "status", "int"), optionalField(1, "snapshot_id", "long"), optionalField(3, "sequence_number", "long"),
		optionalField(4, "file_sequence_number", "long"), requiredField(2, "data_file", file))
}

// appendEntry appends the entry of an added file. The entry inherits its sequence numbers from the
// manifest list, so the manifest remains valid if the commit is repeated.
func appendEntry(to []byte, l *layout, snapshot int64, f *dataFile) []byte {
	e := entry{status: statusAdded, snapshot: snapshot, sequence: unknownNumber, fileSequence: unknownNumber}
	if f.sequence != nil {
		e.sequence = *f.sequence
	}
	to = avrobin.AppendLong(e.append(to), int64(l.content))
	to = avrobin.AppendBytes(avrobin.AppendBytes(to, f.path), "PARQUET")
	rest := []byte(f.partition)
	for _, t := range l.transforms {
		var value []byte
		value, rest = nextValue(rest)
		to = appendPartitionValue(to, t.result, value)
	}
	var values, nulls, lower, upper [][]byte
	for i, s := range f.columns {
		if l.leaves[i].repeated || s.omitted {
			continue
		}
		id := int64(l.leaves[i].ID)
		values, nulls = append(values, appendLongs(nil, id, s.values)), append(nulls, appendLongs(nil, id, s.nulls))
		// Readers match position deletes to data files by the bounds of the paths.
		if s.lower != nil && (l.content == positionDeletes || max(len(s.lower), len(s.upper)) <= boundBytesMax) {
			lower, upper = append(lower, avrobin.AppendBytes(appendLongs(nil, id), s.lower)), append(upper, avrobin.AppendBytes(appendLongs(nil, id), s.upper))
		}
	}
	to = appendLongs(to, f.rows, f.bytes)
	for _, entries := range [][][]byte{values, nulls, lower, upper} {
		to = appendOptionalArray(to, entries)
	}
	switch l.content {
	case dataRows:
	case positionDeletes:
		to = append(to, absent)
	case equalityDeletes:
		var ids [][]byte
		for _, c := range l.leaves {
			ids = append(ids, appendLongs(nil, int64(c.ID)))
		}
		to = appendOptionalArray(to, ids)
	}
	return to
}

// encodeManifest returns a manifest file that adds files, and its entry without a path and
// a sequence number. putList lowers minSequence to that number.
func encodeManifest(l *layout, snapshot int64, files []dataFile) ([]byte, manifest, error) {
	m := manifest{spec: int64(l.spec.ID), content: l.content.manifestContent(), snapshot: snapshot}
	m.minSequence = math.MaxInt64
	var entries []byte
	for i := range files {
		entries = appendEntry(entries, l, snapshot, &files[i])
		m.files[0]++
		m.rows[0] += files[i].rows
		if files[i].sequence != nil {
			m.minSequence = min(m.minSequence, *files[i].sequence)
		}
	}
	schemaText, err1 := json.Marshal(l.schema)
	specText, err2 := json.Marshal(append([]specField{}, l.spec.Fields...))
	file, err3 := avroFile(entrySchema(fileSchema(l)), map[string]string{
		"schema": string(schemaText), "schema-id": fmt.Sprint(l.schema.ID), "partition-spec": string(specText), "partition-spec-id": fmt.Sprint(l.spec.ID),
		"format-version": "2", "content": [...]string{"data", "deletes"}[m.content],
	}, len(files), entries)
	m.length, m.partitions = int64(len(file)), summarize(l, files)
	return file, m, errors.Join(err1, err2, err3)
}

// summarize returns the summaries of the partition fields, or nil if a field has no bounds. Readers
// take a summary without bounds to mean that all values are null.
func summarize(l *layout, files []dataFile) []summary {
	fields := make([]stats, len(l.transforms))
	for _, f := range files {
		rest := []byte(f.partition)
		for i, t := range l.transforms {
			var value []byte
			value, rest = nextValue(rest)
			fields[i].add(t.result, value)
		}
	}
	return summariesOf(l, fields)
}

func summariesOf(l *layout, fields []stats) []summary {
	out := []summary{}
	for i, s := range fields {
		if l.transforms[i].result.isFloat() {
			return nil
		}
		out = append(out, summary{s.nulls > 0, false, s.lower, s.upper})
	}
	return out
}

func listSchema() object {
	summary := avroRecord("r508", requiredField(509, "contains_null", "boolean"), optionalField(518, "contains_nan", "boolean"),
		optionalField(510, "lower_bound", "bytes"), optionalField(511, "upper_bound", "bytes"))
	return avroRecord("manifest_file",
		requiredField(500, "manifest_path", "string"), requiredField(501, "manifest_length", "long"), requiredField(502, "partition_spec_id", "int"),
		requiredField(517, "content", "int"), requiredField(515, "sequence_number", "long"), requiredField(516, "min_sequence_number", "long"),
		requiredField(503, "added_snapshot_id", "long"),
		requiredField(504, "added_files_count", "int"), requiredField(505, "existing_files_count", "int"), requiredField(506, "deleted_files_count", "int"),
		requiredField(512, "added_rows_count", "long"), requiredField(513, "existing_rows_count", "long"), requiredField(514, "deleted_rows_count", "long"),
		optionalField(507, "partitions", object{"type": "array", "element-id": 508, "items": summary}), optionalField(519, "key_metadata", "bytes"))
}

// encodeList returns the manifest list of a snapshot.
func encodeList(s *snapshot, manifests []manifest) ([]byte, error) {
	var out []byte
	for _, m := range manifests {
		out = appendLongs(avrobin.AppendBytes(out, m.path), m.length, m.spec, m.content, m.sequence, m.minSequence, m.snapshot)
		out = appendLongs(appendLongs(out, m.files[:]...), m.rows[:]...)
		var summaries [][]byte
		for _, p := range m.partitions {
			b := append(avrobin.AppendBoolean(nil, p.containsNull), absent)
			if nan, known := p.containsNaN.(bool); known {
				b = avrobin.AppendBoolean(append(b[:1], present), nan)
			}
			summaries = append(summaries, appendOptionalBytes(appendOptionalBytes(b, p.lower), p.upper))
		}
		if m.partitions == nil {
			out = append(out, absent)
		} else {
			out = appendOptionalArray(out, summaries)
		}
		out = appendOptionalBytes(out, m.keyMetadata)
	}
	parent := "null"
	if s.ParentID != nil {
		parent = fmt.Sprint(*s.ParentID)
	}
	metadata := map[string]string{"snapshot-id": fmt.Sprint(s.ID), "parent-snapshot-id": parent, "sequence-number": fmt.Sprint(s.Sequence), "format-version": "2"}
	return avroFile(listSchema(), metadata, len(manifests), out)
}

// decodeList reads a manifest list that any writer of format version 1 or 2 has written.
func decodeList(file []byte, of *snapshot) (manifests []manifest, err error) {
	in, err := ocf.NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	defer in.Close()
	for {
		var entry object
		if err := in.Decode(&entry); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		m, err := manifestOf(entry)
		if err != nil {
			return nil, err
		}
		manifests = append(manifests, m)
	}
	if len(manifests) == 0 && cmp.Or(of.Summary["total-data-files"], "0") != "0" { // a file that ends after its header is valid Avro
		return nil, errors.New("the list is empty, but its snapshot has data files")
	}
	return manifests, nil
}

func manifestOf(entry object) (m manifest, err error) {
	number := func(names ...string) int64 {
		for _, name := range names {
			switch n := entry[name].(type) {
			case int32:
				return int64(n)
			case int64:
				return n
			}
		}
		err = fmt.Errorf("an entry has no %s: rewrite the table's manifests", names[0])
		return 0
	}
	m.path, _ = entry["manifest_path"].(string)
	m.length, m.spec, m.snapshot, m.keyMetadata = number("manifest_length"), number("partition_spec_id"), number("added_snapshot_id"), bytesOf(entry["key_metadata"])
	if entry["content"] != nil { // these fields are 0 in version 1
		m.content, m.sequence, m.minSequence = number("content"), number("sequence_number"), number("min_sequence_number")
	}
	for i, status := range []string{"added", "existing", "deleted"} {
		m.files[i], m.rows[i] = number(status+"_files_count", status+"_data_files_count"), number(status+"_rows_count")
	}
	if partitions, ok := entry["partitions"].([]any); ok {
		m.partitions = []summary{}
		for _, p := range partitions {
			s, _ := p.(object)
			m.partitions = append(m.partitions, summary{s["contains_null"] != false, s["contains_nan"], bytesOf(s["lower_bound"]), bytesOf(s["upper_bound"])})
		}
	}
	return m, err
}

// bytesOf returns a decoded optional value. An empty value differs from null.
func bytesOf(value any) []byte {
	if b, ok := value.([]byte); ok {
		return append([]byte{}, b...)
	}
	return nil
}
