package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
)

const (
	chartDir = "../../deploy/helm/moldau"
	// chartNotReady is part of the message that rejects an upgrade while a node is not ready.
	chartNotReady = "is not ready, and an upgrade"
	// chartOpen are the values of a cluster without protections.
	chartOpen = "tls.enabled=false,auth.enabled=false,networkPolicy.enabled=false"
)

// chartRelease is the release moldau in a namespace.
type chartRelease struct {
	*Namespace
	t *testing.T
	// chart, image and values apply to the next installation or upgrade.
	chart, image, values string
	// set holds further values in the form of --set.
	set []string
}

// newChartRelease marks the test as parallel, and creates its namespace.
func newChartRelease(t *testing.T) *chartRelease {
	t.Parallel()
	r := &chartRelease{Namespace: Start(t).Namespace(t), t: t, chart: chartDir}
	t.Cleanup(func() { // the namespace does not own these objects
		r.Kubectl("delete", "clusterrole,clusterrolebinding", "moldau:"+r.Name+":moldau", "--ignore-not-found")
	})
	return r
}

// useLatestRelease selects the chart and the image of the latest release.
func (r *chartRelease) useLatestRelease() {
	r.chart, r.image = filepath.Join(node.ReleasedSource(r.t, release), "deploy/helm/moldau"), r.ReleasedImage(r.t)
}

// flags returns the flags of Helm for the release's image and values.
func (r *chartRelease) flags(set ...string) []string {
	file := filepath.Join(r.t.TempDir(), "values.yaml")
	must(r.t, os.WriteFile(file, []byte(r.values), 0o644))
	repository, tag, _ := strings.Cut(r.image, ":")
	flags := []string{"--values", file, "--set", "image.repository=" + repository + ",image.tag=" + tag + ",resources.requests.cpu=1m"}
	for _, value := range slices.Concat(r.set, set) {
		flags = append(flags, "--set", value)
	}
	return flags
}

// apply installs or upgrades the release without waiting for its pods.
func (r *chartRelease) apply(set ...string) error { return r.applyWith(r.flags(set...)) }

func (r *chartRelease) applyWith(flags []string) error {
	_, err := r.TryHelm(append([]string{"upgrade", "--install", "moldau", r.chart}, flags...)...)
	return err
}

// deploy installs or upgrades the release, and waits until all its pods are current and ready.
func (r *chartRelease) deploy(set ...string) {
	r.t.Helper()
	r.deployWith(r.flags(set...))
}

func (r *chartRelease) deployWith(flags []string) {
	r.t.Helper()
	var err error
	Eventually(r.t, "ready nodes", func() error { // a probe can time out on a busy host
		if err = r.applyWith(flags); err != nil && strings.Contains(err.Error(), chartNotReady) {
			return err
		}
		return nil
	})
	must(r.t, err)
	r.awaitRollout()
}

func (r *chartRelease) awaitRollout() {
	r.t.Helper()
	r.Kubectl("rollout", "status", "statefulset", "--timeout=5m")
}

// uninstall waits for the pods itself, because the --wait of Helm 4.2 can fail while a StatefulSet is terminating.
func (r *chartRelease) uninstall() {
	r.t.Helper()
	r.Helm("uninstall", "moldau")
	r.Await("pods", "{.items[*].metadata.name}", "")
}

// rejects checks that Helm rejects a value with a message that contains want.
func (r *chartRelease) rejects(value, want string) {
	r.t.Helper()
	if err := r.apply(value); err == nil || !strings.Contains(err.Error(), want) {
		r.t.Fatalf("%s: got %v, want an error with %q", value, err, want)
	}
}

// moldau runs a command in the first pod until it succeeds and its output contains want.
func (r *chartRelease) moldau(command, want string) {
	r.t.Helper()
	Eventually(r.t, "moldau "+command, func() error {
		out, err := r.TryKubectl(append([]string{"exec", "moldau-0", "--", "moldau"}, strings.Fields(command)...)...)
		if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			err = fmt.Errorf("got %s, want %q", out, want)
		}
		return err
	})
}

// pods returns the UID and the number of restarts of the named pods.
func (r *chartRelease) pods(names ...string) (state string) {
	for _, name := range names {
		state += r.Get("pod/"+name, "{.metadata.uid}:{.status.containerStatuses[0].restartCount}") + " "
	}
	return state
}

// metadata returns the cluster's ID, and the address and rack of each broker, as a client sees them.
func (r *chartRelease) metadata(options ...kgo.Opt) (id, brokers string) {
	r.t.Helper()
	client, err := kgo.NewClient(options...)
	must(r.t, err)
	defer client.Close()
	var m kadm.Metadata
	Eventually(r.t, "metadata", func() (err error) {
		m, err = kadm.NewClient(client).BrokerMetadata(r.t.Context())
		return err
	})
	for _, b := range m.Brokers {
		rack := "none"
		if b.Rack != nil {
			rack = *b.Rack
		}
		brokers += fmt.Sprintf("%s:%d/%s ", b.Host, b.Port, rack)
	}
	return m.Cluster, strings.TrimSpace(brokers)
}

