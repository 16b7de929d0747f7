package console

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The overview shows findings of each severity, and their names stay text.
func TestOverviewFindings(t *testing.T) {
	peer.Heavy(t)
	const name = `<img src=x onerror="document.title='trapped'">`
	n := node.Start(t, node.Options{})
	worker := node.Service(t, "connect", n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "moldau.console.sql.url=", "connect.url="+worker))
	b.visit("overview")
	b.see("Healthy. No issues found.")

	for _, line := range []string{"topic create lines _schemas", "produce lines", "config alter broker --config moldau.retention.paused=true"} {
		cmd := exec.Command(node.Binary(t), append(strings.Fields(line), "-b", n.Kafka)...)
		cmd.Stdin = strings.NewReader(name + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	config := fmt.Sprintf(`{"name":%q,"config":{"connector.class":"file-sink","topics":"lines","file":%q,"restart.max":"0"}}`, name, t.TempDir()+"/out")
	wait.For(t, time.Minute, func() error {
		resp, err := http.Post(worker+"/connectors", "application/json", strings.NewReader(config))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		return wait.Expect(resp.StatusCode == http.StatusCreated, "%s", resp.Status)
	})
	b.see("Broken: A task of connector " + name + " has failed")
	b.until("unfold it", `(document.querySelector('.finding-list summary').click(), true)`)
	b.see(`'<img src=x onerror="document.title='\''trapped'\''">' --brokers `)
	b.see("Unknown: Topic _schemas")
	b.see("Warning: Retention is paused")
	b.until("no injected element", `!document.querySelector('.finding img')`)
	b.screenshot("findings")
	b.checkNoErrors() // the title of the next page contains the name
	b.press("View details")
	b.until("the connector's page", fmt.Sprintf(`document.querySelector('h1').textContent.includes(%q)`, name))
}
