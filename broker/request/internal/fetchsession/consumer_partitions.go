package fetchsession

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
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

	sent     bool
	hw       int64
	logStart int64
	gone     bool
}

// Update applies the request's changes and returns the session's partitions in order. The fetch must
// have a session, and must not modify the result.
func (x *Context) Update(r *Request) []*Partition {
	if !x.session.update(x.cache, r) {
		x.cache.remove(x.id)
	}
	return x.session.order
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
			fs.order = append(fs.order, sp)
		}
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
	for _, f := range r.Forgotten {
		key := Key{Topic: string(r.Topics[f.Topic].Name), ID: r.Topics[f.Topic].ID, Index: f.Index}
		if sp := fs.parts[key]; sp != nil {
			sp.gone = true
			delete(fs.parts, key)
			freed += int64(sessionPartitionBytes + len(key.Topic))
		}
	}
	kept := fs.order[:0]
	for _, sp := range fs.order {
		if !sp.gone {
			kept = append(kept, sp)
		}
	}
	clear(fs.order[len(kept):])
	fs.order = kept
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

// Rotate moves the partitions with records behind the others. at returns the i-th partition from the
// caller's copy of the result of Update.
func (x *Context) Rotate(at func(i int) (sp *Partition, hasRecords bool)) {
	if !x.incremental {
		return
	}
	order, next := x.session.order, 0
	for _, behind := range [...]bool{false, true} {
		for i := range order {
			if sp, hasRecords := at(i); hasRecords == behind {
				order[next] = sp
				next++
			}
		}
	}
}
