package convert

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// waitTimeout limits every wait. It is not a performance assertion.
const waitTimeout = 5 * time.Minute

// member is a node of a cluster.
type member struct {
	id                        int
	roles                     string
	plain, secure, controller string // listener addresses; empty without the role
	http                      string // Moldau's HTTP listener; empty for none
	process                   *exec.Cmd
	exited                    chan struct{}
}

func (m *member) config() string { return fmt.Sprint("node-", m.id, ".properties") }

// cluster is a set of properties files and data directories, on which Kafka or Moldau runs.
type cluster struct {
	t       *testing.T
	dir     string
	members []*member
	flags   []string // for every moldau command
}

// newCluster writes the properties of nodes with the given roles. A dynamic quorum has no
// controller.quorum.voters.
func newCluster(t *testing.T, dynamic bool, roles ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	var voters, controllers []string
	for i, r := range roles {
		m := &member{id: i + 1, roles: r}
		if strings.Contains(r, "broker") {
			m.plain, m.secure = ports.Address(t), ports.Address(t)
		}
		if strings.Contains(r, "controller") {
			m.controller = ports.Address(t)
			voters, controllers = append(voters, fmt.Sprint(m.id, "@", m.controller)), append(controllers, m.controller)
		}
		c.members = append(c.members, m)
	}
	quorum := "controller.quorum.voters=" + strings.Join(voters, ",")
	if dynamic {
		quorum = "controller.quorum.bootstrap.servers=" + strings.Join(controllers, ",")
	}
	for _, m := range c.members {
		check(t, os.WriteFile(filepath.Join(c.dir, m.config()), []byte(c.properties(m)+quorum+"\n"), 0o600))
	}
	t.Cleanup(func() {
		c.stop(syscall.SIGKILL)
		for _, m := range c.members {
			if text, _ := os.ReadFile(c.logOf(m)); t.Failed() {
				t.Logf("end of node %d's log:\n%s", m.id, text[max(0, len(text)-6000):])
			}
		}
	})
	return c
}

func (c *cluster) properties(m *member) string {
	var listeners []string
	lines := []string{
		fmt.Sprint("node.id=", m.id), "process.roles=" + m.roles, "controller.listener.names=CONTROLLER", "min.insync.replicas=1",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
	}
	dirs := fmt.Sprintf("log.dirs=data-%d-a", m.id)
	if m.plain != "" {
		dirs += fmt.Sprintf(",data-%d-b", m.id)
		listeners = append(listeners, "PLAINTEXT://"+m.plain, "SECURE://"+m.secure)
		lines = append(lines, "inter.broker.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
			"listener.name.secure.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
			"log.retention.hours=-1", "group.initial.rebalance.delay.ms=0", "log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=4000000",
			"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=2", "transaction.state.log.min.isr=1",
			"share.coordinator.state.topic.num.partitions=1", "share.coordinator.state.topic.min.isr=1")
		for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
			lines = append(lines, fmt.Sprint(topic, ".replication.factor=", len(c.brokers())))
		}
	}
	if m.controller != "" {
		listeners = append(listeners, "CONTROLLER://"+m.controller)
	}
	all := strings.Join(listeners, ",")
	return strings.Join(append(lines, dirs, "listeners="+all, "advertised.listeners="+all, ""), "\n")
}

func (c *cluster) brokers() (addresses []string) {
	for _, m := range c.members {
		if m.plain != "" {
			addresses = append(addresses, m.plain)
		}
	}
	return addresses
}

func (c *cluster) logOf(m *member) string {
	return filepath.Join(c.dir, fmt.Sprint("node-", m.id, ".log"))
}

// launcher runs Kafka in the cluster's directory, in a JVM that uses little CPU.
func (c *cluster) launcher(jars kafkajvm.Jars) apachekafka.Launcher {
	return apachekafka.Launcher{Jars: jars.Jars, Flags: append([]string{"-XX:+UseSerialGC"}, jars.Flags...), Dir: c.dir}
}

// format runs Kafka's storage tool. controllerFlags applies to the controllers.
func (c *cluster) format(jars kafkajvm.Jars, controllerFlags ...string) {
	for _, m := range c.members {
		var flags []string
		if m.controller != "" {
			flags = controllerFlags
		}
		check(c.t, c.launcher(jars).Format(m.config(), "bW9sZGF1LWltcG9ydC0wMQ", flags...))
	}
}

