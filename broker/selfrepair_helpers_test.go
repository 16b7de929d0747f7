package broker_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// isRepairMetric reports whether the tests of self-repair check a metric.
func isRepairMetric(name string) bool {
	return strings.HasPrefix(name, "moldau_corruption_") || strings.HasPrefix(name, "moldau_scrub_")
}

var oftenScrubbed = config.Property{Name: "moldau.scrub.interval.ms", Value: "20"}

// repairCluster is a cluster of three nodes with a topic "t" that node 1 leads.
type repairCluster struct {
	*cluster
	properties []config.Property
}

func newRepairCluster(t *testing.T, properties ...config.Property) *repairCluster {
	t.Parallel()
	c := &repairCluster{newCluster(t), append(properties, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, oneCoordinator)}
	t.Cleanup(c.stopAll)
	return c
}

func (c *repairCluster) start(ids ...int32) {
	c.t.Helper()
	for _, id := range ids {
		c.begin(id, c.properties...)
	}
	for _, id := range ids {
		c.nodes[id].awaitReady()
	}
}

// fill starts the nodes, creates the topic and writes one batch for each offset below n.
func (c *repairCluster) fill(n int, configs ...string) {
	c.t.Helper()
	c.start(1, 2, 3)
	c.createLedBy("t", []int32{1, 2, 3}, configs...)
	for i := range n {
		c.append("t", fmt.Sprintf("%s%0100d", planted, i))
	}
	c.awaitCommitted(int64(n))
}

// awaitCommitted waits until all running replicas know that the offsets below end are committed.
func (c *repairCluster) awaitCommitted(end int64) {
	c.t.Helper()
	for id := range c.nodes { //det:ok all are awaited
		c.awaitCommittedOn(id, end)
	}
}

func (c *repairCluster) awaitCommittedOn(id int32, end int64) {
	c.t.Helper()
	c.await("the high watermark", func() bool {
		resp, err := c.tryRequest(id, repairapi.Request{Op: repairapi.OpDigest, From: 1 << 60})
		return err == nil && resp.End >= end
	})
}

func (c *client) repairRequest(req repairapi.Request) (repairapi.Response, error) {
	return repairapi.ParseResponse(c.roundTrip(req.Encode()).(*kmsg.DescribeClusterResponse))
}

func (c *repairCluster) tryRequest(id int32, req repairapi.Request) (repairapi.Response, error) {
	cl := c.nodes[id].client()
	defer cl.conn.Close()
	req.TopicID = cl.topicIDs()["t"]
	return cl.repairRequest(req)
}

func (c *repairCluster) request(id int32, req repairapi.Request) repairapi.Response {
	c.t.Helper()
	resp, err := c.tryRequest(id, req)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

// verify makes a node read its whole replica.
func (c *repairCluster) verify(id int32) repairapi.Response {
	c.t.Helper()
	return c.request(id, repairapi.Request{Op: repairapi.OpDigest})
}

func (c *repairCluster) awaitEvent(id int32, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		c.await(fmt.Sprintf("%q on node %d", text, id), func() bool { return c.nodes[id].events.has(text) })
	}
}

// awaitAgreement waits until all replicas are intact and have the same plaintext.
func (c *repairCluster) awaitAgreement() {
	c.t.Helper()
	c.await("identical replicas", func() bool {
		a, b, d := c.verify(1), c.verify(2), c.verify(3)
		return len(a.Corrupt)+len(b.Corrupt)+len(d.Corrupt) == 0 && len(a.Data) > 0 && bytes.Equal(a.Data, b.Data) && bytes.Equal(a.Data, d.Data)
	})
}

// storedBatch is a batch in a segment file.
type storedBatch struct {
	batch.Header
	file     string
	position int64
	raw      []byte
}

// stored returns the batches of a node's replica, up to the first invalid header of each segment.
func (c *repairCluster) stored(id int32) (list []storedBatch) {
	files := filesIn(c.t, c.disks[id], "data/t-0")
	slices.Sort(files)
	for _, file := range files {
		raw, _ := vfs.ReadFile(c.disks[id], file, 1<<20) // the cleaner may have removed it
		for at := 0; strings.HasSuffix(file, ".log"); {
			h, b, _, err := batch.Next(raw[at:])
			if err != nil {
				break
			}
			list, at = append(list, storedBatch{h, file, int64(at), b}), at+len(b)
		}
	}
	return list
}

// Positions within a batch.
const (
	atMagic    = 16
	atChecksum = 18
)

// corrupt flips a byte in the batches that contain these offsets on a node.
func (c *repairCluster) corrupt(id int32, at int64, offsets ...int64) {
	c.t.Helper()
	all := c.stored(id)
	for _, offset := range offsets {
		i := slices.IndexFunc(all, func(b storedBatch) bool { return b.BaseOffset <= offset && offset <= b.LastOffset() })
		if i < 0 {
			c.t.Fatalf("node %d has no batch with offset %d", id, offset)
		}
		if err := change(c.disks[id], all[i].file, func(f vfs.File, _ int64) error {
			_, err := f.WriteAt([]byte{all[i].raw[at] ^ 0x55}, all[i].position+at)
			return err
		}); err != nil {
			c.t.Fatal(err)
		}
	}
}

// fetchCode returns the error code of a fetch from the leader.
func (c *repairCluster) fetchCode(offset int64) kafka.ErrorCode {
	cl := c.leaderOf("t")
	defer cl.conn.Close()
	return kafka.ErrorCode(cl.fetchAt("t", offset).ErrorCode)
}
