package iceberg

import (
	"context"
	"hash/maphash"
	"maps"
	"math"
	"math/bits"
	"slices"
)

// search finds the rows that have certain keys. It remembers its results, so that a repeated commit
// reads only the files that are new.
type search struct {
	columns keyColumns
	// Each key deletes the rows of the data files whose sequence number is lower than the key's.
	everywhere map[string]int64
	within     map[scope]map[string]int64
	found      map[searched]bitmap
}

// searched identifies a data file in the results of a search.
type searched struct {
	path     string
	sequence int64
}

// newSearch returns a search for all rows with the given encoded keys.
func newSearch(columns keyColumns, keys []string) *search {
	s := &search{everywhere: make(map[string]int64, len(keys)), within: map[scope]map[string]int64{}}
	s.found = map[searched]bitmap{}
	for _, c := range columns {
		wide := &field{ID: c.ID, Name: c.Name, Type: c.Type}
		if c.Type.kind == kindInt { // as in keyColumns.encode
			wide.Type = &dataType{kind: kindLong}
		}
		s.columns = append(s.columns, wide)
	}
	for _, key := range keys {
		s.everywhere[key] = math.MaxInt64
	}
	return s
}

// keyFilter is a Bloom filter with one hash function. Unlike a map of the keys, it fits in a CPU's cache.
type keyFilter struct {
	seed maphash.Seed
	mask uint64
	bits bitmap
}

func (s *search) filter() *keyFilter {
	const bitsPerKey = 16
	sets, count := append(slices.Collect(maps.Values(s.within)), s.everywhere), 0
	for _, keys := range sets {
		count += len(keys)
	}
	f := &keyFilter{seed: maphash.MakeSeed(), mask: 1<<bits.Len(uint(count*bitsPerKey)) - 1}
	for _, keys := range sets {
		for key := range keys { //det:ok builds a set
			f.bits.add(int64(maphash.String(f.seed, key) & f.mask))
		}
	}
	return f
}

func (f *keyFilter) mayHave(key []byte) bool {
	return f.bits.has(int64(maphash.Bytes(f.seed, key) & f.mask))
}

// mayHold returns the files whose bounds admit one of the keys of a commit. Those keys have no nulls.
func (s *search) mayHold(files []*liveFile) []*liveFile {
	t := s.columns[0].Type
	if !t.isInteger() && t.kind != kindString {
		return files
	}
	values := make([][]byte, 0, len(s.everywhere))
	for key := range s.everywhere { //det:ok sorted below
		value, _ := nextValue([]byte(key))
		values = append(values, value)
	}
	slices.SortFunc(values, t.compare)
	isBound := func(b []byte) bool { return b != nil && (t.kind == kindString || len(b) == 4 || len(b) == 8) }
	return slices.DeleteFunc(files, func(f *liveFile) bool {
		if !isBound(f.lower) || !isBound(f.upper) {
			return false
		}
		at, _ := slices.BinarySearchFunc(values, f.lower, t.compare)
		return at == len(values) || t.compare(values[at], f.upper) > 0
	})
}

// readKeys calls a function with the position and the encoded key of each row.
func (t *table) readKeys(ctx context.Context, f *liveFile, columns keyColumns, use func(int64, []byte)) error {
	var key []byte
	return t.readValues(ctx, f, columns, func(position int64, values [][]byte) error {
		key = key[:0]
		for _, value := range values {
			key = appendValue(key, value)
		}
		use(position, key)
		return nil
	})
}

// find returns the rows of data files that the keys delete, except those that have a position delete.
func (t *table) find(ctx context.Context, inv *inventory, files []*liveFile, s *search) (deletions, error) {
	found, filter := make([]bitmap, len(files)), s.filter()
	err := concurrently(len(files), func(i int) error {
		f := files[i]
		var known bool
		if found[i], known = s.found[searched{f.path, f.sequence}]; known {
			return nil
		}
		within := s.within[f.scope]
		return t.readKeys(ctx, f, s.columns, func(position int64, key []byte) {
			if !filter.mayHave(key) {
				return
			}
			if s.everywhere[string(key)] > f.sequence || within[string(key)] > f.sequence {
				found[i].add(position)
			}
		})
	})
	if err != nil {
		return nil, err
	}
	rows := deletions{}
	for i, f := range files {
		s.found[searched{f.path, f.sequence}] = found[i]
		if len(found[i]) == 0 {
			continue
		}
		if live := found[i].without(inv.deleted(f)); len(live) > 0 {
			rows[f.path] = live
		}
	}
	return rows, nil
}
