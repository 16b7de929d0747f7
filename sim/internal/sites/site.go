// Package sites runs two clusters with a mirror between them in the simulator. Its operator moves the
// writers back and forth with failovers, promotions and reversals, and compares the clusters after each
// step.
//
// The clusters share the network of a run, but are not in its history. A reversal truncates committed
// records on purpose, which the checkers of a history would report. Only the checker beliefs observes them.
package sites

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/mirror"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	requestWait = 3 * time.Second
	retryPause  = 250 * time.Millisecond
	// stepMax limits everything that must succeed once the faults have ended.
	stepMax = 2 * time.Minute
)

// site is one cluster.
type site struct {
	name   string
	nodes  []*world.Node
	seeds  []string
	topics []actor.TopicSpec // that are mirrored
	*mirroring.Cluster
}

func (o *Operator) newWorld(name string) *world.World {
	if o.NewSite != nil {
		return o.NewSite(name)
	}
	w := world.New(world.Config{Timebase: o.World.Timebase(), Streams: o.World.Streams().Sub(name), Trace: o.World.Trace, Event: func(history.Event) {}})
	w.Fabric, w.Marks = o.World.Fabric, o.World.Marks
	return w
}

func (o *Operator) newSite(name string, nodes []world.NodeConfig) *site {
	w := o.newWorld(name)
	s := &site{name: name, topics: []actor.TopicSpec{{Name: eventsTopic}, {Name: tableTopic, Compacted: true}}}
	for _, cfg := range nodes {
		n := w.AddNode(cfg)
		s.nodes, s.seeds = append(s.nodes, n), append(s.seeds, n.Address())
	}
	s.revive()
	s.Cluster = &mirroring.Cluster{Client: o.client(s), Clock: o.Clock, Timeout: 2 * requestWait}
	return s
}

// revive starts the nodes that do not run.
func (s *site) revive() {
	for _, n := range s.nodes {
		if !n.Running() {
			mustStart(n.Start())
		}
	}
}

func mustStart(err error) {
	if err != nil {
		panic(err)
	}
}

func (o *Operator) client(s *site, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.seeds...), kgo.Dialer(o.Net.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
		kgo.RequestTimeoutOverhead(requestWait), kgo.ProduceRequestTimeout(requestWait), kgo.RetryTimeout(requestWait), kgo.MetadataMinAge(retryPause),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
	}, opts...)...)
	mustStart(err)
	return client
}

// startMirror starts an instance as the binary does.
func (o *Operator) startMirror(from, to *site) *world.Host {
	o.instances++
	lanes := fmt.Sprint(1 + o.Rand.IntN(2))
	var topics []string
	for _, t := range from.topics {
		topics = append(topics, t.Name)
	}
	h := o.World.AddHost(fmt.Sprint("m", o.instances), func(ctx context.Context, on world.Seams) error {
		return hosted.RunService(ctx, on, mirror.Service(), hosted.Log(on, slog.LevelInfo), []properties.Property{
			{Name: "source.bootstrap.servers", Value: strings.Join(from.seeds, ",")}, {Name: "bootstrap.servers", Value: strings.Join(to.seeds, ",")},
			{Name: "topics", Value: strings.Join(topics, "|")},
			{Name: "listeners", Value: "http://:8085"}, {Name: "connections", Value: lanes}, {Name: "sync.interval.ms", Value: "1000"},
			{Name: "request.timeout.ms", Value: "2000"}, {Name: "session.timeout.ms", Value: "6000"}, {Name: "replication.factor", Value: fmt.Sprint(len(to.nodes))},
		})
	})
	mustStart(h.Start())
	return h
}
