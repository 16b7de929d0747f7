package crosszone

import (
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	storePath   = "moldau.replication.path=store"
	networkPath = "moldau.replication.path=network"

	cpuMetric      = "process_cpu_seconds_total"
	memoryMetric   = "process_resident_memory_bytes"
	requestsMetric = "moldau_replication_store_requests_total"
	failuresMetric = "moldau_replication_store_failures_total"
	fallbackMetric = "moldau_replication_store_fallback_seconds"
	shrinksMetric  = "kafka_server_replicamanager_isrshrinks_total"

	warmUp = 5 * time.Second
)

// The limits.
const (
	crossingShareMax = 0.03
	uploadRateMax    = 6
	p99Max           = 800 * time.Millisecond
	outageWaitMax    = 3 * time.Second
	returnWithin     = 30 * time.Second
	// hungMemoryMax is how much a broker may grow while the store fails. It is the budget of the pending bundles.
	hungMemoryMax = 128 << 20
	// ordinarySlack is how much the store path may add to the median of an ordinary topic.
	ordinarySlack = time.Millisecond
)

// result describes a period with a load on one topic, beside a light load on an ordinary topic.
type result struct {
	interval
	bulk, ordinary latency
}

func (s *site) measureTopic(name string, partitions int, each rate, path string) result {
	defer s.createTopic(name, int32(partitions), path)()
	defer s.createTopic(name+"-ordinary", 3)()
	bulk := s.startLoad(name, partitions, each, bulkSettings...)
	ordinary := s.startLoad(name+"-ordinary", 3, probeRate, noLinger)
	time.Sleep(warmUp) // the followers probe the store, and the heaps grow
	i := s.measure()
	ordinary.finish()
	bulk.finish()
	r := result{i, bulk.latency(i), ordinary.latency(i)}
	cpu, _ := i.rates(cpuMetric)
	_, uploads := i.rates(requestsMetric, `operation="put"`)
	s.t.Logf("%s: %.2f MB/s between the brokers, at most %.1f uploads/s for each, %.2f CPUs for all", name, i.megabytes(betweenBrokers), uploads, cpu)
	s.t.Logf("%s: %v; the ordinary topic: %v", name, r.bulk, r.ordinary)
	if uploads > uploadRateMax {
		s.t.Errorf("%s: a broker makes more than %d uploads per second", name, uploadRateMax)
	}
	return r
}

func TestSaving(t *testing.T) {
	run(t, func(s *site) {
		direct := s.measureTopic("direct", 100, bulkRate, networkPath)
		stored := s.measureTopic("stored", 100, bulkRate, storePath)
		share := stored.megabytes(betweenBrokers) / direct.megabytes(betweenBrokers)
		directCPU, _ := direct.rates(cpuMetric)
		storedCPU, _ := stored.rates(cpuMetric)
		t.Logf("the store path has %.2f%% of the direct path's bytes, and %.2f times its CPU time", 100*share, storedCPU/directCPU)
		if share > crossingShareMax {
			t.Error("too many bytes travel between the brokers")
		}
		if stored.bulk.p99 >= p99Max {
			t.Errorf("the p99 is not below %v", p99Max)
		}
	})
}

// At the full rate, the store and its proxy would compete with the brokers for the CPUs of a small machine.
func TestOrdinaryTopics(t *testing.T) {
	run(t, func(s *site) {
		direct := s.measureTopic("direct", 100, lightRate, networkPath)
		stored := s.measureTopic("stored", 100, lightRate, storePath)
		if stored.ordinary.median > direct.ordinary.median+ordinarySlack {
			t.Error("the store path delays an ordinary topic")
		}
	})
}

func TestManyPartitions(t *testing.T) {
	run(t, func(s *site) {
		r := s.measureTopic("wide", 1000, wideRate, storePath)
		failures, _ := r.rates(failuresMetric)
		if failures > 0 {
			t.Error("a follower fell back to the network")
		}
	})
}

func TestPinnedLeaders(t *testing.T) {
	run(t, func(s *site) {
		s.createTopic("pinned", 100, storePath, "moldau.leader.racks="+s.racks[0].name)
		l := s.startLoad("pinned", 100, lightRate, bulkSettings...)
		var readers []func()
		for _, r := range s.racks {
			readers = append(readers, l.startReader(r))
		}
		time.Sleep(warmUp) // the consumers move to their followers
		i := s.measure()
		l.finish()
		for _, await := range readers {
			await()
		}
		crossing := i.megabytes(betweenBrokers) + i.megabytes(clientsInOtherRack)
		all := crossing + i.megabytes(clientsInSameRack)
		t.Logf("%.2f of %.1f MB/s cross a rack (%.2f%%), not counting the store; %v", crossing, all, 100*crossing/all, l.latency(i))
		if crossing/all > crossingShareMax {
			t.Error("too many bytes cross a rack")
		}
	})
}

func TestOutages(t *testing.T) {
	run(t, func(s *site) {
		s.survive("stopped", s.store.Stop, s.store.Start)
		s.survive("frozen", s.store.Freeze, s.store.Thaw)
		s.survive("emptied", func() { s.store.emptying.Store(true) }, func() { s.store.emptying.Store(false) })
		end := time.Now()
		must(t, wait.Every(siteTimeout, 5*time.Second, func() error {
			left := s.store.bundles()
			return wait.Expect(left == 0, "%d bundles remain", left)
		}))
		t.Logf("no bundle remains after %v", time.Since(end).Round(time.Second))
	})
}

// survive injects a fault of the store for one period, under load.
func (s *site) survive(name string, inject, repair func()) {
	defer s.createTopic(name, 100, storePath)()
	l := s.startLoad(name, 100, bulkRate, bulkSettings...)
	time.Sleep(warmUp) // the followers probe the store, and the heaps grow
	before := s.read()
	inject()
	during := s.measure()
	repair()
	repaired := time.Now()
	must(s.t, wait.Every(siteTimeout, time.Second, s.expectNoFallback))
	returned := time.Since(repaired)
	resumed := s.read()
	time.Sleep(warmUp) // shows that the store carries the records again
	after := interval{resumed, s.read()}
	l.finish()
	l.startReader(s.racks[1])()

	whole := interval{before, after.last}
	waits := l.latency(whole)
	growth := during.last.highest(memoryMetric) - before.highest(memoryMetric)
	shrinks, _ := whole.rates(shrinksMetric)
	s.t.Logf("%s: %v; used again after %v; %.1f MB/s between the brokers during the fault, %.2f afterwards; memory grew by %.0f MB",
		name, waits, returned.Round(time.Second/10), during.megabytes(betweenBrokers), after.megabytes(betweenBrokers), growth/1e6)
	expect := func(ok bool, problem string) {
		if !ok {
			s.t.Errorf("%s: %s", name, problem)
		}
	}
	expect(during.last.highest(fallbackMetric) > 0, "no follower reports a fallback")
	expect(waits.longest <= outageWaitMax, fmt.Sprint("a record waited for more than ", outageWaitMax))
	expect(returned <= returnWithin, fmt.Sprint("the store was not used within ", returnWithin))
	expect(after.megabytes(betweenBrokers) <= crossingShareMax*during.megabytes(betweenBrokers), "the records still use the network")
	expect(shrinks == 0, "an ISR has shrunk")
	expect(growth <= hungMemoryMax, "a broker's memory has grown too much")
}

func (s *site) expectNoFallback() error {
	for _, id := range s.cluster.Up() {
		if s.scrape(id).Sum(fallbackMetric) > 0 {
			return fmt.Errorf("node %d still uses the network", id)
		}
	}
	return nil
}
