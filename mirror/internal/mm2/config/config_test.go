package config

import (
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
)

const base = "clusters = A, B\nA.bootstrap.servers=a:1\nB.bootstrap.servers=b:1\nA->B.enabled=true\n"

func parse(t *testing.T, text string, targets ...string) (*Config, error) {
	t.Helper()
	given, err := properties.Parse("mm2.properties", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return Parse(given, targets)
}

func mustParse(t *testing.T, text string, targets ...string) *Config {
	t.Helper()
	c, err := parse(t, text, targets...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPrecedence(t *testing.T) {
	c := mustParse(t, "\ufeff"+strings.ReplaceAll(base+`B->A.enabled = TRUE 
replication.factor=1
B->A.replication.factor=4
A->B.sync.group.offsets.enabled=true
emit.checkpoints.interval.seconds=-1
A.consumer.auto.offset.reset=latest
B.moldau.bandwidth.bytes.per.second=50000
security.protocol=SSL
A.security.protocol=SASL_SSL
tasks.max=4
B.exactly.once.source.support=enabled
listeners=http://:0
`, "\n", "\r\n"))
	ab, ba := c.Flows[0], c.Flows[1]
	if ab.TopicReplicas != (Replicas{1, true}) || ba.TopicReplicas.Count != 4 || ab.OffsetsReplicas != (Replicas{3, false}) {
		t.Errorf("replicas: %v, %v, %v", ab.TopicReplicas, ba.TopicReplicas, ab.OffsetsReplicas)
	}
	if ab.SyncGroups != time.Minute || ba.SyncGroups != 0 || ab.Checkpoints != 0 || !ab.FromLatest || ba.FromLatest || ab.FetchBytes != 50000 {
		t.Errorf("flows: %+v, %+v", ab, ba)
	}
	if a, b := c.Clusters[0].Security, c.Clusters[1].Security; len(a) != 2 || a[1].Value != "SASL_SSL" || len(b) != 1 {
		t.Errorf("security: %v, %v", a, b)
	}
	if len(c.Rest) != 1 || len(c.Warnings) != 1 || !strings.HasSuffix(c.Warnings[0], "tasks.max, B.exactly.once.source.support") {
		t.Errorf("rest %v, warnings %q", c.Rest, c.Warnings)
	}
	if only := mustParse(t, base, "A"); len(only.Flows) != 0 || len(only.Heartbeats) != 1 || only.Heartbeats[0].Target != "A" {
		t.Errorf("with --clusters A: %+v", only)
	}
}

func TestRejectedProperties(t *testing.T) {
	for line, want := range map[string]string{
		"clusters=A":                      "at least two aliases",
		"clusters=A,B,C":                  "set C.bootstrap.servers",
		"A->B.enabled=false":              "no flow is enabled",
		"A->B.enabled=yes":                `invalid value "yes" for A->B.enabled (mm2.properties:5)`,
		"A->C.enabled=true":               "does not list both aliases",
		"topics=a)(b":                     "regular expressions",
		`A->B.topics="orders"`:            "no topic name contains",
		"topics.exclude=secret # private": "no topic name contains",
		"A -> B.topics.exclude=secret":    "remove the spaces",
		"clusters=A,B,C\nC.bootstrap.servers=c:1\nC->B.enabled=true\nB.group.id=mm": "remove B.group.id",
		"A->B.topic=orders":                          `did you mean "topics"`,
		"A.topics=orders":                            "applies to flows",
		"A->B.transforms=mask":                       "require Java",
		"value.converter=com.example.Json":           "require Java",
		"replication.policy.class=com.example.Mine":  "must be org.apache",
		"replication.policy.separator=":              "at least one character",
		"A->B.producer.override.sasl.jaas.config=x":  "set ALIAS.sasl.jaas.config",
		"A->B.source.cluster.bootstrap.servers=c:1":  "set ALIAS.bootstrap.servers",
		"B.moldau.bandwidth.bytes.per.second=10":     "at least 4096",
		"B.moldau.bandwidth.bytes.per.second=100 KB": "whole number",
	} {
		if _, err := parse(t, base+line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestTopicNames(t *testing.T) {
	const identity = "replication.policy.class=" + javaPackage + "IdentityReplicationPolicy\n"
	for _, c := range []struct{ more, topic, want string }{
		{"", "orders", "A.orders"},
		{"", "C.orders", "A.C.orders"},
		{"", "AB.orders", "A.AB.orders"},
		{"", "billing.internal", "A.billing.internal"},
		{"", "B.orders", ""},
		{"", "C.B.orders", ""},
		{"topics.exclude=", "__consumer_offsets", ""},
		{"topics.exclude=", "mm2-offset-runs.C.internal", ""},
		{"", "C.checkpoints.internal", ""},
		{"", "_moldau-mirror", ""},
		{"topics=orders", "orders2", ""},
		{"topics=orders", "C.heartbeats", "A.C.heartbeats"},
		{"topics=x, (?!secret).*", "secret1", ""},
		{"topics.blacklist=o.*", "orders", ""},
		{"topics=x, t[0-9]{1,3}", "t12", "A.t12"},
		{"topics.exclude=t[0-9]{2,},x", "t123", ""},
		{"topics=[^ ]+", "orders", "A.orders"},
		{"replication.policy.separator=_", "B.orders", "A_B.orders"},
		{"replication.policy.separator=_", "B_orders", ""},
		{identity, "B.orders", "B.orders"},
		{identity, "heartbeats", "A.heartbeats"},
		{identity, "B.heartbeats", ""},
	} {
		f, got := mustParse(t, base+c.more).Flows[0], ""
		selects, err := f.Selects(c.topic)
		if err != nil {
			t.Fatal(err)
		}
		if selects {
			got = f.Policy.Remote("A", c.topic)
		}
		if got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.topic, c.more, got, c.want)
		}
	}
	ring := mustParse(t, base+identity+"clusters=A,B,C\nC.bootstrap.servers=c:1\nB->C.enabled=true\nC->A.enabled=true\nC->A.topics=both", "B")
	for _, topic := range []string{"both", "other", "heartbeats"} {
		if loops, err := ring.Loops(ring.Flows[0], topic); loops != (topic == "both") || err != nil {
			t.Errorf("%s: got %v, %v; only the topic that all three flows select should loop", topic, loops, err)
		}
	}
}

func TestDefaultedTopics(t *testing.T) {
	c := mustParse(t, base+"checkpoints.topic.replication.factor=1\n")
	const want = "_moldau-mirror heartbeats mm2-offset-runs.A.internal mm2-offsets.A.internal"
	got := strings.Join(c.DefaultedTopics("B"), " ")
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
