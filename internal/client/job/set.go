package job

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
)

// Span is a range of numbers. To is exclusive.
type Span struct{ From, To int64 }

// Set is a set of offsets or row numbers. Its spans are sorted, and do not touch each other.
type Set []Span

// find returns the index of the first span that ends after n.
func (s Set) find(n int64) int {
	i, _ := slices.BinarySearchFunc(s, n+1, func(span Span, end int64) int { return cmp.Compare(span.To, end) })
	return i
}

// Has reports whether the set contains a number.
func (s Set) Has(n int64) bool {
	i := s.find(n)
	return i < len(s) && s[i].From <= n
}

// Add adds a span that is not empty.
func (s *Set) Add(span Span) {
	first := s.find(span.From - 1)
	end := first
	for end < len(*s) && (*s)[end].From <= span.To {
		span = Span{min(span.From, (*s)[end].From), max(span.To, (*s)[end].To)}
		end++
	}
	*s = slices.Replace(*s, first, end, span)
}

// MarshalJSON writes the lengths of the gaps and the spans in turn, because small numbers compress well.
func (s Set) MarshalJSON() ([]byte, error) {
	lengths := make([]int64, 0, 2*len(s))
	var at int64
	for _, span := range s {
		lengths = append(lengths, span.From-at, span.To-span.From)
		at = span.To
	}
	return json.Marshal(lengths)
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Set) UnmarshalJSON(text []byte) error {
	var lengths []int64
	err := json.Unmarshal(text, &lengths)
	if err != nil {
		return err
	}
	*s = nil
	var at int64
	for pair := range slices.Chunk(lengths, 2) {
		if len(pair) < 2 || pair[0] < 0 || pair[1] <= 0 {
			return errors.New("invalid set of offsets")
		}
		from := at + pair[0]
		at = from + pair[1]
		s.Add(Span{from, at})
	}
	return nil
}
