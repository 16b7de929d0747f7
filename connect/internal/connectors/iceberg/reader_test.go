package iceberg

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

// storedFile returns a table that can read a Parquet file.
func storedFile(t *testing.T, data []byte, rows int) (*table, *liveFile) {
	dir := t.TempDir()
	f := &liveFile{path: filepath.Join(dir, "f"), rows: int64(rows), bytes: int64(len(data)), isPlainParquet: true}
	must(t, os.WriteFile(f.path, data, 0o600))
	return &table{sink: &sink{storage: &storage{localRoot: dir}}}, f
}

func encodeAll(t *testing.T, s schema, records []sdk.Record) (rows [][]byte, file []byte) {
	l, err := newLayout(s, spec{})
	must(t, err)
	w := newFileWriter(l, "")
	for i := range records {
		r, err := (&encoder{}).encode(l, &records[i])
		must(t, err)
		must(t, w.add(r.cells))
		if rows = append(rows, r.cells); i%7 == 6 {
			must(t, w.to.Flush())
		}
	}
	file, err = w.close()
	must(t, err)
	return rows, file
}

func readCells(t *testing.T, from *table, f *liveFile, fields []*field) (rows [][]byte, err error) {
	err = from.read(t.Context(), reading{f, fields, 0, func(_ int64, columns []*column) (err error) {
		var cells []byte
		for leaf, c := range columns {
			if cells, err = c.appendRow(cells, leaf); err != nil {
				return err
			}
		}
		rows = append(rows, cells)
		return nil
	}})
	return rows, err
}

// evolveRandomly makes the changes that Iceberg allows, at any depth.
func evolveRandomly(r *rand.Rand, t *dataType, lastID *int) {
	for i, f := range t.fields {
		if isMapKey := t.kind == kindMap && i == 0; !isMapKey && r.IntN(3) == 0 {
			f.Required = false
		}
		if f.Type.kind == kindInt && r.IntN(2) == 0 {
			f.Type = &dataType{kind: kindLong}
		}
		evolveRandomly(r, f.Type, lastID)
	}
	if t.kind != kindStruct {
		return
	}
	*lastID += 2
	element := &field{ID: *lastID - 1, Name: "element", Required: true, Type: &dataType{kind: kindString}}
	kinds := []*dataType{{kind: kindLong}, {kind: kindList, fields: []*field{element}}}
	t.fields = append(t.fields, &field{ID: *lastID, Name: "added", Type: kinds[r.IntN(2)]})
	r.Shuffle(len(t.fields), func(i, j int) { t.fields[i], t.fields[j] = t.fields[j], t.fields[i] })
}

// Reading an old file in a new schema gives the rows that its records have in the new schema.
func TestReadInLaterSchema(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		records, _ := generate("t", random, 20, 1)
		e := &evolution{create: true}
		old, err := e.fit(schema{}, records[0].Value)
		must(t, err)
		_, data := encodeAll(t, old, records)
		root := old.root().clone()
		evolveRandomly(random, root, &e.lastID)
		want, _ := encodeAll(t, schema{Fields: root.fields}, records)
		root.fields[0].Name = "renamed"
		from, f := storedFile(t, data, len(records))
		got, err := readCells(t, from, f, root.fields)
		if must(t, err); !slices.EqualFunc(got, want, bytes.Equal) {
			t.Fatalf("seed %d: got %x\nwant %x", seed, got, want)
		}
	}
}

// A key in a file equals the key of its record, for every type.
func TestStoredKeys(t *testing.T) {
	for kind, values := range map[string][]any{
		"int": {"0", "-1", "2147483647"}, "long": {"-9223372036854775808"}, "boolean": {true, false},
		"string": {"", "ž"}, "binary": {[]byte{}, []byte{0}}, "fixed[2]": {[]byte{0, 1}},
		"uuid": {"f79c3e09-677c-4bbd-a479-3f349cb785e7"}, "date": {"1969-12-31"}, "time": {"22:31:08"},
		"timestamp": {"1960-11-16T22:31:08"}, "timestamptz": {"2017-11-16T14:31:08-08:00"},
		"decimal(9,2)": {"0", "1.27", "1.28", "-1.28", "-1.29"}, "decimal(18,0)": {"0", "-1", "-32768", "32768"},
		"decimal(38,1)": {"0", "-12.8", "12.8", "-1234567890123456789012345"},
	} {
		keys := keyColumns{{ID: 1, Name: "k", Required: true, Type: typeOf(t, kind)}}
		var records []sdk.Record
		var want, got []string
		for _, v := range values {
			records = append(records, conntest.Schemaless("t", object{"k": v})...)
			key, err := keys.encode(&rules{}, []tabular.Field{{Name: "k", Data: sdk.Data{Value: v}}})
			must(t, err)
			want = append(want, key)
		}
		_, data := encodeAll(t, schema{Fields: keys}, records)
		from, f := storedFile(t, data, len(records))
		add := func(_ int64, key []byte) { got = append(got, string(key)) }
		if must(t, from.readKeys(t.Context(), f, newSearch(keys, nil).columns, add)); !slices.Equal(got, want) {
			t.Errorf("%s: got %x, want %x", kind, got, want)
		}
	}
}

func TestFilesThatCouldBeMisread(t *testing.T) {
	withID := func(n parquet.Node) parquet.Node { return parquet.FieldID(n, 1) }
	for _, c := range []struct {
		node       parquet.Node
		kind, want string
	}{
		{parquet.Int(64), "long", "no field ID"},
		{withID(parquet.Timestamp(parquet.Millisecond)), "timestamptz", "not supported"},
		{withID(parquet.Leaf(parquet.Int96Type)), "timestamp", "not supported"},
		{withID(parquet.Uint(32)), "long", "not supported"},
		{withID(parquet.Int(64)), "int", "not supported"},
		{withID(parquet.Decimal(1, 9, parquet.Int32Type)), "decimal(9,2)", "not supported"},
		{withID(parquet.Repeated(parquet.Int(64))), "long", "not supported"},
		{parquet.FieldID(parquet.Int(64), 2), "long", "the partition column a is missing"},
	} {
		var file bytes.Buffer
		must(t, parquet.NewGenericWriter[any](&file, parquet.NewSchema("t", parquet.Group{"a": c.node})).Close())
		from, f := storedFile(t, file.Bytes(), 0)
		f.constants = []int{1}
		_, err := readCells(t, from, f, []*field{{ID: 1, Name: "a", Type: typeOf(t, c.kind)}})
		conntest.WantError(t, err, c.want)
	}
}

// A damaged file gives an error or its rows. Only its footer has no checksum.
func TestDamagedFiles(t *testing.T) {
	fields := []*field{{ID: 1, Name: "id", Required: true, Type: &dataType{kind: kindLong}}}
	want, data := encodeAll(t, schema{Fields: fields}, conntest.Numbered("t", 10))
	from, f := storedFile(t, data, len(want))
	for at := range data {
		damaged := bytes.Clone(data)
		damaged[at] ^= 2
		must(t, os.WriteFile(f.path, damaged, 0o600))
		if got, err := readCells(t, from, f, fields); err == nil && !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("byte %d: got %x", at, got)
		}
	}
	for _, rows := range []int{9, 11} {
		from, f := storedFile(t, data, rows)
		_, err := readCells(t, from, f, fields)
		conntest.WantError(t, err, fmt.Sprint(rows))
	}
}
