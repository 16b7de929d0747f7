package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// scope is a partition of one specification.
type scope struct {
	spec      int64
	partition string // the encoded values, in the current types of their columns
}

// liveFile describes a data or delete file of a snapshot. It is immutable.
type liveFile struct {
	path, manifest string
	content        fileContent
	scope
	sequence       int64 // the data sequence number
	rows, bytes    int64
	isPlainParquet bool
	isGlobal       bool  // the specification is unpartitioned, so equality deletes apply to all partitions
	constants      []int // the IDs of the columns that have one value in the partition
	equalityIDs    []int
	lower, upper   []byte // the bounds of the first key column, or nil
}

// isOwn reports whether the sink has written a file. Other writers may have arranged theirs on purpose.
func (f *liveFile) isOwn() bool { return hasOwnName(f.path, fileSuffix) }

// logicalType matches an attribute that makes the Avro decoder convert a value.
var logicalType = regexp.MustCompile(`"logicalType"\s*:`)

// describeFiles returns the files of a manifest that are not deleted. l has the manifest's specification,
// and boundID is the column whose bounds are needed.
func (f *manifestFile) describeFiles(l *layout, boundID int) (files []*liveFile, err error) {
	fileType, err := avro.Parse(logicalType.ReplaceAllString(f.fileType, `"ignored":`))
	if err != nil {
		return nil, err
	}
	names, err := partitionNames(f.fileType, l.spec)
	if err != nil {
		return nil, err
	}
	common := liveFile{manifest: f.path, isGlobal: true}
	common.spec = f.spec
	for _, p := range l.spec.Fields {
		common.isGlobal = common.isGlobal && p.Transform == "void"
		if p.Transform == "identity" {
			common.constants = append(common.constants, p.SourceID)
		}
	}
	for _, e := range f.entries {
		if e.status == statusDeleted {
			continue
		}
		var fields object
		if _, err := fileType.Decode(e.file, &fields); err != nil {
			return nil, err
		}
		file := common
		file.describe(e, fields, boundID)
		isValid := file.content <= equalityDeletes && file.content.manifestContent() == f.content
		if !isValid || min(file.sequence, file.rows, file.bytes) < 0 {
			return nil, fmt.Errorf("the entry of %s is invalid", e.path)
		}
		values, _ := fields["partition"].(object)
		if file.partition, err = encodePartition(l, names, values); err != nil {
			return nil, err
		}
		files = append(files, &file)
	}
	return files, nil
}

func (f *liveFile) describe(e entry, fields object, boundID int) {
	f.path = e.path
	f.sequence = e.sequence
	f.rows = e.rows
	f.bytes = numberOf(fields["file_size_in_bytes"])
	f.content = fileContent(max(numberOf(fields["content"]), 0)) // version 1 has only data files
	format, _ := fields["file_format"].(string)
	f.isPlainParquet = strings.EqualFold(format, "parquet") && len(bytesOf(fields["key_metadata"])) == 0
	f.lower = boundOf(fields["lower_bounds"], boundID)
	f.upper = boundOf(fields["upper_bounds"], boundID)
	ids, _ := fields["equality_ids"].([]any)
	for _, id := range ids {
		f.equalityIDs = append(f.equalityIDs, int(numberOf(id)))
	}
	slices.Sort(f.equalityIDs)
}

func boundOf(bounds any, id int) []byte {
	entries, _ := bounds.([]any)
	for _, e := range entries {
		if pair, _ := e.(object); numberOf(pair["key"]) == int64(id) {
			return bytesOf(pair["value"])
		}
	}
	return nil
}

// partitionNames returns the Avro name of each field of a specification.
func partitionNames(fileType string, p spec) (names []string, err error) {
	var file struct{ Fields []avroField }
	if err := json.Unmarshal([]byte(fileType), &file); err != nil {
		return nil, err
	}
	var partition struct {
		Fields []struct {
			Name string
			ID   int `json:"field-id"`
		}
	}
	if at := slices.IndexFunc(file.Fields, func(f avroField) bool { return f.Name == "partition" }); at >= 0 {
		if err := json.Unmarshal(file.Fields[at].Type, &partition); err != nil {
			return nil, err
		}
	}
	for i, f := range p.Fields {
		if i >= len(partition.Fields) || partition.Fields[i].ID != f.FieldID {
			return nil, fmt.Errorf("the partition field %s is missing", f.Name)
		}
		names = append(names, partition.Fields[i].Name)
	}
	return names, nil
}

// encodePartition returns what layout.partitionOf returns for the rows of a file.
func encodePartition(l *layout, names []string, values object) (string, error) {
	var key []byte
	for i, name := range names {
		value, err := partitionValue(l.transforms[i].result, values[name])
		if err != nil {
			return "", fmt.Errorf("partition field %s: %w", name, err)
		}
		key = appendValue(key, value)
	}
	return string(key), nil
}

// partitionValue serializes a decoded Avro value. Its column may have been widened since it was written.
func partitionValue(t *dataType, value any) ([]byte, error) {
	switch v := value.(type) {
	case nil:
		return nil, nil
	case bool:
		return t.serialize(v)
	case int32, int64:
		if t.kind == kindInt || t.kind == kindDate {
			return int32Value(numberOf(v)), nil
		} else if t.isInteger() {
			return int64Value(numberOf(v)), nil
		}
	case float32:
		if t.kind == kindFloat {
			return int32Value(int64(math.Float32bits(v))), nil
		}
		return t.serialize(float64(v))
	case float64:
		return t.serialize(v)
	case string:
		return t.serialize([]byte(v))
	case []byte:
		if t.kind != kindDecimal {
			return t.serialize(v)
		}
		if v = trimSign(v); len(v) > 0 && len(v) <= t.fixedBytes() {
			return v, nil
		}
	}
	return nil, errors.New("the value does not have the field's type")
}
