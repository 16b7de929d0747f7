package iceberg

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

// The reserved IDs of the columns of a position delete file.
const pathFieldID, positionFieldID = 2147483546, 2147483545

func positionFields() []*field {
	return []*field{
		{ID: pathFieldID, Name: "file_path", Required: true, Type: &dataType{kind: kindString}},
		{ID: positionFieldID, Name: "pos", Required: true, Type: &dataType{kind: kindLong}},
	}
}

// deletions holds rows by the path of their data file. No bitmap is empty.
type deletions map[string]bitmap

func (d deletions) add(path string, position int64) {
	b := d[path]
	b.add(position)
	d[path] = b
}

// positionList holds the positions that one delete file lists for one data file.
type positionList struct {
	count, last int64
	deltas      []byte // variable-length differences, which take one or two bytes for most positions
}

func (l *positionList) add(position int64) {
	l.deltas = binary.AppendVarint(l.deltas, position-l.last)
	l.last = position
	l.count++
}

// addTo adds the positions to the set of a file. It ignores a position that the file does not have.
func (l *positionList) addTo(b *bitmap, f *liveFile) {
	position := int64(0)
	for rest := l.deltas; len(rest) > 0; {
		delta, n := binary.Varint(rest)
		rest = rest[n:]
		if position += delta; position >= 0 && position < f.rows {
			b.add(position)
		}
	}
}

// positionLists is the content of a position delete file, by the path of each data file.
type positionLists map[string]*positionList

func (t *table) readPositions(ctx context.Context, f *liveFile) (positionLists, error) {
	lists := positionLists{}
	var path string
	var list *positionList
	err := t.readValues(ctx, f, positionFields(), func(_ int64, values [][]byte) error {
		if values[0] == nil || values[1] == nil {
			return errors.New("a position delete has a null")
		}
		if list == nil || path != string(values[0]) {
			path = string(values[0])
			if lists[path] == nil {
				lists[path] = &positionList{}
			}
			list = lists[path]
		}
		list.add(integerOf(values[1]))
		return nil
	})
	return lists, err
}

// stagePositionDeletes stores position deletes in the partitions of their data files, unless the
// previous attempt has stored the same deletes.
func (t *table) stagePositionDeletes(ctx context.Context, s *staged, rows deletions, files map[string]*liveFile) error {
	if s.deletes.spec == nil && maps.EqualFunc(rows, s.deletes.rows, slices.Equal) {
		return nil
	}
	layouts := t.layouts(positionFields(), positionDeletes)
	var outputs []*output
	for _, paths := range groupBy(sdk.SortedKeys(rows), func(path string) scope { return files[path].scope }) {
		at := files[paths[0]].scope
		l, err := layouts(at.spec)
		if err != nil {
			return err
		}
		o := &output{table: t, layout: l, partition: at.partition}
		if err := writePositions(ctx, o, paths, rows); err != nil {
			return err
		}
		outputs = append(outputs, o)
	}
	added, err := t.putAdditions(ctx, s.snapshot, outputs)
	if err == nil {
		s.deletes = stagedDeletes{added: added, rows: rows}
	}
	return err
}

// writePositions writes deletes in the order that the specification requires, given sorted paths.
func writePositions(ctx context.Context, o *output, paths []string, rows deletions) error {
	var value [8]byte
	for _, path := range paths {
		cells := cell{leaf: 0, value: []byte(path)}.append(nil)
		pathBytes := len(cells)
		for position := range rows[path].all() {
			binary.LittleEndian.PutUint64(value[:], uint64(position))
			cells = cell{leaf: 1, value: value[:]}.append(cells[:pathBytes])
			if err := o.add(ctx, cells); err != nil {
				return err
			}
		}
	}
	return o.flush(ctx)
}