// chartRequest sends a request until the response contains want. The response starts with its status code.
func chartRequest(t *testing.T, client *http.Client, method, url, body, want string) {
	t.Helper()
	chartRequestAs(t, client, "application/json", method, url, body, want)
}

func chartRequestAs(t *testing.T, client *http.Client, contentType, method, url, body, want string) {
	t.Helper()
	Eventually(t, method+" "+url[strings.LastIndexByte(url, '@')+1:], func() error {
		req, err := http.NewRequestWithContext(context.Background(), method, url, strings.NewReader(body))
		must(t, err)
		req.Header.Set("Content-Type", contentType)
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if got := fmt.Sprintf("%d %s", resp.StatusCode, text); err == nil && !strings.Contains(got, want) {
			err = fmt.Errorf("got %.500s, want %q", got, want)
		}
		return err
	})
}

// chartSlots counts the calls of chartNodePort.
var chartSlots atomic.Int32

// chartNodePort returns the first of ten node ports below 32000. Several processes can share a cluster.
func chartNodePort() int { return 30100 + 10*((7*os.Getpid()+int(chartSlots.Add(1)))%190) }

// chartLoadBalancerIP returns an address for a load balancer.
func chartLoadBalancerIP() string { return fmt.Sprint("10.90.0.", chartNodePort()/10-3000) }

func TestChartLifecycle(t *testing.T) {
	r := newChartRelease(t)
	r.useLatestRelease()
	r.values = "config: {log.retention.ms: 604800000, offsets.topic.num.partitions: 3}"
	r.deploy("services.console.enabled=true")
	client := []kgo.Opt{kgo.SeedBrokers("moldau." + r.Name + ".svc:9092"), r.Dialer(nil)}
	id, _ := r.metadata(client...)
	load := StartLoad(t, client...)

	t.Log("upgrade from the latest release")
	installed := r.Get("pod/moldau-console-0", "{.spec.serviceAccountName}")
	r.chart, r.image = chartDir, r.CurrentImage(t)
	r.rejects("allowDowntime=true", "--set "+chartOpen)
	r.rejects(chartOpen+",finalizeLevel=5", "in a separate upgrade")
	// With this flag, Helm ignores the defaults of the new chart.
	r.deployWith(append(r.flags(), "--reuse-values"))
	if account := r.Get("pod/moldau-console-0", "{.spec.serviceAccountName}"); account != installed {
		t.Errorf("the upgrade moved a service to the account %s", account)
	}
	r.rejects("allowDowntime=true", "--set "+chartOpen)
	r.set = []string{chartOpen}
	load.Progress()
	r.moldau("cluster status", "finalization of level 5 is pending")
	r.deploy("finalizeLevel=5")
	r.moldau("cluster status", ", level 5")
	r.moldau("config describe broker 1", "604800000")
	r.expectPorts(LoadTopic, map[string]string{
		"moldau-0": "9092 kafka: metadata(names) quorum, 9093 kafka: quorum, " + openNodeHTTPPort,
	})
	if _, brokers := r.metadata(client...); strings.Count(brokers, "/"+Zone) != 3 {
		t.Errorf("the brokers are %s, want three in the rack %s", brokers, Zone)
	}

	t.Log("let a node fall behind")
	r.checkLag(client)

	t.Log("delete a pod")
	r.Kubectl("delete", "pod", "moldau-1")
	r.Await("pod/moldau-1", "{.status.containerStatuses[0].ready}", "true")
	load.Progress()

	t.Log("delete a pod and its volume")
	r.Kubectl("delete", "persistentvolumeclaim/data-moldau-1", "pod/moldau-1")
	chartRequest(t, r.HTTP(nil), "GET", "http://moldau-1.moldau-nodes."+r.Name+".svc:9644/readyz?synced", "", "503 the node has no vote")
	r.Await("poddisruptionbudget/moldau", "{.status.disruptionsAllowed}", "0")
	r.rejects("podAnnotations.restart=now", "moldau-1 "+chartNotReady) // restarting node 2 would leave one voter
	r.Helm(append([]string{"upgrade", "moldau", chartDir, "--dry-run=server"}, r.flags("allowDowntime=true")...)...)
	r.moldau("cluster quorum replace 1", "")
	r.Await("poddisruptionbudget/moldau", "{.status.disruptionsAllowed}", "1")
	load.Progress()

	t.Log("scale from three to five nodes and back")
	before := r.pods("moldau-0", "moldau-1", "moldau-2")
	r.deploy("replicas=5")
	r.moldau("broker drain 0 --disk-limit 1", "") // puts replicas on the new nodes; the volumes share the disk of the host
	r.moldau("broker drain 0 --undo", "")
	r.rejects("replicas=3", "node 3 may hold data")
	r.moldau("broker drain 3 4 --disk-limit 1", "")
	r.values += "\ndrainedNodes: [3, 4]"
	r.deploy()
	r.moldau("broker decommission 3 4", "")
	if after := r.pods("moldau-0", "moldau-1", "moldau-2"); after != before {
		t.Errorf("scaling restarted pods: got %s, want %s", after, before)
	}
	r.rejects("controllers=1", "controllers must stay 3")
	r.rejects("auth.enabled=true", "cannot connect to each other")
	r.rejects("persistence.size=30Gi", "--cascade=orphan")

	load.Check()
	if got, brokers := r.metadata(client...); got != id || len(strings.Fields(brokers)) != 3 {
		t.Errorf("got cluster %s with %s, want cluster %s with three brokers", got, brokers, id)
	}

	t.Log("enable TLS and SCRAM")
	r.uninstall()
	r.set = nil
	r.rejects("allowDowntime=true", "--set "+chartOpen) // the volumes belong to an open cluster
	r.deploy("tls.enabled=true,auth.enabled=true,networkPolicy.enabled=true")
	r.moldau("topic list", LoadTopic)
}

