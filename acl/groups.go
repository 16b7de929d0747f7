package acl

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"
)

// GroupType is the type of a principal that stands for the members of a user group, such as
// Group:ops. Group:* stands for the members of any group.
const GroupType = "Group"

// The limits of one caller's groups.
const (
	groupsMax      = 1000
	groupsBytesMax = 64 << 10
	shownBytesMax  = 4 << 10
)

// Groups is the set of user groups to which a caller belongs. Its value is the sorted names, one per
// line, so equal sets compare as equal. The zero value is the empty set.
type Groups string

// UnknownGroups stands for the groups of a caller whose credential does not list them, although its
// user may have some. The denials of every group apply to such a caller, and the grants of none.
// NewGroups never returns this value.
const UnknownGroups Groups = "\x00"

// NewGroups returns the set of the names that are not empty. It fails rather than omit a group,
// because that group could have a Deny ACL.
func NewGroups(names ...string) (Groups, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	text := strings.Join(names, "\n")
	switch {
	case len(names) > groupsMax:
		return "", fmt.Errorf("%d groups exceed the limit of %d", len(names), groupsMax)
	case len(text) > groupsBytesMax:
		return "", fmt.Errorf("%d bytes of group names exceed the limit of %d", len(text), groupsBytesMax)
	case slices.ContainsFunc(names, func(name string) bool { return strings.ContainsFunc(name, unicode.IsControl) }):
		return "", errors.New("a group name contains a control character")
	}
	return Groups(text), nil
}

// String returns the names for a log, separated by semicolons. It abbreviates a very long list.
func (g Groups) String() string {
	if g == UnknownGroups {
		return ""
	}
	text := string(g)
	if len(text) > shownBytesMax {
		end := strings.LastIndexByte(text[:shownBytesMax], '\n') + 1
		text = fmt.Sprintf("%s(%d more)", text[:end], strings.Count(text[end:], "\n")+1)
	}
	return strings.ReplaceAll(text, "\n", ";")
}

func (g Groups) names() iter.Seq[string] {
	return func(yield func(string) bool) {
		if g == UnknownGroups {
			return
		}
		for rest := string(g); rest != ""; {
			var name string
			name, rest, _ = strings.Cut(rest, "\n")
			if !yield(name) {
				return
			}
		}
	}
}

func (g Groups) has(name string) bool {
	for own := range g.names() {
		if own == name {
			return true
		}
	}
	return false
}

// principals returns all principals whose ACLs apply to the caller.
func (c Caller) principals() []Principal {
	all := []Principal{c.Principal, {UserType, Everything}}
	for name := range c.Groups.names() {
		all = append(all, Principal{GroupType, name})
	}
	if c.Groups != "" && c.Groups != UnknownGroups {
		all = append(all, Principal{GroupType, Everything})
	}
	return all
}

// ForGroup reports whether the ACL's principal is a user group.
func (r Rule) ForGroup() bool { return strings.HasPrefix(r.Principal, GroupType+":") }

// DeniesGroup reports whether the ACL denies an operation to a user group.
func (r Rule) DeniesGroup() bool { return r.Permission == Deny && r.ForGroup() }

// mayBeDeniedBy reports whether an ACL is the denial of a group to which the caller may belong without proof.
func (c Caller) mayBeDeniedBy(r *Rule) bool { return c.Groups == UnknownGroups && r.DeniesGroup() }

// groupMasks returns the operations on a resource that the ACLs of a member's groups allow and deny.
func (c *Rules) groupMasks(member *Caller, t ResourceType, name string) (allow, deny uint32) {
	if member.Groups == UnknownGroups {
		for _, g := range c.groups { //det:ok a union
			_, denied := g.masks(member.Host, t, name)
			deny |= denied
		}
		return 0, deny
	}
	if g := c.groups[Everything]; g != nil {
		allow, deny = g.masks(member.Host, t, name)
	}
	for group := range member.Groups.names() {
		if g := c.groups[group]; g != nil {
			a, d := g.masks(member.Host, t, name)
			allow, deny = allow|a, deny|d
		}
	}
	return allow, deny
}
