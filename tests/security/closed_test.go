package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

func TestOtherUsersCannotReadData(t *testing.T) {
	t.Parallel()
	existing, store := t.TempDir(), t.TempDir()
	created := filepath.Join(t.TempDir(), "data")
	for _, dir := range []string{existing, store} {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	flags := node.SetFlags("moldau.store.url=file://" + store)
	node.Start(t, node.Options{Data: existing + "," + created, Flags: flags})
	for _, name := range []string{existing, created, store, filepath.Join(created, "meta.properties")} {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode()&0o007 != 0 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
	}
}

func TestRestoreKeepsClusterSecured(t *testing.T) {
	t.Parallel()
	store := "file://" + t.TempDir()
	source := startSharedNode(t, node.SetFlags("moldau.store.url="+store, "moldau.backup.enable=true")...)
	source.succeeds("root", "topic create "+privateTopic)
	restore := func(more ...string) node.Options {
		return node.Options{Data: t.TempDir(), Flags: append(more, "--restore", store, "--drill")}
	}
	expectRejection := func(want string, options node.Options) {
		t.Helper()
		source.succeeds("root", "backup now")
		if err := node.Refused(t, options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expectRejection("the backup has users", restore())
	source.succeeds("root", "acl add --allow alice --operation read --topic "+privateTopic)
	expectRejection("the backup has ACLs", restore(node.SetFlags("sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")...))

	open := sharedNode{node.Start(t, restore("--allow-open")), t}
	if out := open.succeeds("", "topic list"); !strings.Contains(out, privateTopic) {
		t.Errorf("the open node has the topics %s", out)
	}
}

// The worker of a secured node has no list by default.
func TestSecuredWorkerReachesNothing(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t)
	worker := node.Service(t, "connect", n.Kafka, append(scramLogin(), "offset.storage.partitions=1")...)
	for setting, config := range map[string]string{
		"moldau.connector.paths":     "file=/dev/null\ntopics=t",
		"moldau.connector.variables": "file=/dev/null\ntopics=${env:PATH}",
	} {
		file := filepath.Join(t.TempDir(), "sink.properties")
		if err := os.WriteFile(file, []byte("name=sink\nconnector.class=file-sink\n"+config), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := n.run("root", "connector create "+file+" --connect "+worker)
		if err == nil || !strings.Contains(out, setting) {
			t.Errorf("%q: got %v, %s", config, err, out)
		}
	}
}

// scramLogin returns the settings of a service that connects to a sharedNode and authenticates its callers.
func scramLogin() []string {
	return []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "authentication.method=BASIC",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required ` +
			`username="root" password="secret";`,
	}
}

// privateTopic must not appear in a response of a secured cluster to a caller without credentials.
const privateTopic = "salaries"
