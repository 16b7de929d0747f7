package fetcher

import (
	"encoding/binary"
	"slices"

	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/partition/relay/receive"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file connects a link to the store path. To the peer and the replicas, a response that has waited for a
// bundle looks like one that the network has delayed.

// held is a partition's response that waits for a bundle, or behind one that does.
type held struct {
	h       *shard.Handle
	answer  replica.Answer
	records []byte // those that came with the response
}

// grant returns the path for the next request. It runs on the peer goroutine.
func (l *link) grant() bundle.Grant {
	receiver := l.receiver.Load()
	if receiver == nil {
		receiver = l.openReceiver()
	}
	if receiver == nil {
		return bundle.Grant{}
	}
	return receiver.Grant()
}

// openReceiver starts the link's receiver if the leader could use the store. Otherwise it returns nil.
func (l *link) openReceiver() *relay.Receiver[held] {
	f := l.p.f
	service := f.cfg.Relay
	if service == nil || !service.Active() || !service.InOtherRack(f.image.Load(), l.p.id) {
		return nil
	}
	receiver := relay.NewReceiver(service, l.p.id, l.deliver)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return nil
	}
	l.receiver.Store(receiver)
	f.wg.Go(receiver.Run)
	return receiver
}

// appendGrant appends the tagged field of a request that selects the path.
func appendGrant(b []byte, g bundle.Grant) []byte {
	value := g.AppendTo(nil)
	b = binary.AppendUvarint(b, extension.TagStoreGrant)
	return append(append(b, byte(len(value))), value...)
}

// hold diverts a partition's response to the receiver if it has a reference, or must wait behind one.
func (t *responseParser) hold(h *shard.Handle, a *replica.Answer, records []byte, ref *bundle.Reference) bool {
	if t.receiver == nil || ref == nil && !t.receiver.Holds(h.ID) {
		return false
	}
	t.held = append(t.held, receive.Response[held]{
		Partition: h.ID, Reference: ref, Bytes: int64(len(records)),
		Value: held{h: h, answer: *a, records: slices.Clone(records)},
	})
	return true
}

// handOver gives the receiver its parts of a response.
func (t *responseParser) handOver() {
	if t.receiver != nil && (len(t.held) > 0 || t.probe != nil || len(t.uploads) > 0) {
		t.receiver.Receive(t.held, t.probe, t.uploads)
	}
}

// deliver applies responses that no longer wait. It runs on the receiver's goroutine.
func (l *link) deliver(list []receive.Delivery[held]) {
	body, ends := l.gather(list)
	frame := l.p.pool.use(body)
	defer frame.Release()
	t := responseParser{l: l, frame: frame}
	start := 0
	for i := range list {
		d := &list[i]
		a := d.Value.answer
		if d.Reference != nil && d.Records == nil {
			a.Step = replica.StreamLast // the replica requests the lost records
		}
		t.addPartition(d.Value.h, a, body[start:ends[i]])
		start = ends[i]
	}
	t.releaseShares()
	t.send(&response{l: l, delayed: true, parts: t.parts})
}

// gather copies the records of the responses into one buffer, and returns where each response ends.
func (l *link) gather(list []receive.Delivery[held]) (body []byte, ends []int) {
	size := 0
	for i := range list {
		size += len(list[i].Value.records)
		for _, piece := range list[i].Records {
			size += len(piece)
		}
		ends = append(ends, size)
	}
	body = slices.Grow(l.p.pool.get(size), size)
	for i := range list {
		body = append(body, list[i].Value.records...)
		for _, piece := range list[i].Records {
			body = append(body, piece...)
		}
	}
	return body, ends
}
