package quickstart

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// productionPage needs hosts. TestProductionPage runs it.
const productionPage = "run-in-production.md"

const (
	// productionTimeout ends a wait that would hang.
	productionTimeout = 90 * time.Second
	// pollPause keeps the commands that poll from starving the nodes.
	pollPause = 500 * time.Millisecond
)

var (
	productionHosts = []string{"kafka1", "kafka2", "kafka3", "kafka4"}
	// httpsPorts are those of the node, the console, the registry, Connect and SQL.
	httpsPorts = []string{"9644", "8080", "8081", "8083", "8088"}
)

// production is a set of empty hosts, and the administrator's machine.
type production struct {
	*session
	t *testing.T
	// hostsDir has a directory for each host, with its home directory and its log.
	hostsDir string
	hosts    map[string]*machine
	// program is the binary of the administrator and of the hosts that boot next.
	program string
	// storeDir appears on all machines as storePath.
	storeDir string
	// written counts the acknowledged records of the load. Each has its number as its value.
	written atomic.Int64
	// loadClients counts the clients that startLoad has begun to create.
	loadClients atomic.Int64
}

// TestProductionPage runs the page on four hosts. The scripts in testdata/production stand in for the
// access to the hosts. Between the sections, it checks what the page promises.
func TestProductionPage(t *testing.T) {
	peer.Heavy(t)
	needsSystemd(t)
	for _, program := range []string{"prometheus", "kcat", "curl", "psql", "systemd-analyze"} {
		peer.Program(t, program)
	}
	hosts.Run(t, func(network *hosts.Network) {
		root, pages := manualPages(t)
		p := newProduction(t, root, network, node.Binary(t), productionHosts...)
		sections := map[string]string{}
		for section := range strings.SplitSeq(pages[productionPage], "\n## ") {
			if title, _, _ := strings.Cut(section, "\n"); shellText(section) != "" {
				sections[title] = section
			}
		}
		run := func(title string) {
			t.Log(title)
			if sections[title] == "" {
				t.Fatalf("the page has no commands under %q", title)
			}
			p.run(t, sections[title])
			delete(sections, title)
		}

		run("Create the cluster")
		run("Connect an application")
		p.awaitServices(productionHosts[:3])
		p.checkInstallation()
		p.checkApplication()
		run("Use the services")
		p.checkServices(productionHosts[:3])
		p.checkProfiles()
		p.checkConverters()
		run("Reach a node's HTTP port")
		stopLoad := p.startLoad()
		run("Add a host")
		p.awaitServices(productionHosts)
		p.checkServices(productionHosts)
		p.expect("ssh kafka1 'echo EDITED=1 >>/etc/moldau/environment'", true, "")
		run("Renew the certificates")
		p.checkEditsOnHost()
		p.awaitCertificates()
		stopLoad()
		p.checkPrometheus()
		p.await("moldau doctor --strict", "")
		run("Check the cluster")
		p.checkLogs()
		delete(sections, changeSection) // TestYearOfGeneratedCluster runs these
		delete(sections, replaceSection)
		for title := range sections {
			t.Errorf("the test does not run the section %q", title)
		}
	})
}

func (p *production) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// try runs a command line on the administrator's machine.
func (p *production) try(line string) (string, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), productionTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir, cmd.Env, cmd.WaitDelay = p.dir, p.env, time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// await repeats a command line until it succeeds with a text in its output.
func (p *production) await(line, want string) {
	p.t.Helper()
	p.must(wait.Every(productionTimeout, pollPause, func() error {
		out, err := p.try(line)
		return wait.Expect(err == nil && strings.Contains(out, want), "%s: %v, want %q:\n%s", line, err, want, out)
	}))
}

// expect runs a command line once.
func (p *production) expect(line string, succeeds bool, want string) {
	p.t.Helper()
	out, err := p.try(line)
	if (err == nil) != succeeds || !strings.Contains(out, want) {
		p.t.Errorf("%s: %v, want %q:\n%s", line, err, want, out)
	}
}

func (p *production) awaitServices(names []string) {
	for _, name := range names {
		for _, service := range []string{"registry", "connect", "sql", "console"} {
			p.await(fmt.Sprintf("ssh %s '%s'", name, showLog), fmt.Sprintf("\nready %s=https://%s:", service, name))
		}
	}
}

