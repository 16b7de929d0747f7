package peer

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// This file starts clusters that are secured as production clusters are. Replicas and controllers use TLS. Clients
// use TLS and SCRAM, and need ACLs. Only the benchmark's own probes use the plaintext listener.

// securedNode holds the addresses of a node's listeners.
type securedNode struct{ plain, clients, replicas, controller, http string }

func reserveSecured(n int) (nodes []securedNode, controllers []string, err error) {
	for range n {
		a, err := ports.Reserve(5)
		if err != nil {
			return nil, nil, err
		}
		nodes = append(nodes, securedNode{a[0], a[1], a[2], a[3], a[4]})
		controllers = append(controllers, a[3])
	}
	return nodes, controllers, nil
}

// clusterSettings returns the properties for a node of either system.
func (g *Guard) clusterSettings(a securedNode) []string {
	return []string{
		fmt.Sprintf("listeners=PLAINTEXT://%s,GUARDED://%s,REPLICAS://%s,CONTROLLER://%s",
			a.plain, a.clients, a.replicas, a.controller),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,GUARDED:SASL_SSL,REPLICAS:SSL,CONTROLLER:SSL",
		"inter.broker.listener.name=REPLICAS",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + g.keys,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + g.authority,
		"sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.guarded.scram-sha-512.sasl.jaas.config=" + scramModule + ";",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}
}

const scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"

// MoldauCluster starts n secured Moldau nodes, and waits until the user Driver can sign in.
func (g *Guard) MoldauCluster(binary, data string, n int) (*Cluster, error) {
	return g.cluster("moldau", data, n, func(id int, dir string, a securedNode, controllers []string) (*Server, error) {
		command := []string{
			binary, "start", "--node-id", fmt.Sprint(id), "--data", dir, "--voters", voters(controllers),
			"--http", a.http, "--set", "moldau.http.metrics.token.file=" + g.token,
		}
		for _, s := range g.clusterSettings(a) {
			command = append(command, "--set", s)
		}
		return Start(Spec{Name: "moldau", Addr: a.plain, HTTP: a.http, Data: dir, Command: command})
	})
}

// KafkaCluster is like MoldauCluster for Kafka.
func (g *Guard) KafkaCluster(k Kafka, data string, n int) (*Cluster, error) {
	cluster := newClusterID()
	return g.cluster("kafka", data, n, func(id int, dir string, a securedNode, controllers []string) (*Server, error) {
		clients := make([]string, n)
		clients[id-1] = a.plain
		return k.start(dir, cluster, id, clients, controllers, g.clusterSettings(a)...)
	})
}

// securedStart starts the node with an ID.
type securedStart func(id int, dir string, a securedNode, controllers []string) (*Server, error)

func (g *Guard) cluster(name, data string, n int, start securedStart) (*Cluster, error) {
	nodes, controllers, err := reserveSecured(n)
	if err != nil {
		return nil, err
	}
	starts := make([]func() (*Server, error), n)
	for i, a := range nodes {
		starts[i] = func() (*Server, error) {
			s, err := start(i+1, filepath.Join(data, fmt.Sprint(i+1)), a, controllers)
			if err == nil {
				s.Guarded = a.clients
			}
			return s, err
		}
	}
	c, err := newCluster(name, starts)
	if err != nil {
		return nil, err
	}
	return c, g.admit(c)
}

// admitTimeout is how long a secured cluster may take to start.
const admitTimeout = 3 * time.Minute

// admit creates the user Driver and its ACLs, and waits until all nodes know them.
func (g *Guard) admit(c *Cluster) error {
	if err := c.Await(admitTimeout); err != nil {
		return err
	}
	if err := g.Allow(c.Nodes[0]); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), admitTimeout)
	defer cancel()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(c.Addrs()...))
	if err != nil {
		return err
	}
	defer admin.Close()
	user := kadm.UpsertSCRAM{User: Driver, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: Driver}
	altered, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	if err == nil {
		err = altered.Error()
	}
	for _, addr := range c.Guarded() {
		if err == nil {
			err = wait.Every(admitTimeout, awaitEvery, func() error { return g.signIn(ctx, addr) })
		}
	}
	return err
}

func (g *Guard) signIn(ctx context.Context, addr string) error {
	cl, err := kgo.NewClient(append(g.ClusterClient(), kgo.SeedBrokers(addr))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	return cl.Ping(ctx)
}

// ClusterClient returns the options for a client of a secured cluster.
func (g *Guard) ClusterClient() []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(g.tls), kgo.SASL(scram.Auth{User: Driver, Pass: Driver}.AsSha512Mechanism())}
}

// JavaClient returns the same options as properties for Java's clients.
func (g *Guard) JavaClient() []string {
	return []string{
		"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
		fmt.Sprintf("sasl.jaas.config=%s username=%q password=%[2]q;", scramModule, Driver),
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + g.authority,
	}
}
