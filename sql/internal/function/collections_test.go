package function

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

func TestCollectionOverflows(t *testing.T) {
	var full []row.Value
	for i := range int64(collectedMax) {
		full = append(full, row.Int(i))
	}
	one := []row.Value{row.Int(-1)}
	for _, name := range []string{"COLLECT_LIST", "COLLECT_SET"} {
		add := func(r *Registry) (*Aggregate, row.Value, error) {
			call, err := r.Resolve(r.Lookup(name), []Arg{{Type: types.Int}}, false)
			if err != nil {
				t.Fatal(err)
			}
			a, err := call.Aggregate()
			if err != nil {
				t.Fatal(err)
			}
			state, err := a.Add(row.List(full), one)
			return a, state, err
		}
		raised := map[string]string{(&Call{Name: name}).limitSetting(): "20000"}
		for _, r := range []*Registry{Builtin(), Builtin().WithSettings(raised).Bounded()} {
			if a, state, err := add(r); err != nil || len(a.Result(state).Elems()) != collectedMax+1 {
				t.Errorf("%s has the default limit: %v", name, err)
			}
		}
		if _, state, err := add(Builtin().Bounded()); !errors.Is(err, ErrOverflow) || !state.IsNull() {
			t.Errorf("%s keeps the values of a stream: %v", name, err)
		}
		replaced, _, _ := add(Builtin().WithSettings(raised).Bounded())
		added, _ := replaced.Add(row.Null, one)
		if merged, _ := replaced.Merge(row.Null, row.List(one)); !added.IsNull() || !merged.IsNull() {
			t.Errorf("%s starts again without its earlier values when the limit is raised", name)
		}
		a, state, err := add(Builtin().Bounded().Reversible())
		if !errors.Is(err, ErrOverflow) || !a.Result(state).IsNull() || !a.Full(state) {
			t.Errorf("%s does not overflow for a table: %v", name, err)
		}
		if state, _ = a.Undo(state, one); len(a.Result(state).Elems()) != collectedMax {
			t.Errorf("%s does not recover", name)
		}
	}
}
