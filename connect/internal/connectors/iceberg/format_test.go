package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

var must = conntest.Check

func typeOf(t *testing.T, text string) *dataType {
	parsed := &dataType{}
	must(t, json.Unmarshal([]byte(`"`+text+`"`), parsed))
	return parsed
}

// The hashes are the examples of the table specification.
func TestBucketHash(t *testing.T) {
	for _, c := range []struct {
		kind  string
		value any
		want  int32
	}{
		{"int", "34", 2017239379}, {"long", "34", 2017239379}, {"decimal(9,2)", "14.20", -500754589}, {"date", "2017-11-16", -653330422}, {"time", "22:31:08", -662762989},
		{"timestamp", "2017-11-16T22:31:08", -2047944441}, {"timestamptz", "2017-11-16T14:31:08-08:00", -2047944441}, {"string", "iceberg", 1210000089},
		{"uuid", "f79c3e09-677c-4bbd-a479-3f349cb785e7", 1488055340}, {"fixed[4]", []byte{0, 1, 2, 3}, -188683207},
	} {
		value, err := typeOf(t, c.kind).convert(sdk.Data{Value: c.value})
		if must(t, err); int32(bucketHash(typeOf(t, c.kind), value)) != c.want {
			t.Errorf("%s: wrong hash", c.kind)
		}
	}
}

func TestTransforms(t *testing.T) {
	const before = "1969-12-31T23:59:59.999999"
	for _, c := range [][4]string{
		{"year", "timestamp", before, "-1"}, {"month", "date", "1968-12-31", "-13"}, {"day", "timestamp", before, "1969-12-31"}, {"hour", "timestamptz", before, "-1"},
		{"truncate[10]", "int", "-1", "-10"}, {"truncate[50]", "decimal(9,2)", "10.65", "10.50"}, {"truncate[2]", "string", "ž😀c", "ž😀"},
	} {
		tr, err := newTransform(c[0], typeOf(t, c[1]))
		must(t, err)
		value, _ := typeOf(t, c[1]).convert(sdk.Data{Value: c[2]})
		if want, _ := tr.result.convert(sdk.Data{Value: c[3]}); !bytes.Equal(tr.apply(value), want) {
			t.Errorf("%v: got %x", c, tr.apply(value))
		}
	}
}

func TestEvolution(t *testing.T) {
	s, lastID := schema{}, 0
	for _, c := range [][2]string{
		{`{"a": 1, "none": null, "empty": [], "list": [null, 1, 1.5]}`, `{"fields":[{"id":1,"name":"a","required":false,"type":"long"},{"id":2,"name":"list","required":false,"type":{"element":"double","element-id":3,"element-required":false,"type":"list"}}],"type":"struct"}`},
		{`{"o": [{"x": "s"}, {"y": true}]}`, `{"id":6,"name":"x","required":false,"type":"string"},{"id":7,"name":"y","required":false,"type":"boolean"}`},
	} {
		value, err := sdk.ParseJSON([]byte(c[0]))
		must(t, err)
		e := evolution{oldID: lastID}
		s, err = e.fit(s, sdk.Data{Value: value})
		must(t, err)
		if got, _ := json.Marshal(s.root()); !bytes.Contains(got, []byte(c[1])) {
			t.Errorf("%s: got %s", c[0], got)
		}
		lastID = e.lastID
	}
}

// Generated records fit the schema that is derived from the first record, and their file is valid.
func TestGeneratedFiles(t *testing.T) {
	for seed := range uint64(30) {
		records, _ := generate("t", rand.New(rand.NewPCG(seed, 0)), 20, 1)
		s, err := (&evolution{create: true}).fit(schema{}, records[0].Value)
		must(t, err)
		l, err := newLayout(s, spec{})
		must(t, err)
		w := newFileWriter(l, "")
		for i := range records {
			r, err := (&encoder{}).encode(l, &records[i])
			must(t, err)
			must(t, w.add(r.cells))
		}
		data, err := w.close()
		must(t, err)
		columns := w.columns
		file, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
		if must(t, err); file.NumRows() != 20 || file.Schema().Fields()[0].ID() != 1 || integerOf(columns[0].upper) != 19 {
			t.Errorf("seed %d: %d rows of %s", seed, file.NumRows(), file.Schema())
		}
	}
}

func TestManifestList(t *testing.T) {
	want := []manifest{
		{path: "a", length: 1, spec: 2, content: 1, sequence: 4, minSequence: 3, snapshot: 1 << 62, files: [3]int64{1, 2, 3}, rows: [3]int64{4, 5, 6}, keyMetadata: []byte{1}},
		{path: "b", partitions: []summary{{true, nil, nil, nil}, {false, true, []byte{}, []byte("z")}}}, {path: "c", partitions: []summary{}},
	}
	s := &snapshot{Summary: map[string]string{"total-data-files": "3"}}
	file, err := encodeList(s, want)
	must(t, err)
	got, err := decodeList(file, s)
	if must(t, err); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	for cut := range file[:len(file)-1] {
		if _, err := decodeList(file[:cut], s); err == nil {
			t.Fatalf("accepted the first %d of %d bytes", cut, len(file))
		}
	}
}

func TestInvalidConfiguration(t *testing.T) {
	c := conntest.Config{"iceberg.catalog.uri": "http://127.0.0.1:0", "iceberg.tables": "a.b"}
	for _, wrong := range [][3]string{
		{"iceberg.catalog.uri", "thrift://127.0.0.1:0", "only REST"}, {"iceberg.tables", "events", "NAMESPACE.TABLE"}, {"iceberg.tables", "a.b/c", "NAMESPACE.TABLE"},
		{"iceberg.tables.default-partition-by", "bucket(id)", "bucket(column, N)"}, {"iceberg.table.a.b.route-regex", "x", "route-field"}, {createPrefix + "format-version", "3", "version 2"},
	} {
		conntest.WantProblem(t, Sink(), c.With(fmt.Sprint(wrong[0], "=", wrong[1])), wrong[0], wrong[2])
	}
}

// A catalog cannot make the worker write outside the configured warehouse.
func TestLocalLocations(t *testing.T) {
	for _, c := range [][2]string{{"", "file:///w/t"}, {"/w", "file:///w/../x"}, {"/w", "/w2/t"}, {"/w", "hdfs://b/t"}} {
		if _, err := (&storage{localRoot: c[0]}).resolve(c[1]); err == nil {
			t.Errorf("accepted %v", c)
		}
	}
}
