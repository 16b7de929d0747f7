package security

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// waitTimeout limits the wait for an asynchronous event.
const waitTimeout = 90 * time.Second

// A service that runs inside a node with authentication and ACLs needs no configuration. It has its
// own user, and its callers have the same permissions as on the cluster. The audit log is written
// to a topic.
func TestServicesOfASecuredNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	password := file("password", "secret\n")
	n := node.Start(t, node.Options{Flags: []string{
		"--first-user", "alice", "--first-user-password-file", password,
		"--with", "registry=" + file("registry.properties", "listeners=http://127.0.0.1:0\n"),
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"--set", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--set", "super.users=User:root",
		"--set", "moldau.audit.file=" + filepath.Join(dir, "audit"), "--set", "moldau.audit.topic=audit",
	}})
	moldau := func(args ...string) (string, error) {
		cmd := exec.Command(node.Binary(t), append(args, "-b", n.Kafka)...)
		cmd.Env = append(os.Environ(), "MOLDAU_USER=alice", "MOLDAU_PASSWORD=secret")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := moldau("user", "set", "bob", "--new-password-file", password); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ready, url := regexp.MustCompile(`registry: .*msg=ready url=(\S+)`), ""
	wait.True(t, waitTimeout, "the registry is ready", func() bool {
		if found := ready.FindStringSubmatch(n.Log()); found != nil {
			url = found[1]
		}
		return url != ""
	})
	ask := func(method, path, user, body string) int {
		req, err := http.NewRequest(method, url+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		if user != "" {
			req.SetBasicAuth(user, "secret")
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	const schema = `{"schema":"\"string\""}`
	wait.True(t, waitTimeout, "alice registers a schema", func() bool { return ask(http.MethodPost, "/subjects/s/versions", "alice", schema) == http.StatusOK })
	for user, want := range map[string]int{"": http.StatusUnauthorized, "bob": http.StatusForbidden, "alice": http.StatusOK} {
		if got := ask(http.MethodGet, "/subjects", user, ""); got != want {
			t.Errorf("%q got status %d, want %d", user, got, want)
		}
	}
	out := ""
	wait.True(t, waitTimeout, "the audit is in its topic", func() bool {
		var err error
		out, err = moldau("audit", "verify", "--topic", "audit")
		return err == nil && strings.HasPrefix(out, "node 1: ")
	})
	if text := fmt.Sprint(n.Log(), out); strings.Contains(text, "password=") || strings.Contains(text, "secret") {
		t.Error("a log shows a secret")
	}
}
