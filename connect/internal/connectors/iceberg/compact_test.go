package iceberg

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	uncompacted = compactKey + "=false "
	equalities  = deleteFilesKey + "=equality "
)

// upsert returns the records that set the rows with the IDs from first to last.
func (s *source) upsert(first, last int64) (records []sdk.Record) {
	for id := first; id <= last; id++ {
		s.rows[id] = object{"id": id, "n": int64(len(s.records)), "region": fmt.Sprint("r", id%3)}
		records = append(records, s.emit(object{"id": id}, s.rows[id])...)
	}
	return records
}

// fill makes enough commits without compaction for a merge. Each adds three rows.
func (s *source) fill(t *testing.T, task *sink) {
	for range mergeFilesMin {
		first := 100 + int64(len(s.records))
		settle(t, task, s.upsert(first, first+2))
	}
}

// prepared returns a compaction that is ready to commit.
func prepared(t *testing.T, task *sink) *job {
	t.Helper()
	j, err := (&table{sink: task, name: task.router.tables[0]}).startJob(t.Context())
	if must(t, err); j == nil {
		t.Fatal("no compaction is due")
	}
	<-j.done
	must(t, j.err)
	return j
}

// Compactions are prepared at random times, and committed after other commits, conversions and compactions.
func TestInterleavedCompactions(t *testing.T) {
	for seed, by := range []string{"", "bucket(id,2)", "region"} {
		c, s := newMemoryCatalog(t, by, "write.target-file-size-bytes=30000"), newSource(uint64(seed))
		writers := []*sink{c.open(upserting + uncompacted), c.open(upserting + equalities)}
		compactor := c.open(upserting)
		planner := &table{sink: compactor, name: "db.t"}
		var jobs []*job
		outcomes := map[bool]int{}
		for range 45 {
			settle(t, writers[s.random.IntN(5)/4], s.change(1+s.random.IntN(12)))
			j, err := planner.startJob(t.Context())
			if must(t, err); j != nil {
				<-j.done
				jobs = append(jobs, j)
			}
			for len(jobs) > s.random.IntN(4) {
				at := s.random.IntN(len(jobs))
				err := jobs[at].finish(t.Context())
				if jobs = slices.Delete(jobs, at, at+1); !errors.Is(err, errOvertaken) {
					must(t, err)
				}
				outcomes[err == nil]++
			}
			if c.count(equalityDeletes) == 0 {
				c.expect(s.lines())
			}
		}
		settle(t, compactor, nil)
		if c.expect(s.lines()); outcomes[true] < 3 || outcomes[false] < 3 {
			t.Errorf("%q: the outcomes are %v", by, outcomes)
		}
	}
}

// A large file is split, and rows in each part are deleted before the commit.
func TestDeletesFollowCopiedRows(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	writer := c.open(upserting + uncompacted)
	settle(t, writer, s.upsert(0, 2999))
	settle(t, writer, s.upsert(500, 1099))
	c.edit(func(m *metadata) { m.Properties["write.target-file-size-bytes"] = "4000" })
	j := prepared(t, c.open(upserting))
	settle(t, writer, slices.Concat(s.upsert(0, 0), s.upsert(499, 499), s.upsert(1100, 1700), s.upsert(2999, 2999)))
	must(t, j.finish(t.Context()))
	if c.expect(s.lines()); len(j.stored()) < 2 {
		t.Errorf("the compaction has written %v", j.stored())
	}
}

func TestRollbackDuringCompaction(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	writer := c.open(upserting + uncompacted)
	s.fill(t, writer)
	var earlier ref
	c.edit(func(m *metadata) { earlier = m.Refs[mainBranch] })
	settle(t, writer, s.emit(object{"id": int64(100)}, nil))
	before := c.stored()
	j := prepared(t, c.open(upserting))
	c.edit(func(m *metadata) { m.Refs[mainBranch] = earlier })
	if err := j.finish(t.Context()); !errors.Is(err, errOvertaken) || !slices.Equal(c.stored(), before) {
		t.Errorf("got %v, and the files %v instead of %v", err, c.stored(), before)
	}
	c.expect(s.lines())
}

func TestCommittedCompactionThatSeemsRejected(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	s.fill(t, c.open(uncompacted))
	c.edit(func(*metadata) { c.repeatsRequests = true })
	settle(t, c.open(""), nil)
	if c.expect(s.lines()); c.count(dataRows) != 1 {
		t.Errorf("%d files remain", c.count(dataRows))
	}
}

// An appending sink does not read deletes, so it leaves their data files to the engine that wrote them.
func TestAppendingSinkSparesDeletedRows(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	s.fill(t, c.open(uncompacted))
	j := prepared(t, c.open(""))
	settle(t, c.open(upserting+uncompacted), s.upsert(100, 100))
	if err := j.finish(t.Context()); !errors.Is(err, errOvertaken) {
		t.Errorf("got %v", err)
	}
	s.fill(t, c.open(""))
	if c.expect(s.lines()); c.count(dataRows) != mergeFilesMin+2 {
		t.Errorf("%d files remain", c.count(dataRows))
	}
}

func TestOtherTasksTakeOver(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	task := c.open("")
	task.ID = 1
	task.backlog = nil
	s.fill(t, task)
	var counts []int
	for id := range int64(3) {
		counts = append(counts, c.count(dataRows))
		settle(t, task, s.upsert(id, id))
	}
	if c.expect(s.lines()); !slices.Equal(counts, []int{10, 11, 1}) {
		t.Errorf("the table had %v files", counts)
	}
}

