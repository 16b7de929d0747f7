package recovery

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const startCommand = "moldau start --config server.properties"

// services run with the first node of a site.
var services = []string{"registry", "connect", "sql", "console", "balancer"}

// site is a cluster of three nodes.
type site struct {
	*scenario
	name  string
	hosts []*host
	urls  map[string]string // by service
	// store is the prefix in the bucket.
	store string
	// idle is set if the site runs no services.
	idle bool
	// diskSize is the size of each node's file system, or empty for that of the host.
	diskSize string
}

// host has the files of a node.
type host struct {
	id                       int
	dir                      string
	kafka, guest, controller string // the listeners; only guest authenticates its clients
	joins                    bool   // the configuration has no voters
	node                     *shell.Process
}

// newSite returns a site whose nodes are not started yet.
func (s *scenario) newSite(name, store string) *site {
	c := &site{scenario: s, name: name, store: store, urls: map[string]string{}}
	for _, service := range services {
		c.urls[service] = "http://" + ports.Address(s.T)
	}
	for id := 1; id <= node.Nodes; id++ {
		h := &host{id: id, dir: filepath.Join(s.dir, fmt.Sprint(name, id)), kafka: ports.Address(s.T), guest: ports.Address(s.T), controller: ports.Address(s.T)}
		must(s.T, os.MkdirAll(filepath.Join(h.dir, "data"), 0o700))
		c.hosts = append(c.hosts, h)
	}
	s.examples = append(s.examples, "context:"+name, c.seeds())
	s.Cleanup(c.logProblems)
	return c
}

// primary starts a site, and fills it.
func (s *scenario) primary() *site {
	c := s.newSite("primary", "prod")
	c.start(startCommand, c.hosts...)
	c.fill()
	return c
}

var uninteresting = regexp.MustCompile(`level=INFO|msg=raft |msg=controller-away|msg=waiting-for-controllers|^ready `)

func (c *site) logProblems() {
	for _, h := range c.hosts {
		if !c.Failed() || h.node == nil {
			continue
		}
		lines := slices.DeleteFunc(strings.Split(h.node.Output(), "\n"), func(line string) bool { return uninteresting.MatchString(line) })
		c.Logf("the last problems of node %d of %s:\n%s", h.id, c.name, strings.Join(lines[max(0, len(lines)-15):], "\n"))
	}
}

func (c *site) seeds() string {
	var all []string
	for _, h := range c.hosts {
		all = append(all, h.kafka)
	}
	return strings.Join(all, ",")
}

