package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// aggregates has an aggregate in memory, and one whose state is large enough to move to disk.
const aggregates = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM sales (item STRING KEY, n INT) WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'AVRO', PARTITIONS = 1);
CREATE TABLE sold WITH (KAFKA_TOPIC = 'sold', VALUE_FORMAT = 'DELIMITED') AS
  SELECT item, COUNT(*) AS sales, SUM(n) AS total, CAST(AVG(n) AS DOUBLE) AS mean FROM sales GROUP BY item;
CREATE STREAM notes (id STRING KEY, body STRING) WITH (KAFKA_TOPIC = 'notes', VALUE_FORMAT = 'KAFKA', PARTITIONS = 1);
CREATE TABLE drafts WITH (KAFKA_TOPIC = 'drafts', VALUE_FORMAT = 'DELIMITED') AS
  SELECT id, COUNT(*) AS edits, LEN(EARLIEST_BY_OFFSET(body)) AS first_length FROM notes GROUP BY id;
INSERT INTO sales VALUES ('tea', 5);`

// The number and the size of the records in the topic notes.
const notes, noteBytes = 24, 500_000

// diskStore matches the directory with the state of the table drafts.
const diskStore = "sql/*/*DRAFTS*/aggregate-0"

func (s *system) writeAggregates() {
	s.query(aggregates)
	var input strings.Builder
	for i := range notes {
		fmt.Fprintf(&input, "%d:%s\n", i+1, strings.Repeat("x", noteBytes))
	}
	s.run(input.String(), "produce notes -k : -z zstd")
	s.readUntil("drafts", prefix(fmt.Sprint(notes, "=")))
	s.readUntil("sold", prefix("tea=1,"))
	must(s.t, wait.Until(s.ctx, func() error {
		return wait.Expect(len(s.glob(diskStore+"/*.sst")) > 0, "the SQL server has no state on disk")
	}))
}

func (s *system) advanceAggregates(round int) {
	s.query("INSERT INTO sales VALUES ('tea', 5); INSERT INTO notes VALUES ('1', 'short');")
	for topic, want := range map[string]string{
		"sold":   fmt.Sprintf("tea=%d,%d,5.0", round+1, 5*(round+1)),
		"drafts": fmt.Sprintf("1=%d,%d", round+1, noteBytes),
	} {
		got := s.readUntil(topic, prefix(want))
		if got[len(got)-1] != want || len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) {
			s.t.Errorf("%s has %q, want distinct results that end with %q", topic, got, want)
		}
	}
	if got := s.query("SELECT first_length FROM drafts WHERE id = '2';"); !strings.Contains(got, fmt.Sprint(noteBytes)) {
		s.t.Errorf("the pull query returned %s", got)
	}
	if stores := s.glob(diskStore); len(stores) != 1 || len(s.glob(diskStore+"/marker")) != 1 {
		s.t.Errorf("the SQL server did not use its state on disk: %q", stores)
	}
}

// windows needs the rules of level 3. Each hour, visitors emits one count behind a repartition, and unknown
// compares with NULL as the standard does.
const windows = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM visits (id STRING KEY, page STRING, ms BIGINT, n INT)
  WITH (KAFKA_TOPIC = 'visits', VALUE_FORMAT = 'JSON', PARTITIONS = 1, TIMESTAMP = 'ms');
SET 'moldau.sql.repartition.sources' = 'true';
CREATE TABLE visitors WITH (KAFKA_TOPIC = 'visitors', VALUE_FORMAT = 'DELIMITED') AS
  SELECT page, COUNT(*) AS visits, MIN(n) AS first_n FROM visits WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 0 SECONDS) GROUP BY page EMIT FINAL;
SET 'moldau.sql.rules' = 'standard';
CREATE STREAM unknown WITH (KAFKA_TOPIC = 'unknown', VALUE_FORMAT = 'DELIMITED') AS
  SELECT id, (n > NULLIF(n, n)) IS NULL AS is_unknown FROM visits;`

func (s *system) writeWindows() {
	s.query(windows)
	s.advanceWindows(0)
}

// advanceWindows adds the second visit to the window that the previous round has opened, and opens the next one.
func (s *system) advanceWindows(round int) {
	// The times are in the future, so that the retention of the queries' topics spares an old sample.
	start := time.Date(2200, 1, 1, round, 0, 0, 0, time.UTC)
	const insert = "INSERT INTO visits VALUES ('%s', '/', %d, %d);"
	if round > 0 {
		s.query(fmt.Sprintf(insert, fmt.Sprint("late", round), start.Add(-time.Minute).UnixMilli(), round))
	}
	id := fmt.Sprint("early", round)
	s.query(fmt.Sprintf(insert, id, start.Add(time.Minute).UnixMilli(), round))

	flags := s.readUntil("unknown", prefix(id+"="))
	if flags[len(flags)-1] != id+"=true" {
		s.t.Errorf("the query has lost the standard rules: %q", flags)
	}
	if round > 0 {
		counts := s.readUntil("visitors", func(record string) bool { return strings.HasSuffix(record, fmt.Sprint(",", round-1)) })
		if len(counts) != round || !strings.HasSuffix(counts[round-1], fmt.Sprint("=2,", round-1)) {
			s.t.Errorf("the windows have the results %q, want %d with two visits", counts, round)
		}
	}
}
