package halfbroken

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

var (
	faultDuration    = flag.Duration("fault-duration", 0, "duration of each fault of one host; 0 skips these tests")
	overloadDuration = flag.Duration("overload-duration", 0, "duration of each overload of all hosts; 0 skips that test")
)

const (
	// defaultsLimit is the longest permitted wait of a producer with default settings.
	defaultsLimit = 12 * time.Second
	// stallMin is the shortest wait that counts as a stall.
	stallMin = time.Second
	// franzMetadataMinAge is how long a new franz-go client delays or omits the refresh of its metadata. The faults start
	// later, so that they meet a long-running producer.
	franzMetadataMinAge = 5 * time.Second
	// adaptation separates the two faults of a case.
	adaptation = 10 * time.Second
	// largeRecordBytes fills two packets.
	largeRecordBytes = 3000
)

// The times after which the clients abandon a produce request by default.
const (
	// franzTimeout is the sum of ProduceRequestTimeout, RequestTimeoutOverhead and DialTimeout. After a failure, franz-go
	// asks a random broker for metadata, which can be the victim.
	franzTimeout = 30 * time.Second
	// javaTimeout is request.timeout.ms.
	javaTimeout = 30 * time.Second
	// librdkafkaTimeout is socket.timeout.ms. Only brokers enforce librdkafka's request.timeout.ms.
	librdkafkaTimeout = 60 * time.Second
)

func skipWithout(t *testing.T, duration time.Duration) {
	if duration <= 0 {
		t.Skip("run make half-broken") // the tests measure real time, and need an idle machine
	}
}

// TestFault leaves each fault in place on one node, and limits the longest wait of several kinds of producers.
func TestFault(t *testing.T) {
	skipWithout(t, *faultDuration)
	jars := kafkajvm.Clients(t)
	// JVMs in separate PID namespaces can choose the same file for their counters, and then print a warning.
	jars.Flags = append(jars.Flags, "-XX:-UsePerfData")
	python := confluent.Python(t)
	for _, f := range faults() {
		for _, r := range f.roles() {
			t.Run(f.name+"/"+string(r), func(t *testing.T) {
				run(t, f.layout, func(s *site) {
					patient := map[*probe]time.Duration{} // with the timeouts of their clients
					if f.large {
						s.padding = make([]byte, largeRecordBytes)
						rand.Read(s.padding) // so that compression does not help
						patient[s.startTransactions()] = franzTimeout
					}
					patient[s.startFranz("franz-go", s.newClient())] = franzTimeout
					started := time.Now()
					if s.security == nil { // the programs have no security options
						seeds := s.cluster.Seeds()
						patient[s.startProgram("java", jars.Command("testdata/Probe.java", seeds))] = javaTimeout
						librdkafka := exec.Command(python, "testdata/probe.py", seeds)
						patient[s.startProgram("librdkafka", librdkafka)] = librdkafkaTimeout
					}
					impatient := s.startImpatient(f.pattern)
					time.Sleep(time.Until(started.Add(franzMetadataMinAge))) // a younger client delays its refresh
					s.chooseVictim(r)
					began, repaired := s.endure(f)
					s.finish()

					summary := s.expectWaits(impatient, began, f.limit)
					for _, p := range s.probes {
						if p != impatient {
							summary += s.expectWaits(p, began, f.limitWithDefaults(patient[p]))
						}
					}
					if f.lastStall() != 0 {
						summary += s.expectNoSecondStall(impatient, began.Add(f.lastStall()), repaired)
					}
					t.Logf("longest waits in %s/%s:%s", f.name, r, summary)
				})
			})
		}
	}
}

// endure injects a fault, and repairs it after its duration.
func (s *site) endure(f fault) (began, ended time.Time) {
	if f.prepare != nil {
		f.prepare(s)
		time.Sleep(adaptation) // the cluster may demote the slow node, but does not have to
	}
	marks := s.markLogs()
	began = time.Now()
	f.inject(s)
	if f.finding != nil {
		time.Sleep(*faultDuration / 2) // doctor must name the cause by then
		s.expectFindings(f.finding(s))
	}
	duration := max(*faultDuration, f.limit+stallMin) // the repair must not help to meet the limit
	time.Sleep(time.Until(began.Add(duration)))       // the probes measure during the whole fault
	ended = time.Now()
	if f.pattern != periodic && f.limit != noLimit {
		s.expectCalm(marks)
	}
	s.repair()
	s.restartUnstable()
	return began, ended
}

