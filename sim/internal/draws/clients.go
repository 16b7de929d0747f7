package draws

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// The pace of clients. Four clients perform a few thousand operations per minute.
const (
	PaceLeast     = 150 * time.Millisecond
	PaceMost      = 400 * time.Millisecond
	ClientTimeout = 3 * time.Second
)

func Pace(draw *rand.Rand) time.Duration {
	return PaceLeast + time.Duration(draw.Int64N(int64(PaceMost-PaceLeast)))
}

// AnyCodec draws a compression codec. At least half of the draws are uncompressed.
func AnyCodec(draw *rand.Rand) records.Codec {
	if draw.IntN(2) == 0 {
		return records.None
	}
	return records.Codec(draw.IntN(5))
}

// IdempotentProducer draws an idempotent producer, which retries requests that got no response.
func IdempotentProducer(draw *rand.Rand, topics []*actor.Topic) workload.Producer {
	return workload.Producer{
		Topics: topics, Acks: -1, Idempotent: true, Codec: AnyCodec(draw), RecordsMax: 1 + draw.IntN(8), ValueBytes: 1 << (4 + draw.IntN(8)),
		PartsMax: 1 + draw.IntN(4), InFlight: 1 + draw.IntN(5), Every: Pace(draw), Timeout: ClientTimeout, GiveUp: draw.IntN(60),
		Expires: OneOf(draw, 0, 30, 200),
	}
}

// PlainProducer draws a producer without idempotence.
func PlainProducer(draw *rand.Rand, topics []*actor.Topic) workload.Producer {
	return workload.Producer{
		Topics: topics, Acks: OneOf[int16](draw, -1, -1, 1, 0), Repeats: draw.IntN(4) == 0, Codec: AnyCodec(draw), RecordsMax: 1 + draw.IntN(6),
		ValueBytes: 1 << (4 + draw.IntN(10)), PartsMax: 1 + draw.IntN(3), InFlight: 1 + draw.IntN(4), Every: Pace(draw), Timeout: ClientTimeout, GiveUp: draw.IntN(40),
	}
}

// Consumer draws a consumer without a fetch session.
func Consumer(draw *rand.Rand, topics []*actor.Topic) workload.Consumer {
	return workload.Consumer{
		Topics: topics, Polls: draw.IntN(2) == 0, Committed: draw.IntN(2) == 0, MinBytes: int32(1 + draw.IntN(200)), MaxBytes: int32(1 << (9 + draw.IntN(9))),
		MaxWait: 200 * time.Millisecond, Every: Pace(draw), Timeout: ClientTimeout, Lookups: 150, Seeks: draw.IntN(60),
	}
}

// SessionConsumer draws a consumer with a fetch session and shadow fetches.
func SessionConsumer(draw *rand.Rand, topics []*actor.Topic) workload.Consumer {
	return workload.Consumer{
		Topics: topics, Sessions: true, MinBytes: 1, MaxWait: 100 * time.Millisecond, Every: 2 * Pace(draw), Timeout: ClientTimeout,
		Lookups: 50, Seeks: draw.IntN(30),
	}
}

// Member draws a member of a group.
func Member(draw *rand.Rand, group string, topics []*actor.Topic) workload.Member {
	return workload.Member{
		Group: group, Topics: topics, Session: 6 * time.Second, Rebalance: 6 * time.Second, Every: Pace(draw), Timeout: ClientTimeout,
		Deaths: draw.IntN(15), Leaves: draw.IntN(15), Away: time.Duration(1+draw.IntN(9)) * time.Second,
	}
}

// Clients returns a Plan.Clients function that draws a set of clients, and adds more.
func Clients(draw *rand.Rand, set func(*rand.Rand, []*actor.Topic) []actor.Actor, more ...actor.Actor) func([]*actor.Topic) []actor.Actor {
	return func(topics []*actor.Topic) []actor.Actor { return append(set(draw, topics), more...) }
}

// Writer draws one idempotent producer.
func Writer(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	return []actor.Actor{IdempotentProducer(draw, topics)}
}

// SlowWriter draws one producer with little traffic, for scenarios that need the topics only for a history.
func SlowWriter(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	producer := IdempotentProducer(draw, topics)
	producer.Every, producer.ValueBytes = time.Second, 16
	return []actor.Actor{producer}
}

// WritersAndReader draws both kinds of producers and a consumer.
func WritersAndReader(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	return []actor.Actor{IdempotentProducer(draw, topics), PlainProducer(draw, topics), Consumer(draw, topics)}
}

// ClusterClients draws the usual clients of a cluster.
func ClusterClients(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	return append(WritersAndReader(draw, topics), SessionConsumer(draw, topics), Member(draw, "g", topics))
}

// SecondAdmin returns a copy of an admin client that uses different topic names.
func SecondAdmin(a workload.Admin) workload.Admin {
	a.Churn.Name += "-b"
	return a
}

// WriterAndReader draws the smallest set of clients.
func WriterAndReader(draw *rand.Rand, topics []*actor.Topic) []actor.Actor {
	return []actor.Actor{IdempotentProducer(draw, topics), Consumer(draw, topics)}
}

// Prober returns a producer that measures when appends resume. It sends single records with a short
// timeout.
func Prober(topics ...*actor.Topic) workload.Producer {
	return workload.Producer{
		Topics: topics, Acks: -1, RecordsMax: 1, ValueBytes: 16, PartsMax: 1, InFlight: 1, Every: 60 * time.Millisecond, Timeout: 400 * time.Millisecond, Hasty: true,
	}
}

// Transformer draws a member of a group that works in transactions.
func Transformer(draw *rand.Rand, inputs, outputs []*actor.Topic) workload.Transformer {
	in := Member(draw, "g", inputs)
	in.Deaths, in.Leaves = draw.IntN(8), draw.IntN(8)
	return workload.Transformer{
		Member: in, Outputs: outputs, Quits: OneOf(draw, 0, 30, 100),
		Transactions: workload.Transactions{
			IDs: []string{"x1", "x2", "x3"}[:2+draw.IntN(2)], Expires: time.Duration(OneOf(draw, 2, 3, 5, 7, 12)) * time.Second, Codec: AnyCodec(draw), ValueBytes: 1 << (4 + draw.IntN(6)),
			Aborts: OneOf(draw, 0, 50, 300), Naps: OneOf(draw, 0, 10, 40), Lapses: OneOf(draw, 0, 10, 40), Renews: OneOf(draw, 0, 100, 500), Shared: draw.IntN(4) == 0,
		},
	}
}

// ControllerAddress returns the address of a node's controller listener.
func ControllerAddress(id int32) string { return fmt.Sprintf("n%d:%d", id, world.ControllerPort) }

// MetadataReader returns a client that reads the metadata log from the nodes with the lowest IDs.
func MetadataReader(controllers int) operations.MetadataReader {
	r := operations.MetadataReader{Every: 100 * time.Millisecond, Timeout: 300 * time.Millisecond}
	for id := int32(1); id <= int32(controllers); id++ {
		r.Controllers = append(r.Controllers, operations.Controller{Node: id, Address: ControllerAddress(id)})
	}
	return r
}

// Neighbour draws a consumer that fetches from its own rack.
func Neighbour(draw *rand.Rand, topics []*actor.Topic, rack string) workload.Neighbour {
	return workload.Neighbour{Topics: topics, Rack: rack, MaxBytes: int32(1 << (9 + draw.IntN(9))), MaxWait: 100 * time.Millisecond, Every: Pace(draw) / 2, Timeout: ClientTimeout}
}
