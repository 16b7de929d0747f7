package security

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// planted is part of every secret that a stack has.
const planted = "Pl4nted"

// stack is a node with authentication, ACLs and all services. Its users are the super user root, and
// bob, who has no permissions. The password of each user is passwordOf(user).
type stack struct {
	t    *testing.T
	dir  string
	node *node.Node
	urls map[string]string // by service
	// clusterID is set by the tests that need it.
	clusterID string
}

func passwordOf(user string) string { return planted + "-" + user }

// file writes a file, with DIR replaced by the stack's directory, and returns its path.
func (s *stack) file(name, text string) string {
	path := filepath.Join(s.dir, name)
	if !strings.HasPrefix(text, "-----BEGIN") { // base64 can contain these letters
		text = strings.ReplaceAll(text, "DIR", s.dir)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// start starts the node. All services listen on free ports, so the console has to learn their
// addresses.
func (s *stack) start(nodeSettings string, serviceSettings map[string]string) {
	var with []string
	s.urls = map[string]string{"registry": "", "connect": "", "console": "", "sql": "", "balancer": "", "rest": ""}
	if serviceSettings["mirror"] != "" { // it needs a source cluster
		s.urls["mirror"] = ""
	}
	for name := range s.urls {
		settings := "listeners=http://127.0.0.1:0\nmoldau.http.log=all\nmoldau.log.level=debug\n"
		if name == "connect" {
			settings += "moldau.connector.paths=DIR\n"
		}
		if name == "sql" {
			settings += "moldau.sql.postgres.listener=127.0.0.1:0\n"
		}
		with = append(with, name+"="+s.file(name+".properties", settings+serviceSettings[name]))
	}
	s.node = node.Start(s.t, node.Options{Flags: []string{
		"--first-user", "root", "--first-user-password-file", s.file("root.password", passwordOf("root")), "--with", strings.Join(with, ","),
		"--config", s.file("server.properties", `listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
			sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
			authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
			super.users=User:root
			group.initial.rebalance.delay.ms=0
			moldau.audit.file=DIR/audit.jsonl
			`+nodeSettings),
	}})
	s.t.Cleanup(func() { _ = s.node.Stop() }) // stops the services before their files are removed
	s.setUser("bob", passwordOf("bob"))
	for name := range s.urls {
		ready := regexp.MustCompile(name + `: .*msg=ready url=(\S+)`)
		wait.True(s.t, waitTimeout, name+" is ready", func() bool {
			if found := ready.FindStringSubmatch(s.node.Log()); found != nil {
				s.urls[name] = found[1]
			}
			return s.urls[name] != ""
		})
	}
}

// run runs a command with additional environment variables, and returns its output.
func (s *stack) run(env []string, args ...string) (string, error) {
	cmd := exec.Command(node.Binary(s.t), args...)
	cmd.Dir, cmd.Stdin = s.dir, strings.NewReader("\"tea\"\n")
	cmd.Env = append(append(os.Environ(), "MOLDAU_BROKERS="+s.node.Kafka, "MOLDAU_USER=root", "MOLDAU_PASSWORD="+passwordOf("root")), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// moldau runs a command as root.
func (s *stack) moldau(args ...string) string {
	s.t.Helper()
	out, err := s.run(nil, args...)
	if err != nil {
		s.t.Fatalf("%v: %v: %s", args, err, out)
	}
	return out
}

func (s *stack) setUser(name, password string) {
	s.moldau("user", "set", name, "--new-password-file", s.file(name+".password", password))
}

// call sends a request as a user, or anonymously if user is empty.
func (s *stack) call(user, method, url, body string) (status int, response string) {
	s.t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if user != "" {
		req.SetBasicAuth(user, passwordOf(user))
	}
	resp, err := (&http.Client{Timeout: waitTimeout}).Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// eventually repeats a request of root until it succeeds with a response that contains want.
func (s *stack) eventually(method, url, body, want string) {
	s.t.Helper()
	last := ""
	wait.True(s.t, waitTimeout, method+" "+url, func() bool {
		status, response := s.call("root", method, url, body)
		if status >= http.StatusBadRequest && response != last {
			last = response
			s.t.Logf("%s %s: %d %s", method, url, status, response)
		}
		return status < http.StatusBadRequest && strings.Contains(response, want)
	})
}

func (s *stack) auditLog() string {
	b, _ := os.ReadFile(filepath.Join(s.dir, "audit.jsonl"))
	return string(b)
}
