package acl

import (
	"fmt"
	"testing"
)

func rule(permission Permission, principal string, op Operation, pattern Pattern, name string) Rule {
	return Rule{Resource: Topic, Name: name, Pattern: pattern, Principal: principal, Host: Everything, Operation: op, Permission: permission}
}

// TestAllowed has one case for each rule of the authorizer. tests/security compares generated cases
// with Kafka.
func TestAllowed(t *testing.T) {
	rules := Compile([]Rule{
		rule(Allow, "User:alice", Read, Prefixed, "orders"),
		rule(Allow, "User:alice", Write, Prefixed, "orders.eu"),
		rule(Deny, "User:*", Read, Literal, "orders.secret"),
		rule(Allow, "User:bob", All, Literal, Everything),
		rule(Deny, "User:bob", Read, Literal, "pay"),
	})
	a := Authorizer{Rules: rules, SuperUsers: []Principal{User("root")}}
	for _, c := range []struct {
		user string
		op   Operation
		name string
		want bool
	}{
		{"alice", Read, "orders", true}, {"alice", Read, "orders.eu.1", true}, {"alice", Write, "orders.eu.1", true},
		{"alice", Write, "orders.us", false}, {"alice", Read, "order", false}, {"alice", Describe, "orders", true},
		{"alice", Read, "orders.secret", false}, {"root", Read, "orders.secret", true},
		{"bob", Delete, "anything", true}, {"bob", Read, "pay", false}, {"bob", Describe, "pay", true},
		{"carol", Read, "orders", false},
	} {
		if got := a.Allowed(Caller{Principal: User(c.user), Host: "::1"}, c.op, Topic, c.name); got != c.want {
			t.Errorf("%s %s %s: %v", c.user, c.op, c.name, got)
		}
	}
	a.AllowUnspoken = true
	if c := (Caller{Principal: User("carol")}); a.Allowed(c, Read, Topic, "free") || !a.Allowed(c, Read, Group, "free") {
		t.Error("what a rule for every name is about is not free; what none is about is")
	}
}

// The zero value denies everything.
func TestZeroDenies(t *testing.T) {
	if new(Authorizer).Allowed(Caller{Principal: Anonymous}, Read, Topic, "t") || new(Authorizer).AllowedSome(Caller{}, Write, Topic) {
		t.Error("the zero authorizer allows something")
	}
}

func TestExplainNamesTheRule(t *testing.T) {
	a := Authorizer{Rules: Compile([]Rule{rule(Allow, "User:alice", Read, Prefixed, "orders"), rule(Deny, "User:alice", Read, Literal, "orders.secret")})}
	alice := Caller{Principal: User("alice")}
	if d := a.Explain(alice, Read, Topic, "orders.secret"); d.Allowed || d.Rule == nil || d.Rule.String() != `deny User:alice read on topic "orders.secret" from any host` {
		t.Errorf("%+v", d)
	}
	if d := a.Explain(alice, Read, Topic, "pay"); d.Allowed || d.Reason != NotAllowed {
		t.Errorf("%+v", d)
	}
}

func TestNames(t *testing.T) {
	for _, s := range []string{"describe_configs", "DescribeConfigs", "describe-configs"} {
		if op, ok := ParseOperation(s); !ok || op != DescribeConfigs {
			t.Errorf("%s: %v", s, op)
		}
	}
	if _, ok := ParseOperation("fly"); ok {
		t.Error("an operation fly")
	}
	if p, ok := ParsePrincipal("User:CN=a:b"); !ok || p.Name != "CN=a:b" {
		t.Errorf("%v", p)
	}
}

// BenchmarkAllowed measures a decision among 10,000 ACLs, of one user and of many users.
func BenchmarkAllowed(b *testing.B) {
	for _, users := range []int{1, 1000} {
		var list []Rule
		for i := range 10_000 {
			pattern := Literal
			if i%2 == 0 {
				pattern = Prefixed
			}
			list = append(list, rule(Allow, fmt.Sprintf("User:u%d", i%users), Write, pattern, fmt.Sprintf("team-%05d.events", i)))
		}
		list = append(list, rule(Deny, "User:*", Write, Prefixed, "internal"))
		a := Authorizer{Rules: Compile(list), SuperUsers: []Principal{User("admin")}}
		names := make([]string, 1024)
		for i := range names {
			names[i] = fmt.Sprintf("team-%05d.events", i*users%10_000)
		}
		b.Run(fmt.Sprintf("users=%d", users), func(b *testing.B) {
			c := Caller{Principal: User("u0"), Host: "10.0.0.1"}
			for i := 0; b.Loop(); i++ {
				if !a.Allowed(c, Write, Topic, names[i%len(names)]) {
					b.Fatal("denied")
				}
			}
		})
	}
}

// An ACL for an IPv6 address applies in any notation. Kafka accepts only Java's notation.
func TestSpellingsOfAddresses(t *testing.T) {
	for host, from := range map[string]string{
		"0:0:0:0:0:0:0:1": "::1", "2001:DB8:0:0:0:0:0:7": "2001:db8::7", "::ffff:10.0.0.1": "10.0.0.1", "fe80::/10": "fe80::1%eth0",
	} {
		deny := rule(Deny, "User:alice", Read, Literal, "t")
		deny.Host = host
		a := Authorizer{Rules: Compile([]Rule{rule(Allow, "User:alice", Read, Literal, "t"), deny})}
		if a.Allowed(Caller{Principal: User("alice"), Host: from}, Read, Topic, "t") || !a.Allowed(Caller{Principal: User("alice"), Host: "::2"}, Read, Topic, "t") {
			t.Errorf("a denial for %s does not stop %s alone", host, from)
		}
	}
}

func TestDeadLettersNeedReadOnSource(t *testing.T) {
	a := Authorizer{AllowUnspoken: true, Rules: Compile([]Rule{
		rule(Allow, "User:alice", Read, Literal, "jobs"),
		rule(Allow, "User:bob", All, Prefixed, "pay"),
		rule(Deny, "User:bob", Read, Literal, "pay"),
	})}
	for _, c := range []struct {
		user string
		op   Operation
		name string
		want bool
	}{
		{"alice", Read, "jobs-share-dlq", true}, {"bob", Read, "jobs-share-dlq", false},
		{"bob", Read, "payroll-share-dlq", true}, {"bob", Read, "pay-share-dlq", false},
		{"bob", Read, "pay-share-dlq-share-dlq", false}, {"bob", Delete, "pay-share-dlq", true},
	} {
		who := Caller{Principal: User(c.user)}
		got, explained := a.Allowed(who, c.op, Topic, c.name), a.Explain(who, c.op, Topic, c.name)
		if got != c.want || explained.Allowed != c.want {
			t.Errorf("%+v: got %t and %+v", c, got, explained)
		}
	}
}
