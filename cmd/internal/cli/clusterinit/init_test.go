package clusterinit

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io/fs"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/clitest"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// workspace is a user's working directory, which is also the home directory.
type workspace struct{ *testing.T }

func newWorkspace(t *testing.T) workspace {
	t.Chdir(t.TempDir())
	return workspace{t}
}

func (w workspace) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w workspace) write(name, text string) { w.must(os.WriteFile(name, []byte(text), 0o600)) }

// files returns all files below the working directory.
func (w workspace) files() tree {
	all := tree{}
	w.must(filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, _ := os.ReadFile(name)
		info, err := entry.Info()
		all[name] = file{string(text), info.Mode().Perm()}
		return err
	}))
	return all
}

// run runs the command, whose output must contain a text. It returns the files that have changed.
func (w workspace) run(want string, args ...string) (changed []string) {
	w.Helper()
	before := w.files()
	services := []service.Definition{{Name: "registry", Port: 8081}, {Name: "sql", Port: 8088}, {Name: "rest", Port: 8082, OnRequest: true}}
	out := clitest.Run(func(a *clikit.App) *cobra.Command {
		c := Command(a, services)
		a.Setup(c)
		return c
	}, map[string]string{"MOLDAU_CONTEXTS_FILE": "contexts.json"}, "", args...)
	if !strings.Contains(out, want) {
		w.Errorf("%q: %q is missing from:\n%s", args, want, out)
	}
	after := w.files()
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if after[name] != before[name] {
			changed = append(changed, name)
		}
	}
	return changed
}

func (w workspace) changesNothing(want string, args ...string) {
	w.Helper()
	if changed := w.run(want, args...); len(changed) > 0 {
		w.Errorf("%q has written %v", args, changed)
	}
}

// node returns the configuration of a host.
func (w workspace) node(name string) *config.Broker {
	w.Helper()
	text := strings.ReplaceAll(w.files()["cluster/hosts/"+name+"/server.properties"].text, "${file:", "secret")
	list, err := config.ParseProperties(name, strings.NewReader(text))
	w.must(err)
	cfg, report, err := config.Load(slices.DeleteFunc(list, func(p config.Property) bool { return strings.HasPrefix(p.Name, "config.providers") }))
	w.must(err)
	if len(report.Warnings) > 0 {
		w.Errorf("%s: %q", name, report.Warnings)
	}
	return cfg
}

func TestBadInputWritesNothing(t *testing.T) {
	w := newWorkspace(t)
	for line, want := range map[string]string{
		"":                                         "needs --hosts",
		"--hosts=a,b,a":                            "listed twice",
		"--hosts=a --controllers=a":                "listed twice",
		"--hosts=localhost,127.0.0.1":              "the same host",
		"--hosts=a,,b":                             "empty element",
		"--hosts=a, b":                             "without spaces",
		"--hosts=a,A.":                             "listed twice",
		"--hosts=2001:db8::1,[2001:DB8:0::1]":      "listed twice",
		"--hosts=::1":                              "use 127.0.0.1",
		"--hosts=fe80::1":                          "cannot connect",
		"--hosts=2001:db8::1%eth0":                 "cannot connect",
		"--hosts=[2001:db8::1]:9092":               "a user or a port",
		"--hosts=root@a":                           "a user or a port",
		"--hosts=a:9092":                           "a user or a port",
		"--hosts=":                                 "empty element",
		"--hosts=../a":                             "letters, digits and hyphens",
		"--hosts=a..":                              "letters, digits and hyphens",
		"--hosts=-a":                               "letters, digits and hyphens",
		"--hosts=10.0.0.256":                       "not a valid IPv4",
		"--hosts=0.0.0.0":                          "cannot connect",
		"--hosts=a,127.0.0.2":                      "only loopback addresses",
		"--hosts=a --controllers=b,c":              "use 1, 3 or 5",
		"--hosts=a,b --racks=a=x":                  "b has no rack",
		"--hosts=a --racks=b=x":                    "not a host",
		"--hosts=a --racks=x":                      "HOST=RACK",
		"--hosts=a --with=none,sql":                "only none",
		"--hosts=a --store=bucket":                 "--store",
		"--hosts=a --days=0":                       "--days",
		"--hosts=a --name=a/b":                     "invalid name",
		"--hosts=a --ca-cert=ca.crt":               "together",
		"--hosts=a --ca-cert=ca.crt --ca-key=none": "read the CA certificate",
		"--hosts=127.0.0.1 --dir=a,b":              "must not contain",
		"--add-hosts=d":                            "contains no cluster",
		"--renew-certificates":                     "contains no cluster",
		"--hosts=a,b,c --dry-run":                  "would write cluster/hosts/c/node.pem",
	} {
		w.changesNothing(want, strings.Fields(line)...)
	}
	if entries, _ := os.ReadDir("."); len(entries) > 0 {
		t.Errorf("the directory has %v", entries)
	}
}

