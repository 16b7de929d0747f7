package matrix

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

var seeds = flag.String("seeds", "", "the seeds of TestHistories and TestProducers, such as 3,10-20")

// These are the default seeds. Only heavy tests can repeat a read on Kafka, so the shorter lists avoid the
// histories that a client cannot read from Kafka either. Each list has every ending, and encryption.
const (
	shortSeeds = "1-4,6"
	longSeeds  = "1-2,4-6,8,10,18"
	heavySeeds = "1-100"
)

// failure is a read that failed on Moldau.
type failure struct {
	client  string
	history *history
	read    read
	err     error

	replayed bool
	onKafka  error
}

// TestHistories checks that each client reads each log completely, and in a bounded number of fetches.
func TestHistories(t *testing.T) {
	t.Parallel()
	clients := allClients()
	defaultSeeds := longSeeds
	if testing.Short() {
		clients = goClients()
		defaultSeeds = shortSeeds
	} else if peer.HeavyEnabled() {
		defaultSeeds = heavySeeds
	}
	var histories []*history
	for _, seed := range parseSeeds(t, cmp.Or(*seeds, defaultSeeds)) {
		histories = append(histories, generate(seed))
	}
	systems := map[bool]*system{}
	for _, h := range histories {
		if systems[h.encrypted] == nil {
			systems[h.encrypted] = startMoldau(t, h.encrypted)
		}
	}
	histories = writeAll(t, histories, func(h *history) *system { return systems[h.encrypted] })

	var mu sync.Mutex
	var failures []*failure
	forEachClient(t, clients, func(t *testing.T, c client) {
		d := newDriver(t, c)
		for _, h := range histories {
			for _, r := range h.reads {
				err := systems[h.encrypted].read(d, c, h, r)
				if err != nil {
					t.Logf("seed %d fails from %s", h.seed, r.from)
					mu.Lock()
					failures = append(failures, &failure{client: c.name, history: h, read: r, err: err})
					mu.Unlock()
				}
			}
		}
	})

	slices.SortStableFunc(failures, func(a, b *failure) int {
		return cmp.Or(cmp.Compare(a.history.seed, b.history.seed), cmp.Compare(a.client, b.client))
	})
	// The report also appears if Kafka is missing or does not start, which ends the test.
	defer report(t, failures)
	if len(failures) > 0 && peer.HeavyEnabled() {
		replayOnKafka(t, failures)
	}
}

// parseSeeds returns the distinct seeds of a list of seeds and ranges.
func parseSeeds(t *testing.T, list string) []uint64 {
	t.Helper()
	var chosen []uint64
	for item := range strings.SplitSeq(list, ",") {
		firstText, lastText, _ := strings.Cut(item, "-")
		first, firstErr := strconv.ParseUint(firstText, 10, 32)
		last, lastErr := strconv.ParseUint(cmp.Or(lastText, firstText), 10, 32)
		if firstErr != nil || lastErr != nil || first > last {
			t.Fatalf("-seeds has %q, want N or FIRST-LAST", item)
		}
		for seed := first; seed <= last; seed++ {
			chosen = append(chosen, seed)
		}
	}
	slices.Sort(chosen)
	return slices.Compact(chosen)
}

// replayOnKafka writes the histories of the failures to Apache Kafka, and repeats the failed reads there.
func replayOnKafka(t *testing.T, failures []*failure) {
	t.Helper()
	kafka := startKafka(t)
	var histories []*history
	for _, f := range failures {
		histories = append(histories, f.history)
	}
	histories = writeAll(t, slices.Compact(histories), func(*history) *system { return kafka })
	for _, c := range allClients() {
		var d *driver
		for _, f := range failures {
			if f.client != c.name || !slices.Contains(histories, f.history) {
				continue
			}
			if d == nil {
				d = newDriver(t, c)
			}
			f.onKafka = kafka.read(d, c, f.history, f.read)
			f.replayed = true
		}
	}
}

func report(t *testing.T, failures []*failure) {
	t.Helper()
	for _, f := range failures {
		text := fmt.Sprintf("seed %d, %s, %s: %v", f.history.seed, f.client, f.read, f.err)
		switch {
		case !f.replayed:
			t.Errorf("%s\nThe read was not repeated on Apache Kafka, which needs HEAVY_TESTS=1.", text)
		case f.onKafka == nil:
			t.Errorf("%s\nThe same read succeeds on Apache Kafka.", text)
		default:
			t.Logf("%s\nThe same read also fails on Apache Kafka: %v", text, f.onKafka)
		}
	}
}
