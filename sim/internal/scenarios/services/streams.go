package services

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
	"github.com/moldau/moldau/streams"
)

// Processors runs instances of a Streams application with a cluster.
func Processors() harness.Scenario {
	return harness.Scenario{
		Name: "streams", Libraries: true,
		About: "two instances of a Streams application and the brokers are killed, lose power and are paused: each input is counted exactly once, in windows too",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			return servicePlan(d, nodes, draws.Coordinated(d.Rand, nodes), disruptInstances)
		},
	}
}

const (
	inputPartitions = 2
	windowSize      = 2 * time.Second
	// countsTimeout is the time without new results after which the counts are final. An instance waits
	// a minute for the JoinGroup response of a coordinator that has lost power. A rebalance and a commit
	// of each subtopology follow.
	countsTimeout = 2 * time.Minute
	// pauseMax is the longest pause of an instance, twice the group's session timeout.
	pauseMax = 20 * time.Second
)

// disruptInstances runs the counting application and injects faults into its instances.
func disruptInstances(s *harness.Stage) {
	seeds := harness.Seeds(s)
	config := streams.Config{
		Brokers: seeds, Standbys: s.Rand.IntN(2), Replication: 3, CommitEvery: draws.OneOf(s.Rand, 100*time.Millisecond, time.Second),
	}
	if s.Rand.IntN(2) == 0 {
		// Neither the transaction nor a connection times out while an instance is paused. Only the
		// group can then prevent it from committing work that another instance has redone.
		config.CommitEvery = 10 * time.Second
		config.Client = []kgo.Opt{kgo.RequestTimeoutOverhead(pauseMax + 10*time.Second)}
	}
	var hosts []*world.Host
	for _, name := range []string{"s1", "s2"} {
		hosts = append(hosts, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runInstance(ctx, on, config) }))
	}
	user := &countedInputs{seeds: seeds}
	desk := s.World.AddHost("u1", user.run)
	harness.StartHosts(append(hosts, desk)...)
	for s.Next(s.Between(3*time.Second, 12*time.Second)) {
		victim := draws.OneOf(s.Rand, hosts...)
		if s.Rand.IntN(3) > 0 {
			disruptHost(s, victim)
			continue
		}
		victim.Pause() // until the other instance has taken its tasks; a transaction may last longer
		s.World.Sleep(s.Between(11*time.Second, pauseMax), s.Stop)
		victim.Resume()
	}
	fault.Heal(s.World) // all inputs must be counted and compared
	for _, n := range s.World.Nodes() {
		fault.Renew(s.World, n)
	}
	harness.StopHosts(s, 5*time.Minute, append([]*world.Host{desk}, hosts...)...)
	s.World.Trace("u1", fmt.Sprintf("%d inputs, %d keys and %d windows counted", user.inputs, user.keys, user.windows))
	s.Leave(history.Leftover{What: "counts of a streams application that are wrong", Count: user.wrong})
	if !user.compared {
		s.Leave(history.Leftover{What: "comparisons of a streams application's counts that did not finish", Count: 1})
	}
}

// counts returns the topology. It counts by a derived key, and by input key and window.
func counts() (*streams.Topology, error) {
	b := streams.New("counts")
	in := streams.From(b, "inputs", streams.String{}, streams.Int64{})
	streams.GroupBy(in, func(_ string, v int64) string { return fmt.Sprint("mod", v%5) }).Count("by-key").To("counted")
	windows := streams.CountWindows(in.Group().Windowed(streams.Tumbling(windowSize)), "by-window").ToStream()
	streams.SelectKey(windows, func(w streams.Windowed[string], _ int64) string { return windowName(w.Key, w.Start) }).To("windows")
	return b.Build()
}

func windowName(key string, start time.Time) string {
	return fmt.Sprintf("%s@%d", key, start.UnixMilli())
}

