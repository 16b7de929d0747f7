package function

import (
	"slices"

	"github.com/moldau/moldau/internal/java/lang"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

func index(values []row.Value, v row.Value) int {
	return slices.IndexFunc(values, func(elem row.Value) bool { return row.Equal(elem, v) })
}

// maxScanned is the size up to which a Set is searched without an index.
const maxScanned = 8

// Set is a set of values in the order of their insertion. The zero Set is empty.
type Set struct {
	values    []row.Value
	positions map[string]int
}

// NewSet returns the set of the given values.
func NewSet(values []row.Value) *Set {
	s := &Set{}
	for _, v := range values {
		s.add(v)
	}
	return s
}

// Has reports whether v is in the set.
func (s *Set) Has(v row.Value) bool { return s.find(v) >= 0 }

func (s *Set) find(v row.Value) int {
	if s.positions == nil {
		return index(s.values, v)
	}
	var buffer [64]byte
	if i, ok := s.positions[string(row.AppendKey(buffer[:0], v))]; ok {
		return i
	}
	return -1
}

// add adds v unless the set has it, and returns its position.
func (s *Set) add(v row.Value) int {
	if i := s.find(v); i >= 0 {
		return i
	}
	if s.values = append(s.values, v); len(s.values) > maxScanned {
		if s.positions == nil {
			s.positions = map[string]int{}
		}
		for i := len(s.positions); i < len(s.values); i++ {
			s.positions[string(row.AppendKey(nil, s.values[i]))] = i
		}
	}
	return len(s.values) - 1
}

// MapBuilder builds a MAP. The zero MapBuilder is empty.
type MapBuilder struct {
	keys  Set
	pairs []row.Value
}

// Put sets the value of a key, and reports whether the key is new.
func (m *MapBuilder) Put(key, value row.Value) bool {
	if i := 2 * m.keys.add(key); i < len(m.pairs) {
		m.pairs[i+1] = value
		return false
	}
	m.pairs = append(m.pairs, key, value)
	return true
}

// Map returns the map. The builder must not be used afterwards.
func (m *MapBuilder) Map() row.Value { return row.Map(m.pairs) }

// entries returns the keys and values of a map in the order in which Java's HashMap returns them,
// because that order is visible in ksqlDB's results.
func entries(m row.Value, key *types.Type) [][]row.Value {
	list := slices.Collect(slices.Chunk(m.Elems(), 2))
	buckets := uint32(1)
	for 4*len(list) > 3*int(buckets) {
		buckets *= 2
	}
	bucket := func(v row.Value) int {
		h := javaHash(v, key)
		return int((h ^ h>>16) % buckets)
	}
	slices.SortStableFunc(list, func(a, b []row.Value) int { return bucket(a[0]) - bucket(b[0]) })
	return list
}

// javaHash returns Java's hash code of a string or an integer, and 0 for other types.
func javaHash(v row.Value, t *types.Type) uint32 {
	switch t.Kind {
	case types.KindInt:
		return uint32(v.Int())
	case types.KindBigInt:
		return uint32(v.Int() ^ v.Int()>>32)
	case types.KindString:
		return uint32(lang.Hash(v.Str()))
	}
	return 0
}
