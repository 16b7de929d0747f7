package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// composeService holds the fields of a service after Docker Compose has resolved the file.
type composeService struct {
	Image       string
	Command     []string
	Environment map[string]string
	Volumes     []struct{ Type, Source string }
	Healthcheck struct{ Test []string }
	NetworkMode string `json:"network_mode"`
	Ports       []struct {
		HostIP    string `json:"host_ip"`
		Published string
	}
}

// TestCompose validates the Compose file with Docker Compose. It then runs the file's Moldau containers
// as pods, with their unchanged commands, variables, host names and health checks.
func TestCompose(t *testing.T) {
	t.Parallel()
	n := Start(t).Namespace(t)
	config := exec.Command(Program(t, "docker-compose"), "--file", "../../deploy/compose.yaml", "config", "--format", "json")
	config.Stderr, config.Env = os.Stderr, []string{"HOME=" + t.TempDir()}
	out, err := config.Output()
	must(t, err)
	var project struct{ Services map[string]composeService }
	must(t, json.Unmarshal(out, &project))
	checkPublishedPorts(t, project.Services)
	image := n.CurrentImage(t)
	var pods []string
	for name, service := range project.Services {
		for _, volume := range service.Volumes {
			if _, err := os.Stat(volume.Source); volume.Type == "bind" && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if strings.HasPrefix(service.Image, "moldau:") {
			pods = append(pods, composePod(t, name, image, service))
		}
	}
	n.Await("serviceaccount/default", "{.metadata.name}", "default")
	n.Apply(strings.Join(pods, "---"))
	n.Kubectl("wait", "pods", "--all", "--for=condition=Ready", "--timeout=5m")

	const scrape = "../../deploy/compose/prometheus.yml"
	if out, err := exec.Command(peer.Program(t, "promtool"), "check", "config", "--syntax-only", scrape).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	text, err := os.ReadFile(scrape)
	must(t, err)
	targets := regexp.MustCompile(`"(\w+):(\d+)"`).FindAllStringSubmatch(string(text), -1)
	if len(targets) != len(pods) {
		t.Errorf("Prometheus scrapes %d of %d containers", len(targets), len(pods))
	}
	domain, client := "."+n.Name+".svc:", n.HTTP(nil)
	for _, target := range targets {
		chartRequest(t, client, "GET", "http://"+target[1]+domain+target[2]+"/readyz", "", "200 ok")
		chartRequest(t, client, "GET", "http://"+target[1]+domain+target[2]+"/metrics", "", "200 # HELP")
	}
	chartRequest(t, client, "POST", "http://sql"+domain+"8088/ksql",
		`{"ksql":"CREATE STREAM IF NOT EXISTS orders (item STRING) WITH (kafka_topic='orders', partitions=1, value_format='AVRO'); INSERT INTO orders VALUES ('tea');"}`, "200 ")
	if got := n.Kubectl("exec", "node1", "--", "moldau", "consume", "orders", "--exit-at-end", "--schema", "--registry", "http://registry:8081"); !strings.Contains(got, "tea") {
		t.Errorf("consumed %q", got)
	}
	_, brokers := (&chartRelease{t: t}).metadata(kgo.SeedBrokers("node1"+domain+"19092"), n.Dialer(nil))
	if want := "127.0.0.1:19092/none 127.0.0.1:29092/none 127.0.0.1:39092/none"; brokers != want {
		t.Errorf("clients on the host get the brokers %s, want %s", brokers, want)
	}
	const open = "kafka: metadata(names) quorum"
	n.expectPorts("orders", map[string]string{
		"node1":    "9092 " + open + ", 9093 kafka: quorum, " + openNodeHTTPPort + ", 19092 " + open,
		"console":  "8080 http: " + statusPaths + " /api/clusters",
		"registry": "8081 http: " + statusPaths + " /subjects(names)",
		"connect":  "8083 http: " + statusPaths + " /connectors",
		"sql":      "5433 unreachable, 8088 http: " + statusPaths + " /moldau/catalog(names)",
		"balancer": "9090 http: " + statusPaths + " /kafkacruisecontrol/state",
	})
}

// checkPublishedPorts checks that only the host itself can reach the cluster, which has no authentication.
func checkPublishedPorts(t *testing.T, services map[string]composeService) {
	var got []string
	for name, service := range services {
		if service.NetworkMode != "" {
			t.Errorf("%s has the network mode %s", name, service.NetworkMode)
		}
		for _, port := range service.Ports {
			if port.HostIP != "127.0.0.1" {
				t.Errorf("%s publishes port %s on the address %q", name, port.Published, port.HostIP)
			}
			got = append(got, name+":"+port.Published)
		}
	}
	slices.Sort(got)
	const want = "connect:8083 console:8080 grafana:3000 node1:19092 node2:29092 node3:39092 prometheus:9090 " +
		"pyroscope:4040 registry:8081 sql:8088"
	if strings.Join(got, " ") != want {
		t.Errorf("the published ports are %v, want %s", got, want)
	}
}

// composePod returns a pod for a container, and a headless service for its host name.
func composePod(t *testing.T, name, image string, service composeService) string {
	var env []map[string]string
	for variable, value := range service.Environment {
		env = append(env, map[string]string{"name": variable, "value": value})
	}
	container := map[string]any{
		"name": name, "image": image, "command": service.Command, "env": env,
		"volumeMounts":    []any{map[string]string{"name": "data", "mountPath": "/var/lib/kafka/data"}},
		"securityContext": json.RawMessage(`{"allowPrivilegeEscalation":false,"capabilities":{"drop":["ALL"]}}`),
	}
	if test := service.Healthcheck.Test; len(test) > 0 {
		container["startupProbe"] = map[string]any{"exec": map[string]any{"command": test[1:]}, "periodSeconds": 3, "timeoutSeconds": 20, "failureThreshold": 100}
	}
	text, err := json.Marshal(container)
	must(t, err)
	return fmt.Sprintf(`
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: %[1]s}}
---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, labels: {app: %[1]s}}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: data, emptyDir: {}}]
  containers: [%[2]s]
`, name, text)
}
