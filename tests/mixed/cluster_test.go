package mixed

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/secure"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	// waitTimeout limits every wait. It is not a performance assertion.
	waitTimeout = 3 * time.Minute
	clusterID   = "bW9sZGF1LW1peGVkLTAwMQ"
	password    = "correct-horse"
	// The roles of a member.
	broker, controller, combined = "broker", "controller", "broker,controller"
)

// kafkaComplaint matches the lines with which Kafka reports a request, response or record that it does not accept.
var kafkaComplaint = regexp.MustCompile(`.*(Rejecting AlterPartition|Failed to load|Error while loading|` +
	`UnexpectedAppendOffset|(NullPointer|InvalidRequest|UnsupportedVersion|IllegalState|Schema)Exception).*`)

// beforeFirstElection is the complaint of a controller that receives DescribeCluster before it has any metadata.
const beforeFirstElection = "Direct-to-controller communication is not supported"

// member is a node of a cluster, on which either product can run.
type member struct {
	id                  int32
	roles               string
	address, controller string // of the listeners; empty without the role
	process             *exec.Cmd
	exited              chan struct{}
}

func (m *member) config() string { return fmt.Sprint("node-", m.id, ".properties") }
func (m *member) data() string   { return fmt.Sprint("data-", m.id) }

// layout describes a cluster.
type layout struct {
	kafka kafkajvm.Jars
	// roles has the roles of the nodes 1, 2 and so on.
	roles []string
	// secured adds TLS, SCRAM and ACLs.
	secured bool
	// dynamic replaces controller.quorum.voters with a dynamic quorum of one controller.
	dynamic bool
	// properties apply to all nodes, and take precedence.
	properties []string
}

// cluster is a set of properties files and data directories.
type cluster struct {
	layout
	t       *testing.T
	dir     string
	logs    string // the directory of the nodes' output
	members []*member
	roots   *x509.CertPool
}

func newCluster(t *testing.T, l layout) *cluster {
	c := &cluster{layout: l, t: t, dir: t.TempDir(), logs: t.ArtifactDir()}
	for i, roles := range l.roles {
		m := &member{id: int32(i + 1), roles: roles}
		if roles != controller {
			m.address = ports.Address(t)
		}
		if roles != broker {
			m.controller = ports.Address(t)
		}
		c.members = append(c.members, m)
	}
	if l.secured {
		c.writeCertificates()
	}
	for _, m := range c.members {
		c.write(m.config(), []byte(strings.Join(c.propertiesOf(m), "\n")+"\n"))
	}
	t.Cleanup(func() {
		c.stop(syscall.SIGKILL, c.members...)
		for _, m := range c.members {
			for _, line := range kafkaComplaint.FindAllString(c.log(m), -1) {
				if !strings.Contains(line, beforeFirstElection) {
					t.Errorf("node %d has logged: %s", m.id, line)
					break
				}
			}
		}
		for _, m := range c.members {
			if text := c.log(m); t.Failed() {
				t.Logf("end of node %d's log:\n%s", m.id, text[max(0, len(text)-8000):])
			}
		}
	})
	return c
}

func (c *cluster) node(id int32) *member { return c.members[id-1] }

func (c *cluster) write(name string, content []byte) {
	check(c.t, os.WriteFile(filepath.Join(c.dir, name), content, 0o600))
}

func (c *cluster) writeCertificates() {
	now := time.Now()
	ca := must(secure.NewAuthority(rand.Reader, "test", now, 24*time.Hour))
	c.write("ca.pem", ca.Certificate())
	c.write("node.pem", must(ca.Issue(rand.Reader, "node", []string{"127.0.0.1"}, now, 24*time.Hour)))
	c.roots = x509.NewCertPool()
	c.roots.AppendCertsFromPEM(ca.Certificate())
}

