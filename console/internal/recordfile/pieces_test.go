package recordfile

import (
	"runtime"
	"strings"
	"testing"
)

func liveBytes() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestRecordsAreNotHeldTogether(t *testing.T) {
	const rows = 50_000
	for name, text := range map[string]string{
		"CSV":        strings.Repeat("long_name_", 20) + "\n" + strings.Repeat("1\n", rows),
		"JSON lines": strings.Repeat("{}\n", rows),
		"JSON array": "[" + strings.Repeat("{},", rows-1) + "{}]",
	} {
		before := liveBytes()
		f, err := Open([]byte(text), true)
		for pass := 0; pass < 2 && err == nil; pass++ {
			count, held := 0, 0
			err = f.Each(func(Entry) error {
				count++
				if count == rows {
					held = liveBytes() - before
				}
				return nil
			})
			if count != rows || held > 1<<20 {
				t.Errorf("%s: %d records hold %d bytes", name, count, held)
			}
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLimitsOfOneRecord(t *testing.T) {
	long := strings.Repeat("a", headersBytesMax+1)
	for text, want := range map[string]string{
		"value\n1\n2" + strings.Repeat(",", columnsMax): "error: line 3 has more than 100000 columns",
		"value,headers\n1," + long:                      "error: line 2: the headers are longer than 4 MiB",
		`{"value":"","headers":{"h":"` + long + `"}}`:   "error: line 1: the headers are longer than 4 MiB",
		`[ 1 , null , { "key" : 2 , "value" : null } ]`: "null<1> null<null> <2>null",
	} {
		got := read(text, false)
		if got != want {
			t.Errorf("%.50q: got %.100s, want %s", text, got, want)
		}
	}
}