// TestChartSecured runs TLS, SCRAM and all services, with a load from outside on node ports.
func TestChartSecured(t *testing.T) {
	r := newChartRelease(t)
	port := chartNodePort()
	r.useLatestRelease()
	r.values = fmt.Sprintf(`
config: {offsets.topic.num.partitions: 3}
tls: {enabled: true}
auth: {enabled: true}
rack: {source: pod}
external: {type: NodePort, nodePort: %d, hosts: [%s, %[2]s, %[2]s]}
`, port, NodeIP)
	r.deploy()
	password, trusted := r.Secret("moldau-auth", "admin-password"), &tls.Config{RootCAs: x509.NewCertPool()}
	trusted.RootCAs.AppendCertsFromPEM([]byte(r.Secret("moldau-nodes-tls", "ca.crt")))
	anonymous := []kgo.Opt{kgo.SeedBrokers(fmt.Sprint(NodeIP, ":", port)), r.Outside().Dialer(trusted)}
	client := append([]kgo.Opt{kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism())}, anonymous...)
	load := StartLoad(t, client...)
	id, brokers := r.metadata(client...)
	if want := fmt.Sprintf("%s:%d/%s", NodeIP, port+3, Zone); !strings.HasSuffix(brokers, want) {
		t.Errorf("the brokers are %s, want %s last", brokers, want)
	}
	unauthenticated, err := kgo.NewClient(append(anonymous, kgo.RequestRetries(0))...)
	must(t, err)
	defer unauthenticated.Close()
	if _, err := kadm.NewClient(unauthenticated).ListTopics(t.Context()); err == nil {
		t.Error("a client without a password listed the topics")
	}

	t.Log("upgrade from the latest release")
	secrets := func() string {
		return r.Get("secret/moldau-auth", "{.data['admin-password','node-password','connect-password']}") + r.Get("secret/moldau-ca", "{.data}") + r.Get("secret/moldau-nodes-tls", "{.data}")
	}
	before := secrets()
	r.chart, r.image = chartDir, r.CurrentImage(t)
	r.rejects("allowDowntime=true", "--set networkPolicy.enabled=false")
	r.set = []string{"networkPolicy.enabled=false"}
	r.deploy()
	if secrets() != before {
		t.Error("the upgrade changed the generated secrets")
	}

	t.Log("add the services and a host name")
	nodes := r.pods("moldau-0", "moldau-1", "moldau-2")
	r.deploy("tls.extraHosts={kafka.example.com},finalizeLevel=5",
		"services.registry.enabled=true,services.registry.replicas=2,services.rest.enabled=true,services.rest.replicas=2",
		"services.connect.enabled=true,services.console.enabled=true,services.sql.enabled=true,services.balancer.enabled=true")
	r.checkServices(trusted, password)
	r.checkValidation(client)
	Eventually(t, "the new certificate", func() error {
		conn, err := r.Dial(t.Context(), "tcp", fmt.Sprint(NodeIP, ":", port+1))
		if err != nil {
			return err
		}
		defer conn.Close()
		return tls.Client(conn, &tls.Config{RootCAs: trusted.RootCAs, ServerName: "kafka.example.com"}).HandshakeContext(t.Context())
	})
	if after := r.pods("moldau-0", "moldau-1", "moldau-2"); after != nodes {
		t.Errorf("the nodes restarted: got %s, want %s", after, nodes)
	}
	load.Check()

	t.Log("uninstall and install")
	r.uninstall()
	r.deploy()
	if got, _ := r.metadata(client...); got != id {
		t.Errorf("got cluster %s, want %s", got, id)
	}
	r.moldau("topic list", LoadTopic)
}

