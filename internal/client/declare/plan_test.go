package declare

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/declare/manifest"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

// planText returns the JSON of the plan for one resource, followed by the problems.
func planText(t *testing.T, kind, metadata, spec string, have *observed, prune ...Kind) string {
	t.Helper()
	set, err := manifest.Load([]string{"-"}, strings.NewReader("{apiVersion: kafka.moldau.io/v1, kind: Kafka"+kind+", metadata: {"+metadata+"}, spec: {"+spec+"}}"))
	if err != nil {
		t.Fatal(err)
	}
	opts := Options{Prune: Scope{Kinds: prune}, Secrets: func(resource.SecretSource) (string, error) { return "hunter2", nil }}
	want, err := desire(set.Resources, opts)
	if err != nil {
		t.Fatal(err)
	}
	plan, problems := compare(want, have, opts, "")
	text, _ := json.Marshal(plan)
	return string(text) + problems.Error()
}

const noChanges = `{"changes":[],`

func TestLosses(t *testing.T) {
	inherited := map[string]string{"retention.ms": "1000", "retention.bytes": "-1", "cleanup.policy": "delete", "remote.storage.enable": "false"}
	for _, c := range []struct {
		name, own, desired string
		loses              bool
	}{
		{"retention.ms", "", "999", true},
		{"retention.ms", "", "1000", false},
		{"retention.ms", "5", "-1", false},
		{"retention.ms", "-1", "9999999", true},
		{"retention.ms", "2000", "", true},
		{"retention.ms", "500", "", false},
		{"retention.bytes", "", "1000000000000", true},
		{"cleanup.policy", "compact", "", true},
		{"cleanup.policy", "compact", "[compact, delete]", true},
		{"cleanup.policy", "compact,delete", "compact", false},
		{"remote.storage.enable", "true", "", true},
		{"delete.retention.ms", "5", "", true}, // the inherited value is unknown
		{"unclean.leader.election.enable", "", "TRUE", true},
		{"segment.ms", "100", "1", false},
	} {
		have, spec := &topicState{configs: configs{own: map[string]setting{}, inherited: inherited}}, ""
		if c.own != "" {
			have.own[c.name] = setting{value: c.own}
		}
		if c.desired != "" {
			spec = "config: {" + c.name + ": " + c.desired + "}"
		}
		got := planText(t, "Topic", "name: t", spec, &observed{topics: map[string]*topicState{"t": have}})
		if strings.Contains(got, `"loss"`) != c.loses || !strings.Contains(got, `"update"`) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestLargeIntegersDiffer(t *testing.T) {
	if sameConfig("", "9223372036854775807", "9223372036854775806") {
		t.Error("the integers are compared as floating-point numbers")
	}
}

func TestReassignedTopic(t *testing.T) {
	have := &observed{brokers: []int32{1, 2, 3}, topics: map[string]*topicState{"t": {replicasMin: 2, replicasMax: 2, moving: true}}}
	if got := planText(t, "Topic", "name: t", "replicas: 2", have); !strings.HasPrefix(got, noChanges) || strings.Contains(got, "reassigned") {
		t.Error(got)
	}
	if got := planText(t, "Topic", "name: t", "replicas: 3", have); !strings.Contains(got, "being reassigned") {
		t.Error(got)
	}
}

func TestPruningSpares(t *testing.T) {
	have := &observed{auditTopic: "audit", topics: map[string]*topicState{}, acls: map[string][]acl.Rule{
		"User:CN=admin": {{Resource: acl.Cluster, Operation: acl.Alter, Permission: acl.Allow}},
	}}
	for _, name := range []string{"unmanaged", "audit", "__consumer_offsets", "_private", "app-x-repartition", "my-connect-offsets", "a.checkpoints.internal"} {
		have.topics[name] = &topicState{configs: configs{own: plainSettings(map[string]string{"cleanup.policy": "compact"})}}
	}
	if got := planText(t, "Topic", `name: unmanaged, annotations: {strimzi.io/managed: "false"}`, "partitions: 9", have, Topic, ACL); !strings.HasPrefix(got, noChanges) {
		t.Error(got)
	}
}

func TestPlansHaveNoSecrets(t *testing.T) {
	have := &observed{
		passwordProperties: map[string]map[string]bool{"C": {"pin": true}},
		connectors:         map[string]connectorState{"c": {settings: plainSettings(map[string]string{"plain": "hunter1", "old.password": "hunter1", "url": "db://u:hunter1@h"})}},
	}
	got := planText(t, "Connector", "name: c", "class: C, config: {plain: {valueFrom: {env: X}}, pin: hunter3, url: 'db://h?password=hunter4', a.secret: '${env:A}'}", have)
	if strings.Contains(got, "hunter") || !strings.Contains(got, "${env:A}") {
		t.Error(got)
	}
}

func TestUncheckedPasswordIsReported(t *testing.T) {
	have := &observed{users: map[string]userState{"u": {iterations: map[string]int32{"SCRAM-SHA-512": 4096}}}}
	if got := planText(t, "User", "name: u", "authentication: {type: scram-sha-512}", have); !strings.HasPrefix(got, noChanges) || !strings.Contains(got, "--update-secrets") {
		t.Error(got)
	}
}

func TestDurabilityStays(t *testing.T) {
	have := &observed{topics: map[string]*topicState{"t": {configs: configs{own: plainSettings(map[string]string{"moldau.durability": "sync"})}}}}
	if got := planText(t, "Topic", "name: t", "", have); !strings.HasPrefix(got, noChanges) {
		t.Error(got)
	}
}

func TestMorePartitionsLoseState(t *testing.T) {
	for name, loses := range map[string]bool{
		"__consumer_offsets": true, "_schemas": true, "app-store-changelog": true, "jobs-share-dlq": true,
		"orders": false,
	} {
		have := &observed{topics: map[string]*topicState{name: {partitions: 1}}}
		if got := planText(t, "Topic", "name: "+name, "partitions: 50", have); strings.Contains(got, `"loss"`) != loses {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// Neither a plan nor an export shows a secret, and an export never contains a worker's mask as a value.
func TestSecretsOfConnectors(t *testing.T) {
	for _, c := range [][2]string{
		{"headers", "X-Auth: hunter1"}, {"url", "jdbc:oracle:thin:scott/hunter1@db:1521:x"}, {"db.pass", "hunter1"},
		{"connection.string", "AccountName=a;AccountKey=hunter1"}, {"keyfile", `{"private_key": "-----BEGIN PRIVATE KEY-----hunter1"}`},
		{"headers", "X-Auth:********"}, {"db.password", "********"}, {"url", "db://u:********@h"}, {"url", "db://h?password=********"},
	} {
		settings := map[string]setting{c[0]: connectorSetting(c[0], c[1], false)}
		e := exporter{variables: map[string]bool{}}
		if config := e.config(ID{Connector, "c"}, settings, true); config[c[0]].ValueFrom == nil {
			t.Errorf("the export has %v", config)
		}
		have := &observed{connectors: map[string]connectorState{"c": {settings: settings}}}
		if got := planText(t, "Connector", "name: c", "class: C", have); strings.Contains(got, "hunter") {
			t.Error(got)
		}
	}
	if connectorSetting("transforms.mask.replacement", "********", false).unknown {
		t.Error("a replacement is mistaken for a masked secret")
	}
}

func TestPruningSparesPossibleSuperUsers(t *testing.T) {
	credentials := userState{iterations: map[string]int32{"SCRAM-SHA-512": 4096}}
	have := &observed{superUsersHidden: true, users: map[string]userState{"node": credentials, "app": credentials}, acls: map[string][]acl.Rule{"User:app": {{}}}}
	got := planText(t, "User", "name: u", "", have, User)
	if !strings.Contains(got, "did not prune user node") || !strings.Contains(got, `"action":"delete","kind":"user","name":"app"`) {
		t.Error(got)
	}
}

func TestSettingsOfOtherOwners(t *testing.T) {
	for name, c := range map[string]struct{ marker, property string }{
		"the operator":  {"moldau.operator.owns.log.retention.ms", "log.retention.ms"},
		"replica moves": {"moldau.throttle.saved.none.none.none", "leader.replication.throttled.rate"},
	} {
		own := map[string]setting{c.marker: {unknown: true}, c.property: {value: "7"}}
		have := &observed{configs: map[string]*configs{"cluster": {own: own}}}
		for _, config := range []string{"", c.property + ": 8"} {
			got := planText(t, "Config", "name: c", "type: cluster, config: {"+config+"}", have)
			if !strings.HasPrefix(got, noChanges) || strings.Contains(got, "unchanged, because") != (config != "") {
				t.Errorf("%s, with {%s}: %s", name, config, got)
			}
		}
	}
}

func TestObjectsOfTheOperator(t *testing.T) {
	have := &observed{
		topics:     map[string]*topicState{"x": {}},
		users:      map[string]userState{"x": {iterations: map[string]int32{"SCRAM-SHA-512": 4096}}},
		acls:       map[string][]acl.Rule{"User:x": {{}}},
		quotas:     map[string]quotaState{"user=x": {entity: &resource.QuotaSpec{User: new("x")}, values: map[string]float64{"producer_byte_rate": 1}}},
		connectors: map[string]connectorState{"x": {}},
	}
	for _, c := range []struct {
		kind, name, spec string
		prune            []Kind
		changes          int
	}{
		{"Topic", "x", "config: {retention.ms: 5}", nil, 1},
		{"Topic", "other, annotations: {strimzi.io/managed: 'false'}", "", []Kind{Topic}, 1},
		{"User", "other", "", []Kind{User, ACL, Quota}, 3},
		{"Connector", "x", "class: C", nil, 1},
	} {
		have.owners.Markers = map[string]bool{ownership.OperatorObject("Kafka"+c.kind, "y"): true}
		if got := planText(t, c.kind, "name: "+c.name, c.spec, have, c.prune...); strings.Count(got, `"action"`) != c.changes {
			t.Errorf("%+v, without an owner: %s", c, got)
		}
		have.owners.Markers[ownership.OperatorObject("Kafka"+c.kind, "x")] = true
		got := planText(t, c.kind, "name: "+c.name, c.spec, have, c.prune...)
		if !strings.HasPrefix(got, noChanges) || strings.Count(got, "operator manages it: change its Kafka"+c.kind) != c.changes {
			t.Errorf("%+v: %s", c, got)
		}
	}
	p := planner{Plan: Plan{owners: have.owners, opts: Options{Operator: true}}}
	if owner := p.operatorOwns(ID{Connector, "x"}); owner != "" {
		t.Errorf("the operator may not change its own connector, because %s", owner)
	}
}
