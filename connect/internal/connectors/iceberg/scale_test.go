//go:build unix

package iceberg

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/metrics"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

// measureEnv enables the measurements of large tables, which take many minutes.
const measureEnv = "ICEBERG_MEASURE"

func measuredLake(t *testing.T) *lake {
	if os.Getenv(measureEnv) != "1" {
		t.Skip("set " + measureEnv + "=1")
	}
	return newLake(t)
}

func cpuTime(t *testing.T, work func()) time.Duration {
	var before, after syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &before))
	work()
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// orders generates rows of about 30 bytes after compression, and remembers the last n of each ID.
type orders struct {
	random *rand.Rand
	offset int64
	n      []int32
}

func (o *orders) records(count int, id func() int64) []sdk.Record {
	records := conntest.Schemaless("t", make([]any, count)...)
	for i := range records {
		id := id()
		o.offset++
		o.n[id] = int32(o.offset)
		records[i].Offset = o.offset
		records[i].Key.Value = object{"id": id}
		records[i].Value.Value = object{
			"id": id, "n": o.offset, "region": fmt.Sprint("r", o.random.IntN(20)), "price": o.random.Float64(),
			"note": fmt.Sprintf("order %x", o.random.Uint64()),
		}
	}
	return records
}

// expect compares the number of rows and a checksum in the three readers. Java reads only small tables.
func (o *orders) expect(t *testing.T, l *lake, table string) {
	var rows, sum int64
	for _, n := range o.n {
		rows += int64(min(n, 1))
		sum += int64(n)
	}
	l.expect(t, "db.execute('SELECT count(*), sum(n) FROM lake.db."+table+"').fetchone()", []int64{rows, sum})
	column := "table('db." + table + "').scan(selected_fields=['n']).to_arrow()['n']"
	l.expect(t, "len(n := "+column+"), pyarrow.compute.sum(n).as_py()", []int64{rows, sum})
	if rows <= 1_000_000 {
		l.expectCount(t, table, int(rows))
	}
}

func (l *lake) log(t *testing.T, label, expression string) {
	fmt.Fprintln(l.ask, expression)
	line, err := l.results.ReadString('\n')
	must(t, err)
	t.Logf("%s: %s", label, strings.TrimSpace(line))
}

// TestMeasureManyCommits makes 9,999 commits of 100 records to an append table and to an upsert table.
// The next commit would merge all files of the append table.
func TestMeasureManyCommits(t *testing.T) {
	const commits, batch = 9_999, 100
	l := measuredLake(t)
	for _, name := range []string{"appends", "upserts"} {
		t.Run(name, func(t *testing.T) {
			o := &orders{random: rand.New(rand.NewPCG(1, 1)), n: make([]int32, commits*batch)}
			properties, id := expiring+"iceberg.tables=db."+name+" ", func() int64 { return o.offset }
			if name == "upserts" {
				properties += upserting
				id = func() int64 { return o.random.Int64N(100_000) }
			}
			task := conntest.OpenSink(t, Sink(), l.With(properties)).(*sink)
			var filesMax int
			cpu := cpuTime(t, func() {
				for range commits {
					settle(t, task, o.records(batch, id))
					files := 0
					for _, listed := range task.tables[task.router.tables[0]].files.manifests {
						files += len(filesWith(listed, dataRows))
					}
					filesMax = max(filesMax, files)
				}
			})
			_, inv := inspect(t, l.Config, tableName("db."+name))
			t.Logf("%s of CPU time for each commit; at most %d data files; now %d data files and %d delete files",
				cpu/commits, filesMax, len(inv.of(dataRows)), len(inv.of(positionDeletes)))
			o.expect(t, l, name)
			l.expect(t, fmt.Sprintf("copy('db.%s', 'db.%[1]sfresh')", name), nil)
			for _, table := range []string{name, name + "fresh"} {
				l.log(t, "DuckDB's seconds for "+table,
					"seconds('SELECT region, sum(price), max(note) FROM lake.db."+table+" GROUP BY region')")
			}
		})
	}
}

// peakMemory returns the highest size of the heap during some work, in MiB.
func peakMemory(work func()) (peak uint64) {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	done := make(chan struct{})
	runtime.GC()
	go func() { defer close(done); work() }()
	for ticks := time.Tick(5 * time.Millisecond); ; {
		select {
		case <-done:
			return peak >> 20
		case <-ticks:
			metrics.Read(samples)
			peak = max(peak, samples[0].Value.Uint64())
		}
	}
}

// TestMeasureLargeTable loads ten million rows, compacts them, and commits 20,000 random changes.
func TestMeasureLargeTable(t *testing.T) {
	const rows, batch = 10_000_000, 250_000
	l := measuredLake(t)
	o := &orders{random: rand.New(rand.NewPCG(1, 1)), n: make([]int32, rows)}
	open := func(properties string) *sink {
		return conntest.OpenSink(t, Sink(), l.With(inS3("large")+properties)).(*sink)
	}
	loader := open(uncompacted + "iceberg.tables.default-id-columns=id")
	var cpu time.Duration
	for range rows / batch {
		records := o.records(batch, func() int64 { return o.offset })
		cpu += cpuTime(t, func() { settle(t, loader, records) })
	}
	t.Logf("appending takes %s of CPU time", cpu)
	compactor := open("")
	peak := peakMemory(func() { cpu = cpuTime(t, func() { settle(t, compactor, nil) }) })
	_, inv := inspect(t, l.Config, "db.large")
	t.Logf("compaction to %d files takes %s of CPU time; the heap has up to %d MiB", len(inv.files), cpu, peak)
	task := open(upserting)
	for range 3 {
		records := o.records(20_000, func() int64 { return o.random.Int64N(rows) })
		t.Logf("a commit takes %s of CPU time", cpuTime(t, func() { settle(t, task, records) }))
	}
	o.expect(t, l, "large")
}
