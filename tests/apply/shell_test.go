package apply

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	unchanged = "nothing to change\n"
	// secret is a part of every secret. No command may print it.
	secret     = "s3cr3t"
	authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
)

// shell runs commands against one cluster.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func newShell(t *testing.T, brokers string) *shell {
	dir := t.TempDir()
	return &shell{t: t, dir: dir, env: []string{
		"HOME=" + dir, "MOLDAU_BROKERS=" + brokers, "USER_ALICE_PASSWORD=alice-" + secret, "USER_BOB_SMITH_PASSWORD=bob-" + secret,
		"CONNECTOR_ARCHIVE_VALUE_CONVERTER_BASIC_AUTH_USER_INFO=key-" + secret,
	}}
}

func flags(properties ...string) []string {
	return node.SetFlags(append(properties, "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")...)
}

func startNode(t *testing.T, properties ...string) string {
	return node.Start(t, node.Options{Flags: flags(properties...)}).Kafka
}

// startAll starts a node with an authorizer, a Schema Registry and a Connect worker.
func startAll(t *testing.T) *shell {
	brokers := startNode(t, authorizer, "super.users=User:ANONYMOUS")
	return newShell(t, brokers).with("MOLDAU_REGISTRY="+node.Service(t, "registry", brokers), "MOLDAU_CONNECT="+node.Service(t, "connect", brokers))
}

// with returns a shell with more environment variables.
func (s *shell) with(variables ...string) *shell {
	return &shell{s.t, s.dir, append(append([]string{}, s.env...), variables...)}
}

func (s *shell) command(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	s.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, node.Binary(s.t), append(args, "--timeout", "1m")...)
	cmd.Env = append(coverage.Env(), s.env...)
	return cmd
}

// run runs a command, and checks its exit status and that its output contains each of the texts.
func (s *shell) run(status int, stdin, line string, texts ...string) kafkajvm.Result {
	s.t.Helper()
	r := kafkajvm.Capture(s.t, s.command(strings.Fields(line)...), stdin)
	all := r.Stdout + r.Stderr
	if r.Status != status || strings.Contains(all, secret) {
		s.t.Fatalf("%s: exit status %d, want %d and no secret:\n%s", line, r.Status, status, all)
	}
	for _, text := range texts {
		if !strings.Contains(all, text) {
			s.t.Fatalf("%s: %q is missing in:\n%s", line, text, all)
		}
	}
	return r
}

func (s *shell) ok(line string, texts ...string) string {
	s.t.Helper()
	return s.run(0, "", line, texts...).Stdout
}

// converge applies files, and checks that a second run changes nothing.
func (s *shell) converge(arguments string, texts ...string) {
	s.t.Helper()
	first := s.run(0, "", "apply "+arguments, texts...)
	if second := s.ok("apply " + arguments); first.Stdout == unchanged || second != unchanged {
		s.t.Fatalf("apply %s printed:\n%s%s\nand then:\n%s", arguments, first.Stdout, first.Stderr, second)
	}
}

// file writes documents to a file, and returns the flag that selects it.
func (s *shell) file(documents ...string) string {
	path := filepath.Join(s.dir, "f.yaml")
	if err := os.WriteFile(path, []byte(strings.Join(documents, "")), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return "-f " + path
}

// doc returns a document of five lines, followed by the lines of its spec.
func doc(kind, name string, spec ...string) string {
	return fmt.Sprintf("---\napiVersion: kafka.moldau.io/v1\nkind: Kafka%s\nmetadata: {name: %s}\nspec:\n  %s\n", kind, name, strings.Join(spec, "\n  "))
}

// roundTrip exports one cluster, applies the export to an empty cluster, and compares the exports.
func roundTrip(from, to *shell) (export string) {
	from.t.Helper()
	export = from.ok("get all -o yaml")
	to.converge(to.file(export))
	if copied := to.ok("get all -o yaml"); copied != export {
		from.t.Fatalf("the original is:\n%s\nthe copy is:\n%s", export, copied)
	}
	withoutSecrets := from.with("USER_ALICE_PASSWORD=", "CONNECTOR_ARCHIVE_VALUE_CONVERTER_BASIC_AUTH_USER_INFO=")
	if got := withoutSecrets.run(0, from.ok("get all -o json"), "apply -f - --prune").Stdout; got != unchanged {
		from.t.Fatalf("the export changes its own cluster:\n%s", got)
	}
	return export
}
