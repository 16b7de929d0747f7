package zones

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// compaction overwrites and deletes keys. Each replica compacts its own log.
func (f *trial) compaction() {
	f.create("-c cleanup.policy=compact -c segment.ms=1000 -c min.cleanable.dirty.ratio=0.01 -c delete.retention.ms=0")
	client := f.client()
	var want []string
	f.throughStore(f.name, func() {
		for round := range 3 {
			want = labels(fmt.Sprint("round", round), 10)
			for i, label := range want {
				r := labeledRecord(f.name, label)
				r.Key = fmt.Append(nil, i)
				client.Produce(f.context(), r, func(_ *kgo.Record, err error) {
					if err != nil {
						f.t.Error(err)
					}
				})
				if round == 0 && i == 0 { // the first append of a leader uses the network
					f.must(client.Flush(f.context()))
				}
			}
			f.must(client.Flush(f.context()))
		}
		f.must(client.ProduceSync(f.context(), &kgo.Record{Topic: f.name, Key: []byte("0")}).FirstErr())
	})
	n := 0
	compacted := func() {
		f.await(func() error {
			n++
			end := fmt.Sprint("end-", n)
			f.send(client, f.name, end) // rolls the segment
			consumer := f.client(kgo.ConsumeTopics(f.name))
			defer consumer.Close()
			got := slices.DeleteFunc(f.poll(consumer, end), func(label string) bool { return strings.HasPrefix(label, "end-") })
			return wait.Expect(slices.Equal(got, want[1:]), "the topic has %.30q", got)
		})
	}
	compacted()
	f.onFollowers(f.name, compacted)
}

// tiering reads records that no replica has on its disk anymore.
func (f *trial) tiering() {
	f.create("-c remote.storage.enable=true -c local.retention.bytes=1 -c internal.segment.bytes=40000")
	want := slices.Concat(f.fill(f.name, "first"), f.fill(f.name, "second"))
	f.await(func() error {
		logs, err := filepath.Glob(filepath.Join(f.dir, "*", f.name+"-0", "*.log"))
		oldest := slices.ContainsFunc(logs, func(name string) bool { return filepath.Base(name) == fmt.Sprintf("%020d.log", 0) })
		return errors.Join(err, wait.Expect(len(logs) >= node.Nodes && !oldest, "the replicas have the segments %v", logs))
	})
	f.wantReplicated(f.name, want)
}

// bundles returns the store with a URL, and its bundles.
func (c *racks) bundles(url string) (object.Store, []object.Info) {
	c.t.Helper()
	store, err := storeurl.Open(c.context(), url)
	c.must(err)
	all, err := object.ListAll(c.context(), store, "")
	c.must(err)
	return store, slices.DeleteFunc(all, func(o object.Info) bool { return !strings.Contains(o.Name, "/bundles/") })
}

// readBundles returns the contents of all bundles in a store.
func (c *racks) readBundles(url string) (all []byte) {
	c.t.Helper()
	store, bundles := c.bundles(url)
	for _, bundle := range bundles {
		data, err := store.Get(c.context(), bundle.Name, 0, object.ToEnd)
		if !errors.Is(err, object.ErrNotFound) { // the brokers delete old bundles
			c.must(err)
		}
		all = append(all, data...)
	}
	return all
}

// encryption searches the bundles and the replicas for plaintext, also after a rotation of the data key.
// TestStores shows that the same search finds the records of a cluster without a key.
func (f *trial) encryption() {
	f.create()
	want := f.fill(f.name, "first")
	f.moldau("keys rotate --topic " + f.name)
	want = append(want, f.fill(f.name, "second")...)
	stored := f.readBundles("file://" + f.storeDir())
	logs, err := filepath.Glob(filepath.Join(f.dir, "*", f.name+"-0", "*.log"))
	if err != nil || len(logs) < node.Nodes || len(f.bypasses) == 0 && len(stored) < (len(want)-1)*len(recordPadding) {
		f.t.Fatalf("the bundles have %d bytes, and the replicas the segments %v: %v", len(stored), logs, err)
	}
	f.wantReplicated(f.name, want)
	for _, name := range logs {
		data, err := os.ReadFile(name)
		f.must(err)
		stored = append(stored, data...)
	}
	if bytes.Contains(stored, []byte("plaintext")) {
		f.t.Error("a bundle or a replica has plaintext")
	}
}

// backUp takes a backup, and verifies it while the store also has bundles.
func (f *trial) backUp() {
	f.t.Helper()
	f.moldau("backup now", "stored a whole backup")
	f.moldau("backup verify", "intact")
}

// topicRestore checks that the restored topic has the records, and uses the store again.
func (f *trial) topicRestore() {
	f.create()
	want := f.fill(f.name, "saved")
	f.lead(f.name, 2) // the backup then reads what has arrived through the store
	want = append(want, f.fill(f.name, "also-saved")...)
	f.backUp()
	f.moldau("topic delete " + f.name)
	f.moldau("backup restore --topic "+f.name, "restored topic")
	f.awaitLeader(f.name, 2)
	f.lead(f.name, 1)
	f.wantReplicated(f.name, append(want, f.fill(f.name, "new")...))
}

// clusterRestore restores the backup to new nodes with another store.
func (f *trial) clusterRestore() {
	f.create()
	want := f.fill(f.name, "saved")
	f.backUp()
	restored := f.in(f.t)
	restored.dir = f.t.TempDir()
	restored.start("file://"+restored.storeDir(), "--restore", "file://"+f.storeDir())
	defer restored.KillAll()
	restored.lead(f.name, 1)
	restored.try(f.name, func(r *trial) { want = append(want, r.fill(f.name, r.name)...) })
	restored.wantRecords(f.name, want)
	restored.onFollowers(f.name, func() { restored.wantRecords(f.name, want) })
}