// lastStall returns the time after which the fault must cause no more stalls, or 0 if there is none.
func (f fault) lastStall() time.Duration {
	if f.pattern == intermittent || f.pattern == periodic {
		return f.settles
	}
	return f.limit
}

// limitWithDefaults returns the longest permitted wait of a producer with default settings.
func (f fault) limitWithDefaults(timeout time.Duration) time.Duration {
	switch {
	case f.limit == noLimit:
		return noLimit
	case f.pattern == unanswered:
		// The client starts to look for the new leader only when its request has timed out.
		return timeout + failoverLimit
	}
	return max(defaultsLimit, f.limit)
}

// expectWaits checks all records since the start of the fault, so the repair must not cause a longer stall either.
func (s *site) expectWaits(p *probe, began time.Time, limit time.Duration) (summary string) {
	longest := p.between(began, time.Now()).longest()
	if limit != noLimit && longest.waited > limit {
		s.t.Errorf("%s waited %v for partition %d, from %v after the start of the fault; the limit is %v",
			p.name, longest.waited, longest.partition, longest.sent.Sub(began), limit)
	}
	return fmt.Sprintf(" %s=%.2fs", p.name, longest.waited.Seconds())
}

// expectNoSecondStall checks the records after the first stall. A check for preferred leaders that restored the victim
// would stall them.
func (s *site) expectNoSecondStall(p *probe, settled, repaired time.Time) (summary string) {
	if repaired.Sub(settled) < 3*preferredLeaderCheck {
		s.t.Log("the fault is too short for three checks for preferred leaders")
	}
	longest := p.between(settled, repaired).longest()
	if longest.waited >= stallMin {
		s.t.Errorf("partition %d stalled again for %v, from %v before the repair", longest.partition, longest.waited, repaired.Sub(longest.sent))
	}
	return fmt.Sprintf(" later=%.2fs", longest.waited.Seconds())
}

// TestLatencyWithSlowDisk compares the p99 of acks=all in the second half of the fault with that before the fault.
func TestLatencyWithSlowDisk(t *testing.T) {
	skipWithout(t, *faultDuration)
	window := *faultDuration / 2
	for _, r := range []role{activeController, otherNode} {
		t.Run(string(r), func(t *testing.T) {
			run(t, onDisks, func(s *site) {
				p := s.startImpatient(steady)
				time.Sleep(window) // the probe measures the normal latency
				s.chooseVictim(r)
				began, repaired := s.endure(fault{inject: slowDisk(200 * time.Millisecond)})
				if !s.wasDemoted(s.victim) {
					t.Error("the slow node was not demoted")
				}
				s.finish()

				normal := p.between(began.Add(-window), began).percentile(99).waited
				degraded := p.between(repaired.Add(-window), repaired).percentile(99).waited
				t.Logf("p99 with a slow disk on %s: %v, normally %v", r, degraded, normal)
				if degraded >= 2*normal {
					t.Error("the p99 is not below twice its normal value")
				}
			})
		})
	}
}

// TestNoDemotion slows all nodes equally, so no node is at fault.
func TestNoDemotion(t *testing.T) {
	skipWithout(t, *overloadDuration)
	for _, f := range []fault{
		{name: "loss-1%-all", inject: func(s *site) { s.loseEverywhere(1) }},
		{name: "cpu-overload", inject: (*site).overloadCPUs},
	} {
		t.Run(f.name, func(t *testing.T) {
			run(t, onDisks, func(s *site) {
				p := s.startImpatient(steady)
				began := time.Now()
				f.inject(s)
				// The test polls, because only the end of each log is retained.
				for time.Since(began) < *overloadDuration {
					time.Sleep(time.Second) // no event shows the absence of a demotion
					for _, m := range s.members {
						if s.wasDemoted(m) {
							t.Fatalf("node %d was demoted after %v", m.id, time.Since(began))
						}
					}
				}
				s.repair()
				s.finish()
				waits := p.between(began, time.Now())
				t.Logf("no demotion in %s: median %v, p99 %v, longest wait %v", f.name, waits.percentile(50).waited, waits.percentile(99).waited, waits.longest().waited)
			})
		})
	}
}

// overloadCPUs starts two busy loops for each CPU on each host, with the priority of the nodes.
func (s *site) overloadCPUs() {
	for _, m := range s.members {
		for range 2 * runtime.NumCPU() {
			s.repairs = append(s.repairs, s.spawn(m.host.Command("sh", "-c", "while :; do :; done")))
		}
	}
}
