package iceberg

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
)

// keyColumns holds the columns that identify a row, in the order of their IDs.
type keyColumns []*field

// newKeyColumns returns the named columns, or by default the identifier fields of the schema.
func newKeyColumns(s schema, names []string, ignoreCase bool) (keys keyColumns, err error) {
	var ids []int
	for _, name := range names {
		f := s.root().lookup(name, ignoreCase)
		if f == nil {
			return nil, fmt.Errorf("the identifier column %s does not exist", name)
		}
		ids = append(ids, f.ID)
	}
	if ids == nil {
		ids = s.Identifiers
	}
	return keyColumnsOf(s, ids)
}

// keyColumnsOf returns the columns with the given IDs.
func keyColumnsOf(s schema, ids []int) (keys keyColumns, err error) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		at := slices.IndexFunc(s.Fields, func(f *field) bool { return f.ID == id })
		if at < 0 || s.Fields[at].Type.isNested() || s.Fields[at].Type.isFloat() {
			return nil, fmt.Errorf("the identifier column with ID %d must be a top-level field that is neither nested nor floating point", id)
		}
		keys = append(keys, s.Fields[at])
	}
	if keys == nil {
		return nil, errors.New("upserts require identifier columns: set the table's identifier fields, or iceberg.tables.default-id-columns")
	}
	return keys, nil
}

func (k keyColumns) names() (names []string) {
	for _, f := range k {
		names = append(names, f.source())
	}
	return names
}

func (k keyColumns) ids() (ids []int) {
	for _, f := range k {
		ids = append(ids, f.ID)
	}
	return ids
}

// encode returns the key of a row, or "" if a part of it is null. The key remains the same when a
// column is widened. It is never rounded, because different rows could then replace each other.
func (k keyColumns) encode(r *rules, fields []tabular.Field) (string, error) {
	var key []byte
	for _, f := range k {
		d, _ := r.find(fields, f.source())
		if tabular.IsNull(d.Value) {
			return "", nil
		}
		value, err := f.Type.convert(d)
		if r.ofTopic && d.Schema != nil && !errors.Is(err, tabular.ErrInexact) {
			value, err = f.Type.convertForTopic(d)
		}
		if err != nil {
			return "", tabular.Invalid("identifier column %s: type %s: %w", f.Name, f.Type, err)
		}
		if f.Type.kind == kindInt {
			value = int64Value(integerOf(value))
		}
		key = appendValue(key, value)
	}
	return string(key), nil
}

// deleteSpec returns the partition specification for equality deletes, if the table has a suitable
// one. A delete file applies only to its own partition, unless its specification is unpartitioned.
// It may therefore be partitioned only if the key has always determined a row's partition.
func (k keyColumns) deleteSpec(specs []spec) (spec, bool) {
	outsideKey := func(f specField) bool { return !slices.Contains(k.ids(), f.SourceID) }
	for _, p := range specs {
		if len(p.Fields) == 0 || len(specs) == 1 && !slices.ContainsFunc(p.Fields, outsideKey) {
			return p, true
		}
	}
	return spec{}, false
}

// deleteRows returns the rows of the equality delete files for encoded keys.
func (k keyColumns) deleteRows(s schema, p spec, keys []string) ([]*row, error) {
	l, err := newLayout(schema{Fields: k}, p)
	if err != nil {
		return nil, err
	}
	l.schema = s // a manifest holds the table's whole schema
	l.content = equalityDeletes
	rows, columns := make([]*row, len(keys)), make([][]byte, len(k))
	for i, key := range keys {
		rest := []byte(key)
		for at, f := range k {
			c := cell{leaf: at}
			c.value, rest = nextValue(rest)
			if f.Type.kind == kindInt {
				c.value = int32Value(integerOf(c.value))
			}
			if !f.Required {
				c.definition = 1
			}
			columns[at] = c.append(columns[at][:0])
		}
		partition, err := l.partitionOf(columns)
		if err != nil {
			return nil, err
		}
		rows[i] = &row{layout: l, partition: partition, cells: bytes.Join(columns, nil)}
	}
	return rows, nil
}

// reduce returns the net effect of changes: the rows to add, and either the keys to delete from
// earlier snapshots or the last truncation. The deletes do not apply to their own snapshot, so
// only the last row of each key is added. Inserts also delete, because sources repeat them.
func reduce(changes []*row) (added []*row, deleted []string, truncation *row) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(changes) {
		if r.op == opTruncate {
			deleted, truncation = nil, r
			break
		}
		if r.op == opAppend || r.op == opUpsert && !seen[r.key] {
			added = append(added, r)
		}
		for _, key := range [...]string{r.key, r.oldKey} {
			if key != "" && !seen[key] {
				seen[key] = true
				deleted = append(deleted, key)
			}
		}
	}
	slices.Reverse(added)
	slices.Reverse(deleted)
	return added, deleted, truncation
}
