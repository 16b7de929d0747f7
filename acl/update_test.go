package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// decide is Kafka's rule, computed from a plain list.
func decide(list []Rule, user, host, topic string) bool {
	spoken, allowed := false, false
	for _, r := range list {
		named := r.Name == topic || r.Name == Everything
		if r.Pattern == Prefixed {
			named = strings.HasPrefix(topic, r.Name)
		}
		if !named {
			continue
		}
		spoken = true
		if (r.Principal != "User:"+user && r.Principal != "User:*") || (r.Host != host && r.Host != Everything) {
			continue
		}
		if r.Permission == Deny {
			return false
		}
		allowed = true
	}
	return allowed || !spoken
}

func TestChangesLeaveEarlierSetsAsTheyWere(t *testing.T) {
	names := []string{"a", "ab", "abc", "b", "ba", Everything}
	rule := rapid.Custom(func(t *rapid.T) Rule {
		return Rule{
			Resource: Topic, Operation: Read,
			Name:       rapid.SampledFrom(names).Draw(t, "name"),
			Pattern:    rapid.SampledFrom([]Pattern{Literal, Prefixed}).Draw(t, "pattern"),
			Principal:  rapid.SampledFrom([]string{"User:x", "User:y", "User:*"}).Draw(t, "principal"),
			Host:       rapid.SampledFrom([]string{Everything, "192.0.2.1"}).Draw(t, "host"),
			Permission: rapid.SampledFrom([]Permission{Allow, Deny}).Draw(t, "permission"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		sets, lists := []*Rules{Compile(nil)}, [][]Rule{nil}
		for i := range 8 {
			var kept, removed []Rule
			for _, r := range lists[i] {
				if rapid.Bool().Draw(t, "remove") {
					removed = append(removed, r)
				} else {
					kept = append(kept, r)
				}
			}
			added := rapid.SliceOfN(rule, 0, 4).Draw(t, "added")
			sets = append(sets, sets[i].With(added, removed))
			lists = append(lists, slices.Concat(kept, added))
		}
		for i, set := range sets {
			a := Authorizer{Rules: set, AllowUnspoken: true}
			for _, topic := range append(names, "abcd", "c") {
				for _, host := range []string{"192.0.2.1", "192.0.2.2"} {
					who, want := Caller{Principal: User("x"), Host: host}, decide(lists[i], "x", host, topic)
					explained := a.Explain(who, Read, Topic, topic).Allowed
					if a.Allowed(who, Read, Topic, topic) != want || explained != want {
						t.Fatalf("%s from %s under %v: want %v", topic, host, lists[i], want)
					}
				}
			}
		}
	})
}

func BenchmarkOneMoreOf100000(b *testing.B) {
	for _, pattern := range []Pattern{Literal, Prefixed} {
		for _, users := range []int{1, 5000, 100_000} {
			list := make([]Rule, 100_001)
			for i := range list {
				list[i] = Rule{
					Resource: Topic, Name: fmt.Sprint("team", i, "."), Pattern: pattern, Host: Everything,
					Principal: fmt.Sprint("User:", i%users), Operation: Read, Permission: Allow,
				}
			}
			set := Compile(list[1:])
			b.Run(fmt.Sprint(pattern, "/users=", users), func(b *testing.B) {
				for b.Loop() {
					set.With(list[:1], nil)
				}
			})
		}
	}
}
