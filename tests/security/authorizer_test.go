package security

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// draw returns a random element.
func draw[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

// drawRule generates an ACL from a few names, users and hosts, so that many ACLs overlap.
func drawRule(r *rand.Rand) acl.Rule {
	rule := acl.Rule{
		Resource: draw(r, acl.Topic, acl.Topic, acl.Topic, acl.Group, acl.Cluster), Name: drawName(r), Pattern: draw(r, acl.Literal, acl.Prefixed),
		Principal: "User:" + draw(r, "alice", "alice", "bob", "*"), Host: draw(r, "*", "*", "*", "10.0.0.1", "10.0.0.2", "10.0.0.0/24"),
		Operation: draw(r, acl.All, acl.Read, acl.Write, acl.Describe, acl.Delete, acl.Alter, acl.Create, acl.AlterConfigs, acl.DescribeConfigs),
		// Few deny rules, or nothing would be allowed.
		Permission: draw(r, acl.Allow, acl.Allow, acl.Allow, acl.Deny),
	}
	switch {
	case rule.Resource == acl.Cluster:
		rule.Name, rule.Pattern = acl.ClusterName, acl.Literal
	case rule.Pattern == acl.Literal && r.IntN(6) == 0:
		rule.Name = acl.Everything
	}
	return rule
}

func drawName(r *rand.Rand) string {
	name := draw(r, "a", "ab", "b")
	for range r.IntN(3) {
		name += draw(r, "a", "b", ".c")
	}
	return name
}

// Kafka's authorizer and Moldau's make the same decisions for 2,000 pairs of ACLs and requests.
func TestAuthorizerMatchesKafka(t *testing.T) {
	jars := kafkajvm.Server(t)
	r := rand.New(rand.NewPCG(28, 4))
	var script strings.Builder
	var want []bool
	var asked []string
	for range 500 {
		a := acl.Authorizer{AllowUnspoken: r.IntN(3) == 0}
		super := ""
		if r.IntN(10) == 0 {
			super, a.SuperUsers = "User:bob", []acl.Principal{acl.User("bob")}
		}
		setting := fmt.Sprintf("C\t%s\t%t\n", super, a.AllowUnspoken)
		script.WriteString(setting)
		var rules []acl.Rule
		for range r.IntN(8) {
			rule := drawRule(r)
			if slices.Contains(rules, rule) { // Kafka deduplicates ACLs
				continue
			}
			rules = append(rules, rule)
			fmt.Fprintf(&script, "R\t%d\t%s\t%d\t%s\t%s\t%d\t%d\n", rule.Resource, rule.Name, rule.Pattern, rule.Principal, rule.Host, rule.Operation, rule.Permission)
		}
		a.Rules = acl.Compile(rules)
		for i := range 5 {
			c := acl.Caller{Principal: acl.User(draw(r, "alice", "bob", "carol")), Host: draw(r, "10.0.0.1", "10.0.0.3", "192.168.0.1")}
			of := draw(r, acl.Topic, acl.Topic, acl.Group, acl.Cluster)
			op := draw(r, acl.OperationsOf(of)...)
			name := drawName(r)
			if of == acl.Cluster {
				name = acl.ClusterName
			}
			kind, allowed := "Q", a.Allowed(c, op, of, name)
			if i == 4 {
				kind, allowed = "S", a.AllowedSome(c, op, of)
			} else if e := a.Explain(c, op, of, name); e.Allowed != allowed {
				t.Errorf("%v: explained as %v, decided as %v", rules, e, allowed)
			}
			question := fmt.Sprintf("%s\t%s\t%s\t%d\t%d\t%s\n", kind, c.Principal, c.Host, op, of, name)
			script.WriteString(question)
			want = append(want, allowed)
			asked = append(asked, fmt.Sprintf("%s%v\n%s", setting, rules, question))
		}
	}
	cmd := jars.Command("-Dunused", "testdata/Authorize.java")
	cmd.Stdin = strings.NewReader(script.String())
	out, err := cmd.Output()
	if err != nil {
		if exit, ok := err.(*exec.ExitError); ok {
			err = fmt.Errorf("%w: %s", err, exit.Stderr)
		}
		t.Fatal(err)
	}
	lines := strings.Fields(string(out))
	if len(lines) != len(want) {
		t.Fatalf("%d decisions for %d requests", len(lines), len(want))
	}
	allowed, failed := 0, 0
	for i, line := range lines {
		if want[i] {
			allowed++
		}
		if (line == "1") != want[i] {
			if failed++; failed < 10 {
				t.Errorf("Kafka: %s, Moldau: %v:\n%s", line, want[i], asked[i])
			}
		}
	}
	t.Logf("%d requests, %d allowed, %d mismatches", len(want), allowed, failed)
}
