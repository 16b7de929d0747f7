package exec

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"

	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/streams"
)

// reliance is what a query assumes about the partitions of the keys of a source.
type reliance uint8

const (
	anyPartition    reliance = iota
	onePartition             // all records of a key are in the same partition
	hashedPartition          // they are where a pull query looks for them first
	joinedPartition          // they are where a join looks for them
)

// trackedKeysMax limits the keys whose partitions a scan remembers.
const trackedKeysMax = 1 << 18

// reliedOn returns what a query assumes about each scan.
func reliedOn(q *plan.Query) map[*plan.Scan]reliance {
	found := map[*plan.Scan]reliance{}
	if !q.Scattered {
		findRelied(q, q.Root, anyPartition, found)
	}
	return found
}

// ScatteredSource returns the name of a source whose equal keys a query needs in one partition, although they
// can be in several. It returns "" if there is none.
func ScatteredSource(q *plan.Query) (name string) {
	relied := reliedOn(q)
	plan.Walk(q.Root, func(n plan.Node) {
		scan, ok := n.(*plan.Scan)
		if ok && scan.Scattered && relied[scan] != anyPartition {
			name = scan.Source.Name
		}
	})
	return name
}

// findRelied adds the scans below n to found. relied is what the operators above n assume.
func findRelied(q *plan.Query, n plan.Node, relied reliance, found map[*plan.Scan]reliance) {
	if q.State != nil && q.State.Node == n {
		relied = max(relied, hashedPartition)
	}
	grouped := func(repartition bool) reliance {
		if repartition {
			return anyPartition
		}
		return max(relied, onePartition)
	}
	switch n := n.(type) {
	case *plan.Scan:
		if n.Table {
			relied = max(relied, onePartition)
		}
		if n.KeyLen > 0 {
			found[n] = relied
		}
	case *plan.Join:
		relied = joinedPartition
	case *plan.Repartition:
		if n.Winner != plan.NoWinner { // its input is a scan, whose keys may be anywhere
			return
		}
		relied = anyPartition
	case *plan.Aggregate:
		relied = grouped(n.Repartition)
	case *plan.Rank:
		relied = grouped(n.Repartition)
	}
	for _, input := range n.Inputs() {
		findRelied(q, input, relied, found)
	}
}

// placementCheck returns a function that reports the first record of a scan that is not in the partition
// in which the query expects it. If a join would miss rows, the function stops the query.
func (b *builder) placementCheck(n *plan.Scan) func(streams.Task, *streams.Origin, row.Row) {
	if b.relied[n] == anyPartition || n.Source.Windowed() || b.q.Strict && b.relied[n] == onePartition {
		return func(streams.Task, *streams.Origin, row.Row) {}
	}
	hashed, reported := b.hashedKey(n), false
	stops := b.relied[n] == joinedPartition && !b.q.IgnoresMisplaced
	// A query that is not persistent sees all partitions, so it can accept any partitioner that is consistent.
	var seen keyPartitions
	if b.relied[n] == onePartition && b.q.Mode != plan.Persistent {
		seen.of, seen.seed = map[uint64]int32{}, maphash.MakeSeed()
	}
	return func(task streams.Task, o *streams.Origin, r row.Row) {
		if o.Key == nil {
			return
		}
		key := r[:n.KeyLen]
		placed, known := seen.same(key, o.Partition)
		if !known {
			placed = task.Placed(hashed(o.Key, key))
		}
		if !placed && stops {
			panic(stopError{misplacedError(o.Topic)})
		}
		if placed || reported {
			return
		}
		reported = true
		err := fmt.Errorf("the keys of the topic %s are not in the partitions that Kafka's default partitioner chooses, so rows can be missing, stale or duplicated; "+
			"the topic has gained partitions, or a producer partitions or encodes keys differently: "+
			"SET '%s'='true' before the query, or fill a new topic with that partitioner (in librdkafka, partitioner=murmur2_random)", o.Topic, setting.Repartition)
		b.report(Problem{Kind: Misplaced, Query: b.query, Offset: -1, Err: err})
	}
}

// hashedKey returns a function that returns the bytes by which the query would partition a key. Text
// formats can write equal keys as different bytes.
func (b *builder) hashedKey(n *plan.Scan) func(written []byte, key row.Row) []byte {
	spec := n.Source.Key
	if !b.q.Strict && spec.Name.UsesRegistry() {
		return withFirstSchemaID()
	}
	if b.q.Strict || spec.Name != format.JSON && spec.Name != format.Delimited && !spec.Sampled {
		return func(written []byte, _ row.Row) []byte { return written }
	}
	encoder, err := n.Source.KeyTarget(nil).NewEncoder()
	b.errs = append(b.errs, err)
	return func(written []byte, key row.Row) []byte {
		encoded, err := encoder.Append(b.arena.buffer(), key)
		if err != nil || encoded == nil { // no operator looks for such a key
			return written
		}
		return encoded
	}
}

// withFirstSchemaID returns a function that gives each key the schema id of the first key. The id is part of
// the hashed bytes, so a new id moves equal keys to other partitions.
func withFirstSchemaID() func(written []byte, _ row.Row) []byte {
	const headerLen = 5 // the magic byte and the id
	var buffer []byte
	return func(written []byte, _ row.Row) []byte {
		if len(written) < headerLen {
			return written
		}
		if buffer == nil {
			buffer = append(buffer, written[:headerLen]...)
		}
		buffer = append(buffer[:headerLen], written[headerLen:]...)
		return buffer
	}
}

// keyPartitions remembers the first partition of each key. The zero value remembers nothing.
type keyPartitions struct {
	of     map[uint64]int32 // by the hash of the key
	seed   maphash.Seed
	buffer []byte
}

// same reports whether a partition is the first one of a key, if that is known.
func (k *keyPartitions) same(key row.Row, partition int32) (same, known bool) {
	if k.of == nil {
		return false, false
	}
	k.buffer = appendKey(k.buffer[:0], key)
	hash := maphash.Bytes(k.seed, k.buffer)
	first, known := k.of[hash]
	if !known && len(k.of) < trackedKeysMax {
		k.of[hash] = partition
		return true, true
	}
	return first == partition, known
}

// newestOnly drops the updates of a table that are older than an earlier update of their key. The updates
// of one key may come from several partitions, so their order of arrival means nothing.
func newestOnly(f flow, n *plan.Repartition) flow {
	store := streams.RawStore{Name: n.Name + "-times"}
	return f.then(func(task streams.Task, next func(record)) func(record) {
		times := task.Open(store)
		var key, value []byte
		return func(r record) {
			key = appendKey(key[:0], r.row[:n.Prefix()])
			if newest, _ := binary.Varint(times.Get(key)); !r.nokey && r.time >= newest {
				value = binary.AppendVarint(value[:0], r.time)
				times.Put(key, value)
				next(r)
			}
		}
	}, store)
}