// checkServices uses each service as the user admin.
func (r *chartRelease) checkServices(trusted *tls.Config, password string) {
	t, client := r.t, r.HTTP(trusted)
	domain := "." + r.Name + ".svc.cluster.local:"
	url := func(service, rest string) string {
		return "https://admin:" + password + "@moldau-" + service + domain + rest
	}
	for instance := range 2 { // one of the instances forwards the request to the other
		chartRequest(t, client, "POST", url(fmt.Sprintf("registry-%d.moldau-services", instance), fmt.Sprintf("8081/subjects/s%d/versions", instance)),
			`{"schema":"\"string\""}`, `200 {"id":1`)
	}
	chartRequest(t, client, "GET", "https://moldau-registry"+domain+"8081/subjects", "", "401 ")

	r.moldau("acl add --allow moldau-connect --operation read --topic "+LoadTopic, "")
	chartRequest(t, client, "PUT", url("connect", "8083/connectors/sink/config"), `{"connector.class":"http-sink","topics":"`+LoadTopic+`",
		"http.api.url":"http://moldau-0.moldau-nodes`+domain+`9644/debug/pprof/symbol",
		"headers":"Authorization:Bearer `+r.Secret("moldau-metrics", "token")+`",
		"key.converter":"string","value.converter":"string"}`, `"name":"sink"`)
	chartRequest(t, client, "GET", url("connect", "8083/connectors/sink/offsets"), "", "kafka_offset")

	chartRequest(t, client, "POST", url("sql", "8088/ksql"),
		`{"ksql":"CREATE STREAM IF NOT EXISTS orders (item STRING) WITH (kafka_topic='orders', partitions=1, value_format='AVRO'); INSERT INTO orders VALUES ('tea');"}`, "200 ")
	chartRequest(t, client, "GET", url("registry", "8081/subjects"), "", "orders-value")
	chartRequest(t, client, "POST", url("registry", "8081/subjects/checked-value/versions"), `{"schema":"\"string\""}`, `200 {"id":1`)

	chartRequest(t, client, "GET", "https://moldau-rest"+domain+"8082/topics", "", "401 ")
	chartRequestAs(t, client, "application/vnd.kafka.avro.v2+json", "POST", url("rest", "8082/topics/orders"),
		`{"value_schema_id":2,"records":[{"value":{"ITEM":{"string":"rice"}}}]}`, `"partition":0`)
	const v2 = "application/vnd.kafka.v2+json"
	chartRequestAs(t, client, v2, "POST", url("rest-0.moldau-services", "8082/consumers/g"), `{"name":"c"}`, "200 ")
	chartRequestAs(t, client, v2, "POST", url("rest-1.moldau-services", "8082/consumers/g/instances/c/subscription"), `{"topics":["orders"]}`, "204 ")

	chartRequest(t, client, "GET", url("balancer", "9090/kafkacruisecontrol/load?json=true"), "", "moldau-2")
	chartRequest(t, client, "GET", url("console", "8080/api/clusters"), "", `"nodes":3,"registry":true,"connect":true`)
}

// TestChartDiscoversExternalAddresses runs one node. The test assigns the address of the load balancer, and
// kube-proxy routes that address.
func TestChartDiscoversExternalAddresses(t *testing.T) {
	r := newChartRelease(t)
	port := chartNodePort()
	r.image, r.values = r.CurrentImage(t), "{replicas: 1, controllers: 1, external: {allowUnauthenticated: true}}"
	r.set = []string{chartOpen}
	check := func(address, rack string) {
		t.Helper()
		if _, got := r.metadata(kgo.SeedBrokers(address), r.Outside().Dialer(nil)); got != address+"/"+rack {
			t.Errorf("the broker is %s, want %s/%s", got, address, rack)
		}
	}
	// The Kubernetes node has no region.
	r.deploy(fmt.Sprint("external.type=NodePort,external.nodePort=", port), "rack.source=pod,rack.label=topology.kubernetes.io/region")
	check(fmt.Sprint(NodeIP, ":", port+1), "none")

	must(t, r.apply("external.type=LoadBalancer"))
	Eventually(t, "the reason for the failed start", func() error {
		if reason, _ := r.TryKubectl("get", "pod/moldau-0", "--output=jsonpath={..terminated.message}"); !strings.Contains(reason, "has no address yet") {
			return fmt.Errorf("got %q", reason)
		}
		return nil
	})
	address := chartLoadBalancerIP()
	r.AssignLoadBalancer("moldau-0-external", address)
	r.awaitRollout()
	check(address+":9094", Zone)
}
