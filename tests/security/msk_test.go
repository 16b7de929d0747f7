package security

import (
	"crypto/rand"
	"crypto/tls"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes/fakemsk"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/secure"
)

// msk is a node behind an imitation of MSK's IAM listener.
type msk struct {
	*stack
	account     *fakemsk.Account
	address, ca string
	forms       []string // the manual's client properties, with a role and the CA
}

func startMSK(t *testing.T) *msk {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	m := &msk{stack: &stack{t: t, dir: t.TempDir()}, account: fakemsk.NewAccount(t)}
	ca, err := secure.NewAuthority(rand.Reader, "ca", time.Now(), time.Hour)
	check(err)
	keys, err := ca.Issue(rand.Reader, "msk", []string{"127.0.0.1"}, time.Now(), time.Hour)
	check(err)
	pair, err := tls.X509KeyPair(keys, keys)
	check(err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	check(err)
	m.address, m.ca = l.Addr().String(), m.file("ca.pem", string(ca.Certificate()))
	open, direct := ports.Address(t), ports.Address(t)
	m.node = node.Start(t, node.Options{Listens: true, Flags: node.SetFlags(
		"listeners=PLAINTEXT://"+open+",IAM://"+direct+",CONTROLLER://127.0.0.1:0", "advertised.listeners=PLAINTEXT://"+open+",IAM://"+m.address,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,IAM:PLAINTEXT,CONTROLLER:PLAINTEXT", "group.initial.rebalance.delay.ms=0",
	)})
	m.account.Serve(t, l, direct)
	page, err := os.ReadFile("../../docs/how-to/connect-to-amazon-msk.md")
	check(err)
	for _, block := range regexp.MustCompile("(?s)```properties\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		m.forms = append(m.forms, strings.Replace(block[1], "required;", `required awsRoleArn="`+fakemsk.Role+`";`, 1)+"ssl.truststore.location="+m.ca)
	}
	return m
}

func (m *msk) properties(form int, prefix string) []string {
	return strings.Split(prefix+strings.ReplaceAll(m.forms[form], "\n", "\n"+prefix), "\n")
}

// output runs a command line. Its default cluster is the node without the IAM listener.
func (m *msk) output(line string, env ...string) string {
	out, _ := m.run(append(env, "MOLDAU_USER=", "MOLDAU_PASSWORD="), strings.Fields(line)...) // the callers check the output
	return out
}

func (m *msk) expect(want, line string, env ...string) {
	m.t.Helper()
	if out := m.output(line, env...); !strings.Contains(out, want) || strings.Contains(out, planted) {
		m.t.Errorf("%s: got %q, want %q", line, out, want)
	}
}

func TestMSKCommands(t *testing.T) {
	m := startMSK(t)
	flags := " -b " + m.address + " --sasl-mechanism AWS_MSK_IAM --tls-ca " + m.ca
	m.expect("created", "topic create orders"+flags)
	m.expect("kafka-cluster:Connect", "topic list"+flags, "AWS_SECRET_ACCESS_KEY="+planted)
	for _, form := range m.forms[:2] {
		to := m.address + " --command-config " + m.file("client.properties", form)
		m.account.SetSTS(time.Hour, false)
		m.expect("produced 1 record", "produce orders -b "+to)
		m.expect("orders", "kafka-topics --list --bootstrap-server "+to)
		m.expect("AccessDenied", "kafka-topics --list --bootstrap-server "+to, "AWS_ACCESS_KEY_ID=other")
		m.account.SetSTS(time.Hour, true)
		m.expect("cannot authenticate to Amazon MSK", "topic list -b "+to)
	}
}

// background starts a command whose last argument is a file with the given properties. It does not wait.
func (s *stack) background(name, command string, set ...string) (url string, log func() string) {
	url = "http://" + ports.Address(s.t)
	out, err := os.Create(s.file(name+".log", ""))
	if err != nil {
		s.t.Fatal(err)
	}
	defer out.Close()
	log = func() string {
		text, _ := os.ReadFile(out.Name())
		return string(text)
	}
	file := s.file(name+".properties", strings.Join(append(set, "listeners="+url), "\n"))
	cmd := exec.CommandContext(s.t.Context(), node.Binary(s.t), append(strings.Fields(command), file)...)
	cmd.Stderr = out
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		_ = cmd.Wait()
		s.t.Logf("log of %s:\n%s", name, log())
	})
	return url, log
}

