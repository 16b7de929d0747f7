package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

const chartSingleNode = "replicas: 1\ncontrollers: 1\nconfig: {offsets.topic.num.partitions: 3}\n"

// checkClientFile runs the commands in the release's notes, and then writes and reads a record with their file.
func (r *chartRelease) checkClientFile() {
	t := r.t
	notes := r.Helm("get", "notes", "moldau")
	commands := regexp.MustCompile(`(?s)\(umask 077;.*>client.properties\)`).FindString(notes)
	dir := t.TempDir()
	_, err := r.Run("", "sh", "-ec", fmt.Sprintf("cd %q\n%s", dir, commands))
	must(t, err)
	file := filepath.Join(dir, "client.properties")
	info, err := os.Stat(file)
	must(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("the client file has the mode %v", info.Mode())
	}
	Eventually(t, "a record", func() error {
		_, err := r.Run("tea\n", node.Binary(t), "produce", "notes", "--command-config", file)
		return err
	})
	got, err := r.Run("", node.Binary(t), "consume", "notes", "-n", "1", "--command-config", file)
	must(t, err)
	if got != "tea" {
		t.Errorf("consumed %q", got)
	}
}

// TestChartSecuresNewRelease installs all services without any value for security.
func TestChartSecuresNewRelease(t *testing.T) {
	r := newChartRelease(t)
	r.image = r.CurrentImage(t)
	r.values = chartSingleNode + `services: {registry: {enabled: true}, connect: {enabled: true},
  console: {enabled: true}, sql: {enabled: true}, rest: {enabled: true}, balancer: {enabled: true}}`
	r.deploy()
	r.checkClientFile()
	const policies = "moldau-balancer moldau-connect moldau-console moldau-node moldau-registry moldau-rest moldau-sql"
	r.Await("networkpolicies", "{.items[*].metadata.name}", policies)
	r.expectPorts("notes", map[string]string{"moldau-0": securedNodePorts})
	r.expectPorts("notes", securedServicePorts("moldau"))
	scraper := r.scraper(r.Secret("moldau-metrics", "token"), r.Secret("moldau-nodes-tls", "ca.crt"))
	chartRequest(t, scraper, "GET", "http://moldau-0.moldau-nodes."+r.Name+".svc:9644/metrics", "", `topic="notes"`)
	chartRequest(t, scraper, "GET", "https://moldau-sql."+r.Name+".svc:8088/metrics", "", "moldau_scrape_reduced 0")

	t.Log("upgrade")
	secrets := func() string {
		return r.Kubectl("get", "secrets", "moldau-auth", "moldau-metrics", "moldau-ca", "moldau-nodes-tls",
			"moldau-services-tls", "--output=jsonpath={.items[*].data}")
	}
	before := secrets() + r.pods("moldau-0")
	r.deploy()
	if secrets()+r.pods("moldau-0") != before {
		t.Error("an upgrade without changes has replaced a secret or restarted the node")
	}

	t.Log("remove the network policies, and then omit that value")
	r.values = chartSingleNode
	r.deploy("networkPolicy.enabled=false")
	r.rejects("allowDowntime=true", "--set networkPolicy.enabled=false")
	r.deploy("networkPolicy.enabled=true")

	t.Log("uninstall and install")
	r.uninstall()
	r.deploy()
	r.checkClientFile()
}

func TestChartNotesQuoteOwnPassword(t *testing.T) {
	r := newChartRelease(t)
	r.Kubectl("create", "secret", "generic", "own", "--from-literal=node-password=for-the-nodes",
		`--from-literal=admin-password=a"b\c $d'%s;`)
	r.image = r.CurrentImage(t)
	r.values = chartSingleNode + "auth: {existingSecret: own}"
	r.deploy()
	r.checkClientFile()
}

func TestChartNeedsStatedChoicesWithoutCluster(t *testing.T) {
	r := newChartRelease(t)
	r.image = "example.com/moldau:1"
	const secure = "tls.enabled=true,auth.enabled=true,networkPolicy.enabled=true"
	for _, test := range []struct{ set, want string }{
		{"replicas=3", "set tls.enabled, auth.enabled, networkPolicy.enabled to true or false"},
		{"tls.enabled=false,auth.enabled=false", "set networkPolicy.enabled to true or false"},
		{secure + ",auth.existingSecret=own", "set tls.existingSecret or tls.certManager.enabled, or"},
		{secure + ",tls.existingSecret=own", "set auth.existingSecret, or"},
		{secure + ",tls.existingSecret=own,auth.existingSecret=own", ""},
		{secure + ",tls.certManager.enabled=true,auth.existingSecret=own", ""},
		{chartOpen, ""},
	} {
		// Argo CD passes the cluster's API versions.
		flags := []string{"--set=" + test.set, "--api-versions=apps/v1/StatefulSet"}
		first, err := r.renderOffline("moldau", flags...)
		if test.want != "" {
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: got %v, want an error with %q", test.set, err, test.want)
			}
			continue
		}
		must(t, err)
		second, err := r.renderOffline("moldau", flags...)
		must(t, err)
		if first != second {
			t.Errorf("%s: two renderings differ", test.set)
		}
	}
}

func TestChartWaivesAuthenticationOnlyWithoutCredentials(t *testing.T) {
	const rest = "services: {rest: {enabled: true}}\n"
	for values, want := range map[string]bool{
		rest: true,
		rest + "config: {ssl.client.auth: required}":                                                             false,
		rest + "config: {ssl: {client: {auth: required}}}":                                                       false,
		"services: {rest: {enabled: true, config: {schema.registry.url: 'http://a:b@c'}}}":                       false,
		"services: {mirror: {enabled: true, config: {source.bootstrap.servers: a, source.sasl.jaas.config: b}}}": false,
	} {
		manifests := chartManifests(t, values, "tls.enabled=true,tls.certManager.enabled=true")
		if got := strings.Contains(string(manifests), "authentication.method=NONE"); got != want {
			t.Errorf("%s: the chart sets authentication.method=NONE: %t", values, got)
		}
	}
}

func TestChartTreatsMissingNamespaceAsNew(t *testing.T) {
	r := newChartRelease(t)
	r.image = "example.com/moldau:1"
	manifests, err := r.render("moldau", "--namespace="+r.Name+"-missing")
	must(t, err)
	if !strings.Contains(manifests, "moldau/protocol: SASL_SSL") {
		t.Errorf("the release is not secured:\n%s", manifests)
	}
}
