package upgrade

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestReleasedDataIsEncryptedAfterwards upgrades the sample and enables encryption in one start.
func TestReleasedDataIsEncryptedAfterwards(t *testing.T) {
	skipShort(t)
	dir := unpack(t, v02)
	data, key := filepath.Join(dir, "data"), filepath.Join(t.TempDir(), "master.key")
	var n *node.Node
	expect := func(command, want string) {
		t.Helper()
		cmd := exec.Command(currentBinary(t), strings.Fields(command)...)
		if n != nil {
			cmd.Env = append(os.Environ(), "MOLDAU_BROKERS="+n.Kafka)
		}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			t.Fatalf("moldau %s: %v: got %s, want %q", command, err, out, want)
		}
	}
	// These are in the metadata, the group and transaction coordinators' topics, and users' topics.
	secrets := []string{"User:alice", "billing", "cashier", "aborted", "file-source"}
	if found := filesWith(t, data, secrets); len(found) < len(secrets) {
		t.Fatalf("the sample has only %q", found)
	}
	expect("keys generate "+key, "created master key")
	options := node.Options{Data: data, Flags: []string{"--set", "moldau.encryption.key=file://" + key}}
	n = node.Start(t, options)
	expect("keys status", "run 'moldau keys rewrite'")
	expect("keys rewrite", "all records are encrypted")
	expect("keys status", " 0B")
	for range 2 {
		if found := filesWith(t, data, secrets); len(found) > 0 {
			t.Errorf("plaintext remains: %q", found)
		}
		expect("consume prices -e -f %k=%v,", "rice=2,tea=4,") // the cleaner may remove the first record
		expect("consume payments -e --read-committed=false", "first aborted second")
		expect("consume payments -e --read-committed", "first second")
		expect("group describe billing", "prices 0 2 3 1")
		expect("user list", "alice")
		n.Kill()
		n = node.Start(t, options)
	}
}

// filesWith lists which of the texts occur in which files below dir.
func filesWith(t *testing.T, dir string, texts []string) (found []string) {
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(path) // it may be a directory, or already removed
		for _, text := range texts {
			if bytes.Contains(content, []byte(text)) {
				found = append(found, text+" in "+path)
			}
		}
		return nil
	}))
	return found
}
