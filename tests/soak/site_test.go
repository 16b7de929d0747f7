package soak

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// site is a cluster. The first nodes are its voters.
type site struct {
	name   string
	voters []string
	// kafka and controllers hold the listeners of the nodes.
	kafka, controllers map[string]string
	// urls holds the addresses of the services.
	urls map[string]string
	// properties has the additional lines of each node's file.
	properties []string
}

func (c *company) newSite(name string, voters ...string) *site {
	s := &site{name: name, voters: voters, kafka: map[string]string{}, controllers: map[string]string{}, urls: map[string]string{}}
	for _, voter := range voters {
		s.kafka[voter], s.controllers[voter] = ports.Address(c), ports.Address(c)
	}
	for _, service := range []string{"registry", "connect", "sql", "mirror"} {
		s.urls[service] = "https://" + ports.Address(c)
	}
	return s
}

func (s *site) seeds() string { return strings.Join(slices.Sorted(maps.Values(s.kafka)), ",") }

// env returns the variables with which commands connect as a user.
func (s *site) env(user string) []string {
	return []string{
		"MOLDAU_BROKERS=" + s.seeds(), "MOLDAU_TLS_CA=certs/ca.pem", "MOLDAU_USER=" + user, "MOLDAU_PASSWORD_FILE=" + user + ".password",
		"MOLDAU_REGISTRY=" + s.urls["registry"], "MOLDAU_CONNECT=" + s.urls["connect"], "MOLDAU_SQL=" + s.urls["sql"],
	}
}

// nodeID returns the number at the end of a node's name, or 1.
func nodeID(name string) string {
	id, numbered := strings.CutPrefix(name, "node")
	if numbered {
		return id
	}
	return "1"
}

// startClusters starts the primary cluster and the standby, with their users.
func (c *company) startClusters() {
	c.say("starting the clusters")
	if c.onHosts() {
		c.primary = c.initCluster()
		for _, name := range voters {
			c.installNode(name)
		}
	} else {
		c.run(nil, "moldau cert init")
		c.writeFile("admin.password", password("admin"))
		c.primary = c.newSite("primary", voters...)
		c.primary.properties = []string{"moldau.store.url=" + c.storeURL("primary"), "moldau.backup.enable=true"}
	}
	c.client = c.newClient()
	c.standby = c.newSite("standby", "standby")
	c.standby.properties = []string{"moldau.store.url=" + c.storeURL("standby")}
	c.mountSmallDisk()
	var nodes []*member
	for _, s := range []*site{c.primary, c.standby} {
		c.run(nil, "moldau keys generate "+s.name+".key")
		for _, name := range s.voters {
			nodes = append(nodes, c.startNode(s, name, "--first-user admin --first-user-password-file admin.password"))
		}
	}
	c.awaitReady(nodes...)
	if c.onHosts() {
		c.createUsers(c.primary, primaryACLsOnHosts)
		c.run(c.primary, "moldau acl add --allow moldau-connect --producer --consumer --topic shop. --prefixed")
		c.run(c.primary, "moldau acl add --allow moldau-connect --consumer --topic report. --prefixed")
	} else {
		c.createUsers(c.primary, primaryACLs)
	}
	c.createUsers(c.standby, standbyACLs)
}

// startNode configures and starts a node. Only its first start has the flags.
func (c *company) startNode(s *site, name, flags string) *member {
	if c.hosts[name] != nil {
		return c.startOnHost(name)
	}
	c.run(nil, "moldau cert issue "+name+" --host 127.0.0.1")
	var quorum []string
	for _, voter := range s.voters {
		quorum = append(quorum, nodeID(voter)+"@"+s.controllers[voter])
	}
	roles, listeners := "broker", "CLIENTS://"+s.kafka[name]
	if slices.Contains(s.voters, name) {
		roles, listeners = "broker,controller", listeners+",CONTROLLER://"+s.controllers[name]
	}
	http := ports.Address(c)
	c.writeFile(name+".properties", append([]string{
		"node.id=" + nodeID(name), "process.roles=" + roles, "listeners=" + listeners, "moldau.http.listen=" + http,
		"controller.quorum.voters=" + strings.Join(quorum, ","),
		"listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL", "controller.listener.names=CONTROLLER", "inter.broker.listener.name=CLIENTS",
		"ssl.keystore.location=certs/" + name + ".pem", "ssl.truststore.location=certs/ca.pem", "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN", jaas("node"),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:node",
	}, c.nodeProperties(s, name)...)...)
	line := "moldau start --config " + name + ".properties"
	if name == c.victim {
		line = c.withSmallDisk(line)
	}
	m := c.add(name, "http://"+http, line+" "+flags)
	m.line = line
	return m
}

// nodeProperties returns the properties of a node other than its addresses and its security.
func (c *company) nodeProperties(s *site, name string) []string {
	return append([]string{
		"log.dirs=" + c.path(name+"/data"),
		"moldau.audit.file=" + c.path("logs/"+name+".audit.jsonl"), "moldau.encryption.key=file://" + c.path(s.name+".key"), "auto.create.topics.enable=false",
		"offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4", "share.coordinator.state.topic.num.partitions=4",
		// Retention, compaction and leader elections must occur many times in a run.
		"log.retention.check.interval.ms=5000", "log.segment.delete.delay.ms=5000", "leader.imbalance.check.interval.seconds=20", "replica.lag.time.max.ms=10000",
		// Long failure timeouts suit a busy host.
		"broker.session.timeout.ms=4000", "moldau.raft.heartbeat.ms=2000", "moldau.raft.lease.ms=2000",
		"controller.quorum.election.timeout.ms=2000", "moldau.disk.stall.ms=60000",
	}, s.properties...)
}

// startService configures and starts a service that has its own user, and authenticates its callers over HTTPS.
func (c *company) startService(s *site, service, command string, properties ...string) *member {
	name := service
	if s != c.primary && service != "mirror" {
		name = s.name + "-" + service
	}
	c.run(nil, "moldau cert issue "+name+" --host 127.0.0.1")
	c.writeFile(name+".properties", slices.Concat(properties, s.clientProperties("", service), []string{
		"listeners=" + s.urls[service], "ssl.keystore.location=certs/" + name + ".pem", "authentication.method=BASIC",
	})...)
	return c.add(name, s.urls[service], fmt.Sprintf("moldau %s --config %s.properties", command, name))
}

func (s *site) clientProperties(prefix, user string) (lines []string) {
	for _, line := range []string{
		"bootstrap.servers=" + s.seeds(), "security.protocol=SASL_SSL", "ssl.truststore.location=certs/ca.pem", "sasl.mechanism=SCRAM-SHA-512", jaas(user),
	} {
		lines = append(lines, prefix+line)
	}
	return lines
}
