package quickstart

import (
	"encoding/json"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestDemo runs the demo without a PATH, in an environment that describes another cluster.
func TestDemo(t *testing.T) {
	t.Parallel()
	other, contacted := listenAsOtherCluster(t)
	home := t.TempDir()
	env := []string{"HOME=" + home, "TMPDIR=" + home, "MOLDAU_BROKERS=" + other}
	for _, name := range []string{"MOLDAU_REGISTRY", "MOLDAU_CONNECT", "MOLDAU_SQL", "HTTP_PROXY"} {
		env = append(env, name+"=http://"+other)
	}
	demo := node.StartDemo(t, env...)
	welcome := demo.Output()

	commands := regexp.MustCompile(`(?m)^  .* -b .*$`).FindAllString(welcome, -1)
	if len(commands) != 4 {
		t.Fatalf("the example commands are %q", commands)
	}
	for _, c := range []struct{ line, want string }{
		{commands[0], `"product":`},
		{commands[1], `prague +[1-9]\d+ `},
		{commands[2], `revenue-to-sqlite.*RUNNING`},
		{strings.Replace(commands[2], "connector list", "table list", 1), `topics.orders +orders +RUNNING +[1-9]`},
		{commands[3], `shipments +\d +[1-9]`},
		{commands[3] + " --format json", `"waitingMax": 1000`}, // only an ordered group reports it
		{strings.Replace(commands[3], "packers", "connect-revenue-to-sqlite", 1), `revenue +\d +[1-9]`},
		{strings.Replace(commands[3], "packers", "connect-revenue-to-sqlite", 1), `taxes +\d +[1-9]`},
	} {
		wait.For(t, time.Minute, func() error {
			cmd := exec.Command("sh", "-c", c.line)
			cmd.Env = append(coverage.Env(), env...)
			out, err := cmd.CombinedOutput()
			return wait.Expect(err == nil && regexp.MustCompile(c.want).Match(out), "%s: %v\n%s", c.line, err, out)
		})
	}

	checkView(t, regexp.MustCompile(`psql (\S+) -c '(.*)'`).FindStringSubmatch(welcome))
	checkPages(t, demo.Console)

	if err := demo.Interrupt(); err != nil {
		t.Fatal(err)
	}
	if out := demo.Output(); out != welcome || !strings.HasPrefix(out, "The demo is running.") {
		t.Error("the demo logged a warning")
	}
	if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
		t.Errorf("the demo left the files %v: %v", left, err)
	}
	processes, _ := filepath.Glob("/proc/[0-9]*/cmdline") // only Linux has them
	for _, path := range processes {
		if line, err := os.ReadFile(path); err == nil && strings.Contains(string(line), home) {
			t.Errorf("a service is still running: %q", line)
		}
	}
	if contacted.Load() {
		t.Error("the other cluster received a connection")
	}
}

// checkView runs the query of the demo's psql command, which has an address and a query.
func checkView(t *testing.T, command []string) {
	conn, err := pgx.Connect(t.Context(), command[1])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	wait.For(t, time.Minute, func() error {
		var country string
		var cents int64
		query := "SELECT country, vat_cents FROM (" + command[2] + ") AS v WHERE store = 'linz'"
		err := conn.QueryRow(t.Context(), query).Scan(&country, &cents)
		return wait.Expect(country == "Austria" && cents > 0, "%s: %q, %d, %v", query, country, cents, err)
	})
}

// checkPages checks that the console's pages have content.
func checkPages(t *testing.T, console string) {
	api := jsonapi.Endpoint{Name: "the console", URL: console + "/api/clusters/-", HTTP: http.DefaultClient}
	for path, want := range map[string]string{
		"/mirrors": `"warehouse.stock".*"following"`, "/backups/points": `"sequence"`, "/access": `"User:checkout".*"packer"`, "/tenants": `"warehouse"`,
		"/activity": `granted access to`, "/processes": `"rest"`, "/topics/reviews": `"records":[1-9]`,
		"/topics/reviews/validation/settings": `"confluent.value.schema.validation","value":"true"`,
	} {
		wait.For(t, time.Minute, func() error {
			var page json.RawMessage
			err := api.Call(t.Context(), http.MethodGet, path, nil, &page)
			return wait.Expect(err == nil && regexp.MustCompile(want).Match(page), "%s: %v\n%s", path, err, page)
		})
	}
}

// listenAsOtherCluster returns an address, and a flag that is set by the first connection to it.
func listenAsOtherCluster(t *testing.T) (address string, contacted *atomic.Bool) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	contacted = new(atomic.Bool)
	go func() {
		if c, err := l.Accept(); err == nil {
			contacted.Store(true)
			c.Close()
		}
	}()
	return l.Addr().String(), contacted
}
