package streams

import (
	"bytes"
	"encoding/binary"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A table with history keeps a version for each update: the key and the time of the
// update, 8 bytes; in the value, the byte behind the time tells a value from a
// deletion.
//
// A key keeps the versions that were valid within the history's length before its newest one. The
// changelog cannot delete older ones, and has only those of them that lasted until a commit. So a restored
// store may have old versions with gaps between them, which neither joins nor queries may use.

// farMs is later than the time of any usual version. A range that ends there leaves out most of the
// longer keys that begin with the same bytes.
const farMs = 1 << 56

func versionKey(key []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+8), key...), uint64(at))
}

// asOf returns the version that was valid at a time. The time is that of a deletion, too. For a time
// before the history, it returns only a version that is still the newest, as Kafka Streams does.
func (s kept[K, V]) asOf(key []byte, at int64) (v V, when int64, ok bool) {
	when = -1
	var found []byte
	newest, end := when, int64(latest)
	if at < latest {
		end = max(at, *s.clock, farMs) + 1
	}
	for k, value := range s.s.Range(versionKey(key, 0), versionKey(key, end)) {
		if len(k) != len(key)+8 {
			continue
		}
		if newest = timeAt(value); newest <= at {
			found = value
		}
	}
	// The clock is behind the store if the task's offsets were reset, or not committed with the changelog.
	if found == nil || at < newest && at < max(*s.clock, newest)-s.historyMs {
		return v, when, false
	}
	when = timeAt(found)
	if found[8] == 0 {
		return v, when, false
	}
	return decode(s.t, s.value, found[9:]), when, true
}

// remember adds a version, and drops those that the key no longer keeps.
// newest is the time of the key's newest version so far.
func (s kept[K, V]) remember(key []byte, value V, at int64, has bool, newest int64) {
	b := stamped(at, []byte{0})
	if has {
		b[8] = 1
		b = append(b, encode(s.t, s.value, value)...)
	}
	s.s.Put(versionKey(key, at), b)
	*s.clock = max(*s.clock, at, newest)
	if at < newest {
		// Compaction keeps the last record of a key in the changelog. A commit writes versions
		// in the order of their times, so writing the newest one again makes it the last.
		again := versionKey(key, newest)
		s.s.Put(again, s.s.Get(again))
		if at < *s.clock-s.historyMs {
			s.t.Stats.Late++
		}
	}
	var before []byte
	begin := max(0, max(at, newest)-s.historyMs)
	for k := range s.s.Range(versionKey(key, 0), versionKey(key, begin+1)) {
		if len(k) != len(key)+8 {
			continue
		}
		if before != nil {
			s.s.Put(before, nil)
		}
		before = k
	}
}

// keptVersions tells a query which entries of a store with history to show.
type keptVersions struct {
	kv        engine.KV
	historyMs int64
	key       []byte // that was asked about last, without a time
	oldest    int64  // the time of the oldest version that this key keeps
}

// has tells whether the version with this local key is one that remember would keep.
func (x *keptVersions) has(local []byte) (bool, error) {
	key := local[:len(local)-8]
	if !bytes.Equal(key, x.key) {
		times, err := x.times(key)
		if err != nil {
			return false, err
		}
		x.key, x.oldest = key, 0
		for _, at := range times {
			if at <= times[len(times)-1]-x.historyMs {
				x.oldest = at
			}
		}
	}
	return timeAt(local[len(key):]) >= x.oldest, nil
}

// times returns the times of a key's versions in order.
func (x *keptVersions) times(key []byte) (times []int64, err error) {
	const step = 256
	for from := versionKey(key, 0); ; {
		entries, err := x.kv.Range(from, versionKey(key, farMs), step)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if len(e.Key) == len(key)+8 {
				times = append(times, timeAt(e.Value))
			}
		}
		if len(entries) < step {
			return times, nil
		}
		from = append(bytes.Clone(entries[step-1].Key), 0)
	}
}
