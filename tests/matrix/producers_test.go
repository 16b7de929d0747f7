package matrix

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

var onlyKafka = flag.Bool("kafka", false, "run TestProducers on Apache Kafka instead of Moldau")

// These are the default seeds. The short list has each fault of the cluster, and a history in which version 0.5.0
// loses a record of KafkaJS.
const (
	shortProducerSeeds = "2-4,36"
	heavyProducerSeeds = "1-100"
)

// waveRunsMax limits the concurrent runs.
const waveRunsMax = 160

// TestProducers checks that every acknowledged record is stored, and in order and once if the client promises that.
func TestProducers(t *testing.T) {
	t.Parallel()
	clients := allClients()
	defaultSeeds := shortProducerSeeds
	if testing.Short() {
		clients = goClients()
	} else if peer.HeavyEnabled() {
		defaultSeeds = heavyProducerSeeds
	}
	drivers := installSharedDrivers(t, clients)
	var runs []*producerRun
	for _, seed := range parseSeeds(t, cmp.Or(*seeds, defaultSeeds)) {
		h := generateProducerHistory(seed)
		for _, d := range drivers {
			// Only heavy tests can show that a failure also occurs on Kafka.
			if peer.HeavyEnabled() || !h.failsRequests || !d.client.reusesSequences {
				runs = append(runs, &producerRun{history: h, driver: d})
			}
		}
	}
	runOnSite(t, startProducerSite(t, *onlyKafka), runs)

	var failures []*producerFailure
	for _, d := range drivers {
		t.Log(summarize(d, runs))
	}
	for _, r := range runs {
		if r.err != nil {
			t.Errorf("%s: %v\n%s", r.title(), r.err, r.tap.trace())
		} else if r.violation.severity != passed {
			failures = append(failures, &producerFailure{run: r})
		}
	}
	// The report also appears if Kafka is missing or does not start, which ends the test.
	defer reportProducerFailures(t, failures)
	if len(failures) > 0 && peer.HeavyEnabled() && !*onlyKafka {
		replayProducersOnKafka(t, failures)
	}
}

// installSharedDrivers returns the drivers of the clients that are selected and installed.
func installSharedDrivers(t *testing.T, clients []client) []*sharedDriver {
	t.Helper()
	var mu sync.Mutex
	var drivers []*sharedDriver
	dir := t.TempDir()
	forEachClient(t, clients, func(t *testing.T, c client) {
		d := &sharedDriver{client: c, driver: installDriver(t, c, dir)}
		mu.Lock()
		defer mu.Unlock()
		drivers = append(drivers, d)
	})
	slices.SortFunc(drivers, func(a, b *sharedDriver) int { return cmp.Compare(a.client.name, b.client.name) })
	return drivers
}

// runOnSite executes the runs in waves, and then stops their drivers.
func runOnSite(t *testing.T, site *producerSite, runs []*producerRun) {
	t.Helper()
	defer func() {
		for _, r := range runs {
			r.driver.driver.kill()
			r.driver.exited = nil
		}
	}()
	for _, fault := range []clusterFault{noClusterFault, expiry, fullDisk, crash} {
		other := func(r *producerRun) bool { return r.history.clusterFault != fault }
		for wave := range slices.Chunk(slices.DeleteFunc(slices.Clone(runs), other), waveRunsMax) {
			startDrivers(t, wave)
			start := time.Now()
			site.runWave(t, fault, wave)
			t.Logf("%d runs with %s took %s", len(wave), fault, time.Since(start).Round(time.Second))
		}
	}
}

// startDrivers concurrently starts the drivers of the runs that are not running.
func startDrivers(t *testing.T, runs []*producerRun) {
	t.Helper()
	var starting sync.WaitGroup
	errs := make([]error, len(runs))
	seen := map[*sharedDriver]bool{}
	for i, r := range runs {
		if !seen[r.driver] {
			seen[r.driver] = true
			starting.Go(func() { errs[i] = r.driver.ensureRunning() })
		}
	}
	starting.Wait()
	err := errors.Join(errs...)
	if err != nil {
		t.Fatal(err)
	}
}

