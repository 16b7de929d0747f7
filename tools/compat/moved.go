package main

import (
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/types/typeutil"
)

// followMoves handles the types that can change their package or name compatibly: a type that leaves
// an alias, and an internal type that the API exposes but that users cannot name. apidiff identifies
// types by package and name, so it would report such a move.
//
// followMoves gives the released type the package and name of the type that has taken its place, so
// that apidiff treats the two as the same type. Because apidiff then does not compare their fields and
// methods, followMoves does that and returns the changes.
func followMoves(before, after *apidiff.Module) (changes []apidiff.Change) {
	current := map[string]*types.Package{}
	for _, p := range after.Packages {
		current[p.Path()] = p
	}
	m := matcher{module: before.Path, visited: map[*types.Named]bool{}}
	for _, p := range before.Packages {
		if current[p.Path()] != nil {
			m.matchPackages(p, current[p.Path()])
		}
	}
	for _, move := range m.moves {
		target := move.to.Obj()
		*move.from.Obj() = *types.NewTypeName(token.NoPos, target.Pkg(), target.Name(), move.from)
	}
	for _, move := range m.moves {
		name := strings.ToUpper(move.name[:1]) + move.name[1:] // apidiff skips unexported types
		report := apidiff.Changes(packageWith(move.pkg, name, move.from), packageWith(move.pkg, name, move.to))
		for _, change := range report.Changes {
			change.Message = move.pkg.Path() + "." + change.Message
			changes = append(changes, change)
		}
	}
	return changes
}

// A move pairs a released type, which had the given package and name, with its successor.
type move struct {
	pkg      *types.Package
	name     string
	from, to *types.Named
}

// A matcher walks two APIs in parallel and collects the moves. A type gets only one successor, so
// apidiff reports a type that was split.
type matcher struct {
	module  string
	visited map[*types.Named]bool
	moves   []move
}

func (m *matcher) matchPackages(before, after *types.Package) {
	for _, name := range before.Scope().Names() {
		old, now := before.Scope().Lookup(name), after.Scope().Lookup(name)
		if !old.Exported() || now == nil {
			continue
		}
		from, to := namedType(old), namedType(now)
		if from != nil && to != nil && !isInternal(from.Obj().Pkg().Path()) && from.Obj().Pkg().Path() != to.Obj().Pkg().Path() {
			m.moves = append(m.moves, move{before, name, from, to})
		}
		m.match(old.Type(), now.Type())
	}
}

// match visits two types that have the same position in the APIs.
func (m *matcher) match(old, now types.Type) {
	old, now = types.Unalias(old), types.Unalias(now)
	if reflect.TypeOf(old) != reflect.TypeOf(now) {
		return
	}
	switch from := old.(type) {
	case *types.Named:
		to := now.(*types.Named)
		for i := range min(from.TypeArgs().Len(), to.TypeArgs().Len()) {
			m.match(from.TypeArgs().At(i), to.TypeArgs().At(i))
		}
		m.matchNamed(from.Origin(), to.Origin())
	case *types.Map:
		m.match(from.Key(), now.(*types.Map).Key())
		m.match(from.Elem(), now.(*types.Map).Elem())
	case container:
		m.match(from.Elem(), now.(container).Elem())
	case *types.Signature:
		m.match(from.Params(), now.(*types.Signature).Params())
		m.match(from.Results(), now.(*types.Signature).Results())
	case *types.Tuple:
		to := now.(*types.Tuple)
		for i := range min(from.Len(), to.Len()) {
			m.match(from.At(i).Type(), to.At(i).Type())
		}
	case *types.Struct, *types.Interface:
		m.matchMembers(old, now)
	}
}

// container is a pointer, slice, array or channel type.
type container interface{ Elem() types.Type }

func (m *matcher) matchNamed(from, to *types.Named) {
	pkg := from.Obj().Pkg()
	if m.visited[from] || pkg == nil || to.Obj().Pkg() == nil || !strings.HasPrefix(pkg.Path(), m.module+"/") {
		return
	}
	m.visited[from] = true
	if isInternal(pkg.Path()) {
		m.moves = append(m.moves, move{pkg, from.Obj().Name(), from, to})
	}
	m.match(from.Underlying(), to.Underlying())
	m.matchMembers(from, to)
}

func (m *matcher) matchMembers(old, now types.Type) {
	for _, member := range members(old) {
		if successor, _, _ := types.LookupFieldOrMethod(now, true, nil, member.Name()); successor != nil {
			m.match(member.Type(), successor.Type())
		}
	}
}

// members returns the exported fields and methods of a type.
func members(t types.Type) (list []types.Object) {
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			list = append(list, field)
		}
	}
	for _, method := range typeutil.IntuitiveMethodSet(t, nil) {
		list = append(list, method.Obj())
	}
	return slices.DeleteFunc(list, func(o types.Object) bool { return !o.Exported() })
}

// namedType returns the defined type of a package that object denotes, or nil.
func namedType(object types.Object) *types.Named {
	named, _ := types.Unalias(object.Type()).(*types.Named)
	if _, isType := object.(*types.TypeName); !isType || named == nil || named.Obj().Pkg() == nil {
		return nil
	}
	return named
}

// packageWith returns a package that is named like p and declares only a copy of t.
func packageWith(p *types.Package, name string, t *types.Named) *types.Package {
	p = types.NewPackage(p.Path(), p.Name())
	object := types.NewTypeName(token.NoPos, p, name, nil)
	named := types.NewNamed(object, t.Underlying(), nil)
	for method := range t.Methods() {
		signature := method.Signature()
		var receiver types.Type = named
		if _, ok := signature.Recv().Type().(*types.Pointer); ok {
			receiver = types.NewPointer(named)
		}
		signature = types.NewSignatureType(types.NewParam(token.NoPos, p, "", receiver), nil, nil, signature.Params(), signature.Results(), signature.Variadic())
		named.AddMethod(types.NewFunc(token.NoPos, p, method.Name(), signature))
	}
	p.Scope().Insert(object)
	return p
}
