package mixedcluster

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// ToMoldau converts a Kafka broker in place.
func (c *Cluster) ToMoldau(id int32, signal syscall.Signal) {
	c.T.Helper()
	c.Stop(signal, c.Node(id))
	c.Succeeds(id, "is imported", "import", "--mixed")
	c.StartMoldau(id)
}

// ToKafka converts a Moldau broker in place.
func (c *Cluster) ToKafka(id int32) {
	c.T.Helper()
	c.Stop(syscall.SIGTERM, c.Node(id))
	c.Succeeds(id, "is exported", "export-to-kafka")
	c.StartKafka(id)
}

// SwitchControllers replaces Kafka's controllers, and waits until the running brokers follow the new ones.
func (c *Cluster) SwitchControllers(ids ...int32) {
	c.T.Helper()
	for _, id := range ids {
		c.Stop(syscall.SIGTERM, c.Node(id))
	}
	for _, id := range ids {
		c.Succeeds(id, "is imported", "import")
		c.StartMoldau(id)
	}
	for _, m := range c.Members {
		if m.Address != "" && m.Process != nil {
			c.AwaitLog(m.ID, "controllers-switched")
		}
	}
}

// CutLogs truncates the last segment of each of a stopped broker's replicas at a random position.
func (c *Cluster) CutLogs(m *Member, rng *rand.Rand) {
	for _, dir := range must(filepath.Glob(filepath.Join(c.Dir, m.Data(), "*-[0-9]*"))) {
		segments := must(filepath.Glob(filepath.Join(dir, "*.log")))
		if len(segments) > 0 {
			last := segments[len(segments)-1]
			check(c.T, os.Truncate(last, rng.Int64N(must(os.Stat(last)).Size()+1)))
		}
	}
}

// AwaitBrokers waits until all brokers are in service.
func (c *Cluster) AwaitBrokers(client *kgo.Client) {
	c.T.Helper()
	c.Await("all brokers", func() error {
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(c.T.Context(), client)
		if err != nil {
			return err
		}
		return wait.Expect(len(resp.Brokers) == len(c.Addresses()), "only %d are in service", len(resp.Brokers))
	})
}
