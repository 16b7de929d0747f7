package footprint

import (
	"context"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/testkit/node"
)

var profilingRound = flag.Duration("profiling-round", 30*time.Second, "duration of each of the six rounds of TestFiguresProfiling")

// TestFiguresProfiling measures the CPU time and the memory that continuous profiling adds. Two nodes, one
// of them profiled, take turns under the same load.
func TestFiguresProfiling(t *testing.T) {
	measuring(t)
	const rounds, cpuShareMax, anonymousMax = 3, 0.02, 16_000_000
	plain, profiled := node.Start(t, node.Options{}), node.Start(t, node.Options{Flags: node.SetFlags("moldau.profiling.enable=true")})
	var ratios []float64
	for round := range rounds {
		order := []*node.Node{plain, profiled}
		if round%2 == 1 {
			slices.Reverse(order)
		}
		perRecord := map[*node.Node]float64{}
		for _, n := range order {
			before := cpuTime(n.PID)
			records := produceAndConsume(t, n.Kafka, *profilingRound)
			perRecord[n] = float64(cpuTime(n.PID)-before) / float64(records)
		}
		t.Logf("CPU time per record: %.0f ns without profiling, %.0f ns with it", perRecord[plain], perRecord[profiled])
		ratios = append(ratios, perRecord[profiled]/perRecord[plain]-1)
	}
	slices.Sort(ratios)
	anonymous := memory(profiled.PID, "RssAnon") - memory(plain.PID, "RssAnon")
	t.Logf("profiling adds %.1f%% of CPU time (%.1f%% to %.1f%%) and %.1f MB of anonymous memory", 100*ratios[rounds/2], 100*ratios[0], 100*ratios[rounds-1], float64(anonymous)/1e6)
	if ratios[rounds/2] > cpuShareMax || anonymous > anonymousMax {
		t.Errorf("the targets are %v%% and %d bytes", 100*cpuShareMax, anonymousMax)
	}
}

// TestFiguresProfileLabels measures the share of the samples outside Go's runtime that have a subsystem.
func TestFiguresProfileLabels(t *testing.T) {
	measuring(t)
	const shareMin = 0.9
	n := node.Start(t, node.Options{Flags: node.SetFlags("moldau.profiling.enable=true")})
	client := must(kgo.NewClient(kgo.SeedBrokers(n.Kafka)))
	defer client.Close()
	measure := func(state string, run func()) {
		profile := func(from int64) (p healthapi.Profile) {
			want := &healthapi.ProfileRequest{Kind: healthapi.CPUProfile, FromMs: from, ToMs: time.Now().UnixMilli()}
			succeed(healthclient.Send(t.Context(), client, healthapi.Request{Op: healthapi.OpProfile, Profile: want}, &p))
			return p
		}
		from := profile(0).ToMs
		run()
		p := profile(from)
		var all, labeled int64
		for _, s := range p.Stacks {
			if !slices.ContainsFunc(s.Frames, func(f int) bool { return strings.HasPrefix(p.Functions[f], "github.com/") }) && p.LabelSets[s.Labels]["room"] == "" {
				continue
			}
			all += s.Value
			if p.LabelSets[s.Labels]["room"] != "" {
				labeled += s.Value
			}
		}
		t.Logf("%s: %v of %v have a subsystem", state, time.Duration(labeled), time.Duration(all))
		if all == 0 || float64(labeled) < shareMin*float64(all) {
			t.Errorf("the target is %v%%", 100*shareMin)
		}
	}
	measure("idle", func() { time.Sleep(2 * *profilingRound) }) // an idle node has few samples
	measure("under load", func() { produceAndConsume(t, n.Kafka, *profilingRound/3) })
}

// produceAndConsume sends small batches through a new topic for some time, and returns the number of records.
func produceAndConsume(t *testing.T, brokers string, d time.Duration) (records int) {
	const topic, batch, partitions = "load", 20, 6
	client := must(kgo.NewClient(kgo.SeedBrokers(brokers), kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic), kgo.ProducerLinger(0)))
	defer client.Close()
	admin := kadm.NewClient(client)
	must(admin.CreateTopic(t.Context(), partitions, 1, nil, topic))
	client.ForceMetadataRefresh()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	consumed := make(chan struct{})
	go func() {
		defer close(consumed)
		for ctx.Err() == nil {
			client.PollFetches(ctx)
		}
	}()
	for ; ctx.Err() == nil; records += batch {
		var all []*kgo.Record
		for i := range batch {
			all = append(all, kgo.KeySliceRecord([]byte{byte(i)}, make([]byte, 100)))
		}
		succeed(client.ProduceSync(t.Context(), all...).FirstErr())
	}
	<-consumed
	must(admin.DeleteTopic(t.Context(), topic))
	return records
}
