package fetchsession

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
)

// Key identifies a partition in a session.
type Key struct {
	Topic string // empty if topic IDs are used
	ID    kafka.UUID
	Index int32
}

// Partition holds the client's fetch parameters for a partition and the offsets that were
// last sent to it.
type Partition struct {
	Key       Key
	Offset    int64
	MaxBytes  int32
	Epoch     int32
	LastEpoch int32
	// Handle is the replica that the latest fetch has queried, or nil. It may have a watch of the session.
	Handle *shard.Handle

	sent     bool
	hw       int64
	logStart int64
	activity activity
	rank     uint64 // the position in the session's order
}

// Update applies the request's changes and returns the session's active partitions in any order. The fetch
// must have a session, and must not modify the result.
func (x *Context) Update(r *Request, view View) []*Partition {
	if !x.session.update(x.cache, r) {
		x.cache.remove(x.id)
	}
	x.session.adopt(view)
	x.Changed()
	return x.session.active
}

// update applies the request's additions, changes and removals. It skips partitions that would
// exceed the memory limit for all sessions. In that case it returns false, and the session ends
// with this fetch.
func (fs *fetchSession) update(s *Cache, r *Request) bool {
	last, name, fits := int32(-1), "", true
	for i := range r.Partitions {
		a := &r.Partitions[i]
		if a.Topic != last {
			last, name = a.Topic, string(r.Topics[a.Topic].Name)
		}
		key := Key{Topic: name, ID: r.Topics[a.Topic].ID, Index: a.Index}
		sp := fs.parts[key]
		if sp == nil {
			cost := int64(sessionPartitionBytes + len(name))
			if s.bytes.Add(cost) > s.bytesMax+s.bytesMax/4 {
				s.bytes.Add(-cost)
				fits = false
				continue
			}
			fs.bytes += cost
			sp = &Partition{Key: key}
			fs.parts[key] = sp
			fs.moveToEnd(sp)
		}
		fs.activate(sp)
		sp.Offset, sp.MaxBytes, sp.Epoch, sp.LastEpoch = a.Offset, a.MaxBytes, a.Epoch, a.LastEpoch
	}
	if len(r.Forgotten) > 0 {
		fs.forget(s, r)
	}
	return fits
}

// forget removes partitions from the session.
func (fs *fetchSession) forget(s *Cache, r *Request) {
	freed := int64(0)
	gone := make([]*Partition, 0, 16)
	for _, f := range r.Forgotten {
		key := Key{Topic: string(r.Topics[f.Topic].Name), ID: r.Topics[f.Topic].ID, Index: f.Index}
		if sp := fs.parts[key]; sp != nil {
			sp.activity = forgotten
			gone = append(gone, sp)
			delete(fs.parts, key)
			freed += int64(sessionPartitionBytes + len(key.Topic))
		}
	}
	fs.active = slices.DeleteFunc(fs.active, func(sp *Partition) bool { return sp.activity == forgotten })
	fs.unwatch(gone)
	fs.bytes -= freed
	s.bytes.Add(-freed)
}

// Lists reports whether the response includes a partition. A full fetch includes all partitions. An
// incremental fetch includes those that have an error, changed offsets or content, which means records
// or a preferred replica. sp is nil without a session.
func (x *Context) Lists(sp *Partition, code kafka.ErrorCode, result *replica.FetchAnswer, content bool) bool {
	return sp == nil || sp.hasUpdate(code, result) || content || !x.incremental
}

// hasUpdate reports whether a result differs from what was last sent to the client, and records it as sent.
func (sp *Partition) hasUpdate(code kafka.ErrorCode, result *replica.FetchAnswer) bool {
	if code != kafka.ErrNone {
		sp.sent = false // repeat an error until it clears
		return true
	}
	same := sp.sent && sp.hw == result.HighWatermark && sp.logStart == result.LogStart
	sp.sent, sp.hw, sp.logStart = true, result.HighWatermark, result.LogStart
	return !same || result.Diverging.Epoch >= 0
}

// unwatch removes the session's watches of partitions.
func (fs *fetchSession) unwatch(parts []*Partition) {
	fs.wait.Unwatch(func(yield func(*shard.Handle) bool) {
		for _, sp := range parts {
			if sp.Handle != nil && !yield(sp.Handle) {
				return
			}
		}
	})
}
