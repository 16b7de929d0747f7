package clusterinit

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/cmd/internal/cli/clientfile"
	"github.com/moldau/moldau/cmd/internal/cli/monitoring"
	"github.com/moldau/moldau/cmd/internal/node/systemd"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/health/scrape"
	"github.com/moldau/moldau/internal/protocol/zones"
)

const (
	stateDefault = "/var/lib/moldau"

	adminUser = "admin"
	nodeUser  = "moldau-node"

	public, secret, executable fs.FileMode = 0o644, 0o600, 0o755
)

// The files that other code refers to. The names of the CA's files are those of moldau cert.
const (
	layoutFile   = "cluster.json"
	secretsFile  = "secrets.properties"
	serverFile   = "server.properties"
	trustFile    = "ca.pem"
	caKeyFile    = "ca-key.pem"
	keystoreFile = "node.pem"
	tokenFile    = "metrics-token"
	adminFile    = "admin/client.properties"

	adminLibrdkafkaFile = "admin/librdkafka.properties"
)

// The properties of secretsFile.
const (
	adminKey    = "admin.password"
	nodeKey     = "node.password"
	servicesKey = "services.secret"
	metricsKey  = "metrics.token"
)

type file struct {
	text string
	mode fs.FileMode
}

// tree holds files by their path in the cluster's directory.
type tree map[string]file

func hostPath(h host, name string) string { return path.Join("hosts", h.Name, name) }

// secrets are the random values of a cluster.
type secrets struct{ admin, node, services, metrics string }

func (s secrets) ofHosts() string {
	return fmt.Sprintf(`# The secrets of the cluster. They are the same on all hosts.

# The initial password of the user %s.
admin.password=%s
# The password with which the nodes authenticate to each other.
node.password=%s
# The source of the passwords of the services.
services.secret=%s
`, adminUser, s.admin, s.node, s.services)
}

func (s secrets) file() file {
	return file{s.ofHosts() + "# The token with which Prometheus scrapes all processes.\nmetrics.token=" + s.metrics + "\n", secret}
}

// renderer renders the files that follow from a layout. Those are all files except the keys.
type renderer struct {
	*layout
	secrets secrets
	trusted string
	// defaultPorts has the ports by their names in --ports.
	defaultPorts map[string]int
}

// address returns the address of a host's port.
func (r renderer) address(h host, port string) string { return address(h.Name, r.port(port)) }

func (r renderer) port(name string) int { return cmp.Or(r.Ports[name], r.defaultPorts[name]) }

func (r renderer) files() (tree, error) {
	client := clientfile.Client{
		Brokers: r.brokers(), User: adminUser, Password: r.secrets.admin, Mechanism: "SCRAM-SHA-512",
		TLS: true, Truststore: path.Join(r.Directory, trustFile), TruststoreType: "PEM",
		Registries: strings.Join(r.urls("registry", r.seeds()), ","),
	}
	all := tree{
		adminFile:                 {string(client.Java()), secret},
		adminLibrdkafkaFile:       {string(client.Librdkafka()), secret},
		"prometheus/" + trustFile: {r.trusted, public},
		"prometheus/" + tokenFile: {r.secrets.metrics + "\n", secret},
	}
	monitoringFiles, err := monitoring.Files(r.scrapeConfig())
	if err != nil {
		return nil, err
	}
	for name, text := range monitoringFiles { //det:ok fills a map
		all[name] = file{string(text), public}
	}
	unit, err := systemd.Unit{Mount: r.Data}.Render()
	if err != nil {
		return nil, err
	}
	if !r.isTrial() {
		all[restartFile] = r.script(restartScript, r.Hosts, ".")
	}
	for _, h := range r.Hosts {
		add := func(name, text string, mode fs.FileMode) { all[hostPath(h, name)] = file{text, mode} }
		add(serverFile, r.serverProperties(h), public)
		add(secretsFile, r.secrets.ofHosts(), secret)
		add(tokenFile, r.secrets.metrics+"\n", secret)
		add(trustFile, r.trusted, public)
		for _, name := range r.servicesOf(h) {
			add(name+".properties", r.withProperties(name, r.serviceProperties(h, name)), public)
		}
		if !r.isTrial() {
			add("moldau.service", string(unit), public)
			add("install.sh", installScript, executable)
			add("identity", r.identity(h), public)
			add("environment", environmentFile, secret)
			add("logrotate.conf", logrotateFile, public)
		}
	}
	return all, nil
}

func (r renderer) brokers() string { return r.addresses(r.seeds()) }

func (r renderer) addresses(brokers []host) string {
	var all []string
	for _, h := range brokers {
		all = append(all, r.address(h, clientPort))
	}
	return strings.Join(all, ",")
}

// urls returns the addresses of a service on brokers.
func (r renderer) urls(service string, brokers []host) (all []string) {
	for _, h := range brokers {
		if slices.Contains(r.Services, service) {
			all = append(all, "https://"+r.address(h, service))
		}
	}
	return all
}

