package shell

import (
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const segment = "../../../../../broker/dump/testdata/kafka/__cluster_metadata-0/00000000000000000000.log"

func call(t *testing.T, stdin string, args ...string) string {
	var out strings.Builder
	if status := Tool().Main(tool.Call{Args: append([]string{"--snapshot", segment}, args...), In: strings.NewReader(stdin), Out: &out, Err: &out}); status != 0 {
		t.Fatalf("status %d: %s", status, &out)
	}
	return out.String()
}

// Kafka's shell printed tree.txt. It ran with the libraries of Kafka 4.4.0, which wrote the segment.
func TestTreeMatchesKafkas(t *testing.T) {
	want, err := os.ReadFile("testdata/tree.txt")
	if err != nil {
		t.Fatal(err)
	}
	if got := call(t, "", "tree", "/image"); got != string(want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestInteractiveCommands(t *testing.T) {
	got := call(t, "cd image/topics/byName\r\n\npwd\ncat p*/name txn absent\nfind ../byName/txn\ncd txn/id\nexit\npwd\n")
	want := `/image/topics/byName
plain
cat: txn: Is a directory
cat: absent: No such file or directory.
../byName/txn
../byName/txn/0
../byName/txn/id
../byName/txn/name
cd: txn/id: not a directory.
`
	if !strings.HasSuffix(got, "Shell ]\n"+want) {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
