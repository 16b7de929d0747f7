package connect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestDevicesHowTo runs the connectors of the how-to page, and kills the worker while they copy.
// The worker stores offsets only once an hour, and the MQTT 3.1.1 broker sends 20 unacknowledged
// messages, so the source depends on sdk.Acknowledging.
func TestDevicesHowTo(t *testing.T) {
	peer.Heavy(t)
	const rounds, perRound = 3, 3000
	mqtt, redis, catalog := sdktest.Mosquitto(t), sdktest.Redis(t), sdktest.IcebergCatalog(t)
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
	start := func() *node.ServiceProcess {
		return node.StartService(t, "connect", n.Kafka, "offset.flush.interval.ms=3600000", "session.timeout.ms=6000", "scheduled.rebalance.max.delay.ms=0")
	}
	worker := start()
	run := func(input, program string, args ...any) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), program, strings.Fields(fmt.Sprintln(args...))...)
		c.Stdin, c.Env = strings.NewReader(input), append(os.Environ(), "MOLDAU_CONNECT="+worker.URL, "MOLDAU_BROKERS="+n.Kafka)
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", c, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	await := func(what string, done func() bool) {
		t.Helper()
		wait.True(t, 2*time.Minute, what, done)
	}
	redisCLI := func(command string) string {
		return run("", sdktest.RedisCLI(t), "-h 127.0.0.1 -p", redis.Port, command)
	}
	publish := func(lines string) {
		run(lines, sdktest.MosquittoProgram(t, "mosquitto_pub"), "-h 127.0.0.1 -p", mqtt.Port, "-q 1 -t sensors/kitchen/reading -l")
	}
	for _, file := range devicesConfigs(t, "tcp://127.0.0.1:1883", fmt.Sprint("tcp://127.0.0.1:", mqtt.Port, `", "mqtt.version": "3.1.1`), ":6379", fmt.Sprint(":", redis.Port),
		":8181", fmt.Sprint(":", catalog.Port), "s3://lake", "file://"+catalog.Dir, `"60000"`, `"500"`, `"topics"`, `"consumer.override.session.timeout.ms": "6000", "topics"`) {
		run("", node.Binary(t), "connector create", file)
	}
	await("the subscription", func() bool { publish(`{"id": -1, "room": "hall"}` + "\n"); return redisCLI("XLEN readings") != "0" })

	hasEntry := func(id int) bool {
		return strings.Contains(redisCLI("XRANGE readings - +"), fmt.Sprintf("\nid\n%d\n", id))
	}
	for round := range rounds {
		var lines strings.Builder
		for i := range perRound {
			fmt.Fprintf(&lines, `{"id": %d, "room": "kitchen", "celsius": 21.5}`+"\n", round*perRound+i)
		}
		publish(lines.String())
		if round < rounds-1 {
			await("the first reading of a round", func() bool { return hasEntry(round * perRound) })
			_ = worker.Process.Kill() // the test fails later if the worker had exited
			worker = start()
		}
	}
	await("the last reading", func() bool { return hasEntry(rounds*perRound - 1) })

	records := strings.Split(run("", node.Binary(t), "consume readings --exit-at-end"), "\n")
	entries, copied := redisCLI("XRANGE readings - +"), map[string]bool{}
	for _, after := range strings.Split(entries, "\nid\n")[1:] {
		copied[strings.Fields(after)[0]] = true
	}
	if want := fmt.Sprint(len(records)); len(copied) != rounds*perRound+1 || redisCLI("XLEN readings") != want {
		t.Errorf("the stream has %s entries with %d ids, and the topic has %s records", redisCLI("XLEN readings"), len(copied), want)
	}
	await("exactly one row for each record", func() bool { return icebergRows(t, catalog.Port) == fmt.Sprint(len(records)) })
	await("the retained copy", func() bool {
		return strings.Contains(run("", sdktest.MosquittoProgram(t, "mosquitto_sub"), "-h 127.0.0.1 -p", mqtt.Port, "-t copy/sensors/kitchen/reading -C 1 -W 60"), fmt.Sprint(rounds*perRound-1))
	})
}

// devicesConfigs saves the configurations of the how-to page with replacements, and returns the files.
func devicesConfigs(t *testing.T, replacements ...string) (files []string) {
	page, err := os.ReadFile("../../docs/how-to/connect-mqtt-redis-and-iceberg.md")
	for _, block := range strings.Split(strings.NewReplacer(replacements...).Replace(string(page)), "```json")[1:] {
		config, _, _ := strings.Cut(block, "```")
		if files = append(files, filepath.Join(t.TempDir(), "connector.json")); err == nil {
			err = os.WriteFile(files[len(files)-1], []byte(config), 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// icebergRows returns the number of rows of the table home.readings, or "".
func icebergRows(t *testing.T, port int) string {
	resp, err := http.Get(fmt.Sprint("http://127.0.0.1:", port, "/v1/namespaces/home/tables/readings?snapshots=refs"))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var table struct {
		Metadata struct {
			Snapshots []struct{ Summary map[string]string }
		}
	}
	if json.NewDecoder(resp.Body).Decode(&table) != nil || len(table.Metadata.Snapshots) != 1 {
		return ""
	}
	return table.Metadata.Snapshots[0].Summary["total-records"]
}