// The mirrors and the services start during an outage of STS. As a heavy test, they also survive a second
// outage, in which their keys expire.
func TestMSKServices(t *testing.T) {
	outages := 1
	if peer.HeavyEnabled() {
		outages = 2
	}
	const lifetime = 8 * time.Second
	m, target := startMSK(t), node.Start(t, node.Options{})
	m.expect("created", "topic create orders")
	m.account.SetSTS(lifetime, true)
	urls, logs := map[string]string{}, map[string]func() string{}
	start := func(name, command string, set ...string) {
		urls[name], logs[name] = m.background(name, command, set...)
	}
	own := " -b " + m.address + " --config"
	start("registry", "registry"+own, append(m.properties(0, "kafkastore."), "kafkastore.init.timeout.ms=600000")...)
	start("connect", "connect"+own, slices.Concat(m.properties(1, ""), m.properties(1, "producer."), m.properties(1, "consumer."))...)
	start("console", "console"+own, append(m.properties(0, ""), "schema.registry.url="+urls["registry"], "connect.url="+urls["connect"], "moldau.console.sql.url=")...)
	start("rest", "rest"+own, append(m.properties(0, "client."), "schema.registry.url="+urls["registry"])...)
	start("balancer", "balancer"+own, m.properties(0, "")...)
	start("sql", "sql server"+own, append(m.properties(0, ""), "moldau.sql.postgres.listener=none", "ksql.streams.state.dir=DIR", "ksql.schema.registry.url="+urls["registry"])...)
	start("mirror", "mirror run --config", append(m.properties(0, "source."), "source.bootstrap.servers="+m.address, "bootstrap.servers="+target.Kafka, "topics=orders")...)
	start("mirrormaker", "mirror maker", append(m.properties(1, "msk."), "clusters=msk,b", "msk.bootstrap.servers="+m.address, "b.bootstrap.servers="+target.Kafka,
		"msk->b.enabled=true", "topics=orders", "replication.factor=1")...)
	get := func(url string) string {
		resp, err := http.Get(url)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body) // the callers retry
		return resp.Status + " " + string(body)
	}
	for round := 1; round <= outages; round++ {
		m.account.SetSTS(lifetime, true)
		for _, name := range []string{"mirror", "registry"} {
			wait.Contains(t, waitTimeout, `moldau_credential_failing{owner="Amazon MSK"} 1`, func() string { return get(urls[name] + "/metrics") })
			if round > 1 {
				wait.Contains(t, waitTimeout, `moldau_credential_remaining_seconds{owner="Amazon MSK"} 0`+"\n", func() string { return get(urls[name] + "/metrics") })
			}
			wait.Contains(t, waitTimeout, "token service is unavailable", logs[name])
		}
		m.expect("produced 1 record", "produce orders")
		m.account.SetSTS(lifetime, false)
		for name, url := range urls {
			wait.For(t, waitTimeout, func() error {
				state, log := get(url+"/readyz"), logs[name]()
				return wait.Expect(strings.HasPrefix(state, "200") && !strings.Contains(log, planted), "%s is not ready, or logs a secret: %s\n%s", name, state, log)
			})
		}
		for _, topic := range []string{"orders", "msk.orders"} {
			wait.Contains(t, waitTimeout, strings.Repeat("\"tea\"\n", round), func() string { return m.output("consume " + topic + " -e -b " + target.Kafka) })
		}
		m.eventually("POST", urls["registry"]+"/subjects/s"+strconv.Itoa(round)+"/versions", `{"schema":"\"string\""}`, `"id":1`)
		m.eventually("GET", urls["console"]+"/api/clusters/this%20cluster/topics", "", "orders")
	}
}
