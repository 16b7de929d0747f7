package exec_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestNexmarkCounts asserts the allocations and the internal records per event for three queries of the Nexmark
// benchmark. Unlike CPU time, these counts depend little on the host. With -v, it prints them.
func TestNexmarkCounts(t *testing.T) {
	const (
		allocationsMax, recordsMax = 3, 0.3
		commits, eventsPerCommit   = 4, 20_000 // what a backlog delivers in the default commit interval, at 5 µs per event
	)
	for name, statement := range map[string]string{
		"q4": `CREATE TABLE out AS SELECT category, CAST(AVG(winning) AS BIGINT) AS average FROM (
			SELECT MAX(b.price) AS winning, a.category FROM auction a JOIN bid b WITHIN 1 DAY ON a.id = b.auction
			WHERE b.at BETWEEN a.at AND a.expires GROUP BY a.id, a.category) q GROUP BY category;`,
		"q5": `CREATE STREAM out AS WITH counts AS (
			SELECT auction, COUNT(*) AS num, WINDOWSTART AS starttime FROM bid
			WINDOW HOPPING (SIZE 10 SECONDS, ADVANCE BY 2 SECONDS, GRACE PERIOD 4 SECONDS) GROUP BY auction EMIT FINAL)
			SELECT c.auction, c.num FROM counts c JOIN (
			SELECT starttime, MAX(num) AS maxn FROM counts WINDOW SESSION (10 SECONDS, GRACE PERIOD 4 SECONDS) GROUP BY starttime EMIT FINAL
			) m WITHIN 1 DAY ON c.starttime = m.starttime AND c.num >= m.maxn;`,
		"q13": `CREATE STREAM out AS SELECT s.id, b.auction, b.price, s.val FROM bid b LEFT JOIN side s ON b.auction % 10000 = s.id;`,
	} {
		s := newBatchSession(t)
		s.line("CREATE STREAM auction (id BIGINT, at BIGINT, expires BIGINT, category BIGINT) WITH (kafka_topic='auction', value_format='JSON');")
		s.line("CREATE STREAM bid (auction BIGINT, price BIGINT, at BIGINT) WITH (kafka_topic='bid', value_format='JSON');")
		s.line("CREATE TABLE side (id BIGINT PRIMARY KEY, val STRING) WITH (kafka_topic='side', value_format='JSON');")
		s.line(statement)
		var allocations uint64
		rng := rand.New(rand.NewPCG(1, 1))
		for i := range int64(commits + 1) {
			var before, after runtime.MemStats
			s.driver.Backlog(func() {
				if i < commits {
					sendNexmark(s, rng, i*eventsPerCommit, (i+1)*eventsPerCommit)
				} else { // closes all windows
					sendNexmark(s, rng, 1e7, 1e7+nexmarkRound)
				}
				runtime.ReadMemStats(&before)
			})
			s.driver.Commit()
			runtime.ReadMemStats(&after)
			allocations += after.Mallocs - before.Mallocs
		}
		perEvent, records := float64(allocations)/(commits*eventsPerCommit), float64(internalRecords(s))/(commits*eventsPerCommit)
		t.Logf("%s: %.2f allocations and %.3f internal records per event", name, perEvent, records)
		if perEvent > allocationsMax || records > recordsMax || len(s.outputs[0].Read()) == 0 {
			t.Errorf("%s costs too much, or has no results", name)
		}
	}
}

// A round of Nexmark has one person, three auctions and 46 bids.
const nexmarkRound = 50

// sendNexmark sends the events with from <= number < to. They have the keys and times of package bench/nexmark.
func sendNexmark(s *session, rng *rand.Rand, from, to int64) {
	inputs := map[string]func(at int64, format string, args ...any){"auction": func(int64, string, ...any) {}}
	plan.Walk(s.query.Root, func(n plan.Node) {
		if scan, ok := n.(*plan.Scan); ok {
			in := streamstest.Input(s.driver, scan.Source.Topic, streams.Bytes{}, streams.Bytes{})
			inputs[scan.Source.Topic] = func(at int64, format string, args ...any) {
				in.SendBytes(nil, fmt.Appendf(nil, format, args...), time.UnixMilli(at))
			}
		}
	})
	for i := from; i < to; i++ {
		at, position := 1e12+i/10, i%nexmarkRound
		last := i/nexmarkRound*3 + min(position, 3) - 1
		switch {
		case position == 0:
		case position <= 3:
			inputs["auction"](at, `{"id":%d,"at":%d,"expires":%d,"category":%d}`, last, at, at+1+rng.Int64N(333), rng.IntN(5))
		default:
			auction := last / 100 * 100
			if rng.IntN(2) == 0 {
				auction = max(0, last-100) + rng.Int64N(111)
			}
			inputs["bid"](at, `{"auction":%d,"price":%d,"at":%d}`, auction, rng.IntN(1e8), at)
		}
	}
}

// internalRecords counts the records in the changelogs and the repartition topics of the query.
func internalRecords(s *session) (n int) {
	count := func(topic string) {
		records := len(streamstest.Output(s.driver, topic, streams.Bytes{}, streams.Bytes{}).Read())
		s.t.Logf("%7d %s", records, topic)
		n += records
	}
	for _, sub := range s.topology.Plan().Subs {
		for _, store := range sub.Stores {
			count(store.Topic)
		}
		for _, source := range sub.Sources {
			if source.Internal {
				count(source.Topic)
			}
		}
	}
	return n
}
