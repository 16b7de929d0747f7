package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/testkit/node"
)

// operatorManual follows the how-to page. It saves each YAML block that starts with a file name, lets
// the API server validate the other blocks, and runs the commands. moldau runs outside the pod network.
func operatorManual(t *testing.T, c *Cluster) {
	o, dir := newOperated(t, c, "demo"), t.TempDir()
	chartInstallCRDs(t, o.Namespace)
	page, err := os.ReadFile("../../docs/how-to/run-the-operator.md")
	must(t, err)
	install, err := filepath.Abs(operatorDir + "/install")
	must(t, err)
	text := strings.NewReplacer(
		"moldau:VERSION", c.CurrentImage(t),
		"-k deploy/operator/install", "-k "+install+" --dry-run=server --validate=strict --warnings-as-errors --namespace="+operatorNamespace,
		"  superUsers: [admin]\n", "  superUsers: [admin]\n"+smallHost,
	).Replace(string(page))
	prelude := fmt.Sprintf("set -euo pipefail\ncd %q\nkubectl() { command kubectl --namespace=%s \"$@\"; }\nmoldau() { ip netns exec outside %q \"$@\"; }\n", dir, o.Name, node.Binary(t))
	checks := map[string]func(*testing.T, operated){"services.yaml": operatorRunsServices, "protect.yaml": operatorMonitorsAndPrunes}
	for _, block := range regexp.MustCompile("```(yaml|bash)\n(?:# (\\S+)\n)?([^`]*)```").FindAllStringSubmatch(text, -1) {
		switch language, file, body := block[1], block[2], block[3]; {
		case file != "":
			must(t, os.WriteFile(filepath.Join(dir, file), []byte(body), 0o600))
		case language == "yaml":
			o.Kubectl("patch", o.object(), "--type=merge", "--dry-run=server", "--warnings-as-errors", "--patch", body)
		case !strings.Contains(body, "docker build"):
			out, err := c.Run("", "bash", "-c", prelude+body)
			must(t, err)
			for _, want := range regexp.MustCompile(`# prints: (.*)`).FindAllStringSubmatch(body, -1) {
				if !strings.Contains(out, want[1]) {
					t.Fatalf("%s printed %s", body, out)
				}
			}
			for file, check := range checks {
				if strings.Contains(body, file) {
					o.step(t, file, check)
					delete(checks, file)
				}
			}
		}
	}
	for file := range checks {
		t.Errorf("the page does not apply %s", file)
	}
}

func operatorRunsServices(t *testing.T, o operated) {
	o.Apply(o.managedResource("KafkaUser", "admin", "{authentication: {type: scram-sha-512}}") +
		o.managedResource("KafkaTopic", "checked", "{partitions: 1, config: {confluent.value.schema.validation: true}}"))
	o.awaitReason("kafkauser/admin", "Ready", "")
	o.trust()
	client, password := o.HTTP(o.tlsConfig()), o.Secret("admin", "password")
	url := func(host, rest string) string {
		return "https://admin:" + password + "@demo-" + host + "." + o.Name + ".svc.cluster.local:" + rest
	}
	for instance, subject := range []string{"checked-value", "other"} { // one instance forwards to the other
		chartRequest(t, client, "POST", url(fmt.Sprintf("registry-%d.demo-registry-pods", instance), "8081/subjects/"+subject+"/versions"), `{"schema":"\"string\""}`, `200 {"id":1`)
	}
	chartRequest(t, client, "GET", o.Get(o.object(), "{.status.services.registry}/subjects"), "", "401 ")
	chartRequest(t, client, "POST", url("sql", "8088/ksql"),
		`{"ksql":"CREATE STREAM IF NOT EXISTS sales (item STRING) WITH (kafka_topic='sales', partitions=1, value_format='AVRO'); INSERT INTO sales VALUES ('tea');"}`, "200 ")
	chartRequest(t, client, "GET", url("registry", "8081/subjects"), "", "sales-value")
	chartRequest(t, client, "GET", url("balancer", "9090/kafkacruisecontrol/load?json=true"), "", "demo-2")
	chartRequest(t, client, "GET", url("console", "8080/api/clusters"), "", `"nodes":3,"registry":true,"connect":true`)

	o.awaitReason("kafkatopic/checked", "Ready", "")
	o.awaitSend(o.login("admin"), "checked", kerr.InvalidRecord)
	chartRequestAs(t, client, "application/vnd.kafka.avro.v2+json", "POST", url("rest", "8082/topics/checked"), `{"value_schema_id":1,"records":[{"value":"tea"}]}`, `"offset":0`)
	const v2 = "application/vnd.kafka.v2+json"
	chartRequestAs(t, client, v2, "POST", url("rest-0.demo-rest-pods", "8082/consumers/web"), `{"name":"a"}`, "200 ")
	chartRequestAs(t, client, v2, "DELETE", url("rest-1.demo-rest-pods", "8082/consumers/web/instances/a"), "", "204 ")

	ports := securedServicePorts("demo")
	ports["demo-1"] = strings.Replace(securedNodePorts, "9644", "9094 kafka+tls: nothing, 9644", 1)
	o.expectPorts("checked", ports)
	system := &Namespace{Cluster: o.Cluster, Name: operatorNamespace, t: t}
	active, _, _ := strings.Cut(system.Get("lease/moldau-operator", "{.spec.holderIdentity}"), "_")
	system.expectPorts("checked", map[string]string{active: "8080 http: /metrics, 8081 http: /healthz /readyz"})
}

func operatorMonitorsAndPrunes(t *testing.T, o operated) {
	const names = "{.items[*].metadata.name}"
	for _, kind := range []string{"podmonitors", "networkpolicies", "poddisruptionbudgets"} {
		o.Await(kind, names, "demo-balancer demo-connect demo-console demo-nodes demo-registry demo-rest demo-sql")
	}
	if rules := o.Get("prometheusrule/demo", "{..expr}"); !strings.Contains(rules, `{cluster="`+o.Name+`/demo"`) {
		t.Errorf("the alerts are not limited to the cluster: %s", rules)
	}
	// These scrapes use the name, the CA and the token of the PodMonitor.
	secret := func(path string) string {
		const monitor = "podmonitor/demo-registry"
		return o.Secret(o.Get(monitor, "{.."+path+".name}"), o.Get(monitor, "{.."+path+".key}"))
	}
	scraper := o.scraper(secret("credentials"), secret("ca.secret"))
	registry := o.Get("podmonitor/demo-registry", "https://{..serverName}:8081/metrics")
	chartRequest(t, scraper, "GET", registry, "", "moldau_scrape_reduced 0")
	chartRequest(t, scraper, "GET", o.Get("pod/demo-1", "http://{.status.podIP}:9644/metrics"), "", `topic="checked"`)

	before := o.processes()
	o.merge(`{registry: null, connect: null, sql: null, rest: null, balancer: null, networkPolicy: null, monitoring: null, ` +
		`console: {config: {moldau.console.url: "https://example.com/api"}}}`)
	o.awaitReason(o.object(), "StartingConsole", "must not start with /api")
	o.merge("{console: null}")
	o.Await("statefulsets,networkpolicies,podmonitors,prometheusrules,poddisruptionbudgets", names, "demo-nodes")
	o.expectRunning(before)
}
