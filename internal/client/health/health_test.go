package health

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/health/sampler"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func withReport(report healthapi.Node) *Facts {
	return &Facts{NowMs: dayMs, Brokers: []Broker{{ID: 1, Report: &report}}, Topics: []Topic{{Name: "t"}}}
}

func TestEveryMetricCausesItsFinding(t *testing.T) {
	labels := map[string]string{"topic": "t", "connector": "c", "query": "q", "status": "failed", "reason": "error", "state": "archiving"}
	for _, c := range checks() {
		if c.metric == "" || c.metric == "moldau_wait_seconds" { // see TestWaits
			continue
		}
		labels["kind"] = "dead-broker"
		if c.id == "balancer-disk-threshold" {
			labels["kind"] = "full-disk"
		}
		s := healthapi.Sample{Name: c.metric, Labels: labels, UnchangedMs: 2 * moveStallMs}
		if c.id == "certificate-expiring" {
			s.Value = 2 * dayMs / 1000
		}
		r := Evaluate(withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: []healthapi.Sample{s}}}), true)
		if !slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Check == c.id && !strings.Contains(f.Cause, "%!") }) {
			t.Errorf("%s: %+v", c.id, r)
		}
	}
}

func TestUnknownIsNeverHealthy(t *testing.T) {
	if r := Evaluate(withReport(healthapi.Node{}), true); r.Status != Healthy {
		t.Fatalf("a single node: %+v", r)
	}
	for name, change := range map[string]func(*Facts){
		"denied":           func(f *Facts) { f.Gaps = []Gap{{Denied: true}} },
		"timed out":        func(f *Facts) { f.Gaps = []Gap{{}} },
		"no lag":           func(f *Facts) { f.Brokers[0].Report.LagUnknown = true },
		"truncated":        func(f *Facts) { f.Brokers[0].Report.Incomplete = "too many" },
		"starting":         func(f *Facts) { f.Brokers[0].Report.Services = []healthapi.Service{{Unready: "starting"}} },
		"vanished service": func(f *Facts) { f.Topics[0].Name = "connect-configs" },
		"only a controller": func(f *Facts) {
			f.Quorum = &admin.Quorum{LeaderID: 9, Voters: []admin.QuorumReplica{{ReplicaID: 9}}}
		},
		"foreign service": func(f *Facts) { f.Brokers[0].Groups = []Group{{ProtocolType: "sr", State: "Stable"}} },
	} {
		f := withReport(healthapi.Node{})
		change(f)
		if r := Evaluate(f, false); r.Status != Unknown || strings.Contains(r.Summary, "Healthy") {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// A service rejects contexts and the security flags of other commands.
func TestServiceCommandsHaveOnlyFlagsOfServices(t *testing.T) {
	for flags, want := range map[string]string{
		"":                           "moldau registry",
		"--brokers a:1":              "moldau registry --brokers a:1",
		"--brokers a:1 --user admin": "moldau registry --help",
		"--context prod":             "moldau registry --help",
	} {
		f := withReport(healthapi.Node{})
		f.Topics[0].Name, f.Flags = "_schemas", strings.Fields(flags)
		findings := Evaluate(f, false).Findings
		if len(findings) != 1 || findings[0].Command != want {
			t.Errorf("%q: got %+v, want %q", flags, findings, want)
		}
	}
}

func TestCountersExpireAndFindingsAreLimited(t *testing.T) {
	registry := prometheus.NewRegistry()
	letters := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "moldau_connect_dead_letters_total"}, []string{"connector"})
	registry.MustRegister(letters)
	var series sampler.Sampler
	expect := func(at time.Duration, want int) {
		t.Helper()
		worker := healthapi.Service{Kind: "connect", URL: "http://untrusted", Metrics: series.Sample(registry, clock.Mono(0).Add(at), 1<<20)}
		r := Evaluate(withReport(healthapi.Node{Services: []healthapi.Service{worker}}), false)
		if len(r.Findings) != want || strings.Contains(fmt.Sprint(r), worker.URL) {
			t.Fatalf("want %d findings without the worker's address: %+v", want, r)
		}
	}
	for i := range 100 {
		letters.WithLabelValues(fmt.Sprint(i)).Inc()
	}
	expect(0, findingsMax+1)
	expect(time.Hour, 0)
	letters.WithLabelValues("7").Inc()
	expect(time.Hour, 1)
	if series.Sample(registry, 0, 500).Incomplete == "" {
		t.Error("a truncated report claims to be complete")
	}
}

func TestShellReadsNamesUnchanged(t *testing.T) {
	for _, name := range []string{"plain", "", "it's $(echo) `echo` \"x\" \\ * ~", "a\nb\x1b[2J1", "žluťoučký", "\xff'", "a->b"} {
		word := quote(name)
		out, err := exec.Command("bash", "-c", "printf '[%s]' "+word).Output()
		if err != nil || string(out) != "["+name+"]" || strings.ContainsAny(word, "\n\x1b") {
			t.Errorf("%q as %q gives %q, %v", name, word, out, err)
		}
	}
}

func TestMissingRack(t *testing.T) {
	for racks, want := range map[string]bool{",": false, "a,b": false, "a,": true} {
		f := &Facts{}
		for i, rack := range strings.Split(racks, ",") {
			f.Brokers = append(f.Brokers, Broker{ID: int32(i), Rack: rack, Report: &healthapi.Node{}})
		}
		findings := Evaluate(f, true).Findings
		got := slices.ContainsFunc(findings, func(f Finding) bool { return f.Check == "missing-rack" && f.Subject == "1" })
		if got != want {
			t.Errorf("racks %q: %+v", racks, findings)
		}
	}
}

func TestOverdueBackups(t *testing.T) {
	for _, c := range []struct {
		ageMs, intervalMs int64
		want              Severity
	}{{-1, dayMs, Healthy}, {-1, 1000, Broken}, {dayMs, dayMs, Healthy}, {dayMs, 1000, Broken}} {
		f := withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: []healthapi.Sample{{Name: "moldau_backup_age_seconds", Value: dayMs / 1000}}}})
		f.Backup = &backupapi.Status{Enabled: true, AgeMs: c.ageMs, IntervalMs: c.intervalMs}
		if r := Evaluate(f, false); r.Status != c.want {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}

