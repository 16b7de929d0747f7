package store

import (
	"bytes"
	"slices"
)

// canonical returns the encoding that this package writes for the key, or nil for keys that are
// never deleted.
func (k *recordKey) canonical() []byte {
	switch k.Kind {
	case keySchema:
		return schemaKey(k.subject(), k.Version)
	case keyConfig, keyMode:
		return subjectKey(k.Kind, k.subject())
	case keyContext:
		return contextRecord(k.Context).Key
	}
	return nil
}

// trackEncoding tracks a key with a non-canonical encoding. Older releases use another magic
// number, and other programs order the fields differently.
func (s *Store) trackEncoding(canonical []byte, r Record) {
	others := slices.DeleteFunc(s.keyEncodings[string(canonical)], func(other []byte) bool { return bytes.Equal(other, r.Key) })
	if r.Value != nil {
		others = append(others, bytes.Clone(r.Key))
	}
	if s.keyEncodings[string(canonical)] = others; len(others) == 0 {
		delete(s.keyEncodings, string(canonical))
	}
}

// tombstones returns a tombstone for each known encoding of a key. Compaction compares bytes and
// would retain the other encodings.
func (s *Store) tombstones(key []byte) []Record {
	s.mu.RLock()
	defer s.mu.RUnlock()
	records := []Record{{Key: key}}
	for _, other := range s.keyEncodings[string(key)] {
		records = append(records, Record{Key: other})
	}
	return records
}
