package quickstart

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// rotationPage continues productionPage. TestRotationPage runs it.
const rotationPage = "rotate-secrets.md"

const rotate = "moldau cluster rotate-secrets "

func needsRotationPeers(t *testing.T) {
	peer.Heavy(t)
	for _, program := range []string{"kcat", "curl", "psql", "openssl", "java"} {
		peer.Program(t, program)
	}
}

// TestRotationPage runs the page on three hosts, while an application writes.
func TestRotationPage(t *testing.T) {
	needsRotationPeers(t)
	needsSystemd(t)
	hosts.Run(t, func(network *hosts.Network) {
		root, pages := manualPages(t)
		p := newProduction(t, root, network, node.Binary(t), productionHosts...)
		names := productionHosts[:3]
		setup, _, _ := strings.Cut(pages[productionPage], "\n## Monitor the cluster")
		setup, services, _ := strings.Cut(setup, "\n## Use the services")
		p.run(t, setup)
		p.awaitServices(names)
		p.run(t, services)
		var blocks []string
		for _, block := range codeBlock.FindAllString(pages[rotationPage], -1) {
			if shellText(block) != "" {
				blocks = append(blocks, block)
			}
		}
		run := func(command string) {
			t.Log(command)
			if len(blocks) == 0 || !strings.Contains(blocks[0], command) {
				t.Fatalf("the page does not continue with %q, but with %q", command, blocks)
			}
			p.run(t, blocks[0])
			blocks = blocks[1:]
		}
		// The load rereads shop.properties for each client, and sed replaces that file atomically.
		trust := func(file string) {
			p.expect(`sed -i "s|truststore.location=.*|truststore.location=$PWD/`+file+`|" shop.properties`, true, "")
		}

		p.expect("cp -r cluster old && cp shop.properties old/", true, "")
		p.expect("moldau quota set --user shop --produce 9000000", true, "")
		trust("old/ca.pem")
		stopLoad := p.startLoad()
		run("user copy")
		p.expect("moldau quota list | grep shop-2", true, "9000000")
		p.expect(`sed "s|cluster/ca.pem|old/ca.pem|" shop-2.properties >next && mv next shop.properties`, true, "")
		p.awaitNewClient()
		run("user remove")
		p.expect("moldau topic list --command-config old/shop.properties", false, "SASL_AUTHENTICATION_FAILED")

		before, _ := p.try("moldau user list && moldau acl list")
		p.interruptAfterFirstHost("start", "switch")
		run("start")
		p.checkWork(names, "started")
		p.checkClients(root, "kafka2", "old/ca.pem", true)
		p.checkClients(root, "kafka2", "cluster/rotation/ca.pem", true)
		p.checkToken(names, "old", true)
		p.checkToken(names, "cluster", true)
		p.expect("moldau acl add --allow moldau-connect-interim --operation read --topic x", true, "")
		p.expect(rotate+"switch", false, `read on topic "x"`)
		p.expect("moldau acl remove --allow moldau-connect-interim --operation read --topic x", true, "")
		p.expect("cp cluster/rotation/ca.pem new-ca.pem", true, "")
		trust("new-ca.pem")
		p.awaitNewClient()

		p.interruptAfterFirstHost("switch", "finish")
		run("switch")
		run("finish")
		p.checkWork(names, "finished")
		stopLoad()
		if len(blocks) > 0 {
			t.Errorf("the test does not run %q", blocks)
		}

		p.expect("moldau user list && moldau acl list", true, before)
		p.checkClients(root, "kafka2", "old/ca.pem", false)
		p.checkClients(root, "kafka2", "new-ca.pem", true)
		p.checkOldSecrets(names)
		p.expect("moldau cluster init --repair && moldau cluster init --add-hosts kafka4 && "+
			"scp -r cluster/hosts/kafka4 kafka4: && ssh kafka4 'sh kafka4/install.sh'", true, "started the node")
		p.awaitServices(productionHosts)
		p.await("moldau doctor --strict", "")
		p.checkLogs()
	})
}

// interruptAfterFirstHost runs a step and the part of its script that concerns kafka1.
func (p *production) interruptAfterFirstHost(step, next string) {
	const applyFirst = "cd cluster/rotation && sed 's/ 2=kafka2 3=kafka3//' apply.sh >first.sh && sh first.sh"
	p.expect(rotate+step+" && "+applyFirst, true, "")
	p.expect(rotate+next, false, "these hosts are not ready: kafka2: ")
	p.expect(rotate+step, true, "Install the new files on kafka2, kafka3,")
	p.checkWork(productionHosts[:3], step)
}

