package broker_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// planted is the text that must reach no disk.
const planted = "PLANTED-PLAINTEXT"

// keyServer is a master key with numbered versions. Its newest version wraps.
type keyServer struct {
	mu       sync.Mutex
	versions []byte
	down     bool
}

type keyServerDown struct{ error }

func (keyServerDown) Temporary() bool { return true }

func (s *keyServer) set(down bool, versions ...byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down, s.versions = down, versions
}

func (s *keyServer) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	s.mu.Lock()
	id := fmt.Sprint("test:", s.versions[len(s.versions)-1])
	s.mu.Unlock()
	wrapped, err := s.Unwrap(ctx, key, id)
	return wrapped, id, err
}

func (s *keyServer) Unwrap(_ context.Context, wrapped []byte, id string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.versions, func(v byte) bool { return fmt.Sprint("test:", v) == id })
	switch {
	case s.down:
		return nil, keyServerDown{errors.New("the key server is down")}
	case i < 0:
		return nil, errors.New("no such key")
	}
	key := slices.Clone(wrapped)
	for j := range key {
		key[j] ^= s.versions[i]
	}
	return key, nil
}

// giveKeys gives each node its own key server with version 1.
func (c *cluster) giveKeys(ids ...int32) map[int32]*keyServer {
	servers := map[int32]*keyServer{}
	c.masters = map[int32]broker.MasterKey{}
	for _, id := range ids {
		servers[id] = &keyServer{versions: []byte{1}}
		c.masters[id] = servers[id]
	}
	return servers
}

// failsToStart starts a node and requires an error that contains want and does not claim corruption.
func (c *cluster) failsToStart(id int32, want string) {
	c.t.Helper()
	n := c.begin(id)
	select {
	case <-n.broker.Ready():
		c.t.Fatalf("node %d started, want an error with %q", id, want)
	case err := <-n.ended:
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "orrupt") || strings.Contains(text, "damaged") {
			c.t.Fatalf("node %d failed with %q, want %q", id, text, want)
		}
	}
	n.cancel()
	delete(c.nodes, id)
}

// filesWith returns the files below dir that contain text. It reads a copy, because a running node extends
// its journal with direct writes, during which a read is forbidden.
func filesWith(t *testing.T, disk *memfs.FS, dir, text string) (found []string) {
	t.Helper()
	snapshot := disk.Clone()
	var search func(dir string)
	search = func(dir string) {
		infos, _ := snapshot.List(dir)
		for _, info := range infos {
			path := dir + "/" + info.Name
			if info.Dir {
				search(path)
				continue
			}
			data, _ := vfs.ReadFile(snapshot, path, 1<<30)
			if bytes.Contains(data, []byte(text)) {
				found = append(found, path)
			}
		}
	}
	search(dir)
	return found
}

func (c *cluster) requireNoPlaintext() {
	c.t.Helper()
	for id, disk := range c.disks { //det:ok all are checked
		if len(filesWith(c.t, disk, "data", "MOLDSEAL")) == 0 {
			c.t.Errorf("node %d has no encrypted metadata", id)
		}
		if found := filesWith(c.t, disk, "data", planted); len(found) > 0 {
			c.t.Errorf("node %d has plaintext in %v", id, found)
		}
	}
}

func (c *client) describeKeys(name string, into any) {
	c.t.Helper()
	req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: encryption.ResourceType, ConfigNames: []string{name}}}}
	r := c.roundTrip(req).(*kmsg.DescribeConfigsResponse).Resources[0]
	if r.ErrorCode != 0 || json.Unmarshal([]byte(*r.Configs[0].Value), into) != nil {
		c.t.Fatalf("describe %s: %+v", name, r)
	}
}

func (c *client) keyStatus() (s encryption.Status) {
	c.describeKeys(encryption.DescribeStatus, &s)
	return s
}

// awaitKeys waits until the latest change of the keys is complete.
func (c *client) awaitKeys() (s encryption.Status) {
	c.t.Helper()
	c.eventually("the keys", func() bool { s = c.keyStatus(); return s.State == encryption.On && len(s.Waiting) == 0 })
	return s
}

// awaitLogs waits for the end of a scan or a rewrite. name is the first description to request.
func (c *client) awaitLogs(name string) (l encryption.Logs) {
	c.t.Helper()
	c.eventually("the logs", func() bool {
		l = encryption.Logs{}
		c.describeKeys(name, &l)
		name = encryption.DescribeLogs
		return !l.Running
	})
	return l
}

func (c *client) tryKeys(operation, topic string) kafka.ErrorCode {
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: encryption.ResourceType, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: operation, Value: kmsg.StringPtr("true")}},
	}}}
	return kafka.ErrorCode(c.roundTrip(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
}

func (c *client) changeKeys(operation, topic string) {
	c.t.Helper()
	if code := c.tryKeys(operation, topic); code != kafka.ErrNone {
		c.t.Fatalf("%s %s: %s", operation, topic, code)
	}
}

// rewriteLogs rewrites the broker's logs until nothing is left.
func (c *client) rewriteLogs() {
	c.t.Helper()
	c.eventually("the rewrite", func() bool {
		c.changeKeys(encryption.Rewrite, "")
		l := c.awaitLogs(encryption.DescribeLogs)
		return l.OutdatedBytes+l.UncheckedTieredBytes == 0 && l.Error == ""
	})
}

// plant appends one record with the planted text to partition 0, and returns its value.
func (c *client) plant(topic string, n int) string {
	c.t.Helper()
	value := fmt.Sprint(planted, n)
	c.eventually("an append", func() bool { return c.produce(topic, 0, -1, records(c.t, batch.CodecNone, value)).ErrorCode == 0 })
	return value
}

func (c *client) requireValues(topic string, want ...string) {
	c.t.Helper()
	var got []string
	err := wait.Every(testTimeout, 10*time.Millisecond, func() (err error) {
		got, err = c.readAll(topic, 0)
		return cmp.Or(err, wait.Expect(len(got) >= len(want), "only %q of %q", got, want))
	})
	if err != nil {
		c.t.Fatalf("the records of %s: %v", topic, err)
	}
	if !slices.EqualFunc(got, want, strings.HasSuffix) {
		c.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// leaderOf returns a client of the leader of a topic's partition 0.
func (c *cluster) leaderOf(topic string) (leader *client) {
	c.t.Helper()
	c.await("a leader of "+topic, func() bool {
		for id, n := range c.nodes { //det:ok only one is the leader
			if t := n.broker.Image().TopicByName(topic); t != nil && t.Partition(0).Leader == id {
				leader = n.client()
			}
		}
		return leader != nil
	})
	return leader
}
