package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (u contextUser) file(name, text string) string {
	u.t.Helper()
	path := filepath.Join(u.home, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		u.t.Fatal(err)
	}
	return path
}

func TestCommandsOfOtherTools(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	for line, want := range map[string]string{
		"topic consume x -n 1":    `unknown command "consume" for "moldau topic"; use 'moldau consume TOPIC'`,
		"group seek g --to start": "; use 'moldau group reset'",
		"cluster health":          "; use 'moldau doctor'",
		"profile list":            "; use 'moldau context'",
		"topic bogus --flag":      `unknown command "bogus" for "moldau topic"` + "\n",
		"-C -t orders":            "; use 'moldau consume TOPIC'",
		"consume -t orders":       "the topic is an argument",
		"consume orders -c 1":     "; use --num",
	} {
		u.expect(nil, line, want)
	}
}

func TestClientFiles(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	other := contextCluster(t, kfake.SeedTopics(1, "on-other"))
	secured := contextCluster(t, kfake.SeedTopics(1, "on-secured"), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "alice", "planted"))
	head := "bootstrap.servers=SASL_PLAINTEXT://" + secured + "\nsecurity.protocol=sasl_plaintext\n"
	list := func(text string) string { return "topic list --command-config " + u.file("client.properties", text) }
	u.expect(nil, list(head+"sasl.mechanisms=SCRAM-SHA-256\nsasl.username=alice\nsasl.password=planted\n"), "on-secured")
	u.expect(nil, list(head+"sasl.username=\nsasl.password=planted\n"), "client.properties:4: sasl.password requires sasl.username")
	u.expect(nil, list(head), "requires credentials")
	for _, options := range []string{"\u00a0username=\"alice\" password=\"planted\";", " username=\"alice\"\u00a0password=\"planted\";"} {
		u.expect(nil, list(head+"sasl.jaas.config=m required"+options), "client.properties:3: sasl.jaas.config contains a non-breaking space")
	}
	u.expect(nil, list("bootstrap.servers="+secured)+" -b "+other, "is ignored: connecting to "+other+", from --brokers")

	u.expect(nil, "context add other -b "+other, "other is now the current context")
	u.expect(nil, list("bootstrap.servers="+secured), "from the brokers of context other")
	u.expect(nil, "topic delete on-other", "stderr: using context other ("+other+")")
}

func TestMistakenFiles(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	validate := "connector validate --connect " + contextCluster(t) + " "
	u.expect(nil, validate+u.file("empty.json", "\n"), "empty.json is empty")
	u.expect(nil, validate+u.file("fenced.json", "```json\n{}\n```\n"), "Markdown code fence")
	u.expect(nil, validate+u.file("prose.json", "Here it is:\n{}\n"), "prose.json is not JSON")
	u.expect(nil, "schema register s "+u.file("avro.json", `{"type":"record","name":"R","fields":[]}`), "--type avro")
	u.expect(nil, "apply -f "+u.file("t.yaml", "apiVersion:\u00a0v1\nkind: KafkaTopic\n"), "t.yaml:1: invalid YAML: this line contains a non-breaking space")
}

