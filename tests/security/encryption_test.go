package security

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// offline runs a command that needs no cluster.
func offline(t testing.TB, args ...string) (string, error) {
	out, err := exec.Command(node.Binary(t), args...).CombinedOutput()
	return string(out), err
}

// newKeyFile returns the path of a new master key file, and the flags that select it.
func newKeyFile(t testing.TB) (path string, flags []string) {
	path = filepath.Join(t.TempDir(), "master.key")
	if out, err := offline(t, "keys", "generate", path); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return path, []string{"--set", "moldau.encryption.key=file://" + path}
}

func TestKeysCommands(t *testing.T) {
	t.Parallel()
	key, flags := newKeyFile(t)
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := startSharedNode(t, append(flags, "--set", "moldau.audit.file="+audit)...)
	n.succeeds("root", "topic create orders gone")
	if err := n.client("root").ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("planted")}).FirstErr(); err != nil {
		t.Fatal(err)
	}

	n.fails("alice", "keys status", "CLUSTER_AUTHORIZATION_FAILED")
	n.succeeds("root", "acl add --allow alice --operation describe-configs --cluster")
	if out := n.succeeds("alice", "keys status"); !strings.Contains(out, "encryption: on") {
		t.Errorf("status: %s", out)
	}
	n.succeeds("root", "topic delete gone")
	for _, command := range []string{"keys rotate", "keys rotate --topic orders", "keys rewrite", "keys shred gone"} {
		n.fails("alice", command, "CLUSTER_AUTHORIZATION_FAILED")
		n.succeeds("root", command+" --dry-run")
	}
	n.awaitMetric(`moldau_encryption_key_ring_version 1\n`)

	n.fails("root", "keys shred orders", "delete it first")
	n.fails("root", "keys shred gone", "shredding is not complete")
	if out, err := offline(t, "keys", "generate", "--add", key); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out := n.succeeds("root", "keys shred gone"); !strings.Contains(out, "unreadable once these master keys are destroyed: file:") {
		t.Errorf("shred: %s", out)
	}
	n.awaitMetric(`moldau_encryption_active 1\n`)
	n.awaitMetric(`moldau_encryption_incomplete 0\n`)
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(audit); !strings.Contains(string(text), "ENCRYPTION") {
		t.Errorf("the audit log has no change of the keys: %s", text)
	}
	checkDumps(t, n.Data, key)

	_, wrong := newKeyFile(t)
	for want, flags := range map[string][]string{"does not contain this key": wrong, "moldau.encryption.key is not set": nil} {
		if err := node.Refused(t, node.Options{Data: n.Data, Flags: flags}); !strings.Contains(err.Error(), want) {
			t.Errorf("the node failed with %v, want %q", err, want)
		}
	}
}

// checkDumps requires that dump shows records only with the key, and never reports corruption.
func checkDumps(t *testing.T, data, key string) {
	wrong, _ := newKeyFile(t)
	for pattern, want := range map[string]string{"orders-0/*.log": "planted", "__cluster_metadata-0/*.checkpoint": "alice"} {
		files, _ := filepath.Glob(filepath.Join(data, pattern))
		if out, err := offline(t, "dump", "--keys", "file://"+key, files[0]); err != nil || !strings.Contains(out, want) {
			t.Errorf("dump of %s: %v: %s", pattern, err, out)
		}
		for _, args := range [][]string{{"dump", files[0]}, {"dump", "--keys", "file://" + wrong, files[0]}} {
			if out, err := offline(t, args...); err == nil || !strings.Contains(out, "the records are encrypted") || strings.Contains(out, want) || strings.Contains(out, "CORRUPT") {
				t.Errorf("%v: %v: %s", args, err, out)
			}
		}
	}
}
