package iceberg

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// BenchmarkSearch looks for 20,000 keys in a file with a million rows.
func BenchmarkSearch(b *testing.B) {
	const rows = 1_000_000
	keys := keyColumns{{ID: 1, Name: "id", Required: true, Type: &dataType{kind: kindLong}}}
	l, err := newLayout(schema{Fields: keys}, spec{})
	if err != nil {
		b.Fatal(err)
	}
	w, random := newFileWriter(l, ""), rand.New(rand.NewPCG(1, 1))
	var changed []string
	for id := range int64(rows) {
		if err := w.add(cell{value: int64Value(id)}.append(nil)); err != nil {
			b.Fatal(err)
		}
		if id < 20_000 {
			changed = append(changed, string(appendValue(nil, int64Value(random.Int64N(10*rows)))))
		}
	}
	data, err := w.close()
	f := &liveFile{path: filepath.Join(b.TempDir(), "f"), rows: rows, bytes: int64(len(data)), isPlainParquet: true}
	if err != nil || os.WriteFile(f.path, data, 0o600) != nil {
		b.Fatal("cannot write the file")
	}
	t := &table{sink: &sink{storage: &storage{localRoot: filepath.Dir(f.path)}}}
	for b.Loop() {
		if _, err := t.find(b.Context(), &inventory{}, []*liveFile{f}, newSearch(keys, changed)); err != nil {
			b.Fatal(err)
		}
	}
}
