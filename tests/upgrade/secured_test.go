package upgrade

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var plantLoss = flag.Bool("plant-loss", false, "lose one record, which must fail TestSecuredClusterUpgrades")

// servicePorts holds the ports of the services that each node runs.
var servicePorts = map[string]int{
	"console": 8080, "registry": 8081, "rest": 8082, "connect": 8083, "sql": 8088, "balancer": 9090,
}

// TestSecuredClusterUpgrades creates three hosts with the latest release's moldau cluster init. Under load, they get
// this version, return to the release, and get this version again. The test then finalizes the upgrade.
func TestSecuredClusterUpgrades(t *testing.T) {
	peer.Heavy(t)
	hosts.RunPrepared(t, func() string { return latest.binary(t) }, func(network *hosts.Network, released string) {
		current := currentBinary(t)
		c := initSecured(t, network, released)
		c.check("the installation")

		c.roll(current, 1, 2, 3)
		c.expect("cluster status", pendingStatus)
		c.run("", "cluster init --renew-certificates")
		if *plantLoss {
			c.run("", "topic purge ledger-small-records --partition 0 --before 1")
		}
		c.check("the upgrade")

		c.roll(released, 3, 2, 1)
		c.run("", "cluster init --repair") // the release must read the directory that this version has changed
		c.check("the rollback")

		c.roll(current, 2, 3, 1)
		c.check("the second upgrade")

		c.expect("cluster finalize", finalized)
		c.handOver(current)
		c.check("the finalization")

		c.stopNode(3)
		_, err := c.launch(released, 3).Wait()
		expectTooOld(t, err)
		c.startNode(current, 3)
		c.check("the start of the release on finalized data")
		c.await("backup now", "stored a whole backup")
		c.expect("backup verify", "intact")
	})
}

// secured is a cluster from moldau cluster init. Its commands use the saved context.
type secured struct {
	*system
	hosts     map[int]*hosts.Host // by node ID
	processes map[int]*shell.Process
	https     *http.Client
	security  []kgo.Opt
	load      *ledger.Ledger
	pipeline  *pipeline
}

func initSecured(t *testing.T, network *hosts.Network, released string) *secured {
	c := &secured{
		system: newTrial(t, released),
		hosts:  map[int]*hosts.Host{}, processes: map[int]*shell.Process{},
	}
	var addresses, brokers []string
	for id := 1; id <= node.Nodes; id++ {
		c.hosts[id] = network.AddHost()
		addresses = append(addresses, c.hosts[id].Address())
		brokers = append(brokers, fmt.Sprint(c.hosts[id].Address(), ":", node.KafkaPort))
	}
	const initialize = "cluster init --hosts %s --with all,rest,balancer --store file://%s/store"
	c.run("", fmt.Sprintf(initialize, strings.Join(addresses, ","), c.dir))
	c.trust()
	for id := range c.hosts {
		c.install(id)
		c.processes[id] = c.launch(released, id)
	}
	for id := range c.hosts {
		c.awaitNode(id)
	}
	c.pipeline = startPipeline(c, brokers)
	c.load = ledger.Start(t, ledger.Options{Brokers: brokers, Slowdown: 20, Follow: true, Security: c.security})
	c.load.Run(ledger.All()...)
	c.awaitProgress()
	return c
}

// trust prepares the clients with the cluster's CA and the administrator's password.
func (c *secured) trust() {
	ca, err := os.ReadFile("cluster/ca.pem")
	must(c.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	c.https = &http.Client{Transport: &http.Transport{TLSClientConfig: config.Clone(), DisableKeepAlives: true}}

	secrets, err := os.ReadFile("cluster/secrets.properties")
	must(c.t, err)
	_, rest, _ := strings.Cut(string(secrets), "\nadmin.password=")
	password, _, _ := strings.Cut(rest, "\n")
	login := scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()
	c.security = []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(login)}
}

// sharedMachine holds the only additions to the generated files, by name. The hosts share a few cores, so they get
// fewer partitions and longer failure timeouts.
var sharedMachine = map[string][]string{
	"server.properties": {
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "broker.session.timeout.ms=4000",
		"moldau.raft.heartbeat.ms=2000", "moldau.raft.lease.ms=2000", "controller.quorum.election.timeout.ms=2000",
		"moldau.disk.stall.ms=60000",
	},
	"connect.properties": {"offset.storage.partitions=2", "status.storage.partitions=2"},
	"sql.properties":     {"ksql.streams.commit.interval.ms=1000"},
}

