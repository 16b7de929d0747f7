package streams

import "encoding/binary"

// A table with history keeps a version for each update: the key and the time of the
// update, 8 bytes; in the value, the byte behind the time tells a value from a
// deletion.

func versionKey(key []byte, at int64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+8), key...), uint64(at))
}

// asOf returns the version that was valid at a time. The time is that of a deletion,
// too.
func (s kept[K, V]) asOf(key []byte, at int64) (v V, when int64, ok bool) {
	when = -1
	var found []byte
	upTo := versionKey(key, at)
	if at < latest {
		upTo = versionKey(key, at+1)
	}
	for k, value := range s.s.Range(versionKey(key, 0), upTo) {
		if len(k) == len(key)+8 {
			found = value
		}
	}
	if found == nil {
		return v, when, false
	}
	when = int64(binary.BigEndian.Uint64(found))
	if found[8] == 0 {
		return v, when, false
	}
	return decode(s.t, s.value, found[9:]), when, true
}

// remember adds a version, and drops those that are older than the history, but for
// the one that was valid at its beginning. newest is the time of the key's newest version so far.
func (s kept[K, V]) remember(key []byte, value V, at int64, has bool, newest int64) {
	b := stamped(at, []byte{0})
	if has {
		b[8] = 1
		b = append(b, encode(s.t, s.value, value)...)
	}
	s.s.Put(versionKey(key, at), b)
	*s.clock = max(*s.clock, at, newest)
	begin := max(0, *s.clock-s.historyMs)
	if at < newest {
		// Compaction keeps the last record of a key in the changelog. A commit writes versions
		// in the order of their times, so writing the newest one again makes it the last.
		again := versionKey(key, newest)
		s.s.Put(again, s.s.Get(again))
		if at < begin {
			s.t.Stats.Late++
		}
	}
	var before []byte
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
