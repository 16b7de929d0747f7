package security

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The default audit topic expires its lines. A missing start is a fault only in a topic that keeps all records.
func TestAuditTopicExpires(t *testing.T) {
	t.Parallel()
	const topic = audit.DefaultTopic
	file := filepath.Join(t.TempDir(), "audit")
	n := node.Start(t, node.Options{Flags: node.SetFlags("moldau.audit.file="+file, "moldau.audit.topic="+topic)})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	must(err)
	defer client.Close()
	admin := kadm.NewClient(client)
	prints := func(command, want string) {
		t.Helper()
		wait.For(t, waitTimeout, func() error {
			out, _ := exec.Command(node.Binary(t), append(strings.Fields(command), "-b", n.Kafka)...).CombinedOutput()
			return wait.Expect(strings.Contains(string(out), want), "%s printed %s, want %s", command, out, want)
		})
	}
	for _, name := range []string{"first", "second"} {
		_, err = admin.CreateTopic(t.Context(), 1, 1, nil, name)
		must(err)
	}
	prints("consume --exit-at-end "+topic, `"second"`)
	prints("topic describe --format json "+topic, "7776000000")

	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, 1, -1)
	deleted, err := admin.DeleteRecords(t.Context(), offsets)
	must(err)
	must(deleted.Error())
	prints("audit verify --topic "+topic, "no longer has the lines up to")
	_, err = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}, topic)
	must(err)
	prints("audit verify --topic "+topic, "does not follow the previous line")
}
