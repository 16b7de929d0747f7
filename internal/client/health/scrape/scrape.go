package scrape

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Node is the kind of brokers and controllers. The kind of a service is its name.
const Node = "moldau"

// Services returns the kinds of all services.
func Services() (kinds []string) {
	for _, t := range Local().Targets {
		if t.Kind != Node {
			kinds = append(kinds, t.Kind)
		}
	}
	return kinds
}

// Auth is the way in which Prometheus authenticates to a target.
type Auth = healthapi.ScrapeAuth

// The values of Auth.
const (
	Open        = healthapi.ScrapeOpen
	Token       = healthapi.ScrapeToken
	Password    = healthapi.ScrapePassword
	OAuth       = healthapi.ScrapeOAuth
	Certificate = healthapi.ScrapeCertificate
)

// Target is a process that serves /metrics.
type Target struct {
	Kind    string
	Address string // host:port
	TLS     bool
	Auth    Auth
	// Optional marks a service that may not exist. It is reported as down only after it has been up.
	Optional bool
	// Note is a comment for the operator.
	Note string
}

// Config describes a Prometheus configuration. Prometheus resolves a relative path against the
// directory of its configuration file.
type Config struct {
	// Comment is the first paragraph of the file.
	Comment string
	// Cluster is the value of the label cluster. It also starts the names of the jobs, which must be unique
	// among all clusters of a Prometheus server.
	Cluster string
	Targets []Target
	// CAFile verifies the targets with TLS. If it is empty, the system's certificate authorities do.
	CAFile string
	// TokenFile has the token for the targets with Token. The default is metrics-token.
	TokenFile string
	// User is the user for the targets with Password. The default is prometheus.
	User string
}

// The files with credentials that Config does not name.
const (
	passwordFile    = "password"
	oauthFile       = "oauth-token"
	certificateFile = "client.pem"
	keyFile         = "client.key"
)

// Local returns the configuration for one node and all services at their default addresses.
func Local() Config {
	c := Config{
		Comment: "Scrapes a local node and its services at their default addresses. To write the addresses of a\n" +
			"running cluster instead, run: moldau monitoring export DIR --brokers HOST:PORT",
		Cluster: "local",
		Targets: []Target{{Kind: Node, Address: "127.0.0.1:9644"}},
	}
	for _, s := range []struct{ kind, port, note string }{
		{"console", "8080", ""}, {"registry", "8081", ""}, {"rest", "8082", ""}, {"connect", "8083", ""}, {"mirror", "8085", ""}, {"mirrormaker", "8086", ""},
		{"sql", "8088", ""}, {"balancer", "9090", "Prometheus has the same default port, so move one of the two"},
	} {
		c.Targets = append(c.Targets, Target{Kind: s.kind, Address: "127.0.0.1:" + s.port, Optional: true, Note: s.note})
	}
	return c
}

func (c Config) tokenFile() string { return cmp.Or(c.TokenFile, "metrics-token") }
func (c Config) user() string      { return cmp.Or(c.User, "prometheus") }

// Secret is a file with credentials that a configuration refers to.
type Secret struct{ File, Content string }

// Secrets returns the files that the operator must provide.
func (c Config) Secrets() (all []Secret) {
	const permission = "who has the Describe permission on the cluster"
	needed := map[Auth][]Secret{
		Token:       {{c.tokenFile(), "the token of moldau.http.metrics.token.file"}},
		Password:    {{passwordFile, "the password of the user " + c.user() + ", " + permission}},
		OAuth:       {{oauthFile, "an OAuth token of a user " + permission}},
		Certificate: {{certificateFile, "the client certificate of a user " + permission}, {keyFile, "the key of that certificate"}},
	}
	for _, t := range c.Targets {
		all = append(all, needed[t.Auth]...)
		delete(needed, t.Auth)
	}
	return all
}

// header names the Alertmanagers through a separate file, which remains when prometheus.yml is generated again.
const header = `# The alerts and dashboards depend on the labels cluster, job and host.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
alerting:
  alertmanagers:
    # To send notifications, create this file with the line: - targets: ["ALERTMANAGER:9093"]
    - file_sd_configs: [{files: [alertmanagers.yml]}]
scrape_configs:
`

// Render returns the content of prometheus.yml. It loads the rules from alerts.yml.
func (c Config) Render() []byte {
	var b strings.Builder
	for line := range strings.Lines(c.Comment) {
		fmt.Fprintf(&b, "# %s\n", oneLine(line))
	}
	b.WriteString(header)
	jobs := map[string]int{} // by kind
	for rest := slices.Clone(c.Targets); len(rest) > 0; {
		first := rest[0]
		other := func(t Target) bool {
			return t.Kind != first.Kind || t.TLS != first.TLS || t.Auth != first.Auth || t.Optional != first.Optional
		}
		jobs[first.Kind]++
		c.writeJob(&b, slices.DeleteFunc(slices.Clone(rest), other), jobs[first.Kind])
		rest = slices.DeleteFunc(rest, func(t Target) bool { return !other(t) })
	}
	return []byte(b.String())
}

// writeJob writes the job for targets that differ only in their addresses. number counts the jobs of
// their kind, from 1. It relies on Go's quoted strings being valid YAML strings.
func (c Config) writeJob(b *strings.Builder, targets []Target, number int) {
	first := targets[0]
	name := c.Cluster + "-" + first.Kind
	if number > 1 { // the names of jobs must be unique
		name += "-" + strconv.Itoa(number)
	}
	labels := fmt.Sprintf("cluster: %q, job: %s", c.Cluster, first.Kind)
	if first.Optional {
		labels += `, optional: "true"`
	}
	fmt.Fprintf(b, "  - job_name: %q\n", name)
	var tls []string
	if first.TLS {
		b.WriteString("    scheme: https\n")
	}
	if first.TLS && c.CAFile != "" {
		tls = append(tls, "ca_file: "+strconv.Quote(c.CAFile))
	}
	switch first.Auth {
	case Token:
		fmt.Fprintf(b, "    authorization: {credentials_file: %q}\n", c.tokenFile())
	case OAuth:
		fmt.Fprintf(b, "    authorization: {credentials_file: %q}\n", oauthFile)
	case Password:
		fmt.Fprintf(b, "    basic_auth: {username: %q, password_file: %q}\n", c.user(), passwordFile)
	case Certificate:
		tls = append(tls, "cert_file: "+strconv.Quote(certificateFile), "key_file: "+strconv.Quote(keyFile))
	}
	if tls != nil {
		fmt.Fprintf(b, "    tls_config: {%s}\n", strings.Join(tls, ", "))
	}
	b.WriteString("    static_configs:\n")
	for _, t := range targets {
		fmt.Fprintf(b, "      - targets: [%q]", t.Address)
		if t.Note != "" {
			fmt.Fprintf(b, " # %s", oneLine(t.Note))
		}
		hostAndColon := strings.TrimRight(t.Address, "0123456789")
		host := strings.Trim(strings.TrimSuffix(hostAndColon, ":"), "[]")
		fmt.Fprintf(b, "\n        labels: {%s, host: %q}\n", labels, host)
	}
}

// oneLine keeps a text within its comment.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
