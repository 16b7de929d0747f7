package security

import (
	"cmp"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// route is a line of testdata/routes.txt.
type route struct {
	service, method, pattern string
	want                     [3]string // for an anonymous caller, bob and root
	suffix, body             string
}

func (r route) key() string { return r.service + " " + r.method + " " + r.pattern }

func readRoutes(t *testing.T) (all []route) {
	text, err := os.ReadFile("testdata/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) == 0 || f[0] == "#" {
			continue
		}
		if len(f) < 6 {
			t.Fatalf("invalid row: %s", line)
		}
		r := route{service: f[0], method: f[1], pattern: f[2], want: [3]string(f[3:6])}
		if f = f[6:]; len(f) > 0 && strings.HasPrefix(f[0], "+") {
			r.suffix, f = f[0][1:], f[1:]
		}
		r.body = strings.Join(f, " ")
		all = append(all, r)
	}
	return all
}

// url returns the address of a route, with the test's resources as its parameters.
func (r route) url(s *stack) string {
	path := strings.NewReplacer("{$}", "", "{subject}", "orders-value", "{version}", "1", "{id}", "1", "{name}", "orders", "{task}", "0", "{plugin}", "file-sink",
		"{logger}", "root", "{topic}", "orders", "{node}", "1", "{type}", "stream", "{action}", "create").Replace(r.pattern)
	if r.service == "rest" { // it has a topic of its own, which its rows create and delete
		path = strings.NewReplacer("{$}", "", "{cluster_id}", s.clusterID, "{topic}", "proxied", "{group}", "proxied", "{partition_id}", "0", "{broker_id}", "1",
			"{config}", "compression.type").Replace(r.pattern)
	}
	path = regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(path, "orders")
	if r.service == "console" && !strings.HasPrefix(path, "/api/") && !slices.Contains([]string{"/", "/healthz", "/readyz", "/metrics"}, path) {
		path = "/api/clusters/-" + path
	}
	return s.urls[r.service] + path + r.suffix
}

