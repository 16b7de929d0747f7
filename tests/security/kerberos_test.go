package security

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/security/kerberos/kdctest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// pageBlocks returns the code blocks of a how-to page, with the replacements applied.
func pageBlocks(t *testing.T, name string, want int, replace ...string) (blocks []string) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", name))
	if err != nil {
		t.Fatal(err)
	}
	for i, part := range strings.Split(strings.NewReplacer(replace...).Replace(string(page)), "```") {
		if _, block, ok := strings.Cut(part, "\n"); ok && i%2 == 1 {
			blocks = append(blocks, block)
		}
	}
	if len(blocks) != want {
		t.Fatalf("%s has %d code blocks, want %d", name, len(blocks), want)
	}
	return blocks
}

// terminal runs shell scripts in a directory, with the binary on the path.
type terminal struct {
	t   *testing.T
	dir string
	env []string
}

func newTerminal(t *testing.T, env ...string) terminal {
	s := terminal{t: t, dir: t.TempDir()}
	if err := os.Symlink(node.Binary(t), filepath.Join(s.dir, "moldau")); err != nil {
		t.Fatal(err)
	}
	s.env = append(append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH")), env...)
	return s
}

// try returns the output of a script, which may fail.
func (s terminal) try(script string) (string, error) {
	cmd := exec.Command("sh", "-e", "-c", script)
	cmd.Dir, cmd.Env = s.dir, s.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run runs a script that must succeed and print what its "# prints:" comments state.
func (s terminal) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	for line := range strings.Lines(script) {
		if want, ok := strings.CutPrefix(strings.TrimSpace(line), "# prints: "); ok && !strings.Contains(out, want) {
			s.t.Errorf("%s: got %q, want %q", script, out, want)
		}
	}
	return out
}

// fails runs a script that must fail with a message.
func (s terminal) fails(script, want string) {
	s.t.Helper()
	if out, err := s.try(script); err == nil || !strings.Contains(out, want) {
		s.t.Errorf("%s: got %q, %v; want a failure with %q", script, out, err, want)
	}
}

func (s terminal) write(name, text string) string {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func httpBody(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// Three nodes with their own principals authenticate to each other as the page describes.
func TestDocumentedKerberos(t *testing.T) {
	t.Parallel()
	if ln, err := net.Listen("tcp", "127.0.0.2:0"); err != nil || ln.Close() != nil {
		peer.LeaveOut(t, "three loopback addresses", "127.0.0.2 is not configured")
	}
	k := kdctest.Start(t, "EXAMPLE.COM")
	sh := newTerminal(t, k.Env()...)
	local := []string{"/etc/moldau/", sh.dir + "/", `"admin.keytab"`, `"` + sh.dir + `/admin.keytab"`}
	for i := 1; i <= node.Nodes; i++ {
		name, host := fmt.Sprintf("kafka%d.example.com", i), fmt.Sprint("127.0.0.", i)
		local = append(local, name+":9092", host+":"+strconv.Itoa(ports.Number(t)), name+":9093", host+":"+strconv.Itoa(ports.Number(t)), name, host)
	}
	here := strings.NewReplacer(local...)
	blocks := pageBlocks(t, "configure-kerberos.md", 6)
	sh.run(here.Replace(blocks[0]))
	voters, own, _ := strings.Cut(blocks[1]+blocks[4], "\n")
	var nodes [node.Nodes]*node.Node
	var options [node.Nodes]node.Options
	var starting sync.WaitGroup
	for i := range nodes {
		id := fmt.Sprint(i + 1)
		file := sh.write(id+".properties", here.Replace(voters+"\n"+strings.NewReplacer("id=1", "id="+id, "kafka1", "kafka"+id).Replace(own)))
		options[i] = node.Options{Data: t.TempDir(), Flags: []string{"--config", file}, Env: k.Env(), Listens: true}
		starting.Go(func() { nodes[i] = node.Start(t, options[i]) })
	}
	if starting.Wait(); t.Failed() {
		t.FailNow()
	}
	sh.env = append(sh.env, here.Replace("MOLDAU_BROKERS=kafka1.example.com:9092"))
	client := sh.write("client.properties", here.Replace(blocks[3]))
	whole := func() bool {
		out, _ := sh.try("moldau cluster status --command-config " + client)
		return strings.Contains(out, "3 of 3 brokers")
	}
	wait.True(t, waitTimeout, "three brokers are in service", whole)
	sh.run(here.Replace(blocks[2] + blocks[5]))
	if log := nodes[0].Log(); !strings.Contains(log, "keytab reloaded") {
		t.Errorf("node 1 has not logged its new key:\n%s", log)
	}

	// The other nodes hold tickets for a key that node 1 no longer has.
	sh.run(here.Replace("kadmin.local ktremove -k /etc/moldau/kafka1.example.com.keytab kafka/kafka1.example.com old"))
	nodes[0].Kill()
	nodes[0] = node.Start(t, options[0])
	wait.True(t, waitTimeout, "node 1 is in service again", whole)
	sh.run("moldau topic create all -r 3 -p 3 --config min.insync.replicas=3 --command-config " + client + "; seq 30 | moldau produce all --command-config " + client + "\n# prints: produced 30 records")

	k.Add("other/127.0.0.1")
	sh.fails("moldau topic list --sasl-mechanism GSSAPI --kerberos-service other", "wrong service principal: the ticket is for other/127.0.0.1@EXAMPLE.COM")
	sh.fails("moldau topic list --sasl-mechanism GSSAPI --kerberos-service none", "the KDC does not know this service principal")
	sh.fails("moldau topic create denied --user bob --keytab "+k.Add("bob"), "uthoriz")
	sh.fails("kdestroy; moldau topic list --sasl-mechanism GSSAPI", "run kinit")
	if metrics, want := httpBody(t, "http://"+nodes[0].HTTP+"/metrics"), `failed_authentication_total{listener="CLIENTS",mechanism="GSSAPI"} `; !strings.Contains(metrics, want) || strings.Contains(metrics, want+"0") {
		t.Errorf("node 1 counts no failure in %s", want)
	}
}

// kerberosNode starts a node on localhost with a Kafka configuration that relies on Kafka's default
// mechanism.
func kerberosNode(k *kdctest.KDC, port, keytab string, more ...string) node.Options {
	o := node.Options{Env: k.Env(), Listens: true}
	for _, s := range append(more,
		"listeners=SASL_PLAINTEXT://127.0.0.1:"+port+",CONTROLLER://127.0.0.1:0", "advertised.listeners=SASL_PLAINTEXT://localhost:"+port,
		"security.inter.broker.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka",
		"listener.name.sasl_plaintext.gssapi.sasl.jaas.config="+k.JAAS("kafka/localhost", keytab),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:alice;User:kafka",
	) {
		o.Flags = append(o.Flags, "--set", s)
	}
	return o
}

func TestKerberosProblemsPreventStartup(t *testing.T) {
	t.Parallel()
	k := kdctest.Start(t, "EXAMPLE.COM")
	for want, o := range map[string]node.Options{
		"cannot read the keytab":                     kerberosNode(k, strconv.Itoa(ports.Number(t)), k.Path("missing")),
		"has no key for kafka/localhost@EXAMPLE.COM": kerberosNode(k, strconv.Itoa(ports.Number(t)), k.Add("kafka/other")),
		"is not a keytab":                            kerberosNode(k, strconv.Itoa(ports.Number(t)), k.Config),
		"invalid rule":                               kerberosNode(k, strconv.Itoa(ports.Number(t)), k.Add("kafka/localhost"), "sasl.kerberos.principal.to.local.rules=RULE:x"),
	} {
		o.Data = t.TempDir()
		if err := node.Refused(t, o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A service stores its state with Kerberos, and with a delegation token that was created with
// Kerberos, as Spark and Flink create theirs.
func TestServiceWithKerberosAndToken(t *testing.T) {
	k, port := kdctest.Start(t, "EXAMPLE.COM"), strconv.Itoa(ports.Number(t))
	node.Start(t, kerberosNode(k, port, k.Add("kafka/localhost"), "sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-512", "delegation.token.secret.key=secret"))
	t.Setenv("KRB5_CONFIG", k.Config)
	alice := k.Add("alice")
	token := newTerminal(t).run("moldau token create --save job -b localhost:" + port + " --user alice --keytab " + alice + " >/dev/null; cat job")
	for _, set := range [][]string{
		{"security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka", "sasl.jaas.config=" + k.JAAS("alice", alice)},
		strings.Split(strings.TrimSpace(token), "\n"),
	} {
		t.Run("", func(t *testing.T) {
			url := node.Service(t, "registry", "localhost:"+port, set...)
			resp, err := http.Post(url+"/subjects/s/versions", "application/json", strings.NewReader(`{"schema":"\"string\""}`))
			if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
				t.Errorf("%s: %v, %v", set[1], resp, err)
			}
		})
	}
}
