package recovery

import (
	"archive/zip"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var figureTopics = flag.Int("doctor-topics", 0, "measure doctor with this many topics, and a fifth as many groups; needs an idle host")

func TestDoctorBundle(t *testing.T) {
	t.Parallel()
	const planted = "planted"
	c := diagnosedSite(t, 1)
	c.start(startCommand+" --set moldau.services=connect=connect.properties --set delegation.token.secret.key=planted-key-of-at-least-thirty-two-characters --set custom.value=planted-custom"+
		" --set moldau.pyroscope.url=http://ann:planted-url@"+ports.Address(t), c.hosts...)
	c.run("moldau topic create lines -c retention.ms=123456789")
	c.produce(c.client(), &kgo.Record{Topic: "lines", Value: []byte("planted-value"), Headers: []kgo.RecordHeader{{Key: "planted-header"}}})
	c.breakSink("out", "planted-error")
	wait.Contains(t, waitTimeout, "planted-error", func() string { return c.run("moldau cluster status") })

	c.contains(c.fail("moldau doctor --bundle report.zip"), "task-failed", "planted-error", "wrote report.zip")
	c.contains(c.fail("moldau doctor --bundle report.zip"), "file exists")
	files := unzip(t, filepath.Join(c.hosts[0].dir, "report.zip"))
	for name, text := range files {
		if strings.Contains(text, planted) || strings.Contains(text, "5a5a5a5a5a") || name == "missing.txt" {
			t.Errorf("%s has a secret or a record, or should not exist:\n%s", name, text)
		}
	}
	for name, want := range map[string]string{
		"findings.json": "task-failed", "topic-configs.json": "123456789", "broker-1/config.json": "moldau.pyroscope.url",
		"broker-1/metrics.txt": "kafka_log_log_size", "broker-1/heap.pprof": "inuse_space", "broker-1/goroutine.pprof": "shard", "broker-1/cpu.pprof": "cpu",
	} {
		c.contains(files[name], want)
	}
}

// unzip returns the files of an archive, with decompressed profiles.
func unzip(t *testing.T, path string) map[string]string {
	archive, err := zip.OpenReader(path)
	must(t, err)
	defer archive.Close()
	files := map[string]string{}
	for _, file := range archive.File {
		r, err := file.Open()
		if err == nil && strings.HasSuffix(file.Name, ".pprof") {
			r, err = gzip.NewReader(r)
		}
		must(t, err)
		data, err := io.ReadAll(r)
		must(t, err)
		files[file.Name] = string(data)
	}
	return files
}

// Users see only the findings that their ACLs allow, and never a healthy cluster instead of the others.
func TestDoctorUnderACLs(t *testing.T) {
	t.Parallel()
	c := diagnosedSite(t, 1)
	c.idle = true
	c.start(startCommand+" --set 'super.users=User:ANONYMOUS;User:root'", c.hosts...)
	h := c.hosts[0]
	wait.Contains(t, waitTimeout, "Healthy. No issues found. 1 risk", func() string { return c.run("moldau doctor") })
	c.run("moldau config alter broker --config moldau.retention.paused=true")
	c.run("moldau user set eve --new-password-file ../password")
	c.run("moldau user set root --new-password-file ../password")
	login := " -b " + h.guest + " --password-file ../password --user "
	c.contains(c.run("moldau doctor"+login+"root"), "moldau.retention.paused --brokers "+h.guest+" --password-file ../password --user root")
	c.contains(c.fail("moldau doctor --strict --bundle eve.zip"+login+"eve"), "Health unknown.", "access-denied", "heap.pprof: CLUSTER_AUTHORIZATION_FAILED")
	c.contains(c.fail("moldau doctor --forget http://service"+login+"eve"), "CLUSTER_AUTHORIZATION_FAILED")

	c.writeFile(h, "users", "root: a long password", "eve: a long password")
	for _, more := range [][]string{nil, {"moldau.http.password.acls=true", "moldau.http.password.file=" + filepath.Join(h.dir, "users"), "super.users=User:root"}} {
		console := node.Service(t, "console", h.guest, append(more, "schema.registry.url=", "connect.url=", "authentication.method=BASIC", "security.protocol=SASL_PLAINTEXT",
			"sasl.mechanism=SCRAM-SHA-512", `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="root" password="a long password";`)...)
		overview := func(user string) string {
			req, err := http.NewRequestWithContext(t.Context(), "GET", console+"/api/clusters/-/overview", nil)
			must(t, err)
			req.SetBasicAuth(user, "a long password")
			resp, err := http.DefaultClient.Do(req)
			must(t, err)
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			must(t, err)
			return string(text)
		}
		wait.Contains(t, time.Minute, "Warning. 1 issue needs attention.", func() string { return overview("root") })
		c.contains(overview("eve"), `"text":"Health unknown. Some checks could not run."`, "access-denied")
	}
}

func TestDoctorRisks(t *testing.T) {
	peer.Heavy(t)
	c := diagnosedSite(t, 3)
	c.idle = true
	c.launch(startCommand+" --set broker.rack=a", c.hosts[:2]...)
	c.start("sh -c 'ulimit -n 4096 && exec "+startCommand+" --set broker.rack=b --set message.max.bytes=2000000'", c.hosts[2])
	wait.Contains(t, waitTimeout, "3 of 3 brokers", func() string { return c.run("moldau cluster") })
	c.run("moldau topic create single pair -r 1")
	c.run("moldau topic reassign pair --replicas 1,2")
	risks := func(want ...string) (commands []string) {
		var report health.Report
		must(t, json.Unmarshal([]byte(c.run("moldau doctor --format json -b "+c.seeds())), &report))
		var got []string
		for _, f := range report.Findings {
			if f.Severity == health.Risk {
				got, commands = append(got, f.Check), append(commands, f.Command)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("want the risks %q: %+v", want, report)
		}
		return commands
	}
	for _, command := range risks("single-replica", "single-rack", "settings-differ", "file-limit")[:3] {
		c.paste(command)
	}
	risks("settings-differ", "file-limit")
}

func TestDoctorFigures(t *testing.T) {
	if *figureTopics == 0 {
		t.Skip("measures: set -doctor-topics")
	}
	c := diagnosedSite(t, 1)
	c.hosts[0].kafka = node.Start(t, node.Options{}).Kafka
	client := c.client()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(waitTimeout.Milliseconds()))
	var names []string
	var records []*kgo.Record
	for i := range *figureTopics {
		names = append(names, fmt.Sprint("topic-", i))
		records = append(records, &kgo.Record{Topic: names[i], Timestamp: time.Now().Add(-time.Hour)})
	}
	for some := range slices.Chunk(names, 500) {
		created, err := admin.CreateTopics(t.Context(), 1, 1, nil, some...)
		must(t, err)
		must(t, created.Error())
	}
	c.produce(client, records...)
	for some := range slices.Chunk(names, 5) {
		var offsets kadm.Offsets
		for _, name := range some {
			offsets.AddOffset(name, 0, 0, -1)
		}
		must(t, admin.CommitAllOffsets(t.Context(), "readers-of-"+some[0], offsets))
	}
	for range 3 {
		began := time.Now()
		out, err := c.spawn(c.dir, "moldau doctor --strict").Wait()
		took := time.Since(began)
		must(t, err)
		c.contains(out, "group-abandoned")
		t.Logf("%d topics and %d lagging groups: %s", len(names), len(names)/5, took)
		if took > 5*time.Second {
			t.Error("the target is 5 s")
		}
	}
}
