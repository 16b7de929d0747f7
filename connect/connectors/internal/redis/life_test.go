package redis

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	moldau "github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var firstLife, lastLife = flag.Uint64("first", 1, "the first seed of TestLife"), flag.Uint64("last", 2, "the last seed of TestLife")

// life writes a topic to strings or to a stream on a server of its own.
type life struct {
	trip    *roundtrip.Trip
	server  node
	former  *sdktest.Server // the primary before the last failover, or nil
	network *sdktest.Proxy
	stream  bool
	values  map[string]any // the last value of each key; nil after a tombstone
	entries int            // the records that are not tombstones
}

// TestLife writes a topic to a server that fails over, freezes, restarts or withdraws privileges.
func TestLife(t *testing.T) {
	peer.Heavy(t)
	roundtrip.Life{Binary: moldau.Binary(t), First: *firstLife, Last: *lastLife, Open: func(ctx context.Context, trip *roundtrip.Trip) (*roundtrip.Subject, error) {
		l := &life{trip: trip, server: start(trip.T, lifeOptions...), stream: trip.Random.IntN(2) == 0, values: map[string]any{}}
		l.network = sdktest.NewProxy(trip.T, l.server.Port)
		sink := map[string]string{
			"connector.class": "redis-sink", "topics": trip.Name, "redis.uri": fmt.Sprint("redis://sink:secret@127.0.0.1:", l.network.Port), "redis.timeout": "5",
			"redis.type": map[bool]string{true: "STREAM", false: "STRING"}[l.stream], "key.converter": "string", "value.converter": "string", "consumer.override.session.timeout.ms": "6000",
		}
		_, err := kadm.NewClient(trip.Client).CreateTopic(ctx, 3, 1, nil, trip.Name)
		return &roundtrip.Subject{
			Connectors: map[string]map[string]string{"sink": sink}, Write: l.write, Objects: func() []string { return []string{trip.Name} }, Compare: l.compare,
			Events: map[roundtrip.Event]func(context.Context) error{
				roundtrip.Failover: l.failover, roundtrip.Freeze: trip.Freezing(l.network), roundtrip.Revoke: l.revoke, roundtrip.Slow: trip.Slowing(l.network.Delay),
				roundtrip.Rescale: trip.Rescaling("sink"), "restart": l.restart,
			},
		}, err
	}}.Run(t)
}

// lifeOptions holds the options of a durable server whose user has the privileges that the reference lists.
var lifeOptions = []string{"--appendfsync", "always", "--user", "sink", "on", ">secret", "~*", "+set", "+del", "+hset", "+hdel", "+hget", "+xadd", "+xtrim", "+expire", "+eval"}

func (l *life) write(ctx context.Context) error {
	var records []*kgo.Record
	for range 1 + l.trip.Random.IntN(40) {
		r := &kgo.Record{Topic: l.trip.Name, Key: fmt.Append(nil, l.trip.Random.IntN(20))}
		l.values[string(r.Key)] = nil
		if l.trip.Random.IntN(5) > 0 {
			l.entries++
			r.Value = fmt.Append(nil, l.entries)
			l.values[string(r.Key)] = string(r.Value)
		}
		records = append(records, r)
	}
	return l.trip.Client.ProduceSync(ctx, records...).FirstErr()
}

func (l *life) compare(_ context.Context, topic string) error {
	if l.stream {
		entries, distinct := l.server.entries(topic), map[string]bool{}
		for _, entry := range entries {
			distinct[entry["value"]] = true
		}
		return wait.Expect(len(entries) == l.entries && len(distinct) == l.entries, "it has %d entries, %d of them distinct, want %d", len(entries), len(distinct), l.entries)
	}
	for n := range 20 {
		if got, want := l.server.do("GET", fmt.Sprint(topic, ":", n)), l.values[fmt.Sprint(n)]; got != want {
			return fmt.Errorf("key %d is %v, want %v", n, got, want)
		}
	}
	return nil
}

// failover turns the primary into a replica while the sink is connected to it.
func (l *life) failover(ctx context.Context) error {
	if l.former != nil { // it would compete with the new replica
		l.former.Stop()
	}
	former, next := l.server, replicaOf(l.server, lifeOptions...)
	if err := l.trip.Write(ctx); err != nil {
		return err
	}
	former.do("FAILOVER")
	wait.True(l.trip.T, waitTimeout, "the promotion", func() bool { return next.do("ROLE").([]any)[0] == "master" })
	l.server, l.former = next, former.Server
	l.network.Switch(next.Port)
	return nil
}

func (l *life) restart(context.Context) error {
	l.server.Stop()
	l.server.Start()
	return nil
}

func (l *life) revoke(ctx context.Context) error {
	l.server.do("ACL", "SETUSER", "sink", "-set", "-xadd")
	defer l.server.do("ACL", "SETUSER", "sink", "+set", "+xadd")
	return errors.Join(l.trip.Write(ctx), l.trip.Settle(ctx, roundtrip.Loss{Causes: []string{"permission"}}))
}
