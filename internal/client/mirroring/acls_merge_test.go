package mirroring

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

func shopRule(resource acl.ResourceType, name string, permission acl.Permission) rule {
	return rule{Resource: resource, Name: name, Pattern: acl.Literal, Principal: "User:shop", Host: "*", Operation: acl.Read, Permission: permission}
}

func setOf(rules []rule) map[rule]bool {
	set := map[rule]bool{}
	for _, r := range rules {
		set[r] = true
	}
	return set
}

func sortedRules(lists ...[]rule) []rule {
	return slices.SortedFunc(slices.Values(slices.Concat(lists...)), compareRules)
}

// failBack returns the primary's ACLs after a reversal and its notes. The mirror must then change nothing.
func failBack(t *testing.T, ancestor map[rule]bool, standby, primary []rule, split bool) ([]rule, string) {
	t.Helper()
	target := &Catalog{Topics: []*Topic{{Name: "orders"}, {Name: "private"}}}
	scope := ACLScope{Selected: regex.All, Target: target, Topics: []string{"orders"}, Split: split, Final: true, Reversing: true, Ancestor: ancestor}
	p := scope.merge(sortedRules(standby), sortedRules(primary), nil, &mirrorinfo.Seen{ACLs: ancestor})
	merged := without(sortedRules(primary, p.Create), p.Delete)
	scope.Reversing = false
	next := scope.merge(sortedRules(standby), merged, p.Create, &mirrorinfo.Seen{ACLs: setOf(p.followed), Held: setOf(p.held)})
	if len(next.Create)+len(next.Delete) > 0 {
		t.Errorf("after the reversal to %v, the mirror creates %v and deletes %v", merged, next.Create, next.Delete)
	}
	return merged, strings.Join(p.Shared, "\n")
}

func TestReversalMergesACLs(t *testing.T) {
	orders, all, group := shopRule(acl.Topic, "orders", acl.Allow), shopRule(acl.Topic, "*", acl.Allow), shopRule(acl.Group, "billing", acl.Allow)
	denial := shopRule(acl.Topic, "*", acl.Deny)
	type list = []rule
	for name, c := range map[string]struct {
		ancestor, standby, primary, want list
		split                            bool
		note                             string
	}{
		"granted in the standby":     {standby: list{orders, group}, want: list{orders, group}},
		"revoked in the standby":     {ancestor: list{orders}, primary: list{orders}},
		"granted in the primary":     {primary: list{orders}, want: list{orders}},
		"revoked in the primary":     {ancestor: list{orders}, standby: list{orders}, note: "the target has deleted it"},
		"revoked and widened":        {ancestor: list{orders}, standby: list{all}, note: "which the target has revoked"},
		"a denial that is needed":    {ancestor: list{denial}, standby: list{denial, orders}, split: true, want: list{denial, orders}, note: "needs it again"},
		"a denial of a new grant":    {ancestor: list{denial}, primary: list{denial, orders}, want: list{denial, orders}, note: "which only the target has"},
		"only some topics":           {standby: list{orders, all, group}, split: true, want: list{orders}, note: "only some topics"},
		"a topic that has no mirror": {standby: list{all}, want: list{all}, note: "such as private"},
	} {
		got, notes := failBack(t, setOf(c.ancestor), c.standby, c.primary, c.split)
		if !slices.Equal(got, sortedRules(c.want)) || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: got %v with the notes %q", name, got, notes)
		}
	}
	if got, notes := failBack(t, nil, list{orders}, nil, false); len(got) > 0 || !strings.Contains(notes, "unknown") {
		t.Errorf("without an ancestor: got %v with the notes %q", got, notes)
	}
}

// Whatever both clusters have changed, a failback allows nothing that both deny, or that only the primary has withdrawn.
func TestReversalDoesNotWidenAccess(t *testing.T) {
	pool := []rule{shopRule(acl.Topic, "orders", acl.Allow), shopRule(acl.Topic, "*", acl.Allow), shopRule(acl.Topic, "orders", acl.Deny), shopRule(acl.Topic, "*", acl.Deny)}
	subset := func(bits int) (rules []rule) {
		for i, r := range pool {
			if bits>>i&1 == 1 {
				rules = append(rules, r)
			}
		}
		return rules
	}
	who, _ := acl.ParsePrincipal("User:shop")
	reads := func(rules []rule) bool {
		return (&acl.Authorizer{Rules: acl.Compile(toACLs(rules))}).Allowed(acl.Caller{Principal: who, Host: "127.0.0.1"}, acl.Read, acl.Topic, "orders")
	}
	for bits := range 1 << 13 {
		ancestor, standby, primary, split := subset(bits), subset(bits>>4), subset(bits>>8), bits>>12 == 1
		merged, _ := failBack(t, setOf(ancestor), standby, primary, split)
		if reads(merged) && !reads(primary) && (!reads(standby) || reads(ancestor)) {
			t.Fatalf("the ancestor %v, the standby %v and the primary %v give %v (split: %t)", ancestor, standby, primary, merged, split)
		}
	}
}

func TestMergeProperties(t *testing.T) {
	ancestor := map[string]string{"removed": "1", "removed and changed": "1", "changed": "1", "changed in the target": "1", "removed in the target": "1"}
	source := map[string]string{"changed": "2", "changed in the target": "1", "removed in the target": "1", "new": "1"}
	target := map[string]string{"removed": "1", "removed and changed": "3", "changed": "3", "changed in the target": "3", "own": "1"}
	want := map[string]string{"removed and changed": "3", "changed": "2", "changed in the target": "3", "own": "1", "new": "1"}
	if got := mergeProperties(ancestor, source, target); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