func TestSpellingsOfHosts(t *testing.T) {
	for _, list := range []string{"a\nb\nc\n", "\ufeffa\r\nb\r\nc\r", "a, b,\u00a0c", "a b c", "a,b,c,", "A,b.,C."} {
		w := newWorkspace(t)
		w.run("wrote the cluster", "--hosts="+list, "--racks=A=x, b.=y\nc=z")
		w.changesNothing("nothing to change", "--hosts=a,b,c", "--racks=a=x,b=y,c=z")
	}
}

func TestIPv6(t *testing.T) {
	w := newWorkspace(t)
	w.run("scp -r ./cluster/hosts/2001:db8::1 '[2001:db8::1]:' && ssh -t 2001:db8::1 ", "--hosts=2001:db8::1,[2001:db8::2],2001:DB8::3")
	if node := w.node("2001:db8::2"); node.Advertised[0].Host != "2001:db8::2" || len(node.Voters) != 3 {
		t.Errorf("the node has the configuration %+v", node)
	}
	if text := w.files()["cluster/admin/librdkafka.properties"].text; !strings.Contains(text, "=2001:db8::1,2001:db8::2,2001:db8::3\n") {
		t.Errorf("librdkafka cannot verify the brokers of:\n%s", text)
	}
	for name, f := range w.files() {
		if regexp.MustCompile(`::\d:\d`).MatchString(f.text) {
			t.Errorf("%s has an address without brackets", name)
		}
	}
}

func TestSecretsStayPrivate(t *testing.T) {
	w := newWorkspace(t)
	w.run("which is the current one", "--hosts=a,b,c")
	s, err := directory("cluster").secrets()
	w.must(err)
	files := w.files()
	caKey, _, _ := strings.Cut(files["cluster/ca-key.pem"].text, "-----END")
	for name, f := range files {
		holds := func(text string) bool { return strings.Contains(f.text, text) }
		if slices.ContainsFunc([]string{s.admin, s.node, s.services, s.metrics, "PRIVATE KEY"}, holds) && f.mode != secret {
			t.Errorf("%s has a secret and the mode %v", name, f.mode)
		}
		if holds(caKey) && name != "cluster/ca-key.pem" {
			t.Errorf("%s has the CA's key", name)
		}
	}
	w.changesNothing("the context moldau already exists", "--hosts=x", "--dir=other")
}

func TestRolesAndRacks(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c,d", "--racks=a=x,b=x,c=y,d=z", "--store=s3://bucket/prefix", "--with=all,rest")
	if a, b := w.node("a"), w.node("b"); !a.IsController || b.IsController || !w.node("d").IsController || b.Rack != "x" || len(b.Services) != 3 || !b.ServicesInherit {
		t.Errorf("the controllers are not in three racks, or b is incomplete: %+v", b)
	}
	w = newWorkspace(t)
	w.run("rm -r c'\n  scp -r cluster/hosts/x ", "--hosts=a,b,c", "--controllers=x,y,z")
	if a, x := w.node("a"), w.node("x"); a.IsController || x.IsBroker || len(x.Services) > 0 || len(a.Voters) != 3 || a.NodeID != 4 {
		t.Errorf("the roles are not separate: %+v", x)
	}
}

