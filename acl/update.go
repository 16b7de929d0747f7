package acl

import (
	"maps"
	"slices"
	"strings"
)

// change is an ACL that is added or removed.
type change struct {
	*Rule
	principal Principal
	removed   bool
}

// Compile indexes a list of ACLs.
func Compile(list []Rule) *Rules { return new(Rules).With(list, nil) }

// With returns the set with some ACLs added, and others removed. A set can hold an ACL several times, and a removal
// takes one of them. The result shares all that has not changed, so a change costs much less than Compile.
func (c *Rules) With(added, removed []Rule) *Rules {
	changes := slices.Concat(changesOf(added, false), changesOf(removed, true))
	slices.SortStableFunc(changes, func(a, b change) int { return strings.Compare(a.Name, b.Name) })
	next := &Rules{of: copyOf(c.of), groups: copyOf(c.groups)}
	next.named = c.named.with(changes, func(rules []*Rule) *entries { return &entries{rules: rules} })

	byPrincipal := map[Principal][]change{}
	for _, ch := range changes {
		byPrincipal[ch.principal] = append(byPrincipal[ch.principal], ch)
	}
	for principal, own := range byPrincipal { //det:ok each entry is independent
		next.set(principal, c.of[principal].with(own, compileEntries))
	}
	next.every = next.of[Principal{UserType, Everything}]
	return next
}

func changesOf(list []Rule, removed bool) (changes []change) {
	for _, r := range list {
		principal, ok := ParsePrincipal(r.Principal)
		// No request matches an ACL of a newer version.
		if ok && r.Resource > AnyResource && r.Resource <= UserResource {
			changes = append(changes, change{&r, principal, removed})
		}
	}
	return changes
}

// copyOf is like maps.Clone, but never returns nil.
func copyOf[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

// set replaces the ACLs of a principal. g is nil if it has none.
func (c *Rules) set(principal Principal, g *granted) {
	setOrDelete(c.of, principal, g)
	if principal.Type == GroupType {
		setOrDelete(c.groups, principal.Name, g)
	}
}

func setOrDelete[K comparable, V any](m map[K]*V, key K, value *V) {
	if value == nil {
		delete(m, key)
	} else {
		m[key] = value
	}
}

// with returns a copy after changes that are sorted by name, or nil if no ACL remains. g may be nil.
func (g *granted) with(changes []change, compile func([]*Rule) *entries) *granted {
	next := new(granted)
	if g != nil {
		*next = *g
	}
	var literal, prefixed [UserResource + 1][]change
	for _, ch := range changes {
		if ch.Pattern == Prefixed {
			prefixed[ch.Resource] = append(prefixed[ch.Resource], ch)
		} else {
			literal[ch.Resource] = append(literal[ch.Resource], ch)
		}
	}
	remains := false
	for t := range next {
		of := &next[t]
		of.changeLiterals(literal[t], compile)
		of.changePrefixes(prefixed[t], compile)
		remains = remains || of.all != nil || len(of.literal)+len(of.prefixes) > 0
	}
	if !remains {
		return nil
	}
	return next
}

// cutName splits sorted changes after those with the first name.
func cutName(changes []change) (first, rest []change) {
	n := 1
	for n < len(changes) && changes[n].Name == changes[0].Name {
		n++
	}
	return changes[:n], changes[n:]
}

func (g *grants) changeLiterals(changes []change, compile func([]*Rule) *entries) {
	if len(changes) == 0 {
		return
	}
	g.literal = copyOf(g.literal)
	for len(changes) > 0 {
		var own []change
		own, changes = cutName(changes)
		if name := own[0].Name; name == Everything {
			g.all = g.all.with(own, compile)
		} else {
			setOrDelete(g.literal, name, g.literal[name].with(own, compile))
		}
	}
	if len(g.literal) == 0 {
		g.literal = nil
	}
}

// changePrefixes merges the changes into the sorted list.
func (g *grants) changePrefixes(changes []change, compile func([]*Rule) *entries) {
	if len(changes) == 0 {
		return
	}
	old := g.prefixes
	merged := make([]prefix, 0, len(old)+len(changes))
	for len(changes) > 0 {
		var own []change
		own, changes = cutName(changes)
		name := own[0].Name
		i, found := slices.BinarySearchFunc(old, name, func(p prefix, name string) int {
			return strings.Compare(p.name, name)
		})
		merged = append(merged, old[:i]...)
		old = old[i:]
		var e *entries
		if found {
			e = old[0].entries
			old = old[1:]
		}
		if e = e.with(own, compile); e != nil {
			merged = append(merged, prefix{name: name, shorter: unlinked, entries: e})
		}
	}
	g.prefixes = append(merged, old...)
	link(g.prefixes)
}

// with returns the entries after changes, or nil if no ACL remains. e may be nil.
func (e *entries) with(changes []change, compile func([]*Rule) *entries) *entries {
	var rules []*Rule
	if e != nil {
		rules = slices.Clone(e.rules)
	}
	removals := map[Rule]int{}
	for _, ch := range changes {
		if ch.removed {
			removals[*ch.Rule]++
		} else {
			rules = append(rules, ch.Rule)
		}
	}
	rules = slices.DeleteFunc(rules, func(r *Rule) bool {
		if len(removals) == 0 || removals[*r] == 0 {
			return false
		}
		removals[*r]--
		return true
	})
	if len(rules) == 0 {
		return nil
	}
	return compile(rules)
}

func compileEntries(rules []*Rule) *entries {
	e := &entries{rules: rules}
	for _, r := range rules {
		e.add(r)
	}
	return e
}
