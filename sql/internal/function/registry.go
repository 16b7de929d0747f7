// Package function defines the scalar, aggregate and table functions of SQL, and selects the
// overload for a call.
//
// The functions behave as ksqlDB's do, including the behavior that ksqlDB inherits from Java:
// positions in strings count UTF-16 code units, and in strict mode integers wrap around.
package function

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// Kind is the way in which a function relates its input rows to its results.
type Kind uint8

// The kinds of functions.
const (
	Unknown     Kind = iota // there is no such function
	Scalar                  // one result for each row
	Aggregating             // one result for a group of rows
	Table                   // any number of results for each row
)

// String returns the kind as SHOW FUNCTIONS prints it.
func (k Kind) String() string { return [...]string{"UNKNOWN", "SCALAR", "AGGREGATE", "TABLE"}[k] }

// Function is a named, immutable set of overloads.
type Function struct {
	Name        string // in upper case
	Kind        Kind
	Category    string
	Description string
	User        bool // created by CREATE FUNCTION
	Overloads   []*Overload
}

// Registry is an immutable set of functions. A nil Registry has only the built-in functions.
type Registry struct {
	user       map[string]*Function
	settings   map[string]string
	reversible bool // see Reversible
	bounded    bool // see Bounded
	exactDates bool // see ExactDates
}

var builtins = sync.OnceValue(func() map[string]*Function {
	l := &library{functions: map[string]*Function{}}
	for _, define := range []func(*library){
		defineNumbers, defineRounding, defineText, defineMasks, defineRegexps, defineBytes, defineArrays, defineMaps, defineLambdas,
		defineJSON, defineTimes, defineTimeText, defineURLs, defineConditions, defineTables, defineSums, defineSelections, defineCollections,
	} {
		define(l)
	}
	return l.functions
})

// Builtin returns the registry of the built-in functions.
func Builtin() *Registry { return &Registry{} }

func (r *Registry) contents() Registry {
	if r == nil {
		return Registry{}
	}
	return *r
}

// Lookup returns the function with the given name in any case, or nil.
func (r *Registry) Lookup(name string) *Function {
	name = strings.ToUpper(name)
	// A user's function comes first, so that a release that adds its name does not change queries.
	if f := r.contents().user[name]; f != nil {
		return f
	}
	return builtins()[name]
}

// KindOf returns the kind of the function with the given name, or Unknown.
func (r *Registry) KindOf(name string) Kind {
	if f := r.Lookup(name); f != nil {
		return f.Kind
	}
	return Unknown
}

// Names returns the sorted names of all functions.
func (r *Registry) Names() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(builtins())), maps.Keys(r.contents().user))
	slices.Sort(names)
	return slices.Compact(names)
}

// All returns all functions, sorted by name.
func (r *Registry) All() (all []*Function) {
	for _, name := range r.Names() {
		all = append(all, r.Lookup(name))
	}
	return all
}

// With returns a registry that also has a user's function. The function replaces a user's function
// with the same name.
func (r *Registry) With(f *Function) (*Registry, error) {
	if builtins()[f.Name] != nil {
		return nil, sqlerr.New(sqlerr.AlreadyExists, nil, "%s is a built-in function", f.Name).Suggest("choose another name")
	}
	next := r.contents()
	next.user = map[string]*Function{}
	maps.Copy(next.user, r.contents().user)
	next.user[f.Name] = f
	return &next, nil
}

// Without returns a registry without a user's function.
func (r *Registry) Without(name string) (*Registry, error) {
	switch f := r.Lookup(name); {
	case f == nil:
		return nil, r.NotFound(name)
	case !f.User:
		return nil, sqlerr.New(sqlerr.Unsupported, nil, "cannot drop the built-in function %s", f.Name)
	}
	next := r.contents()
	next.user = maps.Clone(next.user)
	delete(next.user, strings.ToUpper(name))
	return &next, nil
}

// NotFound returns the error for the name of a function that does not exist.
func (r *Registry) NotFound(name string) error {
	return sqlerr.New(sqlerr.UnknownFunction, nil, "function %s does not exist", name).
		Suggest("SHOW FUNCTIONS lists the functions").DidYouMean(strings.ToUpper(name), r.Names())
}

// WithSettings returns a registry whose functions read the given settings.
func (r *Registry) WithSettings(settings map[string]string) *Registry {
	next := r.contents()
	next.settings = settings
	return &next
}

// Reversible returns a registry whose aggregates can undo any row without a trace. Their states differ from
// those of r.
func (r *Registry) Reversible() *Registry {
	next := r.contents()
	next.reversible = true
	return &next
}

// ExactDates returns a registry whose functions fail on a date that does not exist.
func (r *Registry) ExactDates() *Registry {
	next := r.contents()
	next.exactDates = true
	return &next
}

// Bounded returns a registry whose collections overflow at collectedMax elements, unless a setting gives them
// a limit.
func (r *Registry) Bounded() *Registry {
	next := r.contents()
	next.bounded = true
	return &next
}