// awaitNewClient waits until the load has created a client with its current file.
func (p *production) awaitNewClient() {
	begun := p.loadClients.Load()
	p.must(wait.Every(productionTimeout, pollPause, func() error {
		return wait.Expect(p.loadClients.Load() > begun, "the load is stalled")
	}))
}

// checkWork checks that each registry accepts a write, and that the connector and the query process a new record.
func (p *production) checkWork(names []string, marker string) {
	p.awaitServices(names)
	for _, name := range names {
		const register = "moldau schema register %s-%s customer.avsc --registry https://%[2]s:8081"
		p.await(fmt.Sprintf(register, marker, name), "")
	}
	p.expect(fmt.Sprintf(`echo '{"customer":"%s","total":7}' | moldau produce payments`, marker), true, "")
	const read = "ssh $host 'cat /var/lib/moldau/connect/payments.txt'"
	p.await("for host in "+strings.Join(names, " ")+"; do "+read+"; done; true", `"`+marker+`"`)
	p.await(`moldau sql --format json -e "SELECT * FROM revenue WHERE customer = '`+marker+`'"`, `"TOTAL":7`)
}

// checkClients checks whether Go, OpenSSL, librdkafka and Java accept a broker if they trust only one CA.
func (p *production) checkClients(root, host, ca string, accepted bool) {
	p.t.Helper()
	const password = "$(sed -n s/^admin.password=//p cluster/secrets.properties)"
	for line, rejection := range map[string]string{
		"MOLDAU_PASSWORD=" + password + " moldau topic list --user admin -b HOST --tls-ca CA":         "certificate",
		"openssl s_client -x509_strict -verify_return_error -connect HOST:9092 -CAfile CA </dev/null": "verify error",
		"kcat -F cluster/admin/librdkafka.properties -L -m 10 -b HOST -X ssl.ca.location=CA":          "verify failed",
		"java " + root + "/tests/quickstart/testdata/Handshake.java CA HOST 9092":                     "PKIX path",
	} {
		if accepted {
			rejection = ""
		}
		p.expect(strings.NewReplacer("HOST", host, " CA", " "+ca, "=CA", "="+ca).Replace(line), accepted, rejection)
	}
}

// secret returns a generated secret of the directory old or cluster.
func (p *production) secret(dir, name string) string {
	out, err := p.try(fmt.Sprintf("sed -n s/^%s=//p %s/secrets.properties | grep .", name, dir))
	p.must(err)
	return strings.TrimSpace(out)
}

// passwords returns the passwords of the generated users of a directory.
func (p *production) passwords(dir string) map[string]string {
	all := map[string]string{"admin": p.secret(dir, "admin.password"), "moldau-node": p.secret(dir, "node.password")}
	for _, user := range []string{"moldau-registry", "moldau-connect", "moldau-sql", "moldau-console", "moldau-audit"} {
		mac := hmac.New(sha256.New, []byte(p.secret(dir, "services.secret")))
		mac.Write([]byte(user))
		all[user] = base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:24])
	}
	return all
}

func (p *production) checkToken(names []string, dir string, accepted bool) {
	p.t.Helper()
	for _, name := range names {
		for _, port := range httpsPorts {
			p.expectStatus(accepted, fmt.Sprintf(`-H "Authorization: Bearer $(cat %s/prometheus/metrics-token)" `+
				"https://%s:%s/metrics", dir, name, port))
		}
	}
}

func (p *production) expectStatus(accepted bool, arguments string) {
	p.t.Helper()
	want := "401"
	if accepted {
		want = "200"
	}
	p.expect("curl -sS --cacert cluster/ca.pem -o /dev/null -w '%{http_code}' "+arguments, true, want)
}

// checkOldSecrets checks that each port rejects the old secrets, and accepts the new ones in their place.
func (p *production) checkOldSecrets(names []string) {
	for dir, accepted := range map[string]bool{"old": false, "cluster": true} {
		p.checkToken(names, dir, accepted)
		passwords := p.passwords(dir)
		for _, name := range names {
			for user, password := range passwords {
				p.checkLogin(name+":9092", user, password, accepted)
				p.checkLogin(name+":9093", user, password, accepted)
			}
			for _, target := range []string{"8080/api/clusters", "8081/subjects", "8083/connectors", "8088/info"} {
				p.expectStatus(accepted, fmt.Sprintf("-u admin:%s https://%s:%s", passwords["admin"], name, target))
			}
			const psql = "psql -c 'SELECT 1' " +
				"'postgres://admin:%s@%s:5433/moldau?sslmode=verify-full&sslrootcert=%s/ca.pem'"
			p.expect(fmt.Sprintf(psql, passwords["admin"], name, "cluster"), accepted, "")
			p.expect(fmt.Sprintf(psql, p.secret("cluster", "admin.password"), name, dir), accepted, "")
			for _, port := range append([]string{"9092", "9093"}, httpsPorts...) {
				const connect = "openssl s_client -verify_return_error -connect %s:%s -CAfile %s/ca.pem </dev/null"
				p.expect(fmt.Sprintf(connect, name, port, dir), accepted, "")
			}
			const verify = "ssh %s 'cat /etc/moldau/ca.pem' >trusted && " +
				"openssl verify -CAfile trusted %s/hosts/%[1]s/node.pem"
			p.expect(fmt.Sprintf(verify, name, dir), accepted, "")
		}
	}
}

