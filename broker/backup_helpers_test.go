package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// backedUp returns the properties of a node that takes backups only on request, followed by more.
// Each of those has the form name=value.
func backedUp(more ...string) (properties []config.Property) {
	for _, pair := range append([]string{
		"moldau.store.url=file:///store", "moldau.backup.enable=true", "moldau.backup.interval.ms=3600000",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
	}, more...) {
		name, value, _ := strings.Cut(pair, "=")
		properties = append(properties, config.Property{Name: name, Value: value})
	}
	return properties
}

// newBackupCluster returns a cluster that has a store and no nodes yet.
func newBackupCluster(t *testing.T) (*cluster, *simstore.Bucket) {
	c, bucket := newCluster(t), &simstore.Bucket{}
	c.store, c.tuning.BackupObjectBytes = &simstore.Client{Bucket: bucket}, 4<<10
	t.Cleanup(c.stopAll)
	return c, bucket
}

// restoredFrom returns a cluster without nodes that restores a backup.
func restoredFrom(t *testing.T, bucket *simstore.Bucket, r broker.Restore) *cluster {
	c, _ := newBackupCluster(t)
	r.Store = &simstore.Client{Bucket: bucket}
	c.restore, c.seed = &r, 500
	return c
}

// single starts node 1 and returns its client.
func (c *cluster) single(properties ...config.Property) *client {
	c.t.Helper()
	c.begin(1, properties...).awaitReady()
	return c.nodes[1].client()
}

// requireStartError starts a node and requires an error that contains want.
func (c *cluster) requireStartError(id int32, want string, properties ...config.Property) {
	c.t.Helper()
	n := c.begin(id, properties...)
	select {
	case <-n.broker.Ready():
		c.t.Fatalf("node %d started, want an error with %q", id, want)
	case err := <-n.ended:
		delete(c.nodes, id)
		if n.cancel(); !strings.Contains(fmt.Sprint(err), want) {
			c.t.Fatalf("node %d failed with %q, want %q", id, err, want)
		}
	}
}

func (c *client) backupRequest(op operation.Op, body, result any) error {
	c.t.Helper()
	return operation.ParseResponse(c.roundTrip(operation.NewRequest(op, body)).(*kmsg.DescribeClusterResponse), result)
}

func (c *client) backupStatus() (s backupapi.Status) {
	c.t.Helper()
	c.eventually("the status of backups", func() bool { return c.backupRequest(backupapi.OpStatus, nil, &s) == nil })
	return s
}

// backUp takes a whole backup.
func (c *client) backUp(now backupapi.Now) backupapi.Point {
	c.t.Helper()
	var began, s backupapi.Status
	c.eventually("a backup coordinator", func() bool { return c.backupRequest(backupapi.OpNow, now, &began) == nil })
	c.eventually("a whole backup", func() bool {
		s = c.backupStatus()
		return s.NewestWhole != nil && s.NewestWhole.Sequence >= began.Wanted
	})
	return *s.NewestWhole
}

func (c *client) verifyBackup(p backupapi.Point) (v backupapi.Verification) {
	c.t.Helper()
	var id uint64
	c.eventually("an unused ID", func() bool { id++; return c.backupRequest(backupapi.OpVerify, backupapi.Verify{ID: id}, &v) != nil })
	for v = (backupapi.Verification{}); !v.Done; {
		if err := c.backupRequest(backupapi.OpVerify, backupapi.Verify{ID: id, Point: &p}, &v); err != nil {
			c.t.Fatal(err)
		}
	}
	return v
}

// appendValues writes one batch per value to partition 0.
func (c *client) appendValues(topic string, values ...string) {
	c.t.Helper()
	for _, v := range values {
		c.eventually("an append", func() bool { return c.produce(topic, 0, -1, records(c.t, batch.CodecNone, v)).ErrorCode == 0 })
	}
}

// writeInTransaction starts a producer, and writes one record to partition 0 of each topic.
func (c *client) writeInTransaction(id string, topics ...string) (p producer) {
	c.t.Helper()
	c.eventually("a producer", func() (ok bool) {
		c.findTransactions(id)
		p, ok = c.initTransactions(id)
		return ok
	})
	for _, topic := range topics {
		raw := encoded(c.t, batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch}, Transactional: true}, oneRecord(1))
		req := produceRequest(-1, topic, c.topicIDs()[topic], 0, raw)
		req.Version, req.TransactionID = 12, &p.id
		c.eventually("a record", func() bool { return c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 })
	}
	return p
}

// objectsWith returns the names in a bucket that contain text.
func objectsWith(bucket *simstore.Bucket, text string) []string {
	return slices.DeleteFunc(bucket.Names(), func(name string) bool { return !strings.Contains(name, text) })
}

// isBackupMetric reports whether the tests of backups check a metric.
func isBackupMetric(name string) bool {
	return strings.HasPrefix(name, "moldau_backup_") || name == "moldau_retention_paused"
}
