package connect_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A sink reports the records that were deleted while it was stopped.
func TestSinkBehindRetention(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	check(err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t"))
	check(err)
	defer client.Close()
	for range 4 {
		check(client.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr())
	}
	admin := kadm.NewClient(client)
	at := func(offset int64) kadm.Offsets {
		return kadm.Offsets{"t": {0: {Topic: "t", At: offset, LeaderEpoch: -1}}}
	}
	check(admin.CommitAllOffsets(t.Context(), "connect-late", at(1)))
	_, err = admin.DeleteRecords(t.Context(), at(3))
	check(err)

	o := start(t, cluster.ListenAddrs()[0])
	o.must("PUT", "/connectors/late/config", map[string]string{"connector.class": "file-sink", "topics": "t", "file": filepath.Join(t.TempDir(), "out"), "value.converter": "string"})
	eventually(t, "true", func() string {
		return fmt.Sprint(strings.Contains(o.must("GET", "/connectors?expand=status", nil), "offsets 1 to 2 of t-0"))
	})
}