// checkLogin signs in to a broker's or a controller's listener with each mechanism.
func (p *production) checkLogin(address, user, password string, accepted bool) {
	p.t.Helper()
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		seeds := []string{address}
		set := map[string]string{
			"security.protocol": "SASL_SSL", "ssl.truststore.location": filepath.Join(p.dir, "cluster", "ca.pem"),
			"sasl.mechanism": mechanism, "sasl.jaas.config": admin.JAASConfig(user, password),
		}
		connector, err := admin.NewConnector(admin.Config{Seeds: seeds, Timeout: productionTimeout, Properties: set})
		p.must(err)
		client, err := connector.Open(seeds)
		p.must(err)
		_, err = kmsg.NewPtrDescribeConfigsRequest().RequestWith(p.t.Context(), client.SeedBrokers()[0])
		client.Close()
		if (accepted && err != nil) || (!accepted && !errors.Is(err, kerr.SaslAuthenticationFailed)) {
			p.t.Errorf("%s on %s with %s: %v, want accepted: %v", user, address, mechanism, err, accepted)
		}
	}
}

// TestRotationOfReleasedDirectory rotates a trial that the latest release has generated. It has IP addresses, a
// dedicated controller, an edited file, and an administrator with another password.
func TestRotationOfReleasedDirectory(t *testing.T) {
	needsRotationPeers(t)
	released := func() string { return node.Released(t, node.LatestRelease) }
	hosts.RunPrepared(t, released, func(_ *hosts.Network, released string) {
		root, _ := manualPages(t)
		p := newMachine(t)
		p.expect(released+" cluster init --hosts 127.0.0.1 --controllers 127.0.0.2 --with registry", true, "")
		p.expect("echo num.partitions=2 >>cluster/hosts/127.0.0.1/server.properties && cp -r cluster old", true, "")
		running := map[string]*shell.Process{}
		restart := func(binary, host string) {
			if running[host] != nil {
				p.must(running[host].Stop())
			}
			running[host] = p.start(binary + " start --config cluster/hosts/" + host + "/server.properties")
		}
		restartAll := func(binary, subject string) {
			restart(binary, "127.0.0.2")
			restart(binary, "127.0.0.1")
			wait.Contains(t, productionTimeout, "\nready registry=", running["127.0.0.1"].Output)
			p.await(`echo '"string"' >s.avsc && moldau schema register `+subject+" s.avsc", "")
		}
		restartAll(released, "released")
		p.expect(rotate+"start", false, "upgrade it first")
		restartAll("moldau", "upgraded")

		p.expect(rotate+"start", true, "only hosts within 127.0.0.0/16")
		restartAll("moldau", "started")
		p.checkClients(root, "127.0.0.1", "old/ca.pem", true)
		p.checkClients(root, "127.0.0.1", "cluster/rotation/ca.pem", true)
		p.expect(rotate+"switch", true, "Restart these nodes")
		restartAll("moldau", "switched")
		p.expect(rotate+"finish", true, "the rotation is complete")
		p.checkClients(root, "127.0.0.1", "cluster/ca.pem", true)
		p.checkLogin("127.0.0.2:9093", "moldau-node", p.secret("old", "node.password"), false)
		p.expect("cmp old/hosts/127.0.0.1/server.properties cluster/hosts/127.0.0.1/server.properties", true, "")

		p.expect("echo chosen-password | moldau user set admin && "+
			`sed -i 's/password="[^"]*"/password="chosen-password"/' cluster/admin/client.properties`, true, "")
		p.expect(rotate+"start --networks 127.0.0.0/24 --domains example.com", true, "example.com, 127.0.0.0/24")
		restartAll("moldau", "started-again")
		p.expect(rotate+"switch", true, "")
		restartAll("moldau", "switched-again")
		p.expect(rotate+"finish && "+rotate+"finish", true, "no rotation is in progress")
		p.checkLogin("127.0.0.1:9092", "admin", "chosen-password", true)
	})
}
