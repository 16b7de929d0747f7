package streams_test

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestAnyPartitioner sends each record to a random partition. A model computes the results.
func TestAnyPartitioner(t *testing.T) {
	t.Parallel()
	const partitions = 4
	b := streams.New("app")
	orders, prices := streams.From(b, "orders", text{}, text{}), streams.TableFrom(b, "prices", text{}, text{})
	priced := streams.JoinTable(orders, "price", prices, streams.Inner(func(o, p string) string { return o + p }))
	priced.To("priced")
	prices.To("latest")
	windows := streams.CountWindows(priced.Group().Windowed(streams.Tumbling(10*time.Second).Suppress()), "windows")
	streams.Map(windows.ToStream(), func(k streams.Windowed[string], n int64) (string, int64) {
		return fmt.Sprint(k.Key, k.Start.Unix()), n
	}).To("counts")
	topology := build(t, b)
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 1))
		d := streamstest.New(t, topology, streamstest.Partitions(partitions), streamstest.Faults(seed))
		rows, counts := map[string]string{}, map[string]int64{}
		var want []string
		d.Backlog(func() {
			for i := range 300 {
				key, value, topic := fmt.Sprint("k", rng.IntN(8), "/"), fmt.Sprint(" ", i), "orders"
				if rng.IntN(3) == 0 {
					topic, rows[key] = "prices", value
				} else if price, ok := rows[key]; ok {
					want = append(want, value+price)
					counts[fmt.Sprint(key, at(i).Truncate(10*time.Second).Unix())]++
				}
				streamstest.Input(d, topic, text{}, text{}).InPartition(rng.IntN(partitions)).Send(key, value, at(i))
			}
			streamstest.Input(d, "orders", text{}, text{}).Send("end", "", at(1000))
		})
		d.Advance(time.Minute)
		var got []string
		for _, r := range streamstest.Output(d, "priced", text{}, text{}).Read() {
			got = append(got, r.Value)
		}
		slices.Sort(got)
		slices.Sort(want)
		expect(t, fmt.Sprint(got), fmt.Sprint(want))
		expect(t, sortedText(streamstest.Latest(streamstest.Output(d, "latest", text{}, text{}))), sortedText(rows))
		expect(t, sortedText(streamstest.Latest(streamstest.Output(d, "counts", text{}, number{}))), sortedText(counts))
	}
}

func TestRouteKeepsTheRecordAndItsOrder(t *testing.T) {
	type id struct{ A, B int }
	b := streams.New("app")
	var seen []string
	streams.From(b, "in", streams.JSON[id]{}, number{}).Peek(func(r streams.Record[id, int64]) {
		seen = append(seen, fmt.Sprint(r.Topic, r.Partition, r.Offset, r.Time.Sub(noon), len(r.Headers)))
	}).ToTable("rows").Filter(func(id, int64) bool { return true }).To("out")
	var failed []string
	d := streamstest.New(t, build(t, b), streamstest.Partitions(7), streamstest.OnFailure(
		func(f streams.Failure) streams.Decision {
			failed = append(failed, fmt.Sprint(f.Message.Topic, f.Message.Partition, f.Message.Offset, f.Message.Value))
			return streams.Skip
		}))
	in := streamstest.Input(d, "in", text{}, number{}).WithHeaders(streams.Header{Key: "h"})
	d.Backlog(func() {
		in.InPartition(1).Send(`{"A":1,"B":2}`, 1, at(5))
		in.InPartition(2).Send(`{"B": 2, "A": 1}`, 2, at(9))
		in.InPartition(2).Send(`{"B": 2, "A": 1}`, 3, at(1)) // the last record of a partition wins
		in.InPartition(2).SendBytes([]byte(`{}`), []byte{7}, at(9))
	})
	expect(t, fmt.Sprint(seen, failed), "[in1 0 5s 1 in2 0 9s 1 in2 1 1s 1] [in2 2 [7]]")
	out := streamstest.Output(d, "out", text{}, number{}).Read()
	if len(out) != 3 || out[2].Value != 3 {
		t.Errorf("the updates are %v", out)
	}
}

// deployDivided is deploy with the input topics orders and prices, which have three partitions.
func deployDivided(t *testing.T, test func(d *deployment, send func(topic, key string, partition int32))) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "out")
		config := streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}, IdleEvery: time.Second}
		d := &deployment{t, config, virtualClient(t, cluster, dialer, "out")}
		_, err := kadm.NewClient(d.cl).CreateTopics(t.Context(), 3, 1, nil, "orders", "prices")
		d.must(err)
		manual, err := kgo.NewClient(kgo.SeedBrokers(config.Brokers...), dialer,
			kgo.RecordPartitioner(kgo.ManualPartitioner()))
		d.must(err)
		defer manual.Close()
		java, err := kgo.NewClient(kgo.SeedBrokers(config.Brokers...), dialer)
		d.must(err)
		defer java.Close()
		test(d, func(topic, key string, partition int32) {
			r := &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(key), Partition: partition}
			cl := manual
			if partition == byJava {
				cl = java
			}
			d.must(cl.ProduceSync(t.Context(), r).FirstErr())
		})
	})
}

const byJava = -1

func pricing(b *streams.Builder) *streams.Builder {
	orders, prices := streams.From(b, "orders", text{}, text{}), streams.TableFrom(b, "prices", text{}, text{})
	streams.JoinTable(orders, "price", prices, streams.Inner(func(o, _ string) string { return o })).To("out")
	return b
}

func TestJoinWithLibrdkafka(t *testing.T) {
	deployDivided(t, func(d *deployment, send func(string, string, int32)) {
		d.config.Threads = 2
		d.config.Copy = func() (*streams.Topology, error) { return pricing(streams.New("app")).Build() }
		for run := range 2 {
			for i := range 30 {
				key := fmt.Sprint("k", i)
				if run == 0 {
					send("prices", key, byJava)
				}
				send("orders", key, int32(crc32.ChecksumIEEE([]byte(key))%3))
			}
			d.must(d.run(pricing(streams.New("app"))))
			expect(d.t, fmt.Sprint(len(d.results())), "30")
		}
		err := d.run(pricing(streams.New("app").KeepPartitions()))
		if !errors.Is(err, streams.ErrTopology) {
			d.t.Errorf("the start without the routes gives %v", err)
		}
	})
}

// TestStateWithoutRoutesStopsAtAMisplacedKey starts with the internal topics of version 0.5.0.
func TestStateWithoutRoutesStopsAtAMisplacedKey(t *testing.T) {
	deployDivided(t, func(d *deployment, send func(string, string, int32)) {
		send("prices", "k", byJava)
		d.must(d.run(pricing(streams.New("app").KeepPartitions())))
		topics := d.topics()
		send("orders", "k", byJava)
		d.must(d.run(pricing(streams.New("app"))))
		expect(d.t, fmt.Sprint(d.results(), d.topics()), fmt.Sprint([]string{"k"}, topics))
		send("orders", "k", 0)
		send("orders", "k", 1)
		err := d.run(pricing(streams.New("app")))
		if err == nil || !strings.Contains(err.Error(), "not in the partition") {
			d.t.Errorf("a misplaced key gives %v", err)
		}
		d.must(d.run(pricing(streams.New("app").KeepPartitions())))
	})
}
