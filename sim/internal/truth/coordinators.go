package truth

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// servingsPerCheck is the number of calls of Serving after which a coordinator's state is compared
// again.
const servingsPerCheck = 5

// The states of a transaction in Kafka's records.
const (
	stateOngoing = iota + 1
	statePrepareCommit
	statePrepareAbort
	stateCompleteCommit
	stateCompleteAbort
)

// noProducer is the producer of an offset that is committed.
const noProducer = -1

// coordination holds the true state of a coordinator at a tip.
type coordination struct {
	tip *batch
	probe.Coordinator
	written map[probe.OffsetKey]int64 // the position of each pending offset's record
	traits  map[string]traits         // by group
	details map[named]details         // by member
}

// advance moves the state to a tip. It continues from the previous call if possible.
func (c *coordination) advance(topic string, tip *batch) {
	from := int64(0)
	if c.tip != nil && tip.has(c.tip) {
		from = c.tip.end
	} else {
		c.Offsets, c.Transactions, c.written = map[probe.OffsetKey]probe.Offset{}, map[string]probe.Transaction{}, map[probe.OffsetKey]int64{}
		c.Groups, c.traits, c.details = map[string]probe.Group{}, map[string]traits{}, map[named]details{}
	}
	for _, b := range tip.since(from) {
		if b.marker != undecided {
			c.end(b.producer, b.marker)
		}
		for i := range b.records {
			if topic == offsetsTopic {
				c.applyOffset(b, &b.records[i])
			} else if id, x, ok := transactionOf(&b.records[i]); ok && x == nil {
				delete(c.Transactions, id)
			} else if ok {
				c.Transactions[id] = *x
			}
		}
	}
	c.tip = tip
}

// applyOffset applies a record of the offsets topic. Of the records for one key, the last that is not
// aborted decides, as it does for the cleaner.
func (c *coordination) applyOffset(b *batch, r *record) {
	key, value, ok := offsetOf(r)
	switch {
	case !ok:
		c.applyMembership(b, r)
	case r.tombstone:
		c.supersede(key, r.offset)
		delete(c.Offsets, key)
	case b.first != nil:
		key.Producer = b.producer
		c.Offsets[key], c.written[key] = value, r.offset
	default:
		c.supersede(key, r.offset)
		c.Offsets[key] = value
	}
}

// supersede discards the pending offsets for a key that were written before a position.
func (c *coordination) supersede(key probe.OffsetKey, position int64) {
	for pending, at := range c.written { //det:ok entries are independent
		if key.Producer = pending.Producer; key == pending && at < position {
			delete(c.Offsets, pending)
			delete(c.written, pending)
		}
	}
}

// end applies or discards the pending offsets of a producer.
func (c *coordination) end(producer int64, marker outcome) {
	for pending, at := range c.written { //det:ok a producer's keys are independent
		if pending.Producer != producer {
			continue
		}
		if key := pending; marker == committed {
			key.Producer = noProducer
			c.Offsets[key] = c.Offsets[pending]
			c.supersede(key, at)
		}
		delete(c.Offsets, pending)
		delete(c.written, pending)
	}
}

// offsetOf decodes the record of an offset. ok is false for other records.
func offsetOf(r *record) (key probe.OffsetKey, value probe.Offset, ok bool) {
	var k kmsg.OffsetCommitKey
	var v kmsg.OffsetCommitValue
	if len(r.key) < 2 || r.key[0] != 0 || r.key[1] > 1 || k.ReadFrom([]byte(r.key)) != nil || !r.tombstone && v.ReadFrom(r.value) != nil {
		return key, value, false
	}
	return probe.OffsetKey{Group: k.Group, Topic: k.Topic, Partition: k.Partition, Producer: noProducer},
		probe.Offset{Offset: v.Offset, CommitMs: v.CommitTimestamp, Metadata: v.Metadata}, true
}

// transactionOf decodes the record of a transactional ID. x is nil for a tombstone.
func transactionOf(r *record) (id string, x *probe.Transaction, ok bool) {
	var k kmsg.TxnMetadataKey
	if err := k.ReadFrom([]byte(r.key)); err != nil || r.tombstone {
		return k.TransactionalID, nil, err == nil
	}
	v := kmsg.NewTxnMetadataValue()
	if v.ReadFrom(r.value) != nil {
		return "", nil, false
	}
	x = &probe.Transaction{
		State: int8(v.State), Producer: v.ProducerID, Previous: v.PreviousProducerID, Next: v.NextProducerID, Epoch: v.ProducerEpoch,
		TimeoutMs: v.TimeoutMillis, StartMs: v.StartTimestamp,
	}
	for _, t := range v.Topics {
		for _, index := range t.Partitions {
			x.Partitions = append(x.Partitions, t.Topic+"-"+strconv.Itoa(int(index)))
		}
	}
	return k.TransactionalID, x, true
}

// readable reports whether all records of the replica's coordinator are known.
func (r *replica) readable() bool {
	p := r.p
	return (p.Topic == offsetsTopic || p.Topic == transactionsTopic) && !p.opaque && (r.state.Next == 0 || r.tip.whole())
}

// Serving implements probe.Observer. It compares the coordinator's memory with its log. Both include
// the records that are not committed yet.
func (r *observer) Serving(loaded bool) {
	if loaded {
		r.audience = newAudience()
		r.startTenure()
	}
	r.servedBelow.Store(r.state.LeaderEpoch + 1)
	if r.servings++; !loaded && (r.servings < servingsPerCheck || r.coordinated.tip == r.tip) || !r.Alive() {
		return
	}
	r.servings = 0
	p := r.p
	p.ledger.mu.Lock()
	defer p.ledger.mu.Unlock()
	if !r.state.Leading || !r.readable() || r.state.Start > 0 {
		return
	}
	p.ledger.checks["coordinators"]++
	r.coordinated.advance(p.Topic, r.tip)
	got := r.source.Coordinator()
	want := &r.coordinated
	for _, text := range slices.Concat(
		differences(got.Offsets, want.Offsets), differences(got.Groups, want.comparableGroups(got.Groups, loaded, p.ledger.cfg.GroupSizeMax)), differences(got.Transactions, want.Transactions),
	) {
		p.violation("coordinator-state", "at offset %d, the coordinator on n%d (just loaded: %t) %s", r.state.Next, r.Node, loaded, text)
	}
}

// differences describes the entries in which a coordinator's state differs from its log, in order.
func differences[K comparable, V any](got, want map[K]V) (list []string) {
	all := maps.Clone(want)
	maps.Copy(all, got)
	for key := range all { //det:ok sorted below
		g, has := got[key]
		switch w, logged := want[key]; {
		case !has:
			list = append(list, fmt.Sprintf("is missing %+v, which is %+v in the log", key, w))
		case !logged:
			list = append(list, fmt.Sprintf("has %+v for %+v, which is not in the log", g, key))
		case !reflect.DeepEqual(g, w):
			list = append(list, fmt.Sprintf("has %+v for %+v, which is %+v in the log", g, key, w))
		}
	}
	slices.Sort(list)
	return list
}
