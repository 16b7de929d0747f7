package api

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
)

// This file decides whether a batch may have overtaken an earlier batch that its replica never saw
// (ADR 0129). If so, and if the replica does not know the producer, it makes the client retry in order.

const (
	// overtakingVersion is the first version of Produce whose batches are always suspected. Java sends to a
	// new leader while a batch is in flight to the old one. KafkaJS, which stops at version 7, does not
	// survive the retry: it reuses the sequence numbers of the request's other partitions, and loses records.
	overtakingVersion = 8
	// missedMax limits the partitions for which a connection remembers a missed batch.
	missedMax = 4096
	// missedTTL is how long it remembers them. It is the default of delivery.timeout.ms.
	missedTTL = 2 * time.Minute
)

// producerConn is a connection's state for Produce requests.
type producerConn struct {
	validation.Connection
	// missed has the batch that would follow one that was rejected before it reached a replica.
	missed   map[namedPartition]batchID
	missedAt clock.Mono // the time of the last such rejection
}

// namedPartition identifies a partition by name, because its topic may not exist yet.
type namedPartition struct {
	topic string
	index int32
}

type batchID struct {
	producer int64
	epoch    int16
	sequence int32
}

func producerOf(conn *server.Conn) *producerConn {
	state, ok := conn.Producer.(*producerConn)
	if !ok {
		state = &producerConn{}
		conn.Producer = state
	}
	return state
}

// noteMissed remembers a batch that was rejected before it reached a replica.
func (c *produceCall) noteMissed(req *server.Request, id namedPartition, records []byte) {
	h, err := batch.ParseHeader(records)
	if c.version >= overtakingVersion || err != nil || h.ProducerID < 0 {
		return
	}
	state, now := producerOf(req.Conn), c.h.cfg.Clock.Mono()
	if state.missed == nil || len(state.missed) >= missedMax || now.Sub(state.missedAt) >= missedTTL {
		state.missed = make(map[namedPartition]batchID)
	}
	state.missed[id] = batchID{h.ProducerID, h.ProducerEpoch, batch.AddSequence(h.LastSequence(), 1)}
	state.missedAt = now
}

// inOrder reports whether the replica has seen each of the producer's earlier batches that will be retried.
func (c *produceCall) inOrder(req *server.Request, id namedPartition, h *batch.Header) bool {
	if c.version >= overtakingVersion {
		return false
	}
	state := producerOf(req.Conn)
	next, found := state.missed[id]
	if !found {
		return true
	}
	delete(state.missed, id)
	follows := next == batchID{h.ProducerID, h.ProducerEpoch, h.BaseSequence}
	return !follows || c.h.cfg.Clock.Mono().Sub(state.missedAt) >= missedTTL
}

// failsWithDirectory rejects a batch of an old request for several partitions while its log directory is full.
// Otherwise the batches that still fit would be stored, and KafkaJS would reuse their sequence numbers.
func (c *produceCall) failsWithDirectory(p *producePart, hd *shard.Handle) bool {
	if c.version >= overtakingVersion || len(c.parts) == 1 || !hd.Dir().Full() {
		return false
	}
	p.code = kafka.ErrKafkaStorageError
	return true
}
