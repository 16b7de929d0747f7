package exec

import (
	"encoding/binary"
	"errors"
	"strings"

	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/streams"
)

// sessionSet computes a DISTINCT call in sessions. A store has one entry for each distinct list of
// arguments in an open session:
//
//	key: group | number of the call | id of the set | arguments
//
// The id is the start of the session when the set got its first entry. It stays inside the session, so no
// other open session of the group has it.
type sessionSet struct {
	*function.Aggregate // its state is a sessionState; it has only Init and Result
	inner               *function.Aggregate
	number              int
	ordered             bool // the result depends on the order of the arguments
	key                 []byte
}

type sessionState struct {
	inner    row.Value
	id, size int64
}

func sessionStateOf(v row.Value) sessionState {
	elems := v.Elems()
	return sessionState{elems[0], elems[1].Int(), elems[2].Int()}
}

func (s sessionState) value() row.Value {
	return row.List([]row.Value{s.inner, row.Int(s.id), row.Int(s.size)})
}

func newSessionSet(c plan.Call, number int) *sessionSet {
	result := func(state row.Value) row.Value { return c.Inner.Result(sessionStateOf(state).inner) }
	return &sessionSet{
		Aggregate: &function.Aggregate{Type: c.Type, Init: sessionState{inner: c.Inner.Init}.value(), Result: result},
		inner:     c.Inner, number: number, ordered: strings.HasPrefix(c.Name, "COLLECT_") || strings.HasSuffix(c.Name, "_BY_OFFSET"),
	}
}

func (x *sessionSet) appendPrefix(dst []byte, group row.Row, id int64) []byte {
	return binary.AppendVarint(binary.AppendUvarint(appendKey(dst, group), uint64(x.number)), id)
}

// add returns the state after a row of the session with the given start.
func (x *sessionSet) add(store streams.RawState, group row.Row, start int64, state row.Value, args row.Row) (row.Value, error) {
	s := sessionStateOf(state)
	if s.size == 0 {
		s.id = start
	}
	err := x.insert(store, group, &s, args)
	return s.value(), err
}

func (x *sessionSet) insert(store streams.RawState, group row.Row, s *sessionState, args row.Row) error {
	x.key = appendKey(x.appendPrefix(x.key[:0], group, s.id), args)
	if store.Get(x.key) != nil {
		return nil
	}
	next, err := x.inner.Add(s.inner, args)
	if err == nil || errors.Is(err, function.ErrOverflow) {
		store.Put(x.key, []byte{1})
		s.inner, s.size = next, s.size+1
	}
	return err
}

// merge moves the entries of the smaller set to the larger one, so an entry moves at most log n times.
func (x *sessionSet) merge(store streams.RawState, group row.Row, earlier, later row.Value) (_ row.Value, err error) {
	if n := sessionStateOf(earlier).size; n == 0 || n < sessionStateOf(later).size && !x.ordered {
		earlier, later = later, earlier
	}
	s := sessionStateOf(earlier)
	x.drain(store, group, later, func(encoded []byte) {
		args, decodeErr := row.Decode(nil, encoded)
		if decodeErr != nil {
			panic(stopError{decodeErr})
		}
		if insertErr := x.insert(store, group, &s, args); insertErr != nil {
			err = insertErr
		}
	})
	return s.value(), err
}

// drain deletes the entries of a set, and passes their encoded arguments to f.
func (x *sessionSet) drain(store streams.RawState, group row.Row, state row.Value, f func(args []byte)) {
	s := sessionStateOf(state)
	if s.size == 0 {
		return
	}
	prefix := x.appendPrefix(nil, group, s.id)
	for key := range store.Prefixed(prefix) {
		store.Delete(key)
		f(key[len(prefix):])
	}
}
