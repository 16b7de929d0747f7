package api

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// fetchRequest is a decoded Fetch request. Its names point into the request's frame. Each
// connection reuses one fetchRequest.
type fetchRequest struct {
	fetchsession.Request
	maxWaitMs          int32
	minBytes, maxBytes int32
	committed          bool
	exact              bool         // the client copies the log: see mirrorapi.ExactTag
	replica            int32        // ID of the follower; negative for consumers
	replicaEpoch       int64        // broker epoch of replica
	rack               []byte       // of a consumer (KIP-392)
	path               bundle.Grant // of a follower
	elements           int
}

// isFollower reports whether the request comes from a follower.
func (f *fetchRequest) isFollower() bool { return f.replica >= 0 }

// fetchBuffersMax is the maximum capacity, in elements, of the slices that a connection retains
// between fetches.
const fetchBuffersMax = 1024

// readFetch decodes a request body into f and ignores trailing bytes. A request with many elements
// first waits for the client gate or the follower gate. The caller must return f.elements to that
// gate.
func readFetch(req *server.Request, clients, followers *gate, f *fetchRequest) error {
	count := fetchReader{r: newReader(req.Body, req.Flexible), f: f, version: req.Version}
	if len(req.Body) <= otherRequestBytesMax {
		count.read()
	}
	if count.r.Bad() || count.elements > requestElementsMax || len(req.Body) > otherRequestBytesMax {
		return malformed(req, fmt.Errorf("body of %d bytes is malformed or has more than %d elements", len(req.Body), requestElementsMax))
	}
	admit := clients
	if f.isFollower() {
		admit = followers
	}
	n, open := admit.enter(count.elements, req.Conn.Closed())
	if !open {
		return errGoneWaiting
	}
	f.Topics, f.Partitions, f.Forgotten = f.Topics[:0], f.Partitions[:0], f.Forgotten[:0]
	fill := fetchReader{r: newReader(req.Body, req.Flexible), f: f, version: req.Version, fill: true}
	fill.read()
	f.elements = n
	return nil
}

// trim frees the memory of an unusually large request.
func (f *fetchRequest) trim() {
	if cap(f.Partitions) > fetchBuffersMax || cap(f.Topics) > fetchBuffersMax || cap(f.Forgotten) > fetchBuffersMax {
		f.Topics, f.Partitions, f.Forgotten = nil, nil, nil
	}
	f.release()
}

// release clears the references into the request's frame. The names are not needed after the
// partitions have been looked up.
func (f *fetchRequest) release() {
	clear(f.Topics)
	f.rack = nil
}

// fetchReader reads a body twice: first to count the elements and then to decode them.
type fetchReader struct {
	r        reader
	f        *fetchRequest
	version  int16
	fill     bool
	elements int
}

func (w *fetchReader) read() {
	f, r := w.f, &w.r
	f.Version, f.SessionID, f.SessionEpoch = w.version, 0, fetchsession.Sessionless
	f.replica, f.replicaEpoch, f.rack = -1, -1, nil
	f.exact = false
	f.path = bundle.Grant{}
	if w.version < 15 {
		f.replica = r.Int32()
	}
	f.maxWaitMs, f.minBytes, f.maxBytes = r.Int32(), r.Int32(), r.Int32()
	f.committed = r.Int8() == 1
	if w.version >= 7 {
		f.SessionID, f.SessionEpoch = r.Int32(), r.Int32()
	}
	for range w.count() {
		topic := w.topic()
		for range w.count() {
			w.partition(topic)
		}
		w.noTags()
	}
	if w.version >= 7 {
		for range w.count() {
			topic := w.topic()
			for range w.count() {
				if index := r.Int32(); w.fill {
					f.Forgotten = append(f.Forgotten, fetchsession.Forgotten{Topic: topic, Index: index})
				}
			}
			w.noTags()
		}
	}
	if w.version >= 11 {
		f.rack = r.string()
	}
	w.tags(func(tag int, value *kafka.Reader) {
		if tag == fetchTagReplica && w.version >= 15 {
			f.replica, f.replicaEpoch = value.Int32(), value.Int64()
		}
		if tag == mirrorapi.ExactTag {
			f.exact = true
		}
		if tag == extension.TagStoreGrant {
			f.path = bundle.ReadGrant(value)
		}
	})
}

// Tagged fields of a Fetch and of its partitions.
const (
	fetchTagReplica = 1 // {id int32, broker epoch int64}, from version 15
)

// count reads an array length. It returns 0 after an error.
func (w *fetchReader) count() int {
	n := max(w.r.count(1), 0)
	if w.elements += n; w.elements > requestElementsMax {
		w.r.Fail(kafka.ErrShort)
		return 0
	}
	return n
}

// tags reads the tagged fields that end a structure.
func (w *fetchReader) tags(field func(tag int, value *kafka.Reader)) { w.r.taggedFields(field) }

// noTags skips the tagged fields that end a structure.
func (w *fetchReader) noTags() { w.r.tags() }

func (w *fetchReader) topic() int32 {
	var t fetchsession.Topic
	if w.version >= 13 {
		t.ID = w.r.UUID()
	} else {
		t.Name = w.r.string()
	}
	if w.fill {
		w.f.Topics = append(w.f.Topics, t)
	}
	return int32(len(w.f.Topics) - 1)
}

func (w *fetchReader) partition(topic int32) {
	r := &w.r
	a := fetchsession.Requested{Topic: topic, Index: r.Int32(), Epoch: -1, LastEpoch: -1}
	if w.version >= 9 {
		a.Epoch = max(r.Int32(), -1) // any negative value means no epoch
	}
	a.Offset = r.Int64()
	if w.version >= 12 {
		a.LastEpoch = max(r.Int32(), -1)
	}
	a.Follows = fetchsession.Position{LogStart: -1, Durable: -1, DurableEpoch: -1}
	if w.version >= 5 {
		a.Follows.LogStart = r.Int64()
	}
	a.MaxBytes = r.Int32()
	w.tags(func(tag int, value *kafka.Reader) {
		switch tag {
		case kafka.TagDurable:
			a.Follows.Durable, a.Follows.DurableEpoch = kafka.ReadDurable(value.Take(value.Len()))
		case extension.TagStreamWindow:
			a.Follows.Grant = fetchsession.Grant{Directory: value.Int32(), Window: value.Int32()}
		}
	})
	if w.fill {
		w.f.Partitions = append(w.f.Partitions, a)
	}
}
