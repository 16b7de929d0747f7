package rest

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/karapace"
)

// cpuTime returns the user and system time of a process.
func cpuTime(t *testing.T, pid int) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	must(t, err)
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	var user, system time.Duration
	_, err = fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
	must(t, err)
	return (user + system) * 10 * time.Millisecond
}

func startKarapace(t *testing.T, source *karapace.Source, brokers, registry string) (c client, pid int) {
	port := strconv.Itoa(ports.Number(t))
	cmd := source.Command("-c", "import tests.conftest, runpy; runpy.run_module('karapace.kafka_rest_apis', run_name='__main__')")
	for _, setting := range []string{
		"HOST=127.0.0.1", "ADVERTISED_HOSTNAME=127.0.0.1", "PORT=" + port, "BOOTSTRAP_URI=" + brokers, "KARAPACE_REST=true", "LOG_LEVEL=ERROR",
		"REGISTRY_HOST=127.0.0.1", "REGISTRY_PORT=" + strings.TrimPrefix(registry, "http://127.0.0.1:"), "PRODUCER_ACKS=all", "PRODUCER_LINGER_MS=5",
	} {
		cmd.Env = append(cmd.Env, "KARAPACE_"+setting)
	}
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	c = client{t: t, url: "http://127.0.0.1:" + port, format: "json"}
	wait.For(t, 5*waitTimeout, func() error { // Python first compiles its modules
		_, err := c.try("GET /brokers", "", 200)
		return err
	})
	return c, cmd.Process.Pid
}

// TestCPU compares the CPU time per record with Karapace's. REST_CPU_RECORDS sets the size of a load.
func TestCPU(t *testing.T) {
	total, err := strconv.Atoi(os.Getenv("REST_CPU_RECORDS"))
	if err != nil {
		t.Skip("measures: set REST_CPU_RECORDS and KARAPACE_SOURCE")
	}
	const callers = 8
	const value = `{"id":123456789,"customer":"customer-4711","note":"Please leave the parcel at the door.","price":12.5}`
	const avro = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},{"name":"note","type":"string"},{"name":"price","type":"double"}]}`
	http.DefaultTransport.(*http.Transport).MaxIdleConnsPerHost = callers
	source, n := karapace.Prepare(t), startNode(t)
	registry := node.Service(t, "registry", n.Kafka)
	process := node.StartService(t, "rest", n.Kafka, "schema.registry.url="+registry)
	moldau := client{t: t, url: process.URL, format: "json"}
	other, otherPID := startKarapace(t, source, n.Kafka, registry)
	compare := func(name, format string, count int, load func(c client, name string)) {
		measure := func(c client, pid int, name string) float64 {
			before := cpuTime(t, pid)
			load(c.in(format), name)
			return float64((cpuTime(t, pid) - before).Microseconds()) / float64(count)
		}
		ours, theirs := measure(moldau, process.Process.Pid, "moldau"), measure(other, otherPID, "karapace")
		t.Logf("%-30s Moldau %7.2f µs, Karapace %7.2f µs per record: ratio %.3f", name, ours, theirs, ours/theirs)
	}
	for _, test := range []struct {
		format      string
		size, count int
	}{{"json", 1, total / 20}, {"json", 100, total}, {"avro", 100, total}} {
		topic, values := fmt.Sprint(test.format, test.size), slices.Repeat([]string{value}, test.size)
		body, requests := records(values...), max(test.count/test.size/callers, 1)
		if test.format == "avro" {
			body = withSchema(avro, values...)
		}
		moldau.createTopic(topic, 4)
		for _, c := range []client{moldau, other} {
			c.in(test.format).eventually("POST /topics/"+topic, body, 200)
		}
		count := requests * test.size * callers
		compare(fmt.Sprintf("produce %s, %d per request", test.format, test.size), test.format, count, func(c client, _ string) {
			var running sync.WaitGroup
			for range callers {
				running.Go(func() {
					for range requests {
						c.expect("POST /topics/"+topic, body, 200)
					}
				})
			}
			running.Wait()
		})
		if test.size == 1 || test.format == "avro" { // Karapace's polls of Avro can outlast the client's timeout
			continue
		}
		count = 2 * (count + test.size) // both proxies read what both have written
		compare("consume "+test.format, test.format, count, func(c client, name string) {
			created := c.expect("POST /consumers/"+name+topic, `{"name":"a","auto.offset.reset":"earliest","format":"`+c.format+`"}`, 200)
			instance, read := "/consumers/"+name+topic+"/instances/a", 0
			c.expect("POST "+instance+"/subscription", `{"topics":["`+topic+`"]}`, 204)
			must(t, wait.Every(10*waitTimeout, time.Millisecond, func() error {
				got, err := c.try("GET "+instance+"/records?timeout=1000&max_bytes=1000000", "", 200)
				if err != nil {
					return wait.Abort(err)
				}
				read += strings.Count(got, `"offset"`)
				return wait.Expect(read >= count, "%s has read %d of %d records", created, read, count)
			}))
			c.expect("DELETE "+instance, "", 204)
		})
	}
}