// registered returns the routes in the source code of all services, as "service METHOD pattern". A
// route without a method counts as GET.
func registered(t *testing.T) (routes []string) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	literal := regexp.MustCompile(`"(GET|HEAD|POST|PUT|PATCH|DELETE) (/[^" ]*)"|\b(?:Handle|HandleFunc|read|proxy)\((?:\w+ ?\+ ?)?"(/[^"]*)"|case "(/[a-z]+)":`)
	scan := func(service, dir string) (found []string, isService bool) {
		err := filepath.WalkDir(filepath.Join(root, dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/sdktest/") || strings.Contains(path, "/sqltest/") {
				return err
			}
			if strings.Contains(path, "/testdata/") { // a test's program is not part of the service
				return nil
			}
			source, err := os.ReadFile(path)
			isService = isService || strings.Contains(string(source), "return service.Definition{")
			for line := range strings.Lines(string(source)) {
				if !strings.Contains(line, `"`) || !strings.Contains(line, "/") {
					continue // the expression is too slow for every line of the repository
				}
				for _, m := range literal.FindAllStringSubmatch(line, -1) {
					found = append(found, service+" "+cmp.Or(m[1], http.MethodGet)+" "+m[2]+m[3]+m[4])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return found, isService
	}
	dirs, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		if name := dir.Name(); dir.IsDir() && !slices.Contains([]string{".git", "bin", "dist", "out", "sim", "tests", "tools"}, name) {
			if own, isService := scan(name, name); isService {
				common, _ := scan(name, "internal/service")
				routes = slices.Concat(routes, own, common)
			}
		}
	}
	return routes
}

func TestEveryRouteHasARow(t *testing.T) {
	rows, routes := readRoutes(t), registered(t)
	for _, key := range routes {
		if !slices.ContainsFunc(rows, func(r route) bool { return r.key() == key }) {
			t.Errorf("testdata/routes.txt needs a row such as: %s 401 403 200", key)
		}
	}
	for _, r := range rows {
		if !slices.Contains(routes, r.key()) {
			t.Errorf("testdata/routes.txt has a row for %s, which is not a route", r.key())
		}
	}
}

// Every route responds as its row states. No response to a caller without permissions contains the
// name of a resource or a path.
func TestEveryRoute(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	source := node.Start(t, node.Options{})
	s.start("", map[string]string{"console": "moldau.console.refresh.ms=200", "mirror": "source.bootstrap.servers=" + source.Kafka})
	s.eventually("PUT", s.urls["registry"]+"/config", `{"compatibility":"BACKWARD"}`, "") // waits for the election
	s.moldau("acl", "add", "--allow", "moldau-connect-1", "--operation", "read", "--topic", "*")
	for _, name := range []string{"orders", "spare", "payroll"} {
		s.moldau("topic", "create", name, "-p", "1")
		s.moldau("produce", name, "--schema="+s.file("string.avsc", `"string"`), "--registry", s.urls["registry"])
		s.moldau("consume", name, "--group", name, "-n", "1")
		s.eventually("PUT", s.urls["connect"]+"/connectors/"+name+"/config", `{"connector.class":"file-sink","topics":"`+name+`","file":"`+s.dir+`/`+name+`","value.converter":"bytes"}`, "")
		s.eventually("GET", s.urls["connect"]+"/metrics", "", `connector="`+name+`"`)
		s.eventually("GET", s.urls["console"]+"/metrics", "", `group="`+name+`"`)
	}
	s.eventually("GET", s.urls["console"]+"/api/clusters/-/nodes", "", s.node.Data)
	s.eventually("GET", s.urls["console"]+"/api/clusters/-/topics/payroll/record?partition=0&offset=0", "", `"schema 1"`)

	s.eventually("POST", s.urls["sql"]+"/ksql", `{"ksql":"CREATE STREAM payroll (v STRING) WITH (KAFKA_TOPIC='payroll', VALUE_FORMAT='KAFKA');"}`, "")

	client, err := kgo.NewClient(kgo.SeedBrokers(s.node.Kafka), kgo.SASL(plain.Auth{User: "root", Pass: passwordOf("root")}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, kind := range []string{"registry", "connect"} {
		wait.True(t, waitTimeout, "the cluster confirms the address of "+kind, func() bool {
			return admin.LocalService(t.Context(), client, []string{s.node.Kafka}, kind) == s.urls[kind]
		})
	}
	if out := s.moldau("connector", "list", "--connect", s.urls["connect"]); !strings.Contains(out, "payroll") {
		t.Errorf("moldau connector list printed %q", out)
	}

	cluster, err := kadm.NewClient(client).BrokerMetadata(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.clusterID = cluster.Cluster

	for _, r := range readRoutes(t) {
		for i, user := range []string{"", "bob", "root"} {
			status, response := s.call(user, r.method, r.url(s), strings.ReplaceAll(r.body, "DIR", s.dir))
			if !slices.Contains(strings.Split(r.want[i], "|"), strconv.Itoa(status)) {
				t.Errorf("%s as %q: got %d %.200s, want %s", r.key(), user, status, response, r.want[i])
			}
			if user != "root" && (strings.Contains(response, s.node.Data) || strings.Contains(response, s.dir) || strings.Contains(response, "payroll")) {
				t.Errorf("%s as %q reveals a name or a path: %s", r.key(), user, response)
			}
		}
	}

	for _, want := range []string{
		`"User:root","host":"127.0.0.1","request":"registry DELETE /subjects/{subject}","resource":"Subject","name":"orders-value","allowed":true`,
		`"User:root","host":"127.0.0.1","request":"connect POST /connectors","resource":"Connector","name":"second","allowed":true`,
		`"User:bob","host":"127.0.0.1","request":"connect DELETE /connectors/{name}","resource":"Connector","name":"orders","allowed":false`,
	} {
		wait.True(t, waitTimeout, "the audit log has "+want, func() bool { return strings.Contains(s.auditLog(), want) })
	}

	s.moldau("acl", "add", "--allow", "bob", "--operation", "describe", "--cluster")
	rebalance := func(query string) int {
		status, _ := s.call("bob", "POST", s.urls["balancer"]+"/kafkacruisecontrol/rebalance?skip_hard_goal_check=true"+query, "")
		return status
	}
	wait.True(t, waitTimeout, "bob sees a plan", func() bool { return rebalance("") == http.StatusOK })
	for user, want := range map[string]bool{"root": true, "bob": false} { // Describe on the cluster does not cover groups
		_, got := s.call(user, "GET", s.urls["console"]+"/api/clusters/-/groups", "")
		if strings.Contains(got, "payroll") != want {
			t.Errorf("%s sees the groups %s", user, got)
		}
	}
	if status := rebalance("&dryrun=false"); status != http.StatusForbidden {
		t.Errorf("executing a plan without the Alter permission got status %d", status)
	}

	s.moldau("acl", "add", "--allow", "bob", "--operation", "write", "--topic", "payroll")
	write := func() int {
		status, _ := s.call("bob", "POST", s.urls["console"]+"/api/clusters/-/topics/payroll/records", `{"value":"tea"}`)
		return status
	}
	wait.True(t, waitTimeout, "bob writes a record", func() bool { return write() == http.StatusOK })
	s.setUser("bob", "another password")
	if status := write(); status != http.StatusUnauthorized {
		t.Errorf("a write with the previous password got status %d", status)
	}
}
