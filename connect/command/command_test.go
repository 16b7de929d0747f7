//go:build unix

package command_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/command"
	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	workerVariable = "RUN_AS_WORKER"
	waitTimeout    = 2 * time.Minute
)

// TestMain turns the test binary into a worker with the Go connector "custom-sink", if the
// environment requests it.
func TestMain(m *testing.M) {
	if os.Getenv(workerVariable) != "" {
		custom := file.Sink()
		custom.Name, custom.Classes = "custom-sink", nil
		command.Main(custom)
	}
	os.Exit(m.Run())
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// worker is a running worker process.
type worker struct {
	t   *testing.T
	cmd *exec.Cmd
	url string
	log string // the path of the log file
}

func startWorker(t *testing.T, brokers, plugins string) *worker {
	python, err := filepath.Abs("../python")
	check(t, err)
	w := &worker{t: t, log: filepath.Join(t.TempDir(), "log")}
	w.cmd = exec.CommandContext(t.Context(), os.Args[0], "--brokers", brokers, "--listen", "127.0.0.1:0", "--set", "moldau.plugin.path="+python+"/examples,"+plugins,
		"--set", "key.converter=string", "--set", "value.converter.schemas.enable=false")
	w.cmd.Env = append(os.Environ(), workerVariable+"=1", "PYTHONPATH="+python, "PYTHONDONTWRITEBYTECODE=1", "KAFKA_PLUGIN_TEST=private")
	log, err := os.Create(w.log)
	check(t, err)
	defer log.Close()
	w.cmd.Stderr = log
	out, err := w.cmd.StdoutPipe()
	check(t, err)
	check(t, w.cmd.Start())
	t.Cleanup(func() {
		if _ = w.cmd.Wait(); t.Failed() { // the context has killed it
			t.Log(contents(w.log)())
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	check(t, err)
	w.url = strings.TrimSpace(strings.TrimPrefix(line, "ready connect="))
	return w
}

func (w *worker) call(method, path, body string) string {
	w.t.Helper()
	req, err := http.NewRequestWithContext(w.t.Context(), method, w.url+path, strings.NewReader(body))
	check(w.t, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	check(w.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(w.t, err)
	if method != http.MethodGet && resp.StatusCode >= 300 {
		w.t.Fatalf("%s %s: %s", method, path, text)
	}
	return string(text)
}

// create creates a connector. Properties have the form name=value.
func (w *worker) create(name string, properties ...string) {
	w.t.Helper()
	config := map[string]string{}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		config[name] = value
	}
	body, err := json.Marshal(config)
	check(w.t, err)
	w.call(http.MethodPut, "/connectors/"+name+"/config", string(body))
}

func (w *worker) get(path string) func() string {
	return func() string { return w.call(http.MethodGet, path, "") }
}

func contents(path string) func() string {
	return func() string {
		text, _ := os.ReadFile(path) // a missing file counts as empty
		return string(text)
	}
}

// install writes a source plugin that runs a shell script after it has responded to open.
func install(t *testing.T, plugins, name, script string) (dir string) {
	dir = filepath.Join(plugins, name)
	check(t, os.Mkdir(dir, 0o755))
	check(t, os.WriteFile(dir+"/plugin.json", fmt.Appendf(nil, `{"protocol":1,"name":%q,"kind":"source","parallel":true,"command":["./run"]}`, name), 0o644))
	check(t, os.WriteFile(dir+"/run", []byte("#!/bin/sh\nread -r open; echo '{\"id\":1,\"result\":{}}'\n"+script+"\n"), 0o755))
	return dir
}

// TestWorker runs the Python examples and a custom Go connector while other plugins fail. It then
// kills the worker.
func TestWorker(t *testing.T) {
	peer.Program(t, "python3")
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders", "dead"))
	check(t, err)
	t.Cleanup(cluster.Close)
	plugins, data := t.TempDir(), t.TempDir()
	install(t, plugins, "crash", `echo "[$KAFKA_PLUGIN_TEST] $open" >&2; exit 7`)
	install(t, plugins, "flood", "yes")
	install(t, plugins, "file-sink", "")
	alive := install(t, plugins, "hang", "exec 9>alive; sleep 600 & echo hanging >&2; wait") + "/alive"
	check(t, syscall.Mkfifo(alive, 0o600))
	gone := make(chan error, 1)
	go func() {
		_, err := os.ReadFile(alive) // returns when no process of the plugin is left
		gone <- err
	}()

	w := startWorker(t, cluster.ListenAddrs()[0], plugins)
	wait.Contains(t, waitTimeout, "another connector has the name file-sink", contents(w.log))
	const lines = "{\"id\":1,\"card\":\"4111\"}\nnot JSON\n{\"id\":2,\"card\":\"5500\"}\n"
	check(t, os.WriteFile(data+"/in", []byte(lines), 0o644))
	w.create("crash", "connector.class=crash", "restart.max=0", "tasks.max=2")
	w.create("flood", "connector.class=flood", "restart.max=0")
	w.create("hang", "connector.class=hang", "moldau.plugin.timeout.ms=3600000")
	w.create("read", "connector.class=jsonl-source", "file="+data+"/in", "topic=orders", "errors.tolerance=all",
		"transforms=t", "transforms.t.type=org.apache.kafka.connect.transforms.ReplaceField$Value", "transforms.t.exclude=card")
	w.create("copy", "connector.class=custom-sink", "topics=orders,dead", "file="+data+"/out", "value.converter=string")
	wait.Contains(t, waitTimeout, "{\"id\":1}\n{\"id\":2}\n", contents(data+"/out"))
	wait.Contains(t, waitTimeout, fmt.Sprintf(`"position":%d`, len(lines)), w.get("/connectors/read/offsets"))

	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("dead"))
	check(t, err)
	defer client.Close()
	check(t, client.ProduceSync(t.Context(), kgo.StringRecord("[]"), kgo.StringRecord(`{"id":3}`)).FirstErr())
	w.create("store", "connector.class=sqlite-sink", "topics=orders", "database="+data+"/db", "errors.tolerance=all", "errors.deadletterqueue.topic.name=dead")
	wait.Contains(t, waitTimeout, `"kafka_offset":4`, w.get("/connectors/store/offsets"))
	wait.Contains(t, waitTimeout, `{"id": 3}`, contents(data+"/db"))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if dead := client.PollFetches(ctx).Records(); len(dead) != 1 || string(dead[0].Value) != "[]" {
		t.Errorf("the dead letters are %v", dead)
	}

	for _, want := range []string{"FAILED", "exit status 7", "[] {", `\"task\":1,\"tasks\":2`} {
		wait.Contains(t, waitTimeout, want, w.get("/connectors/crash/tasks/1/status"))
	}
	wait.Contains(t, waitTimeout, "invalid response to poll", w.get("/connectors/flood/status"))
	wait.Contains(t, waitTimeout, "line=hanging", contents(w.log))
	for _, name := range []string{"read", "store", "copy"} {
		wait.Contains(t, waitTimeout, "RUNNING", w.get("/connectors/"+name+"/tasks/0/status"))
	}

	check(t, w.cmd.Process.Kill())
	select {
	case err := <-gone:
		check(t, err)
	case <-time.After(waitTimeout):
		t.Error("a plugin has survived its worker")
	}
}