func TestDenialsNameTheRemedy(t *testing.T) {
	n := startNode(t, t.TempDir(), "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "allow.everyone.if.no.acl.found=true")
	defer n.stop()
	n.cli("", "topic", "create", "closed", "open")
	n.cli("", split("acl add --allow bob --operation read --topic closed --group g")...)
	n.cli("", split("acl add --allow bob --operation all --cluster")...)
	const remedy = "to grant it, run `moldau acl add --allow ANONYMOUS --operation "
	for line, want := range map[string]string{
		"produce closed":               "TOPIC_AUTHORIZATION_FAILED: Not authorized: the user ANONYMOUS is missing the WRITE permission on topic closed; " + remedy + "write --topic closed`",
		"consume closed -e":            remedy + "read --topic closed`",
		"consume open -e -g g":         remedy + "read --group g`",
		"topic alter closed -p 2":      remedy + "alter --topic closed`",
		"config describe topic closed": remedy + "describe-configs --topic closed`",
		"acl list":                     remedy + "describe --cluster`",
		"user remove bob":              remedy + "alter --cluster`",
		"quota list":                   remedy + "describe-configs --cluster`",
		"consume opne":                 "topic opne: " + kerr.UnknownTopicOrPartition.Message + ": the topic or partition does not exist",
	} {
		if got := n.cli("x\n", split(line)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

// fakeServices lists a connector and a subject, and has one schema.
func fakeServices(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/connectors", "/subjects":
			fmt.Fprintf(w, `["one-of-%s"]`, r.URL.Path[1:])
		default:
			fmt.Fprint(w, `{"id":1,"version":1,"schema":"\"string\""}`)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestCompletionOfValues(t *testing.T) {
	u, url := contextUser{t, t.TempDir()}, fakeServices(t)
	for line, want := range map[string]string{
		"connector pause --connect " + url + " o": "one-of-connectors\n:4",
		"schema get --registry " + url + " o":     "one-of-subjects\n:4",
		"topic alter t -c retention.m":            "retention.ms=\n:6",
		"config alter broker -d log.retention.b":  "log.retention.bytes\n:4",
		"config describe gr":                      "group\n:4",
		"topic list --format j":                   "json\n:4",
		"acl add --operation read,wr":             "read,write\n:4",
		"start --with regi":                       "registry\n:4",
	} {
		u.expect(nil, "__complete "+line, want)
	}
}

func TestConsumeSelectsRecords(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	env := map[string]string{"MOLDAU_BROKERS": contextCluster(t, kfake.SeedTopics(1, "orders.eu", "orders.us", "payments"))}
	var lines string
	for i := range 4 {
		lines += fmt.Sprintf(`{"timestamp":%d,"value":{"n":%d}}`+"\n", time.Date(2026, 1, 1+i, 0, 0, 0, 0, time.UTC).UnixMilli(), i)
	}
	invoke(env, lines, split("produce orders.eu --input-format json")...)
	invoke(env, "other\n", "produce", "payments")
	for args, want := range map[string]string{
		"orders.eu -o 1:3":          "1 2 ",
		"orders.eu -o :end":         "0 1 2 3 ",
		"orders.eu --until 99":      "0 1 2 3 ",
		"orders.eu -o -3 --until 2": "1 ",
		"orders.eu -o @2026-01-02T00:00:00Z:2026-01-03T12:00:00Z": "1 2 ",
		"orders.eu --filter 'value.n >= 2' -n 1 -e":               "2 ",
		"-r ^orders -e": "0 1 2 3 ",
	} {
		if got := invoke(env, "", split("consume -f '%o ' "+args)...); got != want+"⏎\n" {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
	u.expect(env, "consume orders.eu -o 3:1", "before the start")
	u.expect(env, "consume -r ^x", "no topic matches")
	u.expect(env, "consume payments --share --filter x", "cannot be used with --share")
}

func TestConsumedJSONCanBeProduced(t *testing.T) {
	brokers := contextCluster(t, kfake.SeedTopics(2, "source", "plain", "decoded"))
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	values := [][]byte{nil}
	for _, text := range []string{"", "a\nb", "\xff\x00", "null", `"quoted"`, `{"a": "<1>"}`, `{"a":"<1>"}`, `{"base64":"AA=="}`, "\x00\x00\x00\x00\x01\x02x"} {
		values = append(values, []byte(text))
	}
	for _, data := range values {
		r := &kgo.Record{Topic: "source", Partition: 1, Key: data, Value: data, Headers: []kgo.RecordHeader{{Key: string(data), Value: data}}, Timestamp: time.UnixMilli(1234)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	env := map[string]string{"MOLDAU_BROKERS": brokers}
	read := func(topic, flags string) string {
		return strings.ReplaceAll(invoke(env, "", split("consume -e --format json "+topic+flags)...), `"topic":"`+topic, `"topic":"`)
	}
	want := read("source", "")
	for topic, flags := range map[string]string{"plain": "", "decoded": " --registry " + fakeServices(t)} {
		result := invoke(env, read("source", flags), "produce", topic, "--input-format", "json", "--keep-partition")
		if got := read(topic, ""); got != want || strings.Count(got, "\n") != len(values) {
			t.Errorf("%s: %sgot\n%swant\n%s", topic, result, got, want)
		}
	}
	copied, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ConsumeTopics("plain"))
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	for seen := 0; seen < len(values); seen++ {
		r := copied.PollRecords(t.Context(), 1).Records()[0]
		if r.Headers[0].Key != string(values[seen]) {
			t.Errorf("got the header %q, want %q", r.Headers[0].Key, values[seen])
		}
	}

	decoded := read("source", " --registry "+fakeServices(t))
	for input, want := range map[string]string{
		strings.Replace(decoded, `"value":{"a":"<1>"}`, `"value": {"a": "\u003c1>"}`, 1): "produced 10 records",
		strings.Replace(decoded, `"value":{"a":"<1>"}`, `"value":{}`, 1):                 "line 7 has an edited value",
		strings.Replace(decoded, `"key":"x"`, `"key":"y"`, 1):                            "line 10 has an edited key",

		`{"id":1}`:                                           `line 1 has no field "value"`,
		`{"value":{"base64":null}}`:                          "base64 must be a string",
		"{\"value\":\"caf\xe9\"}":                            "not valid UTF-8",
		`{"value":"a","timestamp":1700000000000000}`:         "too large",
		`{"value":"a","timestamp":-1}`:                       "negative timestamp",
		`{"value":"a","headers":[{"name":"h","value":"b"}]}`: `without a valid field "key"`,
		`{"value":"***","masked":true}`:                      "masked fields",
		`{"value":"a","transaction":"aborted"}`:              "aborted transaction",
	} {
		got := invoke(env, input, split("produce plain --input-format json")...)
		if !strings.Contains(got, want) {
			t.Errorf("got %swant %q", got, want)
		}
	}
}

func TestCopiesWarnAboutTimestamps(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	for i, c := range [][2]string{
		{"retention.ms=7d", "line 2 is older than the retention.ms of topic t0 (7 days)"},
		{"message.timestamp.type=LogAppendTime", "topic t1 replaces the timestamps"},
		{"retention.ms=unlimited", ""},
		{"cleanup.policy=compact", ""},
	} {
		const old = `{"key":"k","value":"v","timestamp":1000}` + "\n"
		topic := fmt.Sprint("t", i)
		n.cli("", "topic", "create", topic, "-c", c[0])
		got := n.cli(`{"key":"k","value":"v"}`+"\n"+old+old, "produce", topic, "--input-format", "json")
		if !strings.Contains(got, c[1]) || strings.Count(got, "warning") != min(len(c[1]), 1) || !strings.Contains(got, "produced 3 records") {
			t.Errorf("%s: got %s", c[0], got)
		}
	}
}