// propertiesOf returns a file that both products use.
func (c *cluster) propertiesOf(m *member) []string {
	var listeners, voters, controllers []string
	for _, other := range c.members {
		if other.controller != "" {
			voters = append(voters, fmt.Sprint(other.id, "@", other.controller))
			controllers = append(controllers, other.controller)
		}
	}
	if m.address != "" {
		listeners = append(listeners, "BROKER://"+m.address)
	}
	if m.controller != "" {
		listeners = append(listeners, "CONTROLLER://"+m.controller)
	}
	quorum := "controller.quorum.voters=" + strings.Join(voters, ",")
	if c.dynamic {
		quorum = "controller.quorum.bootstrap.servers=" + strings.Join(controllers, ",")
	}
	replicas := len(c.addresses())
	lines := []string{
		fmt.Sprint("node.id=", m.id), "process.roles=" + m.roles, "log.dirs=" + m.data(), quorum,
		"listeners=" + strings.Join(listeners, ","), "advertised.listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER", "inter.broker.listener.name=BROKER",
		fmt.Sprint("min.insync.replicas=", max(replicas-1, 1)), "auto.leader.rebalance.enable=false",
		"group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=4000000",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"share.coordinator.state.topic.num.partitions=1",
		"transaction.state.log.min.isr=1", "share.coordinator.state.topic.min.isr=1",
		"broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=6000",
		"initial.broker.registration.timeout.ms=180000",
	}
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		lines = append(lines, fmt.Sprint(topic, ".replication.factor=", replicas))
	}
	return slices.Concat(lines, c.security(m), c.properties)
}

// security returns the properties of the listeners. Brokers authenticate with SCRAM, and to
// the controllers with a certificate.
func (c *cluster) security(m *member) []string {
	if !c.secured {
		return []string{"listener.security.protocol.map=BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT"}
	}
	lines := []string{
		"listener.security.protocol.map=BROKER:SASL_SSL,CONTROLLER:SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=node.pem", "ssl.truststore.type=PEM",
		"ssl.truststore.location=ca.pem",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:CN=node;User:broker;User:admin",
	}
	if m.controller != "" {
		lines = append(lines, "listener.name.controller.ssl.client.auth=required")
	}
	if m.address != "" {
		lines = append(lines, "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
			"listener.name.broker.scram-sha-512.sasl.jaas.config="+
				"org.apache.kafka.common.security.scram.ScramLoginModule required "+
				`username="broker" password="`+password+`";`)
	}
	return lines
}

// addresses returns the client addresses of all brokers.
func (c *cluster) addresses() (addresses []string) {
	for _, m := range c.members {
		if m.address != "" {
			addresses = append(addresses, m.address)
		}
	}
	return addresses
}

// as returns the options with which a client authenticates as a user.
func (c *cluster) as(user string) []kgo.Opt {
	if !c.secured {
		return nil
	}
	return []kgo.Opt{
		kgo.DialTLSConfig(&tls.Config{RootCAs: c.roots, MinVersion: tls.VersionTLS12}),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
	}
}

func (c *cluster) logFile(m *member) string {
	return filepath.Join(c.logs, fmt.Sprint("node-", m.id, ".log"))
}

func (c *cluster) log(m *member) string {
	text, _ := os.ReadFile(c.logFile(m)) // empty before the first start
	return string(text)
}

