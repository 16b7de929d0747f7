package acl

import (
	"iter"
	"slices"
	"strings"
)

// Rules is an immutable set of ACLs, indexed for fast decisions.
//
// The index is by principal, then by resource type and name. A principal's prefixed names are
// sorted, and each links to the longest other prefix that it starts with. All prefixes of a name
// are therefore on one chain, which starts at the greatest prefix that does not sort after the
// name.
type Rules struct {
	of     map[Principal]*granted
	every  *granted            // the ACLs of User:*
	groups map[string]*granted // the ACLs of Group principals, by name
	named  *granted            // the ACLs of all principals, without their masks
}

// granted holds one principal's ACLs by resource type.
type granted [UserResource + 1]grants

type grants struct {
	literal  map[string]*entries
	all      *entries // for the literal name *
	prefixes []prefix
}

// rules returns all ACLs in unspecified order.
func (g *grants) rules() iter.Seq[*Rule] {
	return func(yield func(*Rule) bool) {
		lists := []*entries{g.all}
		for _, e := range g.literal { //det:ok callers only look for any match
			lists = append(lists, e)
		}
		for _, p := range g.prefixes {
			lists = append(lists, p.entries)
		}
		yieldRules(lists, yield)
	}
}

func yieldRules(lists []*entries, yield func(*Rule) bool) {
	for _, e := range lists {
		if e == nil {
			continue
		}
		for _, r := range e.rules {
			if !yield(r) {
				return
			}
		}
	}
}

type prefix struct {
	name    string
	shorter int // index of the longest other prefix that this one starts with, or -1
	entries *entries
}

// entries holds one principal's ACLs for one resource pattern.
type entries struct {
	allow, deny uint32 // operations of the ACLs that apply to every host, as bits
	hosts       []hostEntry
	rules       []*Rule
}

type hostEntry struct {
	host        hostMatcher
	allow, deny uint32
}

// unlinked is the link of a prefix that has just been inserted.
const unlinked = -2

// link corrects the links after insertions and removals. It does not read the name of a prefix that stays without a
// link, which is most of the cost. A prefix can gain a link only if its predecessor is new or has a link.
func link(list []prefix) {
	mayGain := false
	for i := range list {
		before := list[i].shorter
		if before == -1 && !mayGain {
			continue
		}
		at := i - 1
		for at >= 0 && !strings.HasPrefix(list[i].name, list[at].name) {
			at = list[at].shorter
		}
		list[i].shorter = at
		mayGain = before == unlinked || at >= 0
	}
}

// longest returns the index of the longest prefix of name, or -1.
func longest(list []prefix, name string) int {
	low, high := 0, len(list)
	for low < high {
		mid := int(uint(low+high) >> 1)
		if list[mid].name <= name {
			low = mid + 1
		} else {
			high = mid
		}
	}
	at := low - 1
	for at >= 0 && !strings.HasPrefix(name, list[at].name) {
		at = list[at].shorter
	}
	return at
}

func (e *entries) add(r *Rule) {
	allow, deny := &e.allow, &e.deny
	if r.Host != Everything {
		i := slices.IndexFunc(e.hosts, func(h hostEntry) bool { return h.host.text == r.Host })
		if i < 0 {
			i = len(e.hosts)
			e.hosts = append(e.hosts, hostEntry{host: newHostMatcher(r.Host)})
		}
		allow, deny = &e.hosts[i].allow, &e.hosts[i].deny
	}
	switch r.Permission {
	case Allow:
		*allow |= r.covers()
	case Deny:
		*deny |= r.covers()
	}
}

// covers returns the operations that an ACL applies to. Allowing Read, Write, Delete or Alter also
// allows Describe. Denying them does not deny Describe.
func (r *Rule) covers() uint32 {
	bits := uint32(1) << r.Operation
	if r.Operation == All {
		return ^uint32(0)
	}
	if r.Permission == Allow {
		switch r.Operation {
		case Read, Write, Delete, Alter:
			bits |= 1 << Describe
		case AlterConfigs:
			bits |= 1 << DescribeConfigs
		}
	}
	return bits
}

// masks returns the operations that e allows and denies for a host.
func (e *entries) masks(host string) (allow, deny uint32) {
	allow, deny = e.allow, e.deny
	for i := range e.hosts {
		if h := &e.hosts[i]; h.host.matches(host) {
			allow, deny = allow|h.allow, deny|h.deny
		}
	}
	return allow, deny
}

// masks returns the operations on a resource that one principal's ACLs allow and deny.
func (g *granted) masks(host string, t ResourceType, name string) (allow, deny uint32) {
	of := &g[t]
	if e := of.all; e != nil {
		allow, deny = e.masks(host)
	}
	if of.literal != nil {
		if e := of.literal[name]; e != nil {
			a, d := e.masks(host)
			allow, deny = allow|a, deny|d
		}
	}
	if len(of.prefixes) > 0 {
		for i := longest(of.prefixes, name); i >= 0; i = of.prefixes[i].shorter {
			a, d := of.prefixes[i].entries.masks(host)
			allow, deny = allow|a, deny|d
		}
	}
	return allow, deny
}

// masks returns the operations on a resource that all ACLs allow and deny for a caller.
func (c *Rules) masks(principal Principal, host string, t ResourceType, name string) (allow, deny uint32) {
	if g := c.of[principal]; g != nil {
		allow, deny = g.masks(host, t, name)
	}
	if c.every != nil {
		a, d := c.every.masks(host, t, name)
		allow, deny = allow|a, deny|d
	}
	return allow, deny
}

// about yields the ACLs of all principals that apply to a resource.
func (c *Rules) about(t ResourceType, name string) iter.Seq[*Rule] {
	return func(yield func(*Rule) bool) {
		if c == nil || c.named == nil || t < 0 || t > UserResource {
			return
		}
		of := &c.named[t]
		lists := []*entries{of.literal[name], of.all}
		for i := longest(of.prefixes, name); i >= 0; i = of.prefixes[i].shorter {
			lists = append(lists, of.prefixes[i].entries)
		}
		yieldRules(lists, yield)
	}
}

// hasACL reports whether a resource has an ACL for any principal.
func (c *Rules) hasACL(t ResourceType, name string) bool {
	if c.named == nil {
		return false
	}
	of := &c.named[t]
	return of.all != nil || of.literal[name] != nil || longest(of.prefixes, name) >= 0
}

// matches reports whether an ACL applies to a resource.
func (r *Rule) matches(t ResourceType, name string) bool {
	if r.Resource != t {
		return false
	}
	if r.Pattern == Prefixed {
		return strings.HasPrefix(name, r.Name)
	}
	return r.Name == Everything || r.Name == name
}
