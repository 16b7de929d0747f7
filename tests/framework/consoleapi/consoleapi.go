// Package consoleapi calls the console's API without a browser.
package consoleapi

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// settleTimeout is generous, so that a busy host does not fail the test.
const settleTimeout = 2 * time.Minute

// AuthorizerFlags returns the flags of a node that enforces ACLs for all but unauthenticated clients.
func AuthorizerFlags() []string {
	return node.SetFlags("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS", "broker.session.timeout.ms=120000")
}

// StartSecured starts a console with four users, and returns it with a client of its cluster. root may do
// everything, mover may reassign partitions but not set the rates of brokers, and viewer may describe the
// cluster and its topics. guest has no ACLs.
func StartSecured(t *testing.T, brokers string) (*node.ServiceProcess, *admin.Client) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	cluster := admin.NewClient(client, settleTimeout)
	allow := func(user string, op acl.Operation, on acl.ResourceType, name string) acl.Rule {
		return acl.Rule{
			Resource: on, Name: name, Pattern: acl.Literal,
			Principal: "User:" + user, Host: "*", Operation: op, Permission: acl.Allow,
		}
	}
	err = cluster.CreateACLs(t.Context(), []acl.Rule{
		allow("root", acl.All, acl.Cluster, acl.ClusterName), allow("root", acl.All, acl.Topic, "*"),
		allow("root", acl.All, acl.Group, "*"),
		allow("viewer", acl.Describe, acl.Cluster, acl.ClusterName), allow("viewer", acl.Describe, acl.Topic, "*"),
		allow("mover", acl.Alter, acl.Cluster, acl.ClusterName), allow("mover", acl.All, acl.Topic, "*"),
		allow("mover", acl.DescribeConfigs, acl.Cluster, acl.ClusterName),
	})
	file := filepath.Join(t.TempDir(), "passwords")
	err = cmp.Or(err, os.WriteFile(file, []byte("root: secret\nmover: secret\nviewer: secret\nguest: secret\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	process := node.StartService(t, "console", brokers, "schema.registry.url=", "connect.url=",
		"moldau.console.sql.url=", "moldau.console.refresh.ms=200",
		"authentication.method=BASIC", "moldau.http.password.file="+file, "moldau.http.password.acls=true")
	return process, cluster
}

// Console is a client of a running console.
type Console struct {
	T   *testing.T
	URL string
}

// Call sends an API request for the console's first cluster, and returns the status and the response
// body.
func (c Console) Call(method, path, body string) (int, string) {
	c.T.Helper()
	req, err := http.NewRequestWithContext(c.T.Context(), method, c.URL+"/api/clusters/this%20cluster"+path, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.T.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.T.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// Send sends a request of the form "USER METHOD PATH [BODY]", and returns the status and the body.
// The password of every user is "secret".
func (c Console) Send(request string) string {
	c.T.Helper()
	parts := append(strings.SplitN(request, " ", 4), "")
	c.URL = strings.Replace(c.URL, "://", "://"+parts[0]+":secret@", 1)
	status, body := c.Call(parts[1], parts[2], parts[3])
	return fmt.Sprint(status, " ", body)
}

// Expect sends a request, and checks that the status starts with status and that the response contains text.
func (c Console) Expect(request, status, text string) {
	c.T.Helper()
	got := c.Send(request)
	if !strings.HasPrefix(got, status) || !strings.Contains(got, text) {
		c.T.Errorf("%s: got %.300s, want %s with %q", request, got, status, text)
	}
}

// Await repeats a request until the response contains text.
func (c Console) Await(request, text string) {
	c.T.Helper()
	wait.Contains(c.T, settleTimeout, text, func() string { return c.Send(request) })
}