// The table is converted without a record, and expiry then deletes exactly the replaced files.
func TestConversionAndExpiry(t *testing.T) {
	c, s := newMemoryCatalog(t, "region", "history.expire.max-snapshot-age-ms=0"), newSource(1)
	old := c.open(upserting + equalities)
	for range 25 {
		settle(t, old, s.change(8))
	}
	task := c.open(upserting + expireKey + "=true")
	settle(t, task, nil)
	c.expect(s.lines())
	for snapshots := 0; snapshots != 1; c.edit(func(m *metadata) { snapshots = len(m.Snapshots) }) {
		c.edit(func(m *metadata) {
			for i := range m.Snapshots {
				m.Snapshots[i].TimestampMs = 0
			}
		})
		settle(t, task, s.emit(object{"id": int64(999)}, nil))
	}
	inv := c.inventory()
	if c.expect(s.lines()); !slices.Equal(c.stored(), sdk.SortedKeys(inv.byPath)) {
		t.Errorf("the directory has %d files, and the table has %d", len(c.stored()), len(inv.files))
	}
}

// problems holds the problems that a task's status shows.
type problems struct {
	sdk.Observer
	texts map[string]string
}

func (p *problems) SetProblem(name, text string) { p.texts[name] = text }

func TestUnreadableFile(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	s.fill(t, c.open(uncompacted))
	c.damage()
	appender, status := c.open(""), &problems{texts: map[string]string{}}
	appender.Observer = status
	settle(t, appender, s.upsert(1, 1))
	conntest.WantError(t, fmt.Errorf("%v", status.texts), "cannot compact the files of table db.t: cannot read")
	if c.count(dataRows) != 2 {
		t.Errorf("%d files remain", c.count(dataRows))
	}

	update := s.upsert(100, 100)
	conntest.WantError(t, c.bench(upserting+deleteFilesKey+"=position").TryPut(update), "cannot read the file")
	upserter := c.bench(upserting + uncompacted)
	must(t, upserter.TryPut(update))
	conntest.WantError(t, fmt.Errorf("%v", upserter.Problems()), "receives equality deletes")
	if c.count(equalityDeletes) != 1 {
		t.Error("the old row is not deleted")
	}
}

// A file that is missing may have expired, so the commit must be repeated. Bounds spare it for other keys.
func TestMissingFile(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	task := c.open(upserting)
	settle(t, task, s.upsert(10, 20))
	must(t, os.Remove(c.stored()[0]))
	settle(t, task, slices.Concat(s.upsert(9, 9), s.upsert(21, 21)))
	if err := task.Put(t.Context(), s.upsert(20, 20)); !sdk.IsRetriable(err) {
		t.Errorf("got %v", err)
	}
}

func TestLargeTableReceivesEqualityDeletes(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	settle(t, c.open(upserting), s.upsert(1, 2))
	c.edit(func(m *metadata) { m.Snapshots[0].Summary["total-position-deletes"] = fmt.Sprint(-scanRowsMax) })
	b := c.bench(upserting)
	must(t, b.TryPut(s.upsert(1, 1)))
	if problems := b.Problems(); len(problems) != 1 || !strings.Contains(fmt.Sprint(problems), "100000000 rows") {
		t.Errorf("got %v", problems)
	}
	settle(t, c.open(upserting+deleteFilesKey+"=position"), nil)
	if c.count(equalityDeletes) != 0 || c.count(positionDeletes) != 1 {
		t.Error("the deletes are not converted")
	}
}

func TestSlowScansLengthenTheInterval(t *testing.T) {
	c, s := newMemoryCatalog(t, "", ""), newSource(0)
	task, now, step := c.open(upserting+uncompacted), time.Now(), 10*time.Second
	task.Now = func() time.Time { now = now.Add(step); return now }
	must(t, task.Put(t.Context(), s.upsert(1, 1)))
	step = 0
	for i, wait := range []time.Duration{0, 29 * time.Second, time.Second} {
		now = now.Add(wait)
		must(t, task.Put(t.Context(), s.upsert(int64(2+i), int64(2+i))))
		if want := 1 + i/2; c.count(dataRows) != want {
			t.Errorf("step %d: got %d files, want %d", i, c.count(dataRows), want)
		}
	}
}

// Over 10,000 commits, a partition has at most 50 small files, and a row is copied at most four times.
func TestRewritePlans(t *testing.T) {
	for _, rowsMax := range []int64{1, 40, 3000, 400_000} {
		const rowBytes = 20
		random := rand.New(rand.NewPCG(1, 1))
		newFile := func(rows int64) candidate {
			return candidate{liveFile: &liveFile{path: "A" + fileSuffix, rows: rows, bytes: rows * rowBytes}}
		}
		files := slices.Repeat([]candidate{{liveFile: &liveFile{path: "foreign.parquet", rows: 1}}}, mergeFilesMin)
		var appended, copied int64
		for range 10_000 {
			files = append(files, newFile(1+random.Int64N(rowsMax)))
			appended += files[len(files)-1].rows
			for sets := planRewrites(files, fileBytesMax); len(sets) > 0; sets = planRewrites(files, fileBytesMax) {
				var rows int64
				for _, c := range sets[0] {
					rows += c.rows
				}
				files = slices.DeleteFunc(files, func(c candidate) bool { return slices.Contains(sets[0], c) })
				if copied += rows; newFile(rows).isMergeable(fileBytesMax) {
					files = append(files, newFile(rows))
				}
			}
			if small := len(files) - mergeFilesMin; small > 50 || files[mergeFilesMin-1].isOwn() {
				t.Fatalf("up to %d rows: %d small files", rowsMax, small)
			}
		}
		if t.Logf("up to %d rows: %.2f copies", rowsMax, float64(copied)/float64(appended)); copied > 4*appended {
			t.Errorf("up to %d rows: copied %d of %d rows", rowsMax, copied, appended)
		}
	}
}
