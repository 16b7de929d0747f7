package sql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestFilterOnTheClock(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(oneWay + pages)
	s.run(`CREATE TABLE states AS SELECT page, MAX(ROWTIME) < UNIX_TIMESTAMP() - 15000 AS quiet
			FROM clicks GROUP BY page;
		CREATE STREAM aged AS SELECT page, UNIX_TIMESTAMP() - ROWTIME AS age, UNIX_TIMESTAMP() AS seen FROM clicks;
		CREATE STREAM copied AS SELECT * FROM aged WHERE age < 15000 AND seen IS NOT NULL;
		CREATE STREAM recent AS SELECT * FROM (SELECT page, ROWTIME > UNIX_TIMESTAMP() - 15000 AS fresh FROM clicks)
			WHERE fresh;`)
	for _, query := range []string{
		"STREAM x AS SELECT * FROM (SELECT page, UNIX_TIMESTAMP() - ROWTIME AS age FROM clicks) WHERE age > 15000",
		"STREAM x AS SELECT * FROM (SELECT page, n, UNIX_TIMESTAMP() AS t FROM clicks) WHERE t - n > 15000",
		"TABLE x AS SELECT * FROM states WHERE quiet",
		"STREAM x AS SELECT * FROM aged WHERE age > 15000",
		"STREAM x AS SELECT * FROM copied WHERE age > 15000",
		"TABLE x AS SELECT * FROM pages WHERE ROWTIME < UNIX_TIMESTAMP() - 15000",
		"TABLE x AS SELECT * FROM pages WHERE ROWTIME > UNIX_TIMESTAMP() - 15000",
		"TABLE x AS SELECT page, COUNT(*) FROM clicks GROUP BY page HAVING MAX(ROWTIME) < UNIX_TIMESTAMP()",
		"STREAM x AS SELECT * FROM clicks WHERE n > 0 AND UNIX_TIMESTAMP() - ROWTIME > 15000",
		"STREAM x AS SELECT * FROM clicks WHERE ROWTIME + 15000 <= UNIX_TIMESTAMP()",
		"STREAM x AS SELECT * FROM clicks WHERE FROM_UNIXTIME(ROWTIME) < now() - INTERVAL '1 minute'",
	} {
		s.rejects("CREATE "+query+";", "only when a record arrives", "WINDOW SESSION")
	}
	const silent = "SELECT page FROM pages WHERE ROWTIME < UNIX_TIMESTAMP() - 15000"
	contains(t, s.rows(silent+" EMIT CHANGES;"), "only when a record arrives")
	s.awaitRows(silent+";", "")
	s.run(`CREATE STREAM plausible AS SELECT * FROM clicks
			WHERE ROWTIME < UNIX_TIMESTAMP() + 60000 AND ROWTIME > UNIX_TIMESTAMP() - 60000;
		CREATE TABLE silent WITH (WINDOW_IDLE='200 MILLISECONDS') AS SELECT page, MAX(ROWTIME) AS last_seen
			FROM clicks WINDOW SESSION (200 MILLISECONDS) GROUP BY page EMIT FINAL;`)
	c.write("clicks", "a", `{"n":1}`)
	s.awaitRows("SELECT page FROM plausible;", `["a"]`)
	s.awaitRows("SELECT COUNT(*) FROM silent;", "[1]")
}

func TestRowThatIsOutOfOrderJoinsTheEarlierRow(t *testing.T) {
	for _, partitions := range []string{"PARTITIONS=1", "PARTITIONS=2"} {
		t.Run(partitions, func(t *testing.T) {
			c := newCluster(t)
			s := c.start("moldau.sql.partition.idle.ms=200")
			s.run(strings.ReplaceAll(clicks+pages, "PARTITIONS=2", partitions) + "CREATE STREAM joined" + sized)
			start := time.Now().Add(-5 * time.Hour)
			write := func(topic, value string, after time.Duration) {
				r := &kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte(value), Timestamp: start.Add(after)}
				must(t, c.ProduceSync(t.Context(), r).FirstErr())
			}
			write("pages", `{"size":10}`, 0)
			write("pages", `{"size":20}`, time.Second)
			write("clicks", `{"n":1}`, 2*time.Second)
			s.awaitRows("SELECT n, size FROM joined;", "[1,20]")
			write("clicks", `{"n":2}`, time.Second/2)
			s.awaitRows("SELECT n, size FROM joined;", "[1,20] [2,10]")
			s.run("EXPLAIN CSAS_JOINED_2;", `"lateRecords":0`)

			write("clicks", `{"n":3}`, 2*time.Hour)
			await(t, "a late record", func() (string, bool) { // the watermark follows after a commit
				write("clicks", `{"n":4}`, time.Second/2)
				got := s.run("EXPLAIN CSAS_JOINED_2;")
				return got, !strings.Contains(got, `"lateRecords":0`)
			})
			s.awaitRows("SELECT COUNT(*) FROM joined WHERE n = 4 AND size = 20;", "[0]")
		})
	}
}

func TestQueryWithManyLookupsCanCommit(t *testing.T) {
	const joinsMax, metadataLenMax = 40, 4096
	c := newCluster(t)
	s := c.start()
	s.run(clicks + pages)
	query := "CREATE STREAM wide AS SELECT c.page, n FROM clicks c"
	for i := range joinsMax {
		name := fmt.Sprint("t", i)
		s.run(strings.ReplaceAll(pages, "pages", name))
		c.write(name, "a", `{"size":1}`)
		query += fmt.Sprintf(" JOIN %s ON c.page = %[1]s.page", name)
	}
	s.rejects(query+" JOIN pages ON c.page = pages.page;", "at most 40 joins")
	c.write("clicks", "a", `{"n":1}`)
	s.run(query + ";")
	s.awaitRows("SELECT n FROM wide;", "[1]")
	offsets, err := kadm.NewClient(c.Client).FetchOffsets(t.Context(), "_moldau-sql-default_query_CSAS_WIDE_42")
	must(t, err)
	longest := 0
	offsets.Each(func(o kadm.OffsetResponse) { longest = max(longest, len(o.Metadata)) })
	t.Logf("the longest metadata has %d bytes", longest)
	if longest == 0 || longest > metadataLenMax {
		t.Errorf("the longest metadata has %d bytes", longest)
	}
}
