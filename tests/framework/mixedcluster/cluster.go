// Package mixedcluster runs a cluster in which each node can be Apache Kafka or Moldau, on the same directories.
package mixedcluster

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
	// WaitTimeout limits every wait. It is not a performance assertion.
	WaitTimeout = 3 * time.Minute
	ClusterID   = "bW9sZGF1LW1peGVkLTAwMQ"
	password    = "correct-horse"
	// The roles of a member.
	Broker, Controller, Combined = "broker", "controller", "broker,controller"
)

// kafkaComplaint matches the lines with which Kafka reports a request, response or record that it does not accept.
var kafkaComplaint = regexp.MustCompile(`.*(Rejecting AlterPartition|Failed to load|Error while loading|` +
	`UnexpectedAppendOffset|(NullPointer|InvalidRequest|UnsupportedVersion|IllegalState|Schema)Exception).*`)

// beforeFirstElection is the complaint of a controller that receives DescribeCluster before it has any metadata.
// Its first letter depends on the version.
const beforeFirstElection = "irect-to-controller communication is not supported"

// Member is a node of a cluster, on which either product can run.
type Member struct {
	ID                  int32
	roles               string
	Address, Controller string // of the listeners; empty without the role
	HTTP                string // of a Moldau node
	Process             *exec.Cmd
	exited              chan struct{}
}

// Config returns the name of the properties file.
func (m *Member) Config() string { return fmt.Sprint("node-", m.ID, ".properties") }

// Data returns the name of the data directory.
func (m *Member) Data() string { return fmt.Sprint("data-", m.ID) }

// Layout describes a cluster.
type Layout struct {
	Kafka kafkajvm.Jars
	// Roles has the roles of the nodes 1, 2 and so on.
	Roles []string
	// Secured adds TLS, SCRAM and ACLs.
	Secured bool
	// Dynamic replaces controller.quorum.voters with a dynamic quorum of one controller.
	Dynamic bool
	// JVMFlags replaces the flags with which Kafka uses little CPU and memory.
	JVMFlags []string
	// Properties apply to all nodes, and take precedence.
	Properties []string
}

// Cluster is a set of properties files and data directories.
type Cluster struct {
	Layout
	T       testing.TB
	Dir     string
	logs    string // the directory of the nodes' output
	Members []*Member
	roots   *x509.CertPool
}

// New writes the properties of all nodes, and starts none. The end of the test kills the nodes.
func New(t testing.TB, l Layout) *Cluster {
	c := &Cluster{Layout: l, T: t, Dir: t.TempDir(), logs: t.ArtifactDir()}
	for i, roles := range l.Roles {
		m := &Member{ID: int32(i + 1), roles: roles, HTTP: ports.Address(t)}
		if roles != Controller {
			m.Address = ports.Address(t)
		}
		if roles != Broker {
			m.Controller = ports.Address(t)
		}
		c.Members = append(c.Members, m)
	}
	if l.Secured {
		c.writeCertificates()
	}
	for _, m := range c.Members {
		c.Write(m.Config(), []byte(strings.Join(c.propertiesOf(m), "\n")+"\n"))
	}
	t.Cleanup(func() {
		c.Stop(syscall.SIGKILL, c.Members...)
		for _, m := range c.Members {
			for _, line := range kafkaComplaint.FindAllString(c.Log(m), -1) {
				if !strings.Contains(line, beforeFirstElection) {
					t.Errorf("node %d has logged: %s", m.ID, line)
					break
				}
			}
		}
		for _, m := range c.Members {
			if text := c.Log(m); t.Failed() {
				t.Logf("end of node %d's log:\n%s", m.ID, text[max(0, len(text)-8000):])
			}
		}
	})
	return c
}

// Node returns a member.
func (c *Cluster) Node(id int32) *Member { return c.Members[id-1] }

// Write writes a file in the cluster's directory.
func (c *Cluster) Write(name string, content []byte) {
	check(c.T, os.WriteFile(filepath.Join(c.Dir, name), content, 0o600))
}

func (c *Cluster) writeCertificates() {
	now := time.Now()
	ca := must(secure.NewAuthority(rand.Reader, "test", now, 24*time.Hour))
	c.Write("ca.pem", ca.Certificate())
	c.Write("node.pem", must(ca.Issue(rand.Reader, "node", []string{"127.0.0.1"}, now, 24*time.Hour)))
	c.roots = x509.NewCertPool()
	c.roots.AppendCertsFromPEM(ca.Certificate())
}