// runInstance runs an instance and restarts it when it fails, as a supervisor would.
func runInstance(ctx context.Context, on world.Seams, config streams.Config) error {
	topology, err := counts()
	if err != nil {
		return err
	}
	config.Client = slices.Concat(config.Client, []kgo.Opt{kgo.Dialer(on.Net.Dial), kgo.WithContext(on.Life)})
	config.Logger = slog.New(hosted.Log(on, slog.LevelInfo))
	for ctx.Err() == nil {
		app, err := streams.NewApp(topology, config)
		if err != nil {
			return err
		}
		if err := app.Run(ctx); err != nil {
			on.Trace("the instance ended: " + err.Error())
		}
		on.Clock.Sleep(500*time.Millisecond, ctx.Done())
	}
	return nil
}

// countedInputs writes the inputs, and compares the counts with them at the end.
type countedInputs struct {
	seeds                        []string
	inputs, keys, windows, wrong int64
	compared                     bool
}

func (u *countedInputs) run(ctx context.Context, on world.Seams) error {
	cl := hosted.Client(on, u.seeds, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	defer cl.Close()
	for ctx.Err() == nil && !u.create(ctx, cl) {
		on.Clock.Sleep(500*time.Millisecond, ctx.Done())
	}
	start, i := on.Clock.Wall(), int64(-1)
	next := func() *kgo.Record {
		on.Clock.Sleep(20*time.Millisecond, on.Life.Done())
		i++
		p := int32(i % inputPartitions)
		return &kgo.Record{Topic: "inputs", Partition: p, Key: fmt.Append(nil, "p", p), Value: encoded(i), Timestamp: time.UnixMilli(start + 20*i)}
	}
	for ctx.Err() == nil {
		cl.Produce(on.Life, next(), nil)
	}
	// One more input per partition determines the end offset of each partition.
	last := map[int32]int64{}
	for len(last) < inputPartitions && on.Life.Err() == nil {
		r := next()
		if _, known := last[r.Partition]; !known && cl.ProduceSync(on.Life, r).FirstErr() == nil {
			last[r.Partition] = r.Offset
		}
	}
	u.compare(on, last)
	return nil
}

func encoded(n int64) []byte {
	b, _ := streams.Int64{}.Encode(n) // encoding a number cannot fail
	return b
}

func (u *countedInputs) create(ctx context.Context, cl *kgo.Client) bool {
	made, err := kadm.NewClient(cl).CreateTopics(ctx, inputPartitions, 3, map[string]*string{"min.insync.replicas": new("2")}, "inputs", "counted", "windows")
	if err != nil {
		return false
	}
	for _, t := range made { //det:ok all are checked
		if t.Err != nil && !errors.Is(t.Err, kerr.TopicAlreadyExists) {
			return false
		}
	}
	return true
}

// compare reads the inputs up to the last offset of each partition, because a request without a
// response may or may not have been applied. It then waits until the counts are correct.
func (u *countedInputs) compare(on world.Seams, last map[int32]int64) {
	keys, windows := map[string]int64{}, map[string]int64{}
	readTopic(on, u.seeds, "inputs", countsTimeout, func(r *kgo.Record) bool {
		n, _ := streams.Int64{}.Decode(r.Value)
		keys[fmt.Sprint("mod", n%5)]++
		at := r.Timestamp.UnixMilli()
		windows[windowName(string(r.Key), time.UnixMilli(at-at%windowSize.Milliseconds()))]++
		u.inputs++
		if r.Offset == last[r.Partition] {
			delete(last, r.Partition)
		}
		return len(last) > 0
	})
	u.keys, u.windows = int64(len(keys)), int64(len(windows))
	for topic, want := range map[string]map[string]int64{"counted": keys, "windows": windows} { //det:ok the iterations are independent
		u.await(on, topic, want)
	}
	u.compared = u.inputs > 0 && len(last) == 0
}

// await reads the counts until they are correct or no more arrive.
func (u *countedInputs) await(on world.Seams, topic string, want map[string]int64) {
	got, open := map[string]int64{}, int64(len(want))
	readTopic(on, u.seeds, topic, countsTimeout, func(r *kgo.Record) bool {
		n, _ := streams.Int64{}.Decode(r.Value) // an undecodable value is a wrong count
		key := string(r.Key)
		if got[key] == want[key] {
			open++
		}
		if got[key] = n; n == want[key] {
			open--
		}
		return open > 0
	})
	if open > 0 {
		on.Trace(fmt.Sprintf("%s: got %v, want %v", topic, got, want))
	}
	u.wrong += open
}
