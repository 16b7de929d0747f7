package connect_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// fakeCluster starts an in-process Kafka cluster with one broker.
func fakeCluster(t *testing.T) string {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster.ListenAddrs()[0]
}

// testWorker is a running worker.
type testWorker struct {
	t    *testing.T
	url  string
	stop func()
}

func start(t *testing.T, brokers string, set ...string) *testWorker {
	t.Helper()
	return startService(t, connect.Service(), brokers, set...)
}

func startService(t *testing.T, def service.Definition, brokers string, set ...string) *testWorker {
	t.Helper()
	given := []properties.Property{{Name: "bootstrap.servers", Value: brokers}, {Name: "listeners", Value: "http://127.0.0.1:0"}}
	for _, text := range set {
		name, value, _ := strings.Cut(text, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	settings, warnings, err := service.Load(&def, given)
	if err != nil || len(warnings) > 0 {
		t.Fatal(err, warnings)
	}
	var to io.Writer = io.Discard
	if testing.Verbose() {
		to = os.Stderr
	}
	life, die := context.WithCancel(context.Background())
	ctx, cancel := context.WithCancel(life)
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- service.Run(ctx, &def, settings, service.Edges{
			Life: life, Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: new(net.Dialer).DialContext,
			Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
			ReadFile: os.ReadFile, Logger: slog.New(slog.NewTextHandler(to, nil)), Hostname: "machine", Told: func(url string) { ready <- url },
		})
	}()
	o := &testWorker{t: t}
	t.Cleanup(die)
	stopped := false
	o.stop = func() {
		if cancel(); !stopped {
			stopped = true
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	}
	t.Cleanup(o.stop)
	select {
	case o.url = <-ready:
	case err := <-ended:
		stopped = true
		t.Fatal(err)
	}
	return o
}

// call sends a request and returns the status and the response body.
func (o *testWorker) call(method, path string, body any) (status int, reply string) {
	o.t.Helper()
	var in io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			o.t.Fatal(err)
		}
		in = bytes.NewReader(b)
	}
	req, err := http.NewRequest(method, o.url+path, in)
	if err != nil {
		o.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		o.t.Fatal(err)
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	if err != nil {
		o.t.Fatal(err)
	}
	return resp.StatusCode, strings.TrimSpace(string(all))
}

// must sends a request and fails the test unless the request succeeds.
func (o *testWorker) must(method, path string, body any) string {
	o.t.Helper()
	status, reply := o.call(method, path, body)
	if status >= 300 {
		o.t.Fatalf("%s %s: %d %s", method, path, status, reply)
	}
	return reply
}

// eventually waits until f returns want.
func eventually(t *testing.T, want string, f func() string) {
	t.Helper()
	wait.Equal(t, 30*time.Second, want, f)
}

func contents(name string) func() string {
	return func() string {
		b, _ := os.ReadFile(name) // a missing file counts as empty
		return string(b)
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err == nil {
		_, err = file.WriteString(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFiles copies lines from one file through a topic into another file, using the Java class
// names. It includes a pause, a worker restart and a file rotation.
func TestFiles(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	in, out := filepath.Join(dir, "in.log"), filepath.Join(dir, "out.txt")
	write(t, in, "one\ntwo\nopen")
	o := start(t, brokers)
	text := map[string]string{"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "org.apache.kafka.connect.storage.StringConverter"}
	config := func(more ...string) map[string]string {
		c := map[string]string{}
		for k, v := range text {
			c[k] = v
		}
		for i := 0; i < len(more); i += 2 {
			c[more[i]] = more[i+1]
		}
		return c
	}
	o.must("PUT", "/connectors/writes/config", config("connector.class", "file-sink", "file", out, "topics", "lines")) // before the topic exists
	o.must("POST", "/connectors", map[string]any{"name": "reads", "config": config("connector.class", "FileStreamSource", "file", in, "topic", "lines", "topic.creation.default.partitions", "1", "topic.creation.default.replication.factor", "1",
		"transforms", "up", "transforms.up.type", "org.apache.kafka.connect.transforms.InsertHeader", "transforms.up.header", "h", "transforms.up.value.literal", "1")})
	eventually(t, "one\ntwo\n", contents(out))

	o.must("PUT", "/connectors/reads/pause", nil)
	state := func() string {
		var s struct{ Tasks []struct{ State string } }
		if err := json.Unmarshal([]byte(o.must("GET", "/connectors/reads/status", nil)), &s); err != nil || len(s.Tasks) != 1 {
			return ""
		}
		return s.Tasks[0].State
	}
	eventually(t, "PAUSED", state)
	write(t, in, " end\n")
	o.must("PUT", "/connectors/reads/resume", nil)
	eventually(t, "one\ntwo\nopen end\n", contents(out))

	o.stop()
	if err := os.Rename(in, in+".1"); err != nil {
		t.Fatal(err)
	}
	write(t, in+".1", "last of the old\n")
	write(t, in, "first of the new\n")
	o = start(t, brokers)
	eventually(t, "one\ntwo\nopen end\nlast of the old\nfirst of the new\n", contents(out))
	if got := o.must("GET", "/connectors/reads/topics", nil); got != `{"reads":{"topics":["lines"]}}` {
		t.Error(got)
	}
	eventually(t, `{"offsets":[{"partition":{"kafka_partition":0,"kafka_topic":"lines"},"offset":{"kafka_offset":5}}]}`, func() string {
		return o.must("GET", "/connectors/writes/offsets", nil)
	})

	o.must("PUT", "/connectors/reads/stop", nil)
	eventually(t, `[]`, func() string { return o.must("GET", "/connectors/reads/tasks", nil) })
	o.must("DELETE", "/connectors/reads/offsets", nil)
	o.must("PUT", "/connectors/reads/resume", nil)
	eventually(t, "one\ntwo\nopen end\nlast of the old\nfirst of the new\nfirst of the new\n", contents(out))
	o.must("DELETE", "/connectors/reads", nil)
	if got := o.must("GET", "/connectors", nil); got != `["writes"]` {
		t.Error(got)
	}
}

// Two workers share the tasks, and requests to either one reach the leader. When one worker stops,
// the other takes over all tasks.
func TestWorkers(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	a, b := start(t, brokers), start(t, brokers)
	b.must("PUT", "/connectors/w/config", map[string]string{"connector.class": "file-sink", "file": filepath.Join(dir, "out"), "topics": "lines", "tasks.max": "4", "value.converter": "string"})
	shares := func(o *testWorker) string {
		var s struct {
			Tasks []struct {
				State  string
				Worker string `json:"worker_id"`
			}
		}
		status, reply := o.call("GET", "/connectors/w/status", nil)
		if status == http.StatusNotFound { // only the leader knows a new connector immediately
			return reply
		}
		if err := json.Unmarshal([]byte(reply), &s); err != nil {
			t.Fatal(err)
		}
		out := map[string]int{}
		for _, task := range s.Tasks {
			out[task.Worker+" "+task.State]++
		}
		return fmt.Sprint(out)
	}
	host := func(o *testWorker) string { return strings.TrimPrefix(o.url, "http://") }
	for _, o := range []*testWorker{a, b} {
		eventually(t, fmt.Sprint(map[string]int{host(a) + " RUNNING": 2, host(b) + " RUNNING": 2}), func() string { return shares(o) })
	}
	a.stop()
	eventually(t, fmt.Sprint(map[string]int{host(b) + " RUNNING": 4}), func() string { return shares(b) })
	c := start(t, brokers)
	eventually(t, fmt.Sprint(map[string]int{host(b) + " RUNNING": 2, host(c) + " RUNNING": 2}), func() string { return shares(c) })
}

// Bad records go to the dead letter queue with the reason. A failed task reports its error and
// restarts. Invalid configurations are rejected with an error per property.
func TestErrors(t *testing.T) {
	brokers, dir := fakeCluster(t), t.TempDir()
	o := start(t, brokers)
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	write(t, in, "{\"n\":1}\nbad\n{\"n\":2}\n")
	o.must("PUT", "/connectors/r/config", map[string]string{"connector.class": "file-source", "file": in, "topic": "t", "value.converter": "string", "topic.creation.default.partitions": "1"})
	sink := map[string]string{"connector.class": "file-sink", "file": out, "topics": "t", "value.converter": "json", "value.converter.schemas.enable": "false", "restart.delay.max.ms": "100"}
	o.must("PUT", "/connectors/w/config", sink)
	reason := func() string {
		text := o.must("GET", "/connectors/w/status", nil)
		return fmt.Sprint(strings.Contains(text, "FAILED") && strings.Contains(text, "record 1 of t-0: record value: the value is not valid JSON"))
	}
	eventually(t, "true", reason)
	sink["errors.tolerance"], sink["errors.deadletterqueue.topic.name"], sink["errors.deadletterqueue.context.headers.enable"] = "all", "dead", "true"
	o.must("PUT", "/connectors/w/config", sink)
	eventually(t, "{\"n\":1}\n{\"n\":2}\n", contents(out))
	letters := filepath.Join(dir, "letters")
	o.must("PUT", "/connectors/d/config", map[string]string{"connector.class": "file-sink", "file": letters, "topics": "dead", "value.converter": "string",
		"transforms": "why", "transforms.why.type": "org.apache.kafka.connect.transforms.DropHeaders", "transforms.why.headers": "x"})
	eventually(t, "bad\n", contents(letters))

	t.Setenv("MOLDAU_TEST_SECRET", "hidden-word")
	status, reply := o.call("PUT", "/connectors/x/config", map[string]string{"connector.class": "FileStreamSink", "topics": "a", "topics.regex": "b(", "fiel": "x", "tasks.max": "no", "transforms.a.type": "Cast$Value", "errors.tolerance": "some", "file": "${env:MOLDAU_TEST_SECRET}/x"})
	for _, want := range []string{"topics: ", "topics.regex: ", "fiel: ", "tasks.max: ", "transforms.a.type: ", "errors.tolerance: "} {
		if status != http.StatusBadRequest || !strings.Contains(reply, want) {
			t.Errorf("%d %s does not name %q", status, reply, want)
		}
	}
	_, reply = o.call("PUT", "/connector-plugins/file-sink/config/validate", map[string]string{"topics": "a", "file": "${env:MOLDAU_TEST_SECRET}/x", "name": "x"})
	if strings.Contains(reply, "hidden-word") || !strings.Contains(reply, `"error_count":1`) {
		t.Errorf("the response reveals a secret or its directory: %s", reply)
	}
}
