package streams

import (
	"bytes"
	"encoding/binary"

	"github.com/moldau/moldau/streams/internal/engine"
)

// A versioned table stores one version for each update. The store key is the record key followed by
// the 8-byte timestamp of the update. In the store value, the byte after the timestamp
// distinguishes a value from a tombstone.
//
// A key retains the versions that were valid within the history retention before its newest
// version. The changelog cannot delete older versions, and it contains only the versions that
// survived until a commit. A restored store may therefore have old versions with gaps between them.
// Neither joins nor queries may use those versions.

// farMs is later than the timestamp of any ordinary version. A range that ends at farMs excludes
// most longer keys with the same prefix.
const farMs = 1 << 56

func versionKey(key []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+8), key...), uint64(at))
}

// asOf returns the version that was valid at the given time, and its timestamp. It returns the
// timestamp for a tombstone too. For a time before the history retention, it returns a version only
// if that version is still the newest, as Kafka Streams does.
func (s typedStore[K, V]) asOf(key []byte, at int64) (v V, when int64, ok bool) {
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
	// The clock lags the store if the task's offsets were reset, or were not committed with the
	// changelog.
	if found == nil || at < newest && at < max(*s.clock, newest)-s.historyMs {
		return v, when, false
	}
	when = timeAt(found)
	if found[8] == 0 {
		return v, when, false
	}
	return s.decode(found[9:]), when, true
}

// putVersion adds a version and drops the versions that the key no longer retains. newest is the
// timestamp of the key's newest version so far.
func (s typedStore[K, V]) putVersion(key []byte, value V, at int64, has bool, newest int64) {
	b := stamped(at, []byte{0})
	if has {
		b[8] = 1
		b = append(b, encode(s.t, s.value, value)...)
	}
	s.s.Put(versionKey(key, at), b)
	*s.clock = max(*s.clock, at, newest)
	if at < newest {
		// Compaction keeps the last record of a key in the changelog. A commit writes versions in
		// timestamp order, so rewriting the newest version makes it the last record.
		again := versionKey(key, newest)
		s.s.Put(again, s.s.Get(again))
		if at < *s.clock-s.historyMs {
			s.t.Late()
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

// versionFilter selects the entries of a versioned store that a query may return.
type versionFilter struct {
	kv        engine.KV
	historyMs int64
	key       []byte // the last key checked, without its timestamp
	oldest    int64  // timestamp of the oldest version that this key retains
}

// has reports whether putVersion would retain the version with the given store key.
func (x *versionFilter) has(local []byte) (bool, error) {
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

// times returns the timestamps of a key's versions in ascending order.
func (x *versionFilter) times(key []byte) (times []int64, err error) {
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