// launcher runs Kafka in the cluster's directory, in a JVM that uses little CPU and memory.
func (c *cluster) launcher() apachekafka.Launcher {
	return apachekafka.Launcher{Jars: c.kafka.Jars, Dir: c.dir,
		Flags: []string{"-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}}
}

// format runs Kafka's storage tool. flags apply to the controllers.
func (c *cluster) format(m *member, flags ...string) {
	if m.controller == "" { // the tool writes nothing else that a broker needs, and takes seconds
		check(c.t, os.Mkdir(filepath.Join(c.dir, m.data()), 0o700))
		c.write(m.data()+"/meta.properties",
			fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\n", clusterID, m.id))
		return
	}
	if c.dynamic {
		flags = append(flags, "--standalone")
	}
	if c.secured {
		for _, user := range []string{"broker", "admin", "alice"} {
			flags = append(flags, "--add-scram", fmt.Sprintf("SCRAM-SHA-512=[name=%s,password=%s]", user, password))
		}
	}
	check(c.t, c.launcher().Format(m.config(), clusterID, flags...))
}

// startKafka starts nodes with timeouts for a busy host, and first formats those that are new.
func (c *cluster) startKafka(ids ...int32) {
	for _, id := range ids {
		if _, err := os.Stat(filepath.Join(c.dir, c.node(id).data())); err != nil {
			c.format(c.node(id))
		}
	}
	for _, id := range ids {
		c.run(c.node(id), c.launcher().Server(c.node(id).config(),
			"controller.quorum.fetch.timeout.ms=6000", "controller.quorum.election.timeout.ms=2000",
			"log.initial.task.delay.ms=1000"))
	}
}

// join starts a new Moldau broker.
func (c *cluster) join(id int32) { c.startMoldau(id, "--set", "moldau.mixed.cluster.enable=true") }

func (c *cluster) startMoldau(id int32, flags ...string) {
	c.run(c.node(id), c.command(id, slices.Concat([]string{"start", "--http", ""}, flags)...))
}

// command returns a moldau command for a node.
func (c *cluster) command(id int32, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.t.Context(), node.Binary(c.t), append(args, "--config", c.node(id).config())...)
	cmd.Dir = c.dir
	return cmd
}

// succeeds runs a moldau command for a node, and expects text in its output.
func (c *cluster) succeeds(id int32, want string, args ...string) {
	c.t.Helper()
	out, err := c.command(id, args...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		c.t.Fatalf("%v on node %d: %v, want %q:\n%s", args, id, err, want, out)
	}
	c.t.Logf("%v: %s", args, out)
}

// fails is like succeeds for a command that must fail.
func (c *cluster) fails(id int32, want string, args ...string) {
	c.t.Helper()
	cmd := c.command(id, args...)
	timer := time.AfterFunc(waitTimeout, func() { _ = cmd.Cancel() }) // a node that starts would run forever
	defer timer.Stop()
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		c.t.Fatalf("%v on node %d: %v, want an error with %q:\n%s", args, id, err, want, out)
	}
}

func (c *cluster) run(m *member, cmd *exec.Cmd) {
	log := must(os.OpenFile(c.logFile(m), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	check(c.t, cmd.Start())
	exited := make(chan struct{})
	m.process, m.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // the next start or conversion checks how the node has stopped
		close(exited)
	}()
}

// stop signals the nodes that are running, and waits until they have exited.
func (c *cluster) stop(signal os.Signal, members ...*member) {
	members = slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.process == nil })
	for _, m := range members {
		_ = m.process.Process.Signal(signal) // it may have exited
	}
	for _, m := range members {
		c.awaitExit(m)
	}
}

func (c *cluster) awaitExit(m *member) {
	select {
	case <-m.exited:
		m.process, m.exited = nil, nil
	case <-time.After(waitTimeout):
		c.t.Fatalf("node %d did not stop", m.id)
	}
}

// await repeats an attempt until it succeeds. It fails immediately if a node has exited.
func (c *cluster) await(what string, attempt func() error) {
	c.t.Helper()
	err := wait.Every(waitTimeout, 250*time.Millisecond, func() error {
		for _, m := range c.members {
			select {
			case <-m.exited:
				return wait.Abort(fmt.Errorf("node %d has exited", m.id))
			default:
			}
		}
		return attempt()
	})
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
	c.t.Log(time.Now().Format(time.TimeOnly), what)
}

// awaitLog waits until a node has logged a text.
func (c *cluster) awaitLog(id int32, text string) {
	c.t.Helper()
	c.await("log line "+text, func() error {
		return wait.Expect(strings.Contains(c.log(c.node(id)), text), "it is missing")
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