func (r *producerRun) title() string {
	return fmt.Sprintf("seed %d, %s", r.history.seed, r.driver.client.name)
}

// summarize counts the results of one client, and the errors that it has received and reported.
func summarize(d *sharedDriver, runs []*producerRun) string {
	const messageBytesMax = 120
	number := regexp.MustCompile(`\d+`)
	var histories, replaced int
	var failed []string
	results := map[sendResult]int{}
	received := map[string]int{}
	reported := map[string]int{}
	for _, r := range runs {
		if r.driver != d {
			continue
		}
		histories++
		replaced += max(r.producers-1, 0)
		if r.violation.severity != passed {
			failed = append(failed, fmt.Sprintf("%d (%s)", r.history.seed, r.violation.severity))
		}
		for _, s := range r.ledger.records {
			results[s.result]++
		}
		r.tap.mu.Lock()
		for code := range r.tap.codes {
			received[code]++
		}
		r.tap.mu.Unlock()
		messages := map[string]bool{}
		for _, message := range r.errors {
			message = number.ReplaceAllString(message, "N")
			messages[message[:min(len(message), messageBytesMax)]] = true
		}
		for message := range messages {
			reported[message]++
		}
	}
	lines := []string{fmt.Sprintf("%s: %d histories, %d failed, %d records acknowledged, %d rejected, %d new producers",
		d.client.name, histories, len(failed), results[acknowledged], results[rejected], replaced)}
	lines = append(lines, fmt.Sprint("  failed seeds: ", failed))
	lines = append(lines, fmt.Sprint("  histories with each error of Produce: ", received))
	for _, message := range slices.Sorted(maps.Keys(reported)) {
		lines = append(lines, fmt.Sprintf("  %d histories report: %s", reported[message], message))
	}
	return strings.Join(lines, "\n")
}

// producerFailure is a run that has failed on Moldau.
type producerFailure struct {
	run     *producerRun
	replays int
	onKafka violation // the most severe
}

func (f *producerFailure) excused() bool { return f.onKafka.severity >= f.run.violation.severity }

func replayProducersOnKafka(t *testing.T, failures []*producerFailure) {
	t.Helper()
	kafka := startProducerSite(t, true)
	// A client's defect may depend on the timing, so a history gets more runs while it passes.
	for _, copies := range []int{2, 16} {
		var runs []*producerRun
		origins := map[*producerRun]*producerFailure{}
		for _, f := range failures {
			for i := 0; i < copies && !f.excused(); i++ {
				r := &producerRun{history: f.run.history, driver: f.run.driver}
				runs = append(runs, r)
				origins[r] = f
			}
		}
		runOnSite(t, kafka, runs)
		for _, r := range runs {
			f := origins[r]
			f.replays++
			if r.err != nil {
				t.Logf("%s, on Apache Kafka: %v", r.title(), r.err)
			}
			if r.violation.severity > f.onKafka.severity {
				f.onKafka = r.violation
			}
		}
		for _, f := range failures {
			if !f.excused() {
				t.Logf("%s: %s, but %s in %d runs on Apache Kafka",
					f.run.title(), f.run.violation.severity, f.onKafka.severity, f.replays)
			}
		}
	}
}

func reportProducerFailures(t *testing.T, failures []*producerFailure) {
	t.Helper()
	for _, f := range failures {
		r := f.run
		text := fmt.Sprintf("%s: %v", r.title(), r.violation)
		details := r.tap.trace() + "\n" + r.ledger.String()
		switch {
		case f.replays == 0:
			t.Errorf("%s\nThe history was not repeated on Apache Kafka, which needs HEAVY_TESTS=1.\n%s", text, details)
		case f.excused():
			t.Logf("%s. It also fails on Apache Kafka: %v", text, f.onKafka)
		default:
			t.Errorf("%s\nThe worst of %d runs on Apache Kafka: %s\n%s",
				text, f.replays, cmp.Or(f.onKafka.text, "it passes"), details)
		}
	}
}
