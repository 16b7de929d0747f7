package tenant

import (
	"strings"
	"testing"
)

func properties(text string) map[string]string {
	m := map[string]string{}
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		m[key] = value
	}
	return m
}

func TestParseRejects(t *testing.T) {
	for _, c := range []struct{ name, properties, want string }{
		{"a", "max.bytes=1", "needs a prefix"},
		{"a b", "prefix=a", "invalid tenant name"},
		{"a", "prefix=a*", "ASCII letters"},
		{"a", "prefix=__c", "internal topics"},
		{"a", "prefix=a max.bytes=0", "positive integer"},
		{"a", "prefix=a max.bytes=1GB", "positive integer"},
		{"a", "prefix=a usage.bytes=1", "unknown tenant property"},
		{"a", "prefix=a members=alice", "User:NAME"},
		{"a", "prefix=a members=User:bob;User:*", "not an individual user"},
		{"a", "prefix=a members=User:ANONYMOUS", "not an individual user"},
		{"a", "prefix=a topic.name.pattern=a)(b", "unexpected )"},
		{"a", "prefix=a topic.partitions.min=3 topic.partitions.max=2", "must not exceed"},
		{"", "max.bytes=1", "applies to a tenant"},
	} {
		if _, err := Parse(c.name, properties(c.properties)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Parse(%q, %s) = %v, want an error with %q", c.name, c.properties, err, c.want)
		}
	}
}

func TestMembersWithCommas(t *testing.T) {
	members, err := ParseMembers(" User:CN=a,OU=b ; User:c;User:c;")
	if err != nil || len(members) != 2 || members[0].Name != "CN=a,OU=b" {
		t.Errorf("got %v, %v", members, err)
	}
}

func TestPolicy(t *testing.T) {
	parse := func(text string) Policy {
		parsed, err := Parse("", properties(text))
		if err != nil {
			t.Fatal(err)
		}
		return parsed.Policy
	}
	p := parse("topic.partitions.min=10").Over(parse("topic.name.pattern=a|b topic.partitions.max=5 topic.retention.ms.max=100"))
	for i, c := range []struct {
		err  error
		want string
	}{
		{p.CheckName("b"), ""}, {p.CheckName("ab"), "the name must match a|b"},
		{p.CheckPartitions(10), ""}, {p.CheckPartitions(9), "the number of partitions must be at least 10, but it is 9"},
		{p.CheckRetention(100), ""}, {p.CheckRetention(101), "retention.ms must be at most 100, but it is 101"},
		{p.CheckRetention(-1), "retention.ms must be at most 100, but it is unlimited"},
		{p.CheckReplication(1), ""},
	} {
		got := ""
		if c.err != nil {
			got = c.err.Error()
		}
		if got != c.want {
			t.Errorf("check %d: got %q, want %q", i, got, c.want)
		}
	}
}