func (r renderer) servicesOf(h host) []string {
	if !h.isBroker() {
		return nil
	}
	return r.Services
}

// context returns the administrator's context. It has no user of its own, which would override the
// user of another --command-config.
func (r renderer) context() clikit.Context {
	brokers := r.where(host.isBroker)
	c := clikit.Context{Brokers: r.addresses(brokers), CommandConfig: path.Join(r.Directory, adminFile)}
	c.Services = map[string]string{}
	for _, service := range []string{"registry", "connect", "sql"} {
		if urls := r.urls(service, brokers); len(urls) > 0 {
			c.Services[service] = strings.Join(urls, ",")
		}
	}
	return c
}

func (r renderer) scrapeConfig() scrape.Config {
	config := scrape.Config{Comment: "Scrapes the nodes and the services of the cluster " + r.Name + ".", CAFile: trustFile, TokenFile: tokenFile}
	config.Cluster = r.Name
	add := func(kind string, h host, port int) {
		config.Targets = append(config.Targets, scrape.Target{Kind: kind, Address: address(h.Name, port), TLS: true, Auth: scrape.Token})
	}
	for _, h := range r.Hosts {
		add(scrape.Node, h, r.port(httpPort))
		for _, service := range r.servicesOf(h) {
			add(service, h, r.port(service))
		}
	}
	return config
}

// identity lets install.sh notice the directory of another host or cluster.
func (r renderer) identity(h host) string {
	fingerprint := r.fingerprint(r.secrets.services)
	return fmt.Sprintf("node %d on %s, of the cluster %s (%s)\n", h.ID, h.Name, r.Name, fingerprint)
}

// fingerprint distinguishes the clusters that have the same name.
func (l *layout) fingerprint(servicesSecret string) string {
	sum := sha256.Sum256([]byte("identity " + servicesSecret))
	return cmp.Or(l.Fingerprint, fmt.Sprintf("%x", sum[:4]))
}

// directories returns the locations of a node's configuration, data and audit log.
func (r renderer) directories(h host) (config, state, logs string) {
	if r.isTrial() {
		own := path.Join(r.Directory, hostPath(h, ""))
		return own, own, own
	}
	return "/etc/moldau", cmp.Or(r.Data, stateDefault), "/var/log/moldau"
}

// bindHost is empty except in a trial. A host's name can resolve to a loopback address on the host
// itself, or to the address of a router.
func (r renderer) bindHost(h host) string {
	if r.isTrial() {
		return h.Name
	}
	return ""
}

// text builds a properties file.
type text struct{ strings.Builder }

func (t *text) line(format string, args ...any) { fmt.Fprintf(t, format+"\n", args...) }

func (r renderer) serverProperties(h host) string {
	return r.withProperties("", r.generatedProperties(h))
}

