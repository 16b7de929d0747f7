package expr

import (
	"bytes"

	"github.com/moldau/moldau/sql/internal/row"
)

// memoBlockBytes is the size of the blocks from which a memo takes its copies.
const memoBlockBytes = 4096

// Memos lets compiled expressions share the results of a call that they repeat. It compares the values of the
// arguments, so the expressions may read different rows. All of them must run on one goroutine.
type Memos map[string]*memo

// memo is the last result of the calls that have the same text and types.
type memo struct {
	calls int
	args  []byte // the encoded arguments, into which the result may point; nil before the first result
	value row.Value
	err   error

	block, scratch []byte
	values         row.Row
}

type application = func(args []row.Value) (row.Value, error)

// share returns a function that is equivalent to apply, which must be deterministic.
func (all Memos) share(name string, apply application) application {
	if all == nil || name == "" {
		return apply
	}
	if all[name] == nil {
		all[name] = &memo{}
	}
	m := all[name]
	m.calls++
	return func(args []row.Value) (row.Value, error) {
		if m.calls == 1 {
			return apply(args)
		}
		m.scratch = row.Append(m.scratch[:0], args)
		if m.args == nil || !bytes.Equal(m.scratch, m.args) {
			m.compute(args, apply)
		}
		return m.value, m.err
	}
}

// compute applies the function to a copy of the arguments, because the memory of a row is reused.
func (m *memo) compute(args []row.Value, apply application) {
	if len(m.scratch) > cap(m.block)-len(m.block) {
		m.block = make([]byte, 0, max(len(m.scratch), memoBlockBytes))
	}
	from := len(m.block)
	m.block, m.args = append(m.block, m.scratch...), nil
	values, err := row.Decode(m.values[:0], m.block[from:])
	if err != nil { // the arguments are nested too deeply
		m.value, m.err = apply(args)
		return
	}
	m.values = values
	m.value, m.err = apply(values)
	m.args = m.block[from:]
}
