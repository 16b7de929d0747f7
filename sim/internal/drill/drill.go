package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/sim/internal/secrets"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	drillHost    = "drill"
	drillAddress = drillHost + ":9092"
	// drillMax limits one drill. It is shorter than the timeout of the Ledger's transactions.
	drillMax = time.Minute
	// drillPauseMax is the longest pause between two drills.
	drillPauseMax = 6 * time.Second
)

// Driller restores backups periodically.
type Driller struct {
	Store  *Store
	Ledger *Ledger
	Rand   *rand.Rand
	// RetentionMs is the cluster's moldau.backup.retention.ms.
	RetentionMs int64
	// Ahead returns the most by which any node's clock has been ahead. It may be nil if the clocks are correct.
	Ahead func() time.Duration
	// Lapses is set if backups are sometimes disabled. The newest restore point then expires too.
	Lapses bool
	// Keys is the key server of an encrypted cluster, or nil.
	Keys *secrets.Server
	// ProducerEpochLast is the cluster's tune.Params.ProducerEpochLast. Its transaction log depends on it.
	ProducerEpochLast int16
	// Passed counts the correct drills of whole restore points, and Failed counts all wrong drills.
	Passed, Failed int64
}

// Run is a world.Program.
func (d *Driller) Run(ctx context.Context, on world.Seams) error {
	for on.Clock.Sleep(time.Duration(d.Rand.Int64N(int64(drillPauseMax))), ctx.Done()) && d.Failed == 0 {
		d.Drill(ctx, on)
	}
	return nil
}

// Drill restores and checks one restore point, if there is one.
func (d *Driller) Drill(ctx context.Context, on world.Seams) {
	var key broker.MasterKey
	if d.Keys != nil {
		key = d.Keys.Clone()
	}
	bucket := d.Store.Points().Clone()
	cluster, point, ok := d.choose(ctx, bucket, on.Clock.Wall())
	if !ok {
		return
	}
	c, err := d.restore(on, key, &broker.Restore{Store: d.Store.client(bucket, drillHost, on.Clock), AtMs: point.TimeMs, AllowPartial: point.Partial})
	if err == nil && point.Partial {
		err = d.Ledger.checkPartial(c)
	} else if err == nil {
		startedMs, storedMs := d.Store.span(cluster, point)
		err = d.Ledger.check(c, startedMs, storedMs)
	}
	if err != nil {
		d.Failed++
		on.Trace(fmt.Sprintf("restore point %d at %s is wrong: %v", point.Sequence, point.Time(), err))
		return
	}
	if point.Partial {
		on.Trace(fmt.Sprintf("partial restore point %d has %d records", point.Sequence, len(c.chain)))
		return
	}
	d.Passed++
	on.Trace(fmt.Sprintf("restore point %d has %d records and %d transactions", point.Sequence, len(c.chain), len(c.pairs)))
}

// choose draws one of the restore points that the cluster must keep.
func (d *Driller) choose(ctx context.Context, bucket *simstore.Bucket, nowMs int64) (cluster string, p backupapi.Point, ok bool) {
	store := &simstore.Client{Bucket: bucket}
	cluster, _ = backupapi.FindCluster(ctx, store) // without a cluster there are no points
	points, _ := backupapi.Points(ctx, store, cluster)
	var newestWhole backupapi.Point
	for _, p := range points {
		if !p.Partial && !d.Lapses {
			newestWhole = p
		}
	}
	if d.Ahead != nil {
		nowMs += d.Ahead().Milliseconds()
	}
	newest := map[int64]backupapi.Point{} // a time selects the newest of the points that have it
	for _, p := range points {
		newest[p.TimeMs] = p
	}
	points = slices.DeleteFunc(points, func(p backupapi.Point) bool {
		return p != newest[p.TimeMs] || p.TimeMs < nowMs-d.RetentionMs && p != newestWhole && !d.Store.keeps(p)
	})
	if len(points) == 0 {
		return "", p, false
	}
	return cluster, points[d.Rand.IntN(len(points))], true
}