func TestReplicationPath(t *testing.T) {
	w := newWorkspace(t)
	const racks, store, storePath = "--racks=a=x,b=y", "--store=s3://bucket/prefix", "--replication-path=store"
	w.changesNothing("must be network or store", "--hosts=a,b", racks, store, "--replication-path=s3")
	w.changesNothing("requires --store", "--hosts=a,b", racks, storePath)
	w.changesNothing("requires --racks", "--hosts=a,b", store, storePath)
	want := func(path string) {
		t.Helper()
		for name, isController := range map[string]bool{"a": false, "b": false, "c": true, "d": false} {
			w.node(name)
			text := w.files()["cluster/hosts/"+name+"/server.properties"].text
			if strings.Contains(text, "\nmoldau.replication.path="+path+"\n") != isController {
				t.Errorf("only the controller must have the path %s, and %s has:\n%s", path, name, text)
			}
		}
	}
	w.run("wrote the cluster", "--hosts=a,b", "--controllers=c", "--domains=a,b,c,d", racks, store, storePath)
	w.run("", "--add-hosts=d", "--racks=d=z")
	want("store")
	w.run("", "--replication-path=network")
	want("network")
}

func TestLaterRuns(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d,e")
	w.changesNothing("nothing to change", "--hosts=c,b,a")
	w.changesNothing("add one with --add-hosts", "--hosts=a,b,c,d")
	w.changesNothing("already a host", "--add-hosts=c")
	w.changesNothing("listed twice", "--add-hosts=d,d")

	const edited = "cluster/hosts/a/server.properties"
	w.write(edited, w.files()[edited].text+"num.partitions=3\n")
	outside := slices.DeleteFunc(w.run("make the same changes for d", "--add-hosts=d"), func(name string) bool { return strings.HasPrefix(name, "cluster/hosts/d/") })
	want := []string{"cluster/cluster.json", "cluster/generated.json", "cluster/prometheus/prometheus.yml",
		"cluster/restart.sh", "contexts.json"}
	if !slices.Equal(outside, want) || w.node("d").NodeID != 4 {
		t.Errorf("a new host has changed %v, want %v", outside, want)
	}
	w.changesNothing("nothing to change", "--hosts=a,b,c")

	renewed := w.run("expire on", "--renew-certificates")
	if len(renewed) != 4 || slices.ContainsFunc(renewed, func(name string) bool { return filepath.Base(name) != keystoreFile }) {
		t.Errorf("a renewal has changed %v", renewed)
	}
	w.run("sh cluster/restart.sh", "--store=s3://bucket/prefix")
	w.has(edited, "num.partitions=3\n", "moldau.store.url=s3://bucket/prefix\n")
	w.has("contexts.json", `"https://a:8081,https://b:8081,https://c:8081,https://d:8081"`)

	w.must(os.Rename("cluster/ca-key.pem", "offline.pem"))
	w.changesNothing("nothing to change")
	w.changesNothing("read the CA's key", "--renew-certificates")
}

func TestRemoveHosts(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c,old", "--domains=a,b,c,old,fresh")
	w.run("", "--add-hosts=fresh")
	w.changesNothing("it is a controller", "--remove-hosts=a")
	w.changesNothing("not a host", "--remove-hosts=x")

	w.run("moldau broker decommission 4", "--remove-hosts=old")
	for _, name := range []string{"contexts.json", "cluster/" + adminFile, "cluster/prometheus/prometheus.yml"} {
		if text := w.files()[name].text; strings.Contains(text, "old:") || !strings.Contains(text, "fresh:") {
			t.Errorf("%s has:\n%s", name, text)
		}
	}
	w.run("removed fresh", "--remove-hosts=fresh")
	w.changesNothing("cluster/hosts/fresh is left from an earlier run", "--add-hosts=fresh")
	w.must(os.RemoveAll("cluster/hosts/fresh"))
	if w.run("", "--add-hosts=fresh"); w.node("fresh").NodeID != 6 {
		t.Errorf("the new host has the ID %d of a removed one", w.node("fresh").NodeID)
	}
}

// The description is written last, so restoring it imitates an interrupted run.
func TestInterruptedAddition(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d,e")
	description := w.files()["cluster/"+layoutFile].text
	w.run("", "--add-hosts=d")
	w.write("cluster/"+layoutFile, description)
	w.changesNothing("cluster/hosts/d is left from an earlier run", "--add-hosts=e,d") // both would be node 4
	w.run("scp -r cluster/hosts/d d:", "--add-hosts=d")

	w.write("cluster/"+layoutFile, "\ufeff"+strings.Replace(description, `"id": 2`, `"id": 1`, 1))
	w.changesNothing("a and b have the same ID")
}

