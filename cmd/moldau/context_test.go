package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// contextUser runs commands with its own home directory.
type contextUser struct {
	t    *testing.T
	home string
}

func (u contextUser) expect(env map[string]string, line, want string) {
	u.t.Helper()
	all := map[string]string{"HOME": u.home}
	maps.Copy(all, env)
	args := strings.Fields(line)
	if strings.HasSuffix(line, " ") {
		args = append(args, "")
	}
	if got := invoke(all, "", args...); !strings.Contains(got, want) || strings.Contains(got, "planted") {
		u.t.Errorf("%v moldau %s: got\n%swant %q", env, line, got, want)
	}
}

func contextCluster(t *testing.T, opts ...kfake.Opt) string {
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

func TestContexts(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	open := contextCluster(t, kfake.SeedTopics(1, "on-open"))
	secured := contextCluster(t, kfake.SeedTopics(1, "on-secured"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "planted"))
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`[{"subject": "from-registry", "version": 1}]`))
	}))
	defer registry.Close()

	u.expect(nil, "context add prod", "pass --brokers")
	u.expect(nil, "context add prod -b "+secured+" --user alice --password-file missing.txt", "missing.txt")
	u.expect(map[string]string{"MOLDAU_PASSWORD": "planted"}, "context add prod -b "+secured+" --user alice --sasl-mechanism PLAIN --connect http://a:planted@127.0.0.1:1", "added context prod")
	u.expect(nil, "context add dev -b "+open+" --registry "+registry.URL, "added context dev")
	u.expect(nil, "context add dev -b "+open, "pass --replace")
	u.expect(nil, "context list", "*        prod")
	u.expect(nil, "context list --format json", `"user": "alice"`)
	file := filepath.Join(u.home, ".config", "moldau", "contexts.json")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v and %v, want a file that only its owner can read", info, err)
	}

	u.expect(nil, "topic list", "on-secured")
	u.expect(nil, "topic list --context dev", "on-open")
	u.expect(map[string]string{"MOLDAU_CONTEXT": "dev", "MOLDAU_BROKERS": secured, "MOLDAU_USER": "bob"}, "topic list", "on-open")
	u.expect(nil, "topic list --user bob", "--user requires a password")
	// The open cluster would fail the SASL handshake if the current context's credentials applied.
	u.expect(nil, "topic list -b "+open, "on-open")
	u.expect(map[string]string{"MOLDAU_BROKERS": open}, "topic list", "on-open")
	u.expect(nil, "topic list --context qa", "the contexts are dev, prod")
	u.expect(nil, "registry --context dev", "a service does not use contexts")
	u.expect(nil, "registry --tls --set invalid", "a service does not use --tls")

	u.expect(nil, "context use dev", "using context dev")
	u.expect(nil, "schema list --format json", "from-registry")
	u.expect(nil, "context delete prod", "deleted context prod")
	u.expect(nil, "context use prod", "does not exist")

	for text, want := range map[string]string{
		"\ufeff{\r\n\"current\": \"a\", \"contexts\": {\"a\": {\"brokers\": \"" + open + "\"}}}\r\n": "on-open",
		"{\n\"contexts\": {},\n}":            "line 3",
		`{"contexts": {"a": {"ssl": true}}}`: `unknown field "ssl"`,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		u.expect(map[string]string{"MOLDAU_CONTEXT": "a"}, "topic list", want)
	}
}

func TestCompletion(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	brokers := contextCluster(t, kfake.SeedTopics(1, "orders", "order-lines", "payments"))
	u.expect(nil, "context add dev -b "+brokers, "added")
	u.expect(nil, "group reset billing --topic orders --to-earliest", "orders")
	for line, want := range map[string]string{
		"topic describe ord":              "order-lines\norders\n:4",
		"consume orders ord":              "order-lines\n:4",
		"produce -b " + brokers + " p":    "payments\n:4",
		"group describe ":                 "billing\n:4",
		"consume orders --group b":        "billing\n:4",
		"group reset billing --topic pay": "payments\n:4",
		"context use ":                    "dev\n:4",
		"topic list --context ":           "dev\n:4",
	} {
		u.expect(nil, "__complete "+line, want)
	}
}
