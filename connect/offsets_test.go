package connect_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A stopped source and a stopped sink resume from their altered offsets.
func TestAlteredOffsets(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	write(t, in, "a\nb\nc\n")
	o := start(t, brokers)
	o.must("PUT", "/connectors/r/config", map[string]string{"connector.class": "file-source", "file": in, "topic": "t", "value.converter": "string", "topic.creation.default.partitions": "1"})
	o.must("PUT", "/connectors/w/config", map[string]string{"connector.class": "file-sink", "file": out, "topics": "t", "value.converter": "string"})
	eventually(t, "a\nb\nc\n", contents(out))
	var stored struct {
		Offsets []struct {
			Partition map[string]any `json:"partition"`
			Offset    map[string]any `json:"offset"`
		} `json:"offsets"`
	}
	eventually(t, "6", func() string {
		if err := json.Unmarshal([]byte(o.must("GET", "/connectors/r/offsets", nil)), &stored); err != nil || len(stored.Offsets) != 1 {
			return ""
		}
		b, _ := json.Marshal(stored.Offsets[0].Offset["position"]) // cannot fail for a number
		return string(b)
	})
	stored.Offsets[0].Offset["position"] = 4
	if status, text := o.call("PATCH", "/connectors/r/offsets", stored); status != http.StatusBadRequest || !strings.Contains(text, "STOPPED") {
		t.Errorf("a source that runs has its offsets altered: %d %s", status, text)
	}
	for _, name := range []string{"r", "w"} {
		o.must("PUT", "/connectors/"+name+"/stop", nil)
		eventually(t, "[]", func() string { return o.must("GET", "/connectors/"+name+"/tasks", nil) })
	}
	o.must("PATCH", "/connectors/r/offsets", json.RawMessage(`{"offsets":[{"partition":{"write_horizon":"db"},"offset":{"lsn":1}}]}`))
	o.must("PATCH", "/connectors/r/offsets", stored)
	if _, text := o.call("GET", "/connectors/r/offsets", nil); strings.Contains(text, "horizon") {
		t.Errorf("the horizon has survived a change of the offsets: %s", text)
	}
	o.must("PATCH", "/connectors/w/offsets", json.RawMessage(`{"offsets":[{"partition":{"kafka_topic":"t","kafka_partition":0},"offset":{"kafka_offset":1}}]}`))
	if err := os.Remove(out); err != nil {
		t.Fatal(err)
	}
	o.must("PUT", "/connectors/r/resume", nil)
	o.must("PUT", "/connectors/w/resume", nil)
	eventually(t, "b\nc\nc\n", contents(out))
}

// members returns the member IDs of a group.
func members(t *testing.T, brokers, group string) (ids []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	groups, err := kadm.NewClient(client).DescribeGroups(t.Context(), group)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range groups[group].Members {
		ids = append(ids, m.MemberID)
	}
	return ids
}

// References to files are resolved when a task starts. The API shows them unresolved.
func TestSecretsOfFiles(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	in := filepath.Join(dir, "in")
	write(t, in, "line\n")
	keep := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	keep("names.properties", "other=x\nout=first-hidden\n")
	keep("folder", dir+"\n")
	o := start(t, brokers, "config.providers.allowed.paths="+dir)
	o.must("PUT", "/connectors/r/config", map[string]string{"connector.class": "file-source", "file": in, "topic": "t", "value.converter": "string", "topic.creation.default.partitions": "1"})
	target := "${dir:" + dir + ":folder}/${file:" + dir + "/names.properties:out}"
	o.must("PUT", "/connectors/w/config", map[string]string{"connector.class": "file-sink", "file": target, "topics": "t", "value.converter": "string"})
	eventually(t, "line\n", contents(filepath.Join(dir, "first-hidden")))
	keep("names.properties", "out=second-hidden\n")
	before := members(t, brokers, "connect-w")
	o.must("POST", "/connectors/w/restart?includeTasks=true", nil)
	// The response arrives before the old task has stopped, and that task would write the next line
	// to the old file.
	eventually(t, "true", func() string { return fmt.Sprint(!slices.Contains(members(t, brokers, "connect-w"), before[0])) })
	write(t, in, "more\n")
	eventually(t, "more\n", contents(filepath.Join(dir, "second-hidden")))
	for _, path := range []string{"", "/config", "/tasks", "/status"} {
		if text := o.must("GET", "/connectors/w"+path, nil); strings.Contains(text, "hidden") || path == "/config" && !strings.Contains(text, target) {
			t.Errorf("%s shows %s", path, text)
		}
	}
	if status, text := o.call("PUT", "/connectors/x/config", map[string]string{"connector.class": "file-sink", "topics": "t", "file": "${file:/etc/passwd:root}"}); status != http.StatusBadRequest || !strings.Contains(text, "outside the directories") {
		t.Errorf("a file elsewhere: %d %s", status, text)
	}
}

// Validation and the task's status both name the missing permission.
func TestTopicWithoutPermission(t *testing.T) {
	rights := []kfake.ACL{{Resource: kmsg.ACLResourceTypeTopic, Name: "seen", Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationDescribe, Allow: true}}
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId} {
		rights = append(rights, kfake.ACL{Resource: kind, Name: "connect-", Pattern: kmsg.ACLResourcePatternTypePrefixed, Operation: kmsg.ACLOperationAll, Allow: true})
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.EnableACLs(), kfake.SeedTopics(1, "seen"), kfake.User("PLAIN", "worker", "w", rights...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	o := start(t, cluster.ListenAddrs()[0], "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="worker" password="w";`)
	if status, text := o.call("PUT", "/connectors/w/config", map[string]string{"connector.class": "file-sink", "file": filepath.Join(t.TempDir(), "out"), "topics": "seen"}); status != http.StatusBadRequest || !strings.Contains(text, "topics: the user worker is missing the READ permission on topic seen; to grant it, run `moldau acl add --allow worker --operation read --topic seen") {
		t.Errorf("a sink: %d %s", status, text)
	}
	in := filepath.Join(t.TempDir(), "in")
	write(t, in, "line\n")
	o.must("PUT", "/connectors/r/config", map[string]string{"connector.class": "file-source", "file": in, "topic": "seen", "value.converter": "string"})
	eventually(t, "true", func() string {
		if text := o.must("GET", "/connectors/r/status", nil); !strings.Contains(text, "the user worker is missing the WRITE permission on topic seen; to grant it, run `moldau acl add --allow worker --operation write --topic seen") {
			return text
		}
		return "true"
	})
}