// install gives a host the directories that its install.sh would create.
func (c *secured) install(id int) {
	host := c.hosts[id]
	files := filepath.Join(c.dir, "cluster", "hosts", host.Address())
	for name, properties := range sharedMachine {
		text, err := os.ReadFile(filepath.Join(files, name))
		must(c.t, err)
		if name == "connect.properties" { // the step of the upgrade, which the release must tolerate
			text = fmt.Appendln(text, "moldau.connector.paths="+c.dir)
		}
		must(c.t, os.WriteFile(filepath.Join(files, name), fmt.Appendln(text, strings.Join(properties, "\n")), 0o600))
	}
	host.Isolate("/etc", "/var/lib", "/var/log")
	host.Bind(files, "/etc/moldau")
	host.Bind(c.t.TempDir(), "/var/lib/moldau")
	host.Bind(c.t.TempDir(), "/var/log/moldau")
}

// launch runs the command of a host's systemd unit with a binary.
func (c *secured) launch(binary string, id int) *shell.Process {
	var words []string
	for _, word := range append(c.hosts[id].Wrap(), binary, "start", "--config", "/etc/moldau/server.properties") {
		words = append(words, clikit.ShellQuote(word))
	}
	out, err := os.CreateTemp(c.dir, "log")
	must(c.t, err)
	process := shell.Start(c.t, c.dir, []string{"PATH=" + os.Getenv("PATH")}, out, strings.Join(words, " "))
	c.t.Cleanup(func() {
		if c.t.Failed() {
			const tailBytes = 4000
			log := process.Output()
			c.t.Logf("end of the log of node %d with %s:\n%s", id, binary, log[max(0, len(log)-tailBytes):])
		}
	})
	return process
}

// awaitNode waits until a node has caught up, and its services are ready.
func (c *secured) awaitNode(id int) {
	host := "https://" + c.hosts[id].Address()
	urls := []string{host + ":9644/readyz?synced"}
	for _, port := range servicePorts {
		urls = append(urls, fmt.Sprint(host, ":", port, "/readyz"))
	}
	for _, url := range urls {
		must(c.t, wait.Until(c.ctx, func() error {
			if c.processes[id].Exited() {
				return wait.Abort(fmt.Errorf("node %d has exited", id))
			}
			return c.get(url)
		}))
	}
}

func (c *secured) get(url string) error {
	request, err := http.NewRequestWithContext(c.ctx, http.MethodGet, url, nil)
	must(c.t, err)
	response, err := c.https.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return wait.Expect(response.StatusCode == http.StatusOK, "%s: %s", url, response.Status)
}

// roll restarts the nodes and their services one at a time with a binary, which the later commands also use.
func (c *secured) roll(binary string, ids ...int) {
	for _, id := range ids {
		c.stopNode(id)
		c.startNode(binary, id)
	}
	c.binary = binary
}

func (c *secured) stopNode(id int) {
	c.run("", fmt.Sprint("cluster safe-to-stop --wait 2m ", id))
	if strings.Contains(c.processes[id].Output(), "a service exited") {
		c.t.Errorf("node %d had to restart a service", id)
	}
	must(c.t, c.processes[id].Stop())
	c.awaitProgress()
}

func (c *secured) startNode(binary string, id int) {
	c.processes[id] = c.launch(binary, id)
	c.awaitNode(id)
	c.awaitProgress()
}

func (c *secured) awaitProgress() {
	must(c.t, c.load.AwaitProgress())
	c.pipeline.awaitProgress()
}

// check compares the brokers and the services with everything that the cluster has acknowledged.
func (c *secured) check(step string) {
	c.t.Helper()
	for id := range c.hosts {
		c.awaitNode(id)
	}
	must(c.t, c.load.Check())
	payments := c.pipeline.check()
	c.t.Logf("nothing is lost after %s: %d payments, %+v", step, payments, c.load.Totals())
}
