package kafkatools

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestInstallNeverOverwrites(t *testing.T) {
	dir, binary := t.TempDir(), filepath.Join(t.TempDir(), "moldau")
	script, dangling := filepath.Join(dir, "kafka-topics.sh"), filepath.Join(dir, "kafka-acls")
	for _, err := range []error{os.WriteFile(binary, nil, 0o700), os.WriteFile(script, []byte("mine"), 0o700), os.Symlink("absent", dangling)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []int{len(LinkNames()) - 2, 0} {
		created, err := Install(dir, binary)
		if created != want || err == nil || !strings.HasSuffix(err.Error(), ": kafka-topics.sh, kafka-acls") {
			t.Errorf("got %d links and %v, want %d links", created, err, want)
		}
	}
	text, _ := os.ReadFile(script)
	target, _ := os.Readlink(dangling)
	if string(text) != "mine" || target != "absent" || !sameFile(filepath.Join(dir, "kafka-topics"), binary) {
		t.Errorf("the script contains %q, and the link points to %q", text, target)
	}
}

func TestArguments(t *testing.T) {
	for program, want := range map[string][]string{
		"/opt/kafka/bin/kafka-topics.sh": {"kafka-topics", "--list"}, "kafka-acls": {"kafka-acls", "--list"}, "./moldau": {"--list"}, "kafka-moldau": {"--list"},
	} {
		if got := Arguments([]string{program, "--list"}); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", program, got, want)
		}
	}
}
