package streams

import (
	"bytes"
	"errors"
	"slices"

	"github.com/moldau/moldau/streams/internal/engine"
)

// ErrNotLocal reports that this instance cannot read a partition of a store. The partition is on
// another instance, or it is moving or being restored.
var ErrNotLocal = errors.New("the partition of the store is not available on this instance")

// Scan selects the committed entries of one partition of a store, by their encoded keys.
//
// The key of a window store ends with the window's start (8 bytes) and a sequence number (4 bytes).
// The key of a session store ends with the session's end and start (8 bytes each).
type Scan struct {
	Store     string
	Partition int32
	// From is inclusive and To is exclusive. A nil To means no upper bound.
	From, To []byte
	// Limit is the maximum number of entries, at most 10,000. Zero means that maximum.
	Limit int
	// Standby allows reading a standby replica that lags by at most LagMax changelog records.
	Standby bool
	LagMax  int64
}

// StoreEntry is a committed entry of a store, as its codecs encoded it. The caller must not modify
// the bytes.
type StoreEntry struct {
	Key, Value []byte
	Time       int64 // milliseconds since the Unix epoch
}

// Scan returns entries in key order. If there may be more entries, next is the value of Scan.From
// that continues the scan, and otherwise it is nil. Each call sees one commit.
func (a *App) Scan(s Scan) (entries []StoreEntry, next []byte, err error) {
	spec, sub := a.plan().Store(s.Store)
	if spec == nil || sub == nil {
		return nil, nil, errNoStore(a, s.Store)
	}
	kv := a.readable(sub, s)
	if kv == nil {
		return nil, nil, ErrNotLocal
	}
	from, to := append([]byte{'d'}, s.From...), []byte{'d' + 1}
	if s.To != nil {
		to = append([]byte{'d'}, s.To...)
	}
	if s.Limit <= 0 || s.Limit > rowsMax {
		s.Limit = rowsMax
	}
	found, err := rangeOf(kv, from, to, s.Limit)
	if err != nil {
		return nil, nil, err
	}
	entries = make([]StoreEntry, len(found))
	for i, e := range found {
		entries[i] = StoreEntry{e.Key[1:], e.Value[8:], timeAt(e.Value)}
	}
	if len(entries) == s.Limit {
		next = append(bytes.Clone(entries[s.Limit-1].Key), 0)
	}
	return entries, next, nil
}

// rangeOf reads a range of a store. It looks up the key if the range can hold only one.
func rangeOf(kv engine.KV, from, to []byte, limit int) ([]engine.Entry, error) {
	if len(to) != len(from)+1 || to[len(from)] != 0 || !bytes.HasPrefix(to, from) {
		return kv.Range(from, to, limit)
	}
	value, err := kv.Get(from)
	if value == nil {
		return nil, err
	}
	return []engine.Entry{{Key: from, Value: value}}, err
}

// readable returns the partition that a scan reads, or nil.
func (a *App) readable(sub *engine.Sub, s Scan) engine.KV {
	name := taskName(sub, s.Partition)
	a.mu.Lock()
	defer a.mu.Unlock()
	r, t := a.replicas[name], a.tasks[name]
	switch {
	case r == nil || r.stores == nil:
		return nil
	case t != nil && t.engine != nil && !t.lost:
	case !s.Standby || t == nil && !r.wanted || !r.known.Load() || r.behind.Load() > s.LagMax:
		return nil
	}
	return r.stores[s.Store]
}

// Placement describes where the partitions of a store are, as of the last rebalance.
type Placement struct {
	// Active holds, for each partition, the Config.Advertise of the instance that runs its task. It is
	// empty for a task without an owner.
	Active []string
	// Instances lists the addresses of all instances, any of which may have a standby replica.
	Instances []string

	spec   *engine.StoreSpec
	counts map[string]int32
}

// PartitionOf returns the partition that holds a record key, unless App.Misplaced reports true.
func (p Placement) PartitionOf(key []byte) int32 { return p.spec.PartitionOf(key, p.counts) }

// Placement returns the placement of a store. It returns ErrNotLocal until Run has found the topics.
func (a *App) Placement(store string) (Placement, error) {
	shape := a.shape.Load()
	spec, sub := shape.plan.Store(store)
	if spec == nil || sub == nil {
		return Placement{}, errNoStore(a, store)
	}
	p := Placement{Active: make([]string, sub.Count(shape.counts)), spec: spec, counts: shape.counts}
	if len(p.Active) == 0 {
		return p, ErrNotLocal
	}
	a.mu.Lock()
	hosts := a.hosts // replaced, never modified
	a.mu.Unlock()
	p.Instances = slices.Sorted(keysOf(hosts))
	for i := range p.Active {
		name := taskName(sub, int32(i))
		for _, host := range p.Instances {
			if slices.Contains(hosts[host], name) {
				p.Active[i] = host
			}
		}
	}
	return p, nil
}
