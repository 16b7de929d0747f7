package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// head returns the first four lines of a document.
func head(kind string) string {
	return "apiVersion: kafka.moldau.io/v1\nkind: Kafka" + kind + "\nmetadata: {name: a}\nspec:\n"
}

func load(text string) (*Set, error) { return Load([]string{"-"}, strings.NewReader(text)) }

func TestProblemsHaveLines(t *testing.T) {
	topic, user := head("Topic"), head("User")
	bomb := topic + "status:\n  m0: &m0 {a: b}\n"
	for i := 1; i < 15; i++ {
		bomb += fmt.Sprintf("  m%d: &m%d {<<: [%s]}\n", i, i, strings.Repeat(fmt.Sprintf("*m%d,", i-1), 20))
	}
	for _, c := range [][2]string{
		{topic + "  partitons: 3\n", ":5: KafkaTopic a: unknown field spec.partitons: did you mean partitions?"},
		{topic + "  partitions: 010\n", `:5: KafkaTopic a: invalid value "010" for spec.partitions`},
		{topic + "  partitions: 1e3\n", `:5: KafkaTopic a: invalid value "1e3"`},
		{topic + "  partitions: 4294967297\n", "must be a 32-bit integer"},
		{topic + "  replicas: 0\n", ":5: KafkaTopic a: invalid value 0 for spec.replicas"},
		{topic + "  topicName: a b\n", `:5: KafkaTopic a: invalid topic name "a b"`},
		{topic + "  replicas: 1\n  replicas: 2\n", `:6: KafkaTopic a: duplicate key "replicas"`},
		{topic + topic, `:5: duplicate key "apiVersion": separate resources`},
		{topic + "---\n" + topic, ":8: KafkaTopic a: topic a is already declared by KafkaTopic a at standard input:3"},
		{topic + "  topicName: a.b\n---\n" + topic + "  topicName: a_b\n", ":11: KafkaTopic a: topic a_b collides"},
		{topic + "  config:\n    retention.ms:\n", ":6: KafkaTopic a: spec.config.retention.ms has no value"},
		{topic + "  config:\n    retention: {ms: 1}\n", ":6: KafkaTopic a: spec.config.retention must be a value"},
		{topic + "  config:\n    - a=b\n", ":6: KafkaTopic a: spec.config must be a mapping"},
		{topic + "  config:\n    a: !hunter2\n", ":6: KafkaTopic a: spec.config.a has a YAML tag"},
		{topic + "  config:\n    a: *hunter2\n", ":6: invalid YAML: unknown alias"},
		{topic + "\tpartitions: 1\n", ":5: invalid YAML: this line is indented with a tab"},
		{topic + "  partitions: 1\n\treplicas: 1\n", ":6: invalid YAML: this line is indented with a tab"},
		{topic + "\u00a0\u00a0partitions: 1\n", ":5: this line is indented with a non-breaking space"},
		{topic + "  # caf\xe9\n", ":5: this line is not UTF-8"},
		{topic + "  config: &c {<<: *c}\n", ":5: KafkaTopic a: merge keys are nested too deeply"},
		{bomb + "<<: *m14\n", "expand to too many values"},
		{head("Topik"), `:2: unknown kind "KafkaTopik"`},
		{strings.Replace(topic, "moldau.io", "moldau.com", 1), `:1: invalid apiVersion`},
		{"a: b\n", ":1: a resource needs apiVersion and kind"},
		{"# nothing\n---\n", "contains no resources"},
		{user + "  authentication:\n    type: scram-sha-512\n    password: hunter2\n", ":7: KafkaUser a: spec.authentication.password cannot be written in the file"},
		{user + "  authorization:\n    type: simple\n    acls:\n    - resource: {type: topic, name: t}\n      operations:\n      - Read\n      - Reed\n", `:11: KafkaUser a: invalid value "Reed"`},
		{user + "  quotas: {producerByteRate: 1}\n---\n" + head("Quota") + "  user: a\n  quotas: {}\n", "the quota of user=a is already declared"},
		{head("Quota") + "  defaultUser: yes\n", "must be true or false"},
		{head("Tenant") + "  prefix: a.\n  config:\n    max.bytes: many\n", `:7: KafkaTenant a: invalid value "many"`},
		{head("Schema") + "  versions:\n  - file: missing.avsc\n", ":6: KafkaSchema a: cannot read the schema"},
		{head("Connector") + "  class: A\n  config:\n    name: b\n", ":7: KafkaConnector a: name contradicts"},
	} {
		if _, err := load(c[0]); err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.300s\ngot  %.300v\nwant %s", c[0], err, c[1])
		}
	}
}