// restore runs a node that restores a backup, and reads it. The node has its own network, and does
// not clean the restored logs.
func (d *Driller) restore(on world.Seams, key broker.MasterKey, r *broker.Restore) (c *contents, err error) {
	settings, _, err := config.Load([]config.Property{
		{Name: "log.cleaner.enable", Value: "false"},
		{Name: "log.dirs", Value: "data"}, {Name: "listeners", Value: "PLAINTEXT://" + drillAddress + ",CONTROLLER://" + drillHost + ":9093"},
	})
	if err != nil {
		return nil, err
	}
	var store object.Store
	if d.Ledger.Tiered {
		store = &simstore.Client{Bucket: &simstore.Bucket{}}
	}
	network := memnet.New(on.Clock)
	node, err := broker.New(broker.Config{
		Settings: settings, FS: memfs.New(), Network: network, Clock: on.Clock, Entropy: on.Entropy, Events: event.Discard{}, Shards: 1, Restore: r,
		Store: store, MasterKey: key, Tuning: tune.Params{ProducerEpochLast: d.ProducerEpochLast},
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(on.Life)
	ended := make(chan error, 1)
	go func() { defer cancel(); ended <- node.Run(ctx) }()
	go func() { defer cancel(); on.Clock.Sleep(drillMax, ctx.Done()) }()
	defer func() { cancel(); err = errors.Join(err, <-ended) }()
	select {
	case <-node.Ready():
	case <-ctx.Done():
		return nil, errors.New("the node did not start")
	}
	isolation := kgo.ReadCommitted()
	if r.AllowPartial { // it may have hanging transactions
		isolation = kgo.ReadUncommitted()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(drillAddress), kgo.Dialer(world.Net{Network: network, Base: on.Net.Base}.Dial),
		kgo.FetchIsolationLevel(isolation), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(retryPause), kgo.FetchMaxWait(retryPause))
	if err != nil {
		return nil, err
	}
	defer closeWith(ctx, client)()
	err = resetRemoteSettings(ctx, kadm.NewClient(client))
	if err != nil {
		return nil, err
	}
	return read(ctx, client)
}

// resetRemoteSettings removes the cluster's limits for tiered reads. A restore point may have a brief value that stops them.
func resetRemoteSettings(ctx context.Context, admin *kadm.Client) error {
	described, err := admin.DescribeBrokerConfigs(ctx)
	var removals []kadm.AlterConfig
	for _, resource := range described {
		for _, c := range resource.Configs {
			if strings.HasPrefix(c.Key, "remote.") {
				removals = append(removals, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: c.Key})
			}
		}
	}
	if err == nil && len(removals) > 0 {
		_, err = admin.AlterBrokerConfigs(ctx, removals)
	}
	return err
}

// read appends a last record to each partition of the Ledger's topics, and consumes up to those.
func read(ctx context.Context, client *kgo.Client) (*contents, error) {
	const last = "last"
	topics, err := kadm.NewClient(client).ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	left := 0
	for _, topic := range []string{chainTopic, soloTopic, tableTopic, pairsTopic} {
		for p := range int32(len(topics[topic].Partitions)) {
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Key: []byte(last)}).FirstErr(); err != nil {
				return nil, fmt.Errorf("cannot write to %s-%d: %w", topic, p, err)
			}
			left++
		}
	}
	client.AddConsumeTopics(chainTopic, soloTopic, tableTopic, pairsTopic)
	c := &contents{chain: map[int]int{}, table: map[string]int{}, pairs: map[int]int{}}
	for left > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			switch n, _ := strconv.Atoi(string(r.Value)); {
			case string(r.Key) == last:
				left--
			case r.Value == nil:
				delete(c.table, string(r.Key))
			case r.Topic == tableTopic:
				c.table[string(r.Key)] = n
			case r.Topic == pairsTopic:
				c.pairs[n]++
			default:
				c.chain[n]++
			}
		})
	}
	if left > 0 {
		return nil, fmt.Errorf("%d partitions cannot be read to their end, or have an open transaction", left)
	}
	return c, nil
}
