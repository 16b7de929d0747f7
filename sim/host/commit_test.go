package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestBrokerCommit checks that runs are attributed to the commit that last changed the broker, and
// to no commit if the broker has uncommitted changes.
func TestBrokerCommit(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(path, text string) { writeFile(t, ".", path, text) }
	git := func(args ...string) {
		t.Helper()
		if out, err := exec.Command("git", append([]string{"-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
	}
	write("README.md", "one")
	write("broker/a.go", "one")
	git("init", "-q")
	git("add", ".")
	git("commit", "-q", "-m", "one")
	first := brokerCommit()
	if len(first) != commitLen || first != commit() {
		t.Fatalf("broker %s, commit %s", first, commit())
	}
	write("README.md", "two")
	if brokerCommit() != first || commit() != first+"-changed" {
		t.Errorf("with another README: broker %s, commit %s", brokerCommit(), commit())
	}
	git("commit", "-q", "-a", "-m", "two")
	if brokerCommit() != first || strings.HasPrefix(commit(), first) {
		t.Errorf("on the next commit: broker %s, commit %s", brokerCommit(), commit())
	}
	write("broker/b.go", "one")
	if brokerCommit() != first+"-changed" {
		t.Errorf("with a new file: %s, want %s-changed", brokerCommit(), first)
	}
	must(t, os.Remove("broker/b.go"))
	write("broker/a.go", "two")
	if brokerCommit() != first+"-changed" {
		t.Errorf("with another broker: %s, want %s-changed", brokerCommit(), first)
	}
}