func TestDiskAboveTheBalancersThresholdIsOnlyARisk(t *testing.T) {
	labels := map[string]string{"kind": "full-disk"}
	samples := []healthapi.Sample{{Name: "moldau_balancer_finding", Labels: labels}, {Name: "moldau_balancer_finding_blocked", Labels: labels}}
	if r := Evaluate(withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: samples}}), true); r.Status != Healthy {
		t.Errorf("%+v", r)
	}
}

func TestWaits(t *testing.T) {
	for _, c := range []struct {
		reason, topic string
		seconds       float64
		want          string
	}{
		{"rebuild", "t", 2, "rebuild-needed: Uploads of t have stopped, and some of its tiered records may be unreadable."},
		{"broker", "t", 180, "long-wait: Broker 1 has waited 3 minutes for a response from broker 2, which it needs for topic t."},
		{"keys", "", 61, "long-wait: Broker 1 has waited 61 seconds for its encryption keys."},
		{"object-store", "t", 59, ""},
		{"object-store", "denied", 180, ""},
		{"compaction", "t", 180, ""},
	} {
		s := healthapi.Sample{Name: "moldau_wait_seconds", Labels: map[string]string{"reason": c.reason, "topic": c.topic, "peer": "2"}, Value: c.seconds}
		got := ""
		for _, f := range Evaluate(withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: []healthapi.Sample{s}}}), false).Findings {
			got += f.Check + ": " + f.Cause
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRecordsSetAside(t *testing.T) {
	for topic, want := range map[string]string{
		"t":                    "Topic t has lost records, which are set aside in the object store.",
		healthapi.UnknownTopic: "The object store has records of a topic that the cluster's metadata does not contain.",
		"denied":               "",
	} {
		s := healthapi.Sample{Name: "moldau_tier_set_aside_objects", Labels: map[string]string{"topic": topic}, Value: 1}
		got := ""
		for _, f := range Evaluate(withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: []healthapi.Sample{s}}}), false).Findings {
			got += f.Cause
		}
		if got != want {
			t.Errorf("%s: got %q", topic, got)
		}
	}
}

func TestStorePath(t *testing.T) {
	samples := []healthapi.Sample{
		{Name: "moldau_replication_store_fallback_seconds", Labels: map[string]string{"leader": "2"}, Value: 61},
		{Name: "moldau_replication_store_small_batch_rate", Labels: map[string]string{"topic": "t"}, Value: 11},
	}
	got := ""
	for _, f := range Evaluate(withReport(healthapi.Node{Metrics: healthapi.Metrics{Samples: samples}}), false).Findings {
		got += f.Cause
	}
	want := "Broker 1 gets the records of broker 2 over the network, because the object store fails." +
		"The batches of topic t are too small for replication through the object store."
	if got != want {
		t.Errorf("got %q", got)
	}
}

func TestDedicatedControllersPassAStrictCheck(t *testing.T) {
	f := withReport(healthapi.Node{})
	f.Quorum = &admin.Quorum{LeaderID: 9, Voters: []admin.QuorumReplica{{ReplicaID: 9}}}
	if r := Evaluate(f, true); r.FailsStrictly() {
		t.Errorf("%+v", r)
	}
	f.Gaps = []Gap{{}}
	if r := Evaluate(f, true); !r.FailsStrictly() {
		t.Errorf("another unknown result passes: %+v", r)
	}
}