func (p *production) checkInstallation() {
	p.expect("ssh kafka1 'systemd-analyze verify /etc/systemd/system/moldau.service'", true, "")
	p.expect("ssh kafka1 'cd /etc/moldau && stat -c %a:%U node.pem secrets.properties metrics-token environment | sort -u | paste -s'", true, "600:moldau\n")
	p.expect("for host in kafka1 kafka2 kafka3; do ssh $host 'cat /var/log/moldau/audit.jsonl'; done", true, `"request":"AlterUserSCRAMCredentials"`)
	p.expect("scp -r cluster/hosts/kafka2 kafka1: && ssh kafka1 'sh kafka2/install.sh'", false, "the data of another node")
	p.expect("moldau cluster init --hosts kafka1,kafka2,kafka3", true, "nothing to change")
	p.expect("moldau topic describe orders", true, "replicas 3")
	p.expect("kcat -F cluster/admin/librdkafka.properties -C -t orders -c 1 -q", true, "ann")
}

// checkEditsOnHost checks that install.sh loses no edit of the file environment on kafka1.
func (p *production) checkEditsOnHost() {
	p.expect("ssh kafka1 'cat /etc/moldau/environment'", true, "EDITED=1")
	p.expect("scp -r cluster/hosts/kafka1 kafka1: && ssh kafka1 'echo NEW=1 >>kafka1/environment && sh kafka1/install.sh'", true, "had been edited on this host")
	p.expect("ssh kafka1 'cat /etc/moldau/environment /etc/moldau/.installed/environment.edited | grep ^[A-Z] | paste -s'", true, "NEW=1\tEDITED=1")
}

// checkApplication checks that the application's user has its permissions, and no others.
func (p *production) checkApplication() {
	const as = " --command-config shop.properties"
	writeFile(p.t, filepath.Join(p.dir, "string.avsc"), `"string"`)
	p.expect("moldau schema register orders-key string.avsc"+as, true, "")
	p.expect("moldau schema register payroll-value string.avsc"+as, false, "moldau acl add --allow shop --operation write --topic _schemas/payroll-value")
	p.expect("echo x | moldau produce payroll"+as, false, "authorized")
	p.expect("moldau consume orders --group other -n 1"+as, false, "authorized")
	p.expect("moldau connector list"+as, false, "--allow shop --operation read --topic connect-configs/ --prefixed")
	p.expect("moldau user create shop --produce orders", false, "already exists")
	p.expect("moldau user create audit --consume orders --client librdkafka >audit.properties && kcat -F audit.properties -G audit -X auto.offset.reset=earliest -c 1 -q orders", true, "ann")
	writeFile(p.t, filepath.Join(p.dir, "denied.properties"),
		"name=denied\nconnector.class=file-sink\ntopics=orders\nfile=/var/lib/moldau/connect/denied.txt\n")
	p.expect("moldau connector create denied.properties", false, "moldau acl add --allow moldau-connect --operation read --topic orders")
}

// checkServices uses each instance of each service.
func (p *production) checkServices(names []string) {
	for _, name := range names {
		p.await(fmt.Sprintf("moldau schema register %s-value string.avsc --registry https://%[1]s:8081", name), "")
		p.await(fmt.Sprintf("moldau connector restart archive --connect https://%s:8083", name), "")
		p.await(fmt.Sprintf(`moldau sql --sql https://%s:8088 --format json -e "SELECT * FROM revenue WHERE customer = 'ann'"`, name), `"TOTAL":30`)
		const password = "$(sed -n s/^admin.password=//p cluster/secrets.properties)"
		p.await(fmt.Sprintf(`psql -At "postgres://admin:%s@%s:5433/moldau?sslmode=verify-full&sslrootcert=cluster/ca.pem" -c 'SELECT SUM(total) FROM payments'`, password, name), "35")
		p.await(fmt.Sprintf("curl -sSf --cacert cluster/ca.pem -u admin:%s https://%s:8080/api/clusters/moldau/registry/subjects", password, name), "customers-value")
	}
	p.await("moldau connector status archive | grep -o 'kafka[0-9]:8083' | sort -u | wc -l | grep -v '^[012]$'", "")
	p.await("for host in "+strings.Join(names, " ")+"; do ssh $host 'cat /var/lib/moldau/connect/payments.txt'; done 2>&1 | grep customer | sort -u | wc -l", "2")
}