// startKafka starts all nodes with timeouts for a busy host. A combined node cannot complete a
// controlled shutdown after the other voters have stopped.
func (c *cluster) startKafka(jars kafkajvm.Jars) {
	for _, m := range c.members {
		c.run(m, c.launcher(jars).Server(m.config(),
			"controller.quorum.fetch.timeout.ms=20000", "controller.quorum.election.timeout.ms=4000", "controller.quorum.request.timeout.ms=10000",
			"broker.session.timeout.ms=30000", "initial.broker.registration.timeout.ms=300000", "log.initial.task.delay.ms=1000",
			"log.flush.start.offset.checkpoint.interval.ms=1000", fmt.Sprint("controlled.shutdown.enable=", m.controller == ""),
		))
	}
}

// startMoldau starts all nodes with a session timeout for a busy host.
func (c *cluster) startMoldau() {
	for _, m := range c.members {
		args := []string{"start", "--config", m.config(), "--http", m.http, "--set", "broker.session.timeout.ms=3000"}
		c.run(m, exec.Command(node.Binary(c.t), append(args, c.flags...)...))
	}
}

func (c *cluster) run(m *member, cmd *exec.Cmd) {
	log := must(os.OpenFile(c.logOf(m), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))
	defer log.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, log, log
	check(c.t, cmd.Start())
	exited := make(chan struct{})
	m.process, m.exited = cmd, exited
	go func() {
		_ = cmd.Wait() // the next conversion checks how the node has stopped
		close(exited)
	}()
}

// stop signals the nodes that are only brokers and waits for them, and then does the same for the
// controllers.
func (c *cluster) stop(signal os.Signal) {
	for _, controllers := range []bool{false, true} {
		var stopping []*member
		for _, m := range c.members {
			if m.process != nil && (m.controller != "") == controllers {
				_ = m.process.Process.Signal(signal) // it may have exited
				stopping = append(stopping, m)
			}
		}
		for _, m := range stopping {
			select {
			case <-m.exited:
				m.process = nil
			case <-time.After(waitTimeout):
				c.t.Fatalf("node %d did not stop", m.id)
			}
		}
	}
}

// moldau runs a command for one node and returns its output.
func (c *cluster) moldau(m *member, args ...string) (string, error) {
	cmd := exec.Command(node.Binary(c.t), slices.Concat(args, []string{"--config", m.config()}, c.flags)...)
	cmd.Dir = c.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// onAll runs a command for each node, or for each controller, and expects text in its output.
// The command must be in the manual.
func (c *cluster) onAll(controllers bool, want string, args ...string) (all string) {
	c.t.Helper()
	line := strings.Join(append([]string{"moldau", args[0], "--config", "server.properties"}, args[1:]...), " ")
	if page := must(os.ReadFile("../../docs/how-to/import-a-kafka-cluster.md")); !strings.Contains(string(page), line+"\n") {
		c.t.Errorf("the manual does not have the command %q", line)
	}
	for _, m := range c.members {
		if controllers && m.controller == "" {
			continue
		}
		out, err := c.moldau(m, args...)
		if err != nil || !strings.Contains(out, want) {
			c.t.Fatalf("%v on node %d: %v, want %q:\n%s", args, m.id, err, want, out)
		}
		all += out
	}
	c.t.Logf("%v:\n%s", args, all)
	return all
}

func (c *cluster) importAll() string {
	c.t.Helper()
	c.onAll(false, "can be imported", "import", "--check")
	return c.onAll(false, "is imported", "import")
}

func (c *cluster) exportAll() {
	c.t.Helper()
	c.onAll(true, "has saved its metadata", "export-to-kafka", "--save-metadata", "voters")
	c.onAll(false, "is exported", "export-to-kafka", "--metadata", "voters")
}

// await repeats an attempt until it succeeds. It fails immediately if a node has exited.
func (c *cluster) await(what string, attempt func() error) {
	c.t.Helper()
	// Polling more often would slow the nodes down.
	err := wait.Every(waitTimeout, 500*time.Millisecond, func() error {
		err := attempt()
		if err == nil {
			return nil
		}
		for _, m := range c.members {
			select {
			case <-m.exited:
				return wait.Abort(fmt.Errorf("node %d has exited", m.id))
			default:
			}
		}
		return err
	})
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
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