// generatedProperties returns the properties of a node without those of --set.
func (r renderer) generatedProperties(h host) string {
	config, state, logs := r.directories(h)
	secretRef := func(key string) string { return fmt.Sprintf("${file:%s/%s:%s}", config, secretsFile, key) }
	var listeners, advertised, voters, others []string
	listen := func(name string, port int) {
		listeners = append(listeners, name+"://"+address(r.bindHost(h), port))
		advertised = append(advertised, name+"://"+address(h.Name, port))
	}
	httpsListener := "CONTROLLER"
	if h.isBroker() {
		httpsListener = "CLIENTS"
		listen("CLIENTS", r.port(clientPort))
	}
	if h.isVoter() {
		listen("CONTROLLER", r.port(controllerPort))
	}
	for _, voter := range r.where(host.isVoter) {
		voters = append(voters, fmt.Sprint(voter.ID, "@", r.address(voter, controllerPort)))
		if voter.ID != h.ID {
			others = append(others, r.address(voter, controllerPort))
		}
	}

	var t text
	t.line("# Node %d of the cluster %s. You can edit this file. It has no secrets.", h.ID, r.Name)
	t.line("node.id=%d", h.ID)
	t.line("process.roles=%s", h.Role)
	if h.Rack != "" {
		t.line("broker.rack=%s", h.Rack)
	}
	if h.Joins {
		t.line("controller.quorum.bootstrap.servers=%s", strings.Join(others, ","))
	} else {
		t.line("controller.quorum.voters=%s", strings.Join(voters, ","))
	}
	t.line("log.dirs=%s/data", state)
	if r.Replicas > 0 {
		t.line("default.replication.factor=%d", r.Replicas)
	}

	t.line("\n# All connections use TLS and a password. The node reloads a renewed certificate.")
	t.line("listeners=%s", strings.Join(listeners, ","))
	t.line("advertised.listeners=%s", strings.Join(advertised, ","))
	t.line("listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL")
	t.line("controller.listener.names=CONTROLLER")
	if h.isBroker() {
		t.line("inter.broker.listener.name=CLIENTS")
	}
	t.line("ssl.keystore.location=%s/%s", config, keystoreFile)
	t.line("ssl.truststore.location=%s/%s", config, trustFile)
	t.line("sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256")
	t.line("config.providers=file")
	t.line("config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider")
	t.line(`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`, nodeUser, secretRef("node.password"))

	t.line("\n# Only the super users may do what no ACL allows. The audit log records changes and denials.")
	t.line("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	t.line("super.users=User:%s;User:%s", adminUser, nodeUser)
	t.line("moldau.first.user=%s", adminUser)
	t.line("moldau.first.user.password=%s", secretRef("admin.password"))
	t.line("moldau.audit.file=%s/audit.jsonl", logs)
	if h.isBroker() {
		t.line("moldau.audit.topic=%s", audit.DefaultTopic)
	}

	t.line("\n# Metrics need the token. Profiles and other diagnostics are served only to this host.")
	t.line("moldau.http.listen=%s:%d", r.bindHost(h), r.port(httpPort))
	t.line("moldau.http.tls.listener=%s", httpsListener)
	t.line("moldau.http.metrics.token.file=%s/%s", config, tokenFile)
	t.line("moldau.http.diagnostics=local")
	t.line("\n# The console shows the profiles of the last hour to users who may describe the cluster.")
	t.line("moldau.profiling.enable=true")

	var services []string
	for _, name := range r.servicesOf(h) {
		services = append(services, fmt.Sprintf("%s=%s/%[1]s.properties", name, config))
	}
	if len(services) > 0 {
		t.line("\n# The services use this node's host, certificate and users. Each runs as one user, such as moldau-%s.", r.Services[0])
		t.line("moldau.services=%s", strings.Join(services, ",\\\n  "))
		t.line("moldau.services.inherit=true")
		t.line("moldau.services.secret=%s", secretRef("services.secret"))
	}
	if r.Store != "" {
		t.line("\n# The object store holds the backups, and the topics with remote.storage.enable=true.")
		t.line("moldau.store.url=%s", strings.ReplaceAll(r.Store, `\`, `\\`))
		t.line("moldau.backup.enable=true")
	}
	if r.ReplicationPath != "" && h.isVoter() { // the controllers create the topics
		t.line("\n# The path on which new topics replicate to other racks.")
		t.line("%s=%s", zones.PathProperty, r.ReplicationPath)
	}
	return t.String()
}

func (r renderer) serviceProperties(h host, service string) string {
	_, state, _ := r.directories(h)
	var t text
	const heading = "# The service %s, at https://%s. It inherits its address and its security from the node."
	t.line(heading, service, r.address(h, service))
	if port := r.Ports[service]; port != 0 {
		t.line("listeners=https://%s", address(r.bindHost(h), port))
	}
	if extra := r.certifiedNames(h)[1:]; len(extra) > 0 {
		t.line("moldau.http.hosts=%s", strings.Join(extra, ","))
	}
	switch service {
	case "sql":
		t.line("ksql.streams.state.dir=%s/sql", state)
		t.line("# PostgreSQL clients also need TLS and a user of the cluster.")
		t.line("moldau.sql.postgres.listener=%s:%d", r.bindHost(h), r.port(postgresPort))
	case "connect":
		t.line("# Connectors reach only these directories and variables. Never list the node's files or data.")
		if !r.isTrial() { // the node can create a directory only there
			state = stateDefault
		}
		t.line("moldau.connector.paths=%s/connect/", state)
		t.line("moldau.connector.variables=")
		t.line("# Iceberg tables need 'moldau cluster init --set connect:moldau.tables.warehouse=s3://BUCKET/PATH'.")
	case "console":
		t.line("moldau.console.name=%s", r.Name)
	}
	return t.String()
}

// releasedGitIgnore is the file of version 0.5.0.
const releasedGitIgnore = `# The secrets of the cluster, and the data of a trial.
ca-key.pem
secrets.properties
metrics-token
node.pem
environment
/admin/
/hosts/*/audit.jsonl*
/hosts/*/data/
/hosts/*/sql/
`

const gitIgnoreFile = releasedGitIgnore + `
# A file that you add to a host's directory may have secrets too. If it has none, list it below.
/hosts/*/*
!/hosts/*/balancer.properties
!/hosts/*/ca.pem
!/hosts/*/connect.properties
!/hosts/*/console.properties
!/hosts/*/identity
!/hosts/*/install.sh
!/hosts/*/logrotate.conf
!/hosts/*/moldau.service
!/hosts/*/registry.properties
!/hosts/*/rest.properties
!/hosts/*/server.properties
!/hosts/*/sql.properties
`

const environmentFile = `# The environment variables of the node and its services, as NAME=value.
# Put the credentials of the object store here, unless the host has a cloud identity.
#AWS_ACCESS_KEY_ID=
#AWS_SECRET_ACCESS_KEY=
#AWS_REGION=
`

const logrotateFile = `# Keeps the audit log for a year. The node continues its hash chain in the new file.
/var/log/moldau/audit.jsonl {
	su moldau moldau
	weekly
	rotate 52
	compress
	delaycompress
	missingok
	notifempty
}
`