// checkConverters checks which converters get the worker's identity, and the advice for a source without an ACL.
func (p *production) checkConverters() {
	const files = "/var/lib/moldau/connect/"
	onAll := func(command string) string {
		return "for host in kafka1 kafka2 kafka3; do ssh $host '" + command + "'; done; true"
	}
	sink := "name=avro\nconnector.class=file-sink\ntopics=customers\nvalue.converter=avro\nfile=" + files + "avro.txt\n"
	writeFile(p.t, filepath.Join(p.dir, "avro.properties"), sink)
	writeFile(p.t, filepath.Join(p.dir, "named.properties"),
		sink+"value.converter.schema.registry.url=https://kafka1:8081\n")
	p.expect(`moldau topic create customers && echo '{"name":"eve"}' | moldau produce customers --schema`, true, "")
	p.expect("moldau acl add --allow moldau-connect --consumer --topic customers", true, "")
	p.expect("moldau connector validate named.properties", false, "value.converter.basic.auth.user.info")
	p.expect("moldau connector create avro.properties", true, "")
	p.await(onAll("cat "+files+"avro.txt"), "eve")

	p.expect(onAll("sudo -u moldau sh -c \"mkdir -p "+files+" && echo line >"+files+"in.txt\""), true, "")
	writeFile(p.t, filepath.Join(p.dir, "source.properties"),
		"name=lines\nconnector.class=file-source\ntopic=lines\nvalue.converter=string\nfile="+files+"in.txt\n")
	p.await("moldau connector create source.properties; moldau connector status lines; true",
		"moldau acl add --allow moldau-connect --operation write --topic lines")
	p.expect("moldau acl add --allow moldau-connect --producer --topic lines", true, "")
	p.expect("moldau connector delete lines && sed -i 's/=string/=avro/; s/name=lines/name=typed/' source.properties",
		true, "")
	p.expect("moldau connector create source.properties", true, "")
	p.await("moldau schema list", "lines-value")
	p.await("timeout 10 moldau consume lines --schema -e", `"line"`)
	p.expect("moldau connector delete avro && moldau connector delete typed", true, "")
}

// checkProfiles reads the profiles of one host through the console of another. Each process must itself
// reject a user who may not describe the cluster.
func (p *production) checkProfiles() {
	const (
		curl    = "curl -sS --cacert cluster/ca.pem "
		admin   = curl + "-u admin:$(sed -n s/^admin.password=//p cluster/secrets.properties) "
		shop    = curl + `-u "shop:$(sed -n 's/.*password="\(.*\)".*/\1/p' shop.properties)" `
		console = "'https://kafka1:8080/api/clusters/moldau/profile?kind=cpu&process="
		denied  = "the Describe permission on the cluster"
	)
	for _, process := range []string{"broker-2", "sql-2", "connect-3", "console-1"} {
		p.await(admin+console+process+"'", `"functions":["`)
		p.expect(shop+console+process+"'", true, denied)
	}
	for _, port := range httpsPorts[1:] {
		for path, denied := range map[string]string{"/debug/profiles?kind=cpu&from=0&to=1": denied, "/debug/pprof/heap": "the Alter permission on the cluster"} {
			address := "'https://kafka2:" + port + path + "'"
			p.expect(admin+"-f -o /dev/null "+address, true, "")
			p.expect(shop+address, true, denied)
			p.expect(curl+address, true, "Unauthorized")
		}
	}
}

func (p *production) tlsConfig() *tls.Config {
	trusted, err := os.ReadFile(filepath.Join(p.dir, "cluster", "ca.pem"))
	p.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(trusted)
	return &tls.Config{RootCAs: roots}
}

// dialAsApplication connects with the current content of shop.properties.
func (p *production) dialAsApplication() (*kgo.Client, error) {
	file, err := os.Open(filepath.Join(p.dir, "shop.properties"))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	list, err := properties.Parse(file.Name(), file)
	if err != nil {
		return nil, err
	}
	set := map[string]string{}
	for _, property := range list {
		set[property.Name] = property.Value
	}
	seeds := strings.Split(set["bootstrap.servers"], ",")
	connector, err := admin.NewConnector(admin.Config{Seeds: seeds, Timeout: productionTimeout, Properties: set})
	if err != nil {
		return nil, err
	}
	return connector.Dial(context.Background())
}

// startLoad writes records as the application until stop is called. No write may fail.
func (p *production) startLoad() (stop func()) {
	finish, _ := p.load()
	return func() {
		finish()
		p.checkRecords(p.written.Load(), p.written.Load())
	}
}

