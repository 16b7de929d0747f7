package quickstart

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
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
	hosts    map[string]*hosts.Host
	// loadClients counts the clients that startLoad has begun to create.
	loadClients atomic.Int64
}

// TestProductionPage runs the page on four hosts. The scripts in testdata/production stand in for the
// access to the hosts and for systemctl. Between the sections, it checks what the page promises.
func TestProductionPage(t *testing.T) {
	peer.Heavy(t)
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		peer.LeaveOut(t, "installation on test hosts", "it needs Linux and root")
	}
	for _, program := range []string{"prometheus", "kcat", "curl", "psql", "setpriv", "systemd-analyze"} {
		peer.Program(t, program)
	}
	hosts.Run(t, func(network *hosts.Network) {
		root, pages := manualPages(t)
		p := newProduction(t, root, network)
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
		for title := range sections {
			t.Errorf("the test does not run the section %q", title)
		}
	})
}

func newProduction(t *testing.T, root string, network *hosts.Network) *production {
	p := &production{t: t, hostsDir: t.TempDir(), hosts: map[string]*hosts.Host{}}
	names := "127.0.0.1 localhost\n"
	for _, name := range productionHosts {
		p.hosts[name] = network.AddHost()
		names += p.hosts[name].Address() + " " + name + "\n"
	}
	namesFile := filepath.Join(p.hostsDir, "names")
	writeFile(t, namesFile, names)
	for name, h := range p.hosts {
		dir := filepath.Join(p.hostsDir, name)
		var enter []string
		for _, word := range h.Wrap() {
			enter = append(enter, clikit.ShellQuote(word))
		}
		writeFile(t, filepath.Join(dir, "enter"), "#!/bin/sh\nexec "+strings.Join(enter, " ")+` "$@"`+"\n")
		p.must(errors.Join(os.Chmod(filepath.Join(dir, "enter"), 0o755), os.Mkdir(filepath.Join(dir, "home"), 0o700)))
		h.Isolate("/etc", "/usr/bin", "/var/lib", "/var/log")
		h.Run("cp", namesFile, "/etc/hosts")
		h.Bind(node.Binary(t), "/usr/bin/moldau")
		h.Bind(p.listenForReadiness(dir), "/var/lib/systemd-test/notify")
	}
	network.Clients.Isolate("/etc", "/usr/bin")
	network.Clients.Run("cp", namesFile, "/etc/hosts")
	network.Clients.Bind(node.Binary(t), "/usr/bin/moldau")
	p.session = &session{dir: t.TempDir(), env: []string{
		"PATH=" + filepath.Join(root, "tests", "quickstart", "testdata", "production") + ":/usr/bin:/usr/sbin:/bin:/sbin",
		"HOME=" + t.TempDir(), "TEST_HOSTS=" + p.hostsDir,
	}}
	t.Cleanup(func() {
		for _, name := range productionHosts {
			if log := p.log(name); t.Failed() {
				t.Logf("the end of the log of %s:\n%s", name, log[max(0, len(log)-6000):])
			}
		}
	})
	return p
}

// listenForReadiness returns a socket for a node's messages to systemd.
func (p *production) listenForReadiness(dir string) string {
	path := filepath.Join(dir, "notify")
	socket, err := net.ListenPacket("unixgram", path)
	p.must(err)
	p.must(os.Chmod(path, 0o666))
	p.t.Cleanup(func() { socket.Close() })
	go func() {
		message := make([]byte, 4096)
		for {
			n, _, err := socket.ReadFrom(message)
			if err != nil {
				return
			}
			if strings.Contains(string(message[:n]), "READY=1") {
				_ = os.WriteFile(filepath.Join(dir, "ready"), nil, 0o600) // after a failure, the start times out
			}
		}
	}()
	return path
}

func (p *production) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *production) log(host string) string {
	text, _ := os.ReadFile(filepath.Join(p.hostsDir, host, "log")) // the node may not have started
	return string(text)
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
			wait.Contains(p.t, productionTimeout, fmt.Sprintf("\nready %s=https://%s:", service, name), func() string { return p.log(name) })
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
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	var written atomic.Int64
	write := func() error { // with a new client, which needs new TLS handshakes
		p.loadClients.Add(1)
		client, err := p.dialAsApplication()
		if err != nil {
			return err
		}
		defer client.Close()
		for range 20 {
			if err := client.ProduceSync(context.Background(), &kgo.Record{Topic: "orders", Value: []byte("load")}).FirstErr(); err != nil {
				return err
			}
			written.Add(1)
		}
		return nil
	}
	running.Go(func() {
		for ticks := time.Tick(pollPause); ctx.Err() == nil; <-ticks {
			if err := write(); err != nil {
				p.t.Errorf("a write has failed: %v", err)
			}
		}
	})
	p.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
		p.t.Logf("the application has written %d records", written.Load())
		p.expect("echo [$(moldau consume orders -e | grep -c ^load)]", true, fmt.Sprintf("[%d]", written.Load()))
	}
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