// propertiesOf returns a file that both products use.
func (c *Cluster) propertiesOf(m *Member) []string {
	var listeners, voters, controllers []string
	for _, other := range c.Members {
		if other.Controller != "" {
			voters = append(voters, fmt.Sprint(other.ID, "@", other.Controller))
			controllers = append(controllers, other.Controller)
		}
	}
	if m.Address != "" {
		listeners = append(listeners, "BROKER://"+m.Address)
	}
	if m.Controller != "" {
		listeners = append(listeners, "CONTROLLER://"+m.Controller)
	}
	quorum := "controller.quorum.voters=" + strings.Join(voters, ",")
	if c.Dynamic {
		quorum = "controller.quorum.bootstrap.servers=" + strings.Join(controllers, ",")
	}
	replicas := len(c.Addresses())
	lines := []string{
		fmt.Sprint("node.id=", m.ID), "process.roles=" + m.roles, "log.dirs=" + m.Data(), quorum,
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
	return slices.Concat(lines, c.security(m), c.Properties)
}

// security returns the properties of the listeners. Brokers authenticate with SCRAM, and to
// the controllers with a certificate.
func (c *Cluster) security(m *Member) []string {
	if !c.Secured {
		return []string{"listener.security.protocol.map=BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT"}
	}
	lines := []string{
		"listener.security.protocol.map=BROKER:SASL_SSL,CONTROLLER:SSL",
		"ssl.keystore.type=PEM", "ssl.keystore.location=node.pem", "ssl.truststore.type=PEM",
		"ssl.truststore.location=ca.pem",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:CN=node;User:broker;User:admin",
	}
	if m.Controller != "" {
		lines = append(lines, "listener.name.controller.ssl.client.auth=required")
	}
	if m.Address != "" {
		lines = append(lines, "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
			"listener.name.broker.scram-sha-512.sasl.jaas.config="+
				"org.apache.kafka.common.security.scram.ScramLoginModule required "+
				`username="broker" password="`+password+`";`)
	}
	return lines
}

// Addresses returns the client addresses of all brokers.
func (c *Cluster) Addresses() (addresses []string) {
	for _, m := range c.Members {
		if m.Address != "" {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}

// As returns the options with which a client authenticates as a user.
func (c *Cluster) As(user string) []kgo.Opt {
	if !c.Secured {
		return nil
	}
	return []kgo.Opt{
		kgo.DialTLSConfig(&tls.Config{RootCAs: c.roots, MinVersion: tls.VersionTLS12}),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
	}
}

// LogFile returns the path of a node's output.
func (c *Cluster) LogFile(m *Member) string {
	return filepath.Join(c.logs, fmt.Sprint("node-", m.ID, ".log"))
}

// Log returns the output of all runs of a node.
func (c *Cluster) Log(m *Member) string {
	text, _ := os.ReadFile(c.LogFile(m)) // empty before the first start
	return string(text)
}

// launcher runs Kafka in the cluster's directory.
func (c *Cluster) launcher() apachekafka.Launcher {
	flags := c.JVMFlags
	if flags == nil {
		flags = []string{"-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	}
	return apachekafka.Launcher{Jars: c.Kafka.Jars, Dir: c.Dir, Flags: flags}
}

// Format runs Kafka's storage tool. flags apply to the controllers.
func (c *Cluster) Format(m *Member, flags ...string) {
	if m.Controller == "" { // the tool writes nothing else that a broker needs, and takes seconds
		check(c.T, os.Mkdir(filepath.Join(c.Dir, m.Data()), 0o700))
		c.Write(m.Data()+"/meta.properties",
			fmt.Appendf(nil, "version=1\ncluster.id=%s\nnode.id=%d\n", ClusterID, m.ID))
		return
	}
	if c.Dynamic {
		flags = append(flags, "--standalone")
	}
	if c.Secured {
		for _, user := range []string{"broker", "admin", "alice"} {
			flags = append(flags, "--add-scram", fmt.Sprintf("SCRAM-SHA-512=[name=%s,password=%s]", user, password))
		}
	}
	check(c.T, c.launcher().Format(m.Config(), ClusterID, flags...))
}

// StartKafka starts nodes with timeouts for a busy host, and first formats those that are new.
func (c *Cluster) StartKafka(ids ...int32) {
	for _, id := range ids {
		if _, err := os.Stat(filepath.Join(c.Dir, c.Node(id).Data())); err != nil {
			c.Format(c.Node(id))
		}
	}
	for _, id := range ids {
		c.run(c.Node(id), c.launcher().Server(c.Node(id).Config(),
			"controller.quorum.fetch.timeout.ms=6000", "controller.quorum.election.timeout.ms=2000",
			"log.initial.task.delay.ms=1000"))
	}
}

// Join starts a new Moldau broker.
func (c *Cluster) Join(id int32) { c.StartMoldau(id, "--set", "moldau.mixed.cluster.enable=true") }

// StartMoldau starts a node with Moldau.
func (c *Cluster) StartMoldau(id int32, flags ...string) {
	c.run(c.Node(id), c.Command(id, slices.Concat([]string{"start", "--http", c.Node(id).HTTP}, flags)...))
}

// Command returns a moldau command for a node.
func (c *Cluster) Command(id int32, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.T.Context(), node.Binary(c.T), append(args, "--config", c.Node(id).Config())...)
	cmd.Dir = c.Dir
	return cmd
}

// Succeeds runs a moldau command for a node, and expects text in its output.
func (c *Cluster) Succeeds(id int32, want string, args ...string) {
	c.T.Helper()
	out, err := c.Command(id, args...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		c.T.Fatalf("%v on node %d: %v, want %q:\n%s", args, id, err, want, out)
	}
	c.T.Logf("%v: %s", args, out)
}

// Fails is like Succeeds for a command that must fail.
func (c *Cluster) Fails(id int32, want string, args ...string) {
	c.T.Helper()
	cmd := c.Command(id, args...)
	timer := time.AfterFunc(WaitTimeout, func() { _ = cmd.Cancel() }) // a node that starts would run forever
	defer timer.Stop()
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		c.T.Fatalf("%v on node %d: %v, want an error with %q:\n%s", args, id, err, want, out)
	}
}

func (c *Cluster) run(m *Member, cmd *exec.Cmd) {
	log := must(os.OpenFile(c.LogFile(m), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	check(c.T, cmd.Start())
	exited := make(chan struct{})
	m.Process, m.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // the next start or conversion checks how the node has stopped
		close(exited)
	}()
}

// Stop signals the nodes that are running, and waits until they have exited.
func (c *Cluster) Stop(signal os.Signal, members ...*Member) {
	members = slices.DeleteFunc(slices.Clone(members), func(m *Member) bool { return m.Process == nil })
	for _, m := range members {
		_ = m.Process.Process.Signal(signal) // it may have exited
	}
	for _, m := range members {
		c.AwaitExit(m)
	}
}

// AwaitExit waits until a node has exited.
func (c *Cluster) AwaitExit(m *Member) {
	select {
	case <-m.exited:
		m.Process, m.exited = nil, nil
	case <-time.After(WaitTimeout):
		c.T.Fatalf("node %d did not stop", m.ID)
	}
}

// Fallen returns an error if a node has exited without having been stopped.
func (c *Cluster) Fallen() error {
	for _, m := range c.Members {
		select {
		case <-m.exited:
			return fmt.Errorf("node %d has exited", m.ID)
		default:
		}
	}
	return nil
}

// Await repeats an attempt until it succeeds. It fails immediately if a node has exited.
func (c *Cluster) Await(what string, attempt func() error) {
	c.T.Helper()
	err := wait.Every(WaitTimeout, 250*time.Millisecond, func() error {
		err := c.Fallen()
		if err != nil {
			return wait.Abort(err)
		}
		return attempt()
	})
	if err != nil {
		c.T.Fatalf("%s: %v", what, err)
	}
	c.T.Log(time.Now().Format(time.TimeOnly), what)
}

// AwaitLog waits until a node has logged a text.
func (c *Cluster) AwaitLog(id int32, text string) {
	c.T.Helper()
	c.Await("log line "+text, func() error {
		return wait.Expect(strings.Contains(c.Log(c.Node(id)), text), "it is missing")
	})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