// load is like startLoad. abandon does not wait for the current write.
func (p *production) load() (finish, abandon func()) {
	writes, cancelWrites := context.WithCancel(p.t.Context())
	ctx, cancel := context.WithCancel(writes)
	var running sync.WaitGroup
	write := func() error { // with a new client, which needs new TLS handshakes
		p.loadClients.Add(1)
		client, err := p.dialAsApplication()
		if err != nil {
			return err
		}
		defer client.Close()
		defer context.AfterFunc(writes, client.Close)()
		for range 20 {
			record := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, "load ", p.written.Load())}
			if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
				return err
			}
			p.written.Add(1)
		}
		return nil
	}
	running.Go(func() {
		for ticks := time.Tick(pollPause); ctx.Err() == nil; <-ticks {
			if err := write(); err != nil && writes.Err() == nil {
				p.t.Errorf("a write has failed: %v", err)
			}
		}
	})
	then := func(cancel func()) func() {
		return func() {
			cancel()
			running.Wait()
		}
	}
	p.t.Cleanup(running.Wait)
	return then(cancel), then(cancelWrites)
}

// checkRecords checks that the topic has the load's first records in their order, and returns their number.
func (p *production) checkRecords(least, most int64) (count int64) {
	p.t.Helper()
	out, err := p.try("moldau consume orders -e")
	if err != nil {
		p.t.Fatalf("%v: %s", err, out[max(0, len(out)-1000):])
	}
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "load ") {
			continue
		}
		if line != fmt.Sprintln("load", count) {
			p.t.Fatalf("record %d of the load is %q", count, line)
		}
		count++
	}
	p.t.Logf("the topic has %d records of the application, which must be %d to %d", count, least, most)
	if count < least || count > most || count == 0 {
		p.t.Fail()
	}
	return count
}

// awaitCertificates waits until each listener presents its host's new certificate. No handshake may fail.
func (p *production) awaitCertificates() {
	dialer := tls.Dialer{Config: p.tlsConfig()}
	for _, name := range productionHosts {
		keystore := filepath.Join(p.dir, "cluster", "hosts", name, "node.pem")
		pair, err := tls.LoadX509KeyPair(keystore, keystore)
		p.must(err)
		ports := append([]string{"9092"}, httpsPorts...)
		if name != "kafka4" {
			ports = append(ports, "9093")
		}
		for _, port := range ports {
			p.must(wait.Every(productionTimeout, pollPause, func() error {
				conn, err := dialer.DialContext(p.t.Context(), "tcp", name+":"+port)
				if err != nil {
					return wait.Abort(err)
				}
				defer conn.Close()
				return wait.Expect(conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Equal(pair.Leaf), "%s:%s has its old certificate", name, port)
			}))
		}
	}
}

// checkPrometheus runs Prometheus with the generated files, which must reach every process.
func (p *production) checkPrometheus() {
	const address = "127.0.0.1:9090" // in the test's own network
	cmd := exec.CommandContext(p.t.Context(), "prometheus", "--config.file=cluster/prometheus/prometheus.yml", "--web.listen-address="+address, "--storage.tsdb.path="+p.t.TempDir())
	cmd.Dir = p.dir
	p.must(cmd.Start())
	defer func() {
		_ = cmd.Process.Kill() // it may have failed
		_ = cmd.Wait()         // it was killed
	}()
	p.must(wait.Every(productionTimeout, pollPause, func() error {
		resp, err := http.Get("http://" + address + "/api/v1/targets")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var body struct {
			Data struct {
				ActiveTargets []struct{ ScrapeURL, Health, LastError string }
			}
		}
		err = json.NewDecoder(resp.Body).Decode(&body)
		up := 0
		for _, target := range body.Data.ActiveTargets {
			if target.Health == "up" {
				up++
			}
		}
		return wait.Expect(err == nil && up == len(productionHosts)*len(httpsPorts), "the targets are %v: %v", body.Data.ActiveTargets, err)
	}))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: p.tlsConfig()}}
	defer client.CloseIdleConnections()
	for _, path := range []string{"/metrics", "/debug/pprof/"} {
		resp, err := client.Get("https://kafka1:9644" + path)
		p.must(err)
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK {
			p.t.Errorf("%s is open to the network", path)
		}
	}
}

// checkLogs checks that no service has restarted, and shows the warnings.
func (p *production) checkLogs() {
	for _, name := range productionHosts {
		for line := range strings.Lines(p.log(name)) {
			if strings.Contains(line, "a service exited") {
				p.t.Errorf("%s: %s", name, line)
			} else if strings.Contains(line, "WARN") || strings.Contains(line, "ERROR") {
				p.t.Logf("%s: %s", name, strings.TrimSpace(line))
			}
		}
	}
}