func (c *site) writeFile(h *host, name string, lines ...string) {
	must(c.T, os.WriteFile(filepath.Join(h.dir, name), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
}

// storeURL returns the site's store. Without a bucket, that is a directory.
func (c *site) storeURL() string {
	if c.bucket.Client == nil {
		return "file://" + filepath.Join(c.dir, "store")
	}
	return c.bucket.URL(c.store)
}

// configure writes a host's properties files.
func (c *site) configure(h *host) {
	properties := []string{
		fmt.Sprint("node.id=", h.id), "process.roles=broker,controller", "log.dirs=" + filepath.Join(h.dir, "data"), "moldau.http.listen=127.0.0.1:0",
		fmt.Sprintf("listeners=PLAINTEXT://%s,GUEST://%s,CONTROLLER://%s", h.kafka, h.guest, h.controller),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,GUEST:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"controller.listener.names=CONTROLLER", "inter.broker.listener.name=PLAINTEXT",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"moldau.audit.file=" + filepath.Join(h.dir, "audit.jsonl"), "moldau.encryption.key=file://" + filepath.Join(c.dir, "master.key"),
		"moldau.store.url=" + c.storeURL(), "moldau.backup.enable=true", "moldau.backup.interval.ms=5000",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2", "group.initial.rebalance.delay.ms=0",
		"log.retention.check.interval.ms=1000", "log.segment.delete.delay.ms=500",
		// Long failure timeouts suit a busy host.
		"broker.session.timeout.ms=4000", "moldau.raft.heartbeat.ms=2000", "moldau.raft.lease.ms=2000",
		"controller.quorum.election.timeout.ms=2000", "moldau.disk.stall.ms=60000",
	}
	if !h.joins {
		var voters []string
		for _, voter := range c.hosts {
			voters = append(voters, fmt.Sprint(voter.id, "@", voter.controller))
		}
		properties = append(properties, "controller.quorum.voters="+strings.Join(voters, ","))
	}
	if h.id == 1 && !c.idle {
		properties = append(properties, "moldau.services="+c.configureServices(h))
	}
	c.writeFile(h, "server.properties", properties...)
}

func (c *site) configureServices(h *host) string {
	own := map[string][]string{
		"connect": {"offset.storage.partitions=1", "status.storage.partitions=1"},
		"sql": {"moldau.sql.postgres.listener=none", "ksql.streams.state.dir=" + filepath.Join(h.dir, "sql"),
			"ksql.schema.registry.url=" + c.urls["registry"], "ksql.connect.url=" + c.urls["connect"]},
		"console": {"schema.registry.url=" + c.urls["registry"], "connect.url=" + c.urls["connect"]},
	}
	var list []string
	for _, name := range services {
		c.writeFile(h, name+".properties", append(own[name], "listeners="+c.urls[name], "security.protocol=PLAINTEXT")...)
		list = append(list, name+"="+name+".properties")
	}
	return strings.Join(list, ",")
}

// launch runs a start command on hosts.
func (c *site) launch(line string, hosts ...*host) {
	if c.diskSize != "" {
		line = fmt.Sprintf("%s sh -c 'mount -t tmpfs -o size=%s none data && exec %s'", shell.PrivateMounts, c.diskSize, line)
	}
	for _, h := range hosts {
		c.configure(h)
		h.node = c.spawn(h.dir, line)
	}
}

// start runs a start command on hosts, and waits until their nodes are ready.
func (c *site) start(line string, hosts ...*host) {
	c.Helper()
	c.launch(line, hosts...)
	c.await(func() error {
		for _, h := range hosts {
			if h.node.Exited() {
				return wait.Abort(fmt.Errorf("node %d of %s exited: %v", h.id, c.name, h.node.State))
			}
		}
		waiting := slices.IndexFunc(hosts, func(h *host) bool { return !strings.Contains(h.node.Output(), "ready node=") })
		return wait.Expect(waiting < 0, "a node of %s is not ready", c.name)
	})
}

// restart stops a node gracefully, starts it with a command, and waits until it has caught up.
func (c *site) restart(line string, h *host) {
	c.Helper()
	must(c.T, h.node.Stop())
	c.start(line, h)
	c.awaitReplicas()
}

func (c *site) kill(hosts ...*host) {
	for _, h := range hosts {
		h.node.Kill()
	}
}

// destroy kills nodes and removes their data.
func (c *site) destroy(hosts ...*host) {
	c.kill(hosts...)
	for _, h := range hosts {
		must(c.T, os.RemoveAll(filepath.Join(h.dir, "data")))
	}
}

// log returns the output of the current nodes.
func (c *site) log() (text string) {
	for _, h := range c.hosts {
		text += h.node.Output()
	}
	return text
}

// client returns a new client, because a client does not follow a topic that gets a new ID.
func (c *site) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(c.seeds(), ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.UnknownTopicRetries(100), kgo.RequestTimeoutOverhead(time.Minute))...)
	must(c.T, err)
	c.Cleanup(client.Close)
	return client
}

func (c *site) admin() *kadm.Client { return kadm.NewClient(c.client()) }

// awaitReplicas waits until every partition has three replicas in sync.
func (c *site) awaitReplicas() {
	c.Helper()
	admin := c.admin()
	defer admin.Close()
	c.await(func() error {
		listed, err := admin.ListTopicsWithInternal(c.Context())
		listed.EachPartition(func(p kadm.PartitionDetail) {
			if p.Leader < 0 || len(p.ISR) != node.Nodes {
				err = fmt.Errorf("%s-%d has the leader %d and the ISR %v of %v", p.Topic, p.Partition, p.Leader, p.ISR, p.Replicas)
			}
		})
		return err
	})
}

// request returns the body of a service's successful response.
func (c *site) request(service, method, path, body string) (string, error) {
	req, err := http.NewRequestWithContext(c.Context(), method, c.urls[service]+path, strings.NewReader(body))
	must(c.T, err)
	req.Header.Set("Content-Type", "application/json")
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s %s: %s: %s", service, method, path, resp.Status, text)
	}
	return string(text), err
}

// awaitResponse repeats a request until its response contains a text.
func (c *site) awaitResponse(service, method, path, body, want string) (text string) {
	c.Helper()
	c.await(func() (err error) {
		text, err = c.request(service, method, path, body)
		if err != nil {
			return err
		}
		return wait.Expect(strings.Contains(text, want), "%s: %s returns %s, want %s", service, path, text, want)
	})
	return text
}