func TestIncompleteDirectory(t *testing.T) {
	w := newWorkspace(t)
	w.run("", "--hosts=a,b,c", "--domains=a,b,c,d,e")
	w.must(os.RemoveAll("cluster/hosts/b"))
	w.changesNothing("cluster is incomplete", "--add-hosts=d")
	w.run("wrote cluster/hosts/b/node.pem", "--repair")
	w.changesNothing("nothing to change")

	w.must(os.Rename("cluster", "moved"))
	if changed := w.run("", "--dir=moved", "--repair"); !slices.Contains(changed, "contexts.json") || !slices.Contains(changed, "moved/"+adminFile) {
		t.Errorf("the repair has changed only %v", changed)
	}
	w.write("moved/"+secretsFile, "admin.password=only\n")
	w.changesNothing("restore the file", "--dir=moved", "--repair")
	w.write("moved/"+layoutFile, `{"name": "mol`)
	w.changesNothing("cluster.json: unexpected EOF", "--dir=moved")
	w.must(os.Remove("moved/" + layoutFile))
	w.changesNothing("is not empty and has no cluster.json", "--dir=moved", "--hosts=a,b,c")
}

// testCA is a certificate authority of the user's organization.
type testCA struct {
	certificate *x509.Certificate
	key         crypto.Signer
	chain       string
}

// newCA writes NAME.crt and NAME.key. parent is nil for a root.
func (w workspace) newCA(name string, parent *testCA, change func(*x509.Certificate)) *testCA {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	w.must(err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-2 * day), NotAfter: time.Now().Add(1000 * day),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	if change != nil {
		change(template)
	}
	if parent == nil {
		parent = &testCA{certificate: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.certificate, key.Public(), parent.key)
	w.must(err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	w.must(err)
	ca := &testCA{key: key, chain: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) + parent.chain}
	ca.certificate = certificates([]byte(ca.chain))[0]
	w.write(name+".crt", ca.chain)
	w.write(name+".key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	return ca
}

func TestOwnAuthority(t *testing.T) {
	w := newWorkspace(t)
	root := w.newCA("root", nil, nil)
	team := w.newCA("team", root, nil)
	w.newCA("next", root, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(30 * day) })
	w.newCA("foreign", nil, nil)
	w.newCA("expired", nil, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-day) })
	w.newCA("leaf", nil, func(c *x509.Certificate) { c.IsCA = false })
	w.newCA("narrow", nil, func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} })
	w.write("alone.crt", strings.TrimSuffix(team.chain, root.chain))
	for files, want := range map[[2]string]string{
		{"expired.crt", "expired.key"}: "expired on",
		{"root.crt", "foreign.key"}:    "does not match the private key",
		{"leaf.crt", "leaf.key"}:       "not that of a CA",
		{"narrow.crt", "narrow.key"}:   "would not accept",
		{"alone.crt", "team.key"}:      "no root certificate",
		{"root.key", "root.crt"}:       "no certificate in PEM format",
		{"root.crt", "root.crt"}:       "no private key",
	} {
		w.changesNothing(want, "--hosts=a,b,c", "--ca-cert="+files[0], "--ca-key="+files[1])
	}

	w.run("", "--hosts=a,b,c", "--ca-cert=team.crt", "--ca-key=team.key")
	files := w.files()
	if _, copied := files["cluster/"+caKeyFile]; copied || files["cluster/hosts/a/ca.pem"].text != root.chain || len(certificates([]byte(files["cluster/hosts/a/node.pem"].text))) != 2 {
		t.Error("want no copy of the key, only the root in ca.pem, and the intermediate in node.pem")
	}
	w.run("wrote cluster/hosts/d/node.pem", "--add-hosts=d")
	w.changesNothing("would not accept", "--renew-certificates", "--ca-cert=foreign.crt", "--ca-key=foreign.key")
	w.run("expire with their CA", "--renew-certificates", "--ca-cert=next.crt", "--ca-key=next.key")

	w.write("cluster/"+trustFile, root.chain+files["foreign.crt"].text) // the manual's change of the CA
	w.run("wrote cluster/hosts/a/node.pem", "--renew-certificates", "--ca-cert=foreign.crt", "--ca-key=foreign.key")
}