func TestValuesStayAsWritten(t *testing.T) {
	text := head("Topic") + "  config:\n    <<: {a: overridden, g: merged}\n    a: no\n    b: 010\n    c: &c 1e3\n    d: [x, *c]\n    e: 9223372036854775807\n    f: 1.10\nstatus: {x: 1}\n"
	want := resource.Config{"a": {Text: "no"}, "b": {Text: "010"}, "c": {Text: "1e3"}, "d": {Text: "x,1e3"}, "e": {Text: "9223372036854775807"}, "f": {Text: "1.10"}, "g": {Text: "merged"}}
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, form := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), utf16, "---\n---\n" + text + "...\n---\n"} {
		set, err := load(form)
		if err != nil || !reflect.DeepEqual(set.Resources[0].Spec.(*resource.TopicSpec).Config, want) {
			t.Errorf("%q: %v, %+v", form, err, set.Resources)
		}
	}
}

func TestDirectories(t *testing.T) {
	dir, linked := t.TempDir(), t.TempDir()
	for path, text := range map[string]string{
		filepath.Join(dir, "a.YML"): head("Topic"), filepath.Join(dir, ".hidden.yaml"): "{", filepath.Join(dir, "notes.txt"): "{",
		filepath.Join(linked, "b.yaml"): head("User") + "  authentication: {type: scram, password: {valueFrom: {file: pw}}}\n---\napiVersion: v1\nkind: Secret\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if os.Symlink(linked, filepath.Join(dir, "link")) != nil || os.Symlink(dir, filepath.Join(linked, "loop")) != nil {
		t.Fatal("cannot create the links")
	}
	set, err := Load([]string{dir, filepath.Join(dir, "a.YML")}, nil)
	if err != nil || len(set.Resources) != 2 || len(set.Warnings) != 1 {
		t.Fatalf("%v, %+v", err, set)
	}
	if got := set.Resources[1].Spec.(*resource.UserSpec).Authentication.Password.ValueFrom.File; got != filepath.Join(dir, "link", "pw") {
		t.Errorf("the password is read from %s", got)
	}
}

// Any value survives the YAML writer and the reader, and the JSON form that an operator uses.
func TestWrittenValuesAreRead(t *testing.T) {
	pieces := rapid.SampledFrom([]string{"", " ", "\n", "\t", "\r", "#", ": ", "- ", "no", "null", "~", "010", "1e3", "<<", "*", "'", `"`, "\\", "é", "\x00", "\u0085", "\u00a0", "\ufeff", "---", "{", "a"})
	rapid.Check(t, func(t *rapid.T) {
		config := resource.Config{"secret": {ValueFrom: &resource.SecretSource{Env: "X"}}}
		for i := range 20 {
			config[fmt.Sprint(i)] = resource.Value{Text: strings.Join(rapid.SliceOfN(pieces, 0, 4).Draw(t, "pieces"), "")}
		}
		spec := &resource.ConnectorSpec{Class: "C", Config: config}
		var out bytes.Buffer
		if err := Write(&out, []resource.Resource{{Name: "a", Spec: spec}}); err != nil {
			t.Fatal(err)
		}
		if set, err := load(out.String()); err != nil || !reflect.DeepEqual(set.Resources[0].Spec, spec) {
			t.Fatalf("%v:\n%s", err, out.String())
		}
		text, _ := json.Marshal(spec)
		if decoded := new(resource.ConnectorSpec); json.Unmarshal(text, decoded) != nil || !reflect.DeepEqual(decoded, spec) {
			t.Fatalf("%s", text)
		}
	})
}

func TestNumbersFromHelm(t *testing.T) {
	set, err := load(head("Topic") + "  config: {a: 6.048e+08, b: '6.048e+08', c: 9.223372036854776e+18, d: 1.5e+00}\n")
	want := resource.Config{"a": {Text: "604800000"}, "b": {Text: "6.048e+08"}, "c": {Text: "9.223372036854776e+18"}, "d": {Text: "1.5e+00"}}
	if err != nil || !reflect.DeepEqual(set.Resources[0].Spec.(*resource.TopicSpec).Config, want) {
		t.Errorf("%v, %+v", err, set.Resources)
	}
}

// Pruning would delete the objects of a JSON export that is skipped.
func TestJSONInDirectory(t *testing.T) {
	const topic = `{"apiVersion": "kafka.moldau.io/v1", "kind": "KafkaTopic", "metadata": {"name": "b"}}`
	for text, want := range map[string]int{topic: 2, `{"properties": {"apiVersion": {}}}`: 1, `"string"`: 1, topic[:60]: -1} {
		dir := t.TempDir()
		if os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(head("Topic")), 0o600) != nil || os.WriteFile(filepath.Join(dir, "b.json"), []byte(text), 0o600) != nil {
			t.Fatal("cannot write the files")
		}
		if set, err := Load([]string{dir}, nil); (err != nil) != (want < 0) || err == nil && len(set.Resources) != want {
			t.Errorf("%s: %v, %+v", text, err, set.Resources)
		}
	}
}
