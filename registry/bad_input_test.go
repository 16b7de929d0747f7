package registry

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Input that is too large, too deeply nested or malformed is rejected with Confluent's error code
// and the location of the error, and the registry keeps running. The tests of serde/schema cover
// the time and memory that parsing takes.
func TestBadInput(t *testing.T) {
	cluster := newCluster(t)
	if err := cluster.CreateTopic("_schemas", 1, map[string]string{"cleanup.policy": "compact"}); err != nil {
		t.Fatal(err)
	}
	writer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("_schemas"))
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	for _, names := range []string{"ab", "ba"} { // imports can form a cycle: each schema refers to the other
		own, other := names[:1], names[1:]
		if err := writer.ProduceSync(t.Context(), &kgo.Record{
			Key:   []byte(`{"keytype":"SCHEMA","subject":"` + own + `","version":1,"magic":1}`),
			Value: []byte(`{"subject":"` + own + `","version":1,"id":` + map[string]string{"a": "1", "b": "2"}[own] + `,"references":[{"name":"` + other + `","subject":"` + other + `","version":1}],"schema":"{\"type\":\"record\",\"name\":\"` + own + `\",\"fields\":[{\"name\":\"f\",\"type\":\"` + other + `\"}]}","deleted":false}`),
		}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	r := start(t, cluster.ListenAddrs()[0])
	body := func(text, more string) string {
		quoted, err := json.Marshal(text)
		if err != nil {
			t.Fatal(err)
		}
		return `{"schema":` + string(quoted) + more + "}"
	}
	const depth, plain = 10_000, "application/vnd.schemaregistry.v1+json"
	for _, c := range []struct {
		what, subject, kind, body string
		want                      []string // error code and location
	}{
		{"UTF-16 without a mark", "s", plain, "{\x00}\x00", []string{"400", "UTF-16 without a byte order mark"}},
		{"UTF-16 is decoded", "s", plain, "\xfe\xff\x00{\x00}", []string{"42201"}},
		{"10 MB of Avro", "s", plain, body(`{"type":"string","doc":"`+strings.Repeat("a", 10<<20)+`"}`, ""), []string{"42209", "10485786 bytes"}},
		{"10 MB of JSON Schema", "s", plain, body(`{"title":"`+strings.Repeat("a", 10<<20)+`"}`, `,"schemaType":"JSON"`), []string{"42209", "10485772 bytes"}},
		{"deep Avro", "s", plain, body(strings.Repeat(`{"type":"array","items":`, depth)+`"int"`+strings.Repeat("}", depth), ""), []string{"42201", "line 1, column"}},
		{"deep Protobuf", "s", plain, body(`syntax = "proto3"; `+strings.Repeat("message M {", depth)+strings.Repeat("}", depth), `,"schemaType":"PROTOBUF"`), []string{"42201", "line 1, column"}},
		{"a reference to a circle", "s", plain, body(`{"type":"record","name":"c","fields":[{"name":"f","type":"a"}]}`, `,"references":[{"name":"a","subject":"a","version":1}]`), []string{"42201", "a"}},
		{"a reference to itself", "s", plain, body(`"int"`, `,"references":[{"name":"s","subject":"s","version":1}]`), []string{"42201", `subject \"s\" and version 1`}},
		{"invalid UTF-8", "s", plain, "{\"schema\":\"\\\"int\\\"\xff\"}", []string{"400", "at byte 18"}},
		{"another media type", "s", "text/xml", `{"schema":"\"int\""}`, []string{"415", "Unsupported Media Type"}},
		{"an unknown field", "s", plain, `{"schema":"\"int\"","nonsense":{"a":[1]}}`, []string{`"id":3`}},
		{"a subject with / and %", "a%2Fb%25c", plain, `{"schema":"\"long\""}`, []string{`"id":4`}},
	} {
		req, err := http.NewRequest(http.MethodPost, r.url+"/subjects/"+c.subject+"/versions", strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		_, reply := r.send(t, req, c.kind)
		for _, part := range c.want {
			if !strings.Contains(reply, part) {
				t.Errorf("%s: got %.300s, want %s", c.what, reply, part)
			}
		}
	}
	if _, subjects := r.call(t, "GET", "/subjects", ""); subjects != `["a","a/b%c","b","s"]` {
		t.Errorf("afterwards there are %s", subjects)
	}
}
