package connect

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestTopicTablesInExternalCatalog writes to Iceberg's Java catalog, in which another engine compacts and drops tables.
func TestTopicTablesInExternalCatalog(t *testing.T) {
	peer.Heavy(t)
	catalog := sdktest.IcebergCatalog(t)
	url := fmt.Sprint("http://127.0.0.1:", catalog.Port)
	settings := []string{"moldau.tables.catalog.uri=" + url, "moldau.tables.warehouse=file://" + catalog.Dir}
	s, java := newTableSite(t, node.Options{}, settings...), icebergjvm.Start(t, url)
	expect := func(table string, want ...string) {
		t.Helper()
		wait.For(t, waitTimeout, func() error {
			rows, err := java.Try("rows " + table)
			for i, row := range rows {
				rows[i], _, _ = strings.Cut(row, "|")
			}
			return wait.Expect(err == nil && fmt.Sprint(rows) == fmt.Sprint(want), "%s has %q: %v", table, rows, err)
		})
	}
	call := func(method, table string, body any) {
		t.Helper()
		api := jsonapi.Endpoint{Name: "the catalog", URL: url, HTTP: http.DefaultClient}
		s.must(api.Call(t.Context(), method, "/v1/namespaces/topics/tables/"+table, body, nil))
	}
	s.create("users", "-c cleanup.policy=compact")
	s.create("events", "")
	s.produce("users", "a="+envelope(1), "b="+envelope(2))
	s.produce("events", "a="+envelope(1), "b=no schema")
	expect("topics.users", "1", "2")
	expect("topics.events", "1")
	s.await("moldau table list", `topics.users +users +RUNNING +- +- +- +0 +in `+url, "lacks invalid records")
	java.Run(t, "compact topics.users")
	java.Run(t, "commit topics.users")
	s.must(s.worker.Process.Kill())
	s.worker = node.StartService(t, "connect", s.brokers, s.settings...)
	s.produce("users", "a="+envelope(3), "b", "c="+envelope(4))
	expect("topics.users", "3", "4")

	java.Run(t, "rollback topics.users")
	s.await("moldau table list", "topics.users: .*the table was rolled back")
	s.await("moldau table drop users", "read or drop them there")
	call(http.MethodDelete, "users", nil)
	expect("topics.users", "3", "4")

	s.run("moldau topic delete events")
	s.client.PurgeTopicsFromClient("events")
	s.create("events", "")
	s.produce("events", "a="+envelope(5))
	s.await("moldau table list", "holds an earlier topic, or that of another cluster: rename or drop topics.events")
	expect("topics.events", "1")

	remote := newTableSite(t, node.Options{}, settings[0], "moldau.tables.warehouse=")
	remote.create("local", "")
	remote.produce("local", "a=1")
	remote.await("moldau table list", "local file system: set moldau.tables.warehouse")

	other := newTableSite(t, node.Options{}, settings...)
	other.create("users", "-c cleanup.policy=compact")
	other.produce("users", "d="+envelope(6))
	other.await("moldau table list", "rename or drop topics.users .* set moldau.source=")
	source := other.run(`moldau table list | grep -o 'moldau.source=[^ ]*' | cut -d= -f2`)
	update := map[string]any{"action": "set-properties", "updates": map[string]string{
		"moldau.source": strings.TrimSpace(source),
	}}
	call(http.MethodPost, "users", map[string]any{"requirements": []any{}, "updates": []any{update}})
	other.await("moldau table list", "the table is ahead of its topic")
	s.await("moldau table list", "rename or drop topics.users")
	expect("topics.users", "3", "4")
}
