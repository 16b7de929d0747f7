package function

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sort"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// Distinct returns an aggregate that passes each distinct list of arguments to a once. The result
// always has Undo. If a has no Undo, removing the last occurrence of a value recomputes a's state.
func (a *Aggregate) Distinct() *Aggregate {
	update := func(count int64) func(row.Value, []row.Value) (row.Value, error) {
		return func(state row.Value, args []row.Value) (row.Value, error) {
			s := distinctStateOf(state)
			err := s.update(a, row.AppendKey(nil, row.List(args)), count)
			return s.value(), err
		}
	}
	return &Aggregate{
		Type:       a.Type,
		Init:       distinctState{inner: a.Init}.value(),
		StateKind:  types.KindStruct,
		Idempotent: true,
		Inner:      a,
		Add:        update(1),
		Undo:       update(-1),
		Merge: func(x, y row.Value) (row.Value, error) {
			s, other := distinctStateOf(x), distinctStateOf(y)
			var err error
			for i := range other.size() {
				err = s.update(a, other.key(i), other.count(i))
				if err != nil && !errors.Is(err, ErrOverflow) {
					return row.Null, err
				}
			}
			return s.value(), err
		},
		Result: func(state row.Value) row.Value { return a.Result(state.Elems()[0]) },
	}
}

// distinctState is the state of an aggregate with a multiset of encoded arguments. The multiset
// consists of two byte strings, so that loading the state does not decode its members.
type distinctState struct {
	inner row.Value
	index []byte // for each key, in sorted order: its offset in keys (4 bytes), its length (4) and its count (8)
	keys  []byte
}

const indexEntrySize = 16

func distinctStateOf(state row.Value) distinctState {
	s := state.Elems()
	return distinctState{s[0], s[1].Bytes(), s[2].Bytes()}
}

func (s distinctState) value() row.Value { return list(s.inner, row.Bytes(s.index), row.Bytes(s.keys)) }

func (s distinctState) size() int { return len(s.index) / indexEntrySize }

func (s distinctState) entry(i int) []byte { return s.index[i*indexEntrySize:] }

func (s distinctState) offset(i int) int { return int(binary.BigEndian.Uint32(s.entry(i))) }

func (s distinctState) key(i int) []byte {
	return s.keys[s.offset(i):][:binary.BigEndian.Uint32(s.entry(i)[4:])]
}

func (s distinctState) count(i int) int64 { return int64(binary.BigEndian.Uint64(s.entry(i)[8:])) }

// update adds count occurrences of a key, or removes them if count is negative.
func (s *distinctState) update(a *Aggregate, key []byte, count int64) error {
	i, found := sort.Find(s.size(), func(i int) int { return bytes.Compare(key, s.key(i)) })
	switch {
	case found && s.count(i)+count > 0:
		s.index = slices.Clone(s.index)
		binary.BigEndian.PutUint64(s.entry(i)[8:], uint64(s.count(i)+count))
	case found:
		s.remove(i)
		if a.Undo != nil {
			return s.apply(a.Undo, key)
		}
		s.inner = a.Init
		for i := range s.size() {
			if err := s.apply(a.Add, s.key(i)); err != nil {
				return err
			}
		}
	case count > 0:
		entry := binary.BigEndian.AppendUint32(make([]byte, 0, indexEntrySize), uint32(len(s.keys)))
		entry = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(entry, uint32(len(key))), uint64(count))
		s.index, s.keys = slices.Concat(s.index[:i*indexEntrySize], entry, s.entry(i)), slices.Concat(s.keys, key)
		return s.apply(a.Add, key)
	}
	return nil
}

func (s *distinctState) remove(i int) {
	offset, length := s.offset(i), len(s.key(i))
	s.index, s.keys = slices.Concat(s.index[:i*indexEntrySize], s.entry(i+1)), slices.Concat(s.keys[:offset], s.keys[offset+length:])
	for i := range s.size() {
		if s.offset(i) > offset {
			binary.BigEndian.PutUint32(s.entry(i), uint32(s.offset(i)-length))
		}
	}
}

func (s *distinctState) apply(step func(row.Value, []row.Value) (row.Value, error), key []byte) error {
	args, _, err := row.DecodeValue(key)
	if err == nil {
		s.inner, err = step(s.inner, args.Elems())
	}
	return err
}
