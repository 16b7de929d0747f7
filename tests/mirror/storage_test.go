package mirror

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// A tiered mirror topic follows the source's log start offset. A restore keeps it a mirror topic, with
// its open transaction. A reversal recreates it if the records that differ were uploaded.
func TestTieringAndRestore(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	store := func() string { return "moldau.store.url=file://" + filepath.Join(t.TempDir(), "store") }
	backups := store()
	from, to := start(t, store(), "moldau.tier.upload.ms=1000"), start(t, backups, "moldau.backup.enable=true", "moldau.tier.upload.ms=1000")
	from.create("orders", 1, "remote.storage.enable=true", "internal.segment.bytes=200")
	instance := runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	altered, err := to.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
		{Name: "remote.storage.enable", Value: new("true")}, {Name: "internal.segment.bytes", Value: new("200")}, {Name: "local.retention.bytes", Value: new("1")},
	}, "orders")
	must(t, errors.Join(err, altered[0].Err))
	for i := range 10 {
		from.write("orders", 0, fmt.Sprint(i))
		awaitCopies(t, from, to, "orders")
	}
	uploaded := func(c *cluster, offset int64) {
		wait.For(t, waitTimeout, func() error { return same(c.offsets(c.ListLatestRemoteOffsets, "orders")[0] >= offset, true) })
	}
	uploaded(to, 8)
	must(t, from.deleteRecords("orders", 0, 7))
	wait.For(t, waitTimeout, func() error { return same(to.starts("orders"), []int64{7}) })
	open := from.begin("open")
	write(t, open, "orders", 0, "open")
	awaitCopies(t, from, to, "orders")
	moldau(t, "backup", "now", "-b", to.address)
	stop(t, instance)
	must(t, errors.Join(to.node.Stop(), os.RemoveAll(to.node.Data)))

	from.end(open, kgo.TryCommit)
	to = connect(t, node.Start(t, options(t, "", "", []string{"--restore=" + backups[len("moldau.store.url="):], store()})).Kafka)
	instance = runMirror(t, from, to)
	awaitCopies(t, from, to, "orders")
	wait.For(t, waitTimeout, func() error { return same(to.read("orders", 0), "7:7 8:8 9:9 10:open") })
	stop(t, instance)

	operate(t, "failover", from, to)
	for range 5 {
		from.write("orders", 0, "lost")
	}
	uploaded(from, 13)
	contains(t, operate(t, "reverse", to, from, "--save", t.TempDir()), "because records that differ are in the object store", "saved 5 records")
	runMirror(t, to, from)
	awaitCopies(t, to, from, "orders")
	must(t, same(from.config("orders", "remote.storage.enable"), "true"))
	contains(t, operate(t, "verify", to, from), "4 records in 1 partition are equal")
}
