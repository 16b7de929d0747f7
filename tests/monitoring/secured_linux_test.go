package monitoring

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moldau/moldau/deploy/monitoring"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	token    = "a-token-for-the-scrapes"
	password = "a long password"
)

// secured is a cluster with TLS, passwords and ACLs. It has a controller, and a broker with all services.
type secured struct {
	t                  *testing.T
	dir                string
	controller, broker *node.Node
	brokerOptions      node.Options
	addresses          map[string]string // by kind of service
	maker              *exec.Cmd
	client             *http.Client
	prometheus         string
}

// TestSecuredCluster runs Prometheus with the exported configuration. Only its intervals and the pending
// periods of the alerts are shorter.
func TestSecuredCluster(t *testing.T) {
	peer.Heavy(t)
	s := startSecured(t)
	s.startPrometheus()
	wait.Equal(t, scrapeTimeout, 10, func() int { return results(s.prometheus, `up{scrape=""} == 1`) })
	for _, request := range []struct {
		path, token string
		want        int
	}{{"/metrics", "", 401}, {"/metrics", token, 200}, {"/readyz", "", 200}} {
		if status, body := get(s.client, "https://"+s.broker.HTTP+request.path, request.token); status != request.want {
			t.Errorf("%+v: %d %s", request, status, body)
		}
	}
	if status, body := get(s.client, "https://"+s.addresses["connect"]+"/connectors", token); status != http.StatusUnauthorized {
		t.Errorf("the token opens more than the metrics: %d %s", status, body)
	}

	s.fires("MoldauScrapeReduced", `scrape="anonymous"`, `scrape="unauthorized"`)
	s.fires("MoldauServiceDown", `scrape="wrong-password"`)
	wait.Equal(t, scrapeTimeout, 0, func() int { return results(s.prometheus, `ALERTS{scrape="",instance!=""}`) })

	s.failConnectorAndQuery()
	s.fires("MoldauConnectTaskFailed", `connector="copy"`, `connector="(hidden)"`)
	s.fires("MoldauSQLQueryFailed", `query=~"CSAS_COPY.*"`, `query="(hidden)"`)
	s.checkPanels()

	for _, pid := range children(t, s.broker.PID) { // the node restarts them within a second
		check(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	for _, kind := range childKinds {
		s.fires("MoldauServiceCrashed", "service="+strconv.Quote(kind))
	}
	wait.Equal(t, scrapeTimeout, 0, func() int { return results(s.prometheus, `ALERTS{alertname=~"Moldau(Service|Node)Down",scrape=""}`) })

	check(t, s.maker.Process.Kill())
	s.broker.Kill() // its services exit with it
	s.fires("MoldauServiceDown", `job="mirrormaker"`)
	s.fires("MoldauNodeDown", "instance="+strconv.Quote(s.broker.HTTP))
	wait.Equal(t, scrapeTimeout, 1, func() int { // the services on the broker's host are down too
		return results(s.prometheus, `ALERTS{alertstate="firing",severity="critical",host="127.0.0.1"}`)
	})
	s.brokerOptions.Flags = append(s.brokerOptions.Flags, "--set", "moldau.services=")
	node.Start(t, s.brokerOptions)
	for _, kind := range childKinds {
		s.fires("MoldauServiceDown", `scrape="",job=`+strconv.Quote(kind))
	}
	s.fires("MoldauNodeCrashed", "instance="+strconv.Quote(s.broker.HTTP))
	s.controller.Kill()
	s.fires("MoldauNodeDown", "instance="+strconv.Quote(s.controller.HTTP))
}

var childKinds = []string{"registry", "connect", "sql", "console", "rest", "balancer", "mirror"}

func startSecured(t *testing.T) *secured {
	s := &secured{t: t, dir: t.TempDir(), addresses: map[string]string{}}
	s.run("", "cert", "init")
	s.run("", "cert", "issue", "node", "--host", "127.0.0.1,127.0.0.2")
	keys := fmt.Sprintf("ssl.keystore.location=%[1]s/certs/node.pem\nssl.truststore.location=%[1]s/certs/ca.pem\n", s.dir)
	ca, err := os.ReadFile(s.dir + "/certs/ca.pem")
	check(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	s.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}

	source := node.Start(t, node.Options{})
	s.run("a record\n", "produce", "mirrored", "-b", source.Kafka)
	var with []string
	for _, kind := range childKinds {
		s.addresses[kind] = ports.Address(t)
		own := map[string]string{
			"connect": "moldau.connector.paths=" + s.dir,
			"sql":     "moldau.sql.postgres.listener=" + ports.Address(t) + "\nksql.query.retry.backoff.initial.ms=500",
			"mirror":  "topics=mirrored\nsource.bootstrap.servers=" + source.Kafka,
		}[kind]
		with = append(with, kind+"="+writeFile(t, s.dir, kind+".properties", keys+"listeners=https://"+s.addresses[kind]+"\n"+own))
	}

	// As on real hosts, both nodes have the same HTTP port.
	voter, httpPort := fmt.Sprint("127.0.0.2:", ports.Number(t)), ports.Number(t)
	common := writeFile(t, s.dir, "server.properties", keys+`
controller.quorum.voters=2@`+voter+`
controller.listener.names=CONTROLLER
listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:SSL
listener.name.controller.ssl.client.auth=required
inter.broker.listener.name=CLIENTS
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:CN=node
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
moldau.http.diagnostics=local
moldau.http.metrics.token.file=`+writeFile(t, s.dir, "token", token+"\n"))
	options := func(id int, role, listener, address string, more ...string) node.Options {
		return node.Options{Data: t.TempDir(), Listens: true, Flags: slices.Concat(more, []string{
			"--config", common, "--node-id", fmt.Sprint(id), "--roles", role, "--http", fmt.Sprintf("127.0.0.%d:%d", id, httpPort),
			"--first-user", "admin", "--first-user-password-file", writeFile(t, s.dir, "password", password),
		}, node.SetFlags("listeners="+listener+"://"+address, "moldau.http.tls.listener="+listener))}
	}
	s.controller = node.Start(t, options(2, "controller", "CONTROLLER", voter))
	s.brokerOptions = options(1, "broker", "CLIENTS", ports.Address(t), "--with", strings.Join(with, ","), "--set", "sasl.enabled.mechanisms=SCRAM-SHA-512")
	s.broker = node.Start(t, s.brokerOptions)

	s.addresses["mirrormaker"] = ports.Address(t)
	s.maker = s.command("mirror", "maker", "--listen", s.addresses["mirrormaker"], writeFile(t, s.dir, "mm2.properties", fmt.Sprintf(`clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
b.security.protocol=SASL_SSL
b.sasl.mechanism=SCRAM-SHA-512
b.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="%s";
b.ssl.truststore.location=certs/ca.pem
a->b.enabled=true
offset.storage.partitions=1
`, source.Kafka, s.broker.Kafka, password)))
	s.background(s.maker)
	for _, kind := range childKinds {
		wait.Contains(t, scrapeTimeout, "service "+kind+": ready", func() string {
			_, body := get(s.client, "https://"+s.broker.HTTP+"/readyz", token)
			return body
		})
	}
	return s
}

// startPrometheus adds MirrorMaker, which is unknown to the cluster, and scrapes with insufficient credentials.
func (s *secured) startPrometheus() {
	t, dir := s.t, filepath.Join(s.dir, "monitoring", "prometheus")
	var config string
	wait.For(t, scrapeTimeout, func() error { // a service's first report can follow its readiness
		out := s.admin("", "monitoring", "export", "monitoring", "--name", "secured", "--force")
		text, err := os.ReadFile(dir + "/prometheus.yml")
		config = string(text)
		complete := strings.Count(config, "job_name") == 1+len(childKinds) && strings.Contains(out, "create monitoring/prometheus/metrics-token")
		return wait.Expect(complete, "%v\n%s\n%s", err, out, config)
	})
	s.admin("", "user", "set", "nobody", "--new-password-file", "password")
	writeFile(t, dir, "metrics-token", token+"\n")
	const maker = "  - {job_name: mirrormaker, static_configs: [{targets: [%q], labels: {cluster: secured}}]}\n"
	config += fmt.Sprintf(maker, s.addresses["mirrormaker"])
	for name, credentials := range map[string]string{
		"anonymous": "", "unauthorized": "basic_auth: {username: nobody, password: " + password + "},", "wrong-password": "basic_auth: {username: nobody, password: x},",
	} {
		config += fmt.Sprintf("  - {job_name: %[1]s, scheme: https, tls_config: {ca_file: ca.pem}, %[2]s static_configs: "+
			"[{targets: [%[3]q], labels: {job: connect, scrape: %[1]s}}, {targets: [%[4]q], labels: {job: sql, scrape: %[1]s}}]}\n", name, credentials, s.addresses["connect"], s.addresses["sql"])
	}
	writeFile(t, dir, "prometheus.yml", strings.ReplaceAll(config, "interval: 15s", "interval: 2s"))
	rules, err := os.ReadFile(dir + "/alerts.yml")
	check(t, err)
	writeFile(t, dir, "alerts.yml", regexp.MustCompile(`for: [1-9]\d*m`).ReplaceAllString(string(rules), "for: 2s"))
	s.prometheus = ports.Address(t)
	s.background(exec.Command(peer.Program(t, "prometheus"), "--config.file="+dir+"/prometheus.yml", "--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+s.prometheus))
}

// failConnectorAndQuery gives a sink and a query one record that they cannot process.
func (s *secured) failConnectorAndQuery() {
	s.admin("", "topic", "create", "events", "-p", "1")
	s.admin("", "acl", "add", "--allow", "moldau-connect-1", "--operation", "read", "--topic", "events")
	s.admin("", "acl", "add", "--allow", "moldau-sql-1", "--operation", "all", "--topic", "*")
	s.admin(`{"ms":-5}`+"\n", "produce", "events")
	s.post("connect", "/connectors", `{"name":"copy","config":{"connector.class":"file-sink","topics":"events","file":"`+s.dir+`/out","value.converter":"org.apache.kafka.connect.converters.IntegerConverter"}}`)
	s.post("sql", "/ksql", `{"streamsProperties":{"ksql.timestamp.throw.on.invalid":"true","auto.offset.reset":"earliest"},"ksql":`+
		`"CREATE STREAM events (ms BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', TIMESTAMP='ms'); CREATE STREAM copy AS SELECT * FROM events;"}`)
}

func (s *secured) checkPanels() {
	panels := monitoring.Expressions("secured")
	for _, name := range slices.Sorted(maps.Keys(panels)) {
		for _, expr := range panels[name] {
			wait.True(s.t, scrapeTimeout, name+" shows "+expr, func() bool { return !needsAllServices(name) || results(s.prometheus, expr) > 0 })
		}
	}
}

// fires waits until an alert fires for each set of label matchers.
func (s *secured) fires(alert string, matchers ...string) {
	s.t.Helper()
	for _, m := range matchers {
		expr := fmt.Sprintf(`ALERTS{alertstate="firing",alertname=%q,%s}`, alert, m)
		wait.True(s.t, scrapeTimeout, expr, func() bool { return results(s.prometheus, expr) > 0 })
	}
}

func (s *secured) post(kind, path, body string) {
	s.t.Helper()
	req, err := http.NewRequest(http.MethodPost, "https://"+s.addresses[kind]+path, strings.NewReader(body))
	check(s.t, err)
	req.Header.Set("Content-Type", "application/json")
	req.SetBasicAuth("admin", password)
	if status, text := send(s.client, req); status/100 != 2 {
		s.t.Fatalf("%s: %d %s", path, status, text)
	}
}

func (s *secured) command(args ...string) *exec.Cmd {
	cmd := exec.Command(node.Binary(s.t), args...)
	cmd.Dir, cmd.Env = s.dir, []string{"HOME=" + s.dir, "XDG_CONFIG_HOME=" + s.dir}
	return cmd
}

func (s *secured) run(input string, args ...string) string {
	s.t.Helper()
	cmd := s.command(args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

func (s *secured) admin(input string, args ...string) string {
	s.t.Helper()
	return s.run(input, append(args, "-b", s.broker.Kafka, "--tls-ca", "certs/ca.pem", "--user", "admin", "--password-file", "password")...)
}

// background runs a program until the test ends.
func (s *secured) background(cmd *exec.Cmd) {
	var log strings.Builder
	cmd.Stderr = &log
	check(s.t, cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		if _ = cmd.Wait(); s.t.Failed() {
			s.t.Logf("log of %v:\n%s", cmd.Args, log.String())
		}
	})
}

// children returns the process IDs of a node's services, by kind.
func children(t *testing.T, parent int) map[string]int {
	pids := map[string]int{}
	files, err := filepath.Glob("/proc/[0-9]*/status")
	check(t, err)
	for _, file := range files {
		if status, _ := os.ReadFile(file); strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", parent)) {
			command, err := os.ReadFile(filepath.Dir(file) + "/cmdline")
			check(t, err)
			pids[strings.Split(string(command), "\x00")[1]], err = strconv.Atoi(filepath.Base(filepath.Dir(file)))
			check(t, err)
		}
	}
	return pids
}

// writeFile replaces a file atomically, and returns its path.
func writeFile(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	check(t, os.WriteFile(path+".new", []byte(text), 0o600))
	check(t, os.Rename(path+".new", path))
	return path
}

func get(client *http.Client, url, token string) (status int, body string) {
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return send(client, req)
}

func send(client *http.Client, req *http.Request) (status int, body string) {
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // the callers check the text
	return resp.StatusCode, string(text)
}
