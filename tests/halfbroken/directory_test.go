package halfbroken

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
)

// TestBlockedDiskStopsOnlyItsDirectory blocks one of a node's two log directories during a commit. The node
// has one processor and collects garbage, so a thread that the runtime waited for would stop everything.
func TestBlockedDiskStopsOnlyItsDirectory(t *testing.T) {
	faults := map[string]func(*hosts.Disk) (repair func()){
		"frozen": (*hosts.Disk).Freeze,
		"hanging": func(d *hosts.Disk) func() {
			d.SetFlushLatency(time.Hour)
			return func() { d.SetFlushLatency(0) }
		},
	}
	for name, block := range faults {
		t.Run(name, func(t *testing.T) {
			hosts.RequireDisks(t, hosts.Ext4)
			hosts.Run(t, func(network *hosts.Network) { blockOneDirectory(t, network.AddHost(), block) })
		})
	}
}

func blockOneDirectory(t *testing.T, host *hosts.Host, block func(*hosts.Disk) func()) {
	t.Setenv("GOMAXPROCS", "1")
	ctx, cancel := context.WithTimeout(t.Context(), siteTimeout)
	defer cancel()
	healthy, disk := t.TempDir(), host.AddDisk(hosts.Ext4)
	s := &site{t: t}
	s.cluster = node.StartOnHosts(t, []node.Member{{Host: host, Data: healthy + "," + filepath.Join(disk.Dir, "data")}})
	client := s.newClient()
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(ctx, 2, 1, nil, probeTopic)
	s.must(err)
	produce := func(c *kgo.Client, partition int32) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: probeTopic, Partition: partition}).FirstErr()
	}
	waiting := s.newClient() // its own connection, because responses keep their order
	for partition := range int32(2) {
		s.must(produce(waiting, partition))
	}
	dirs, err := admin.DescribeBrokerLogDirs(ctx, 1, nil)
	s.must(err)
	located, _ := dirs.LookupPartition(probeTopic, 0)
	open, blocked := int32(0), int32(1)
	if strings.HasPrefix(located.Dir, disk.Dir) {
		open, blocked = blocked, open
	}
	for range 40 { // a tail then takes the append, so that the commit is what blocks
		s.must(produce(waiting, blocked))
	}

	repair := block(disk)
	done := make(chan error, 1)
	go func() { done <- produce(waiting, blocked) }()
	// The node reports a stall after a second, which is longer than many heartbeats.
	for round, health := 0, ""; !strings.Contains(health, "has not finished a write or sync"); round++ {
		s.get(ctx, "/debug/pprof/heap?gc=1")
		health = s.get(ctx, "/healthz")
		s.must(produce(client, open))
		_, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint(1e9 + round))}}, probeTopic)
		s.must(err)
	}
	select {
	case err := <-done:
		t.Fatalf("a record for the blocked disk has a result: %v", err)
	default:
	}
	repair()
	s.must(<-done)
	if log := s.cluster.Log(1); strings.Contains(log, "fenced=true") {
		t.Errorf("the heartbeats have stopped:\n%s", log)
	}
}

// get returns a page of the first node.
func (s *site) get(ctx context.Context, path string) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.cluster.Node(1).HTTP+path, nil)
	s.must(err)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	s.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	s.must(err)
	if response.StatusCode != http.StatusOK {
		s.t.Fatalf("%s: %s: %s", path, response.Status, body)
	}
	return string(body)
}
