package matrix

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// produceInterval limits the rate of each producer.
	produceInterval = 25 * time.Millisecond
	// progressRecords is the number of records that each client must pass through each partition after each fault.
	progressRecords = 2
)

// TestFailover has each client produce to its own topic and consume it in a group. The active controller is
// killed, and then all nodes restart in turn. Each client must continue, and receive every acknowledged record.
func TestFailover(t *testing.T) {
	if testing.Short() {
		t.Skip("the clients take several seconds to recover from each fault")
	}
	t.Parallel()
	cluster := node.StartCluster(t, node.SetFlags("group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=6")...)
	admin, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka()...), kgo.MetadataMinAge(retryBackoff))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	applications := startApplications(t, cluster, kadm.NewClient(admin))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	restart := func(id int32) {
		t.Helper()
		must(cluster.Restart(id))
		awaitReplicas(t, admin)
	}

	awaitProgress(t, applications, "the start")
	controller, err := node.ActiveController(t.Context(), admin)
	must(err)
	cluster.Kill(controller)
	awaitProgress(t, applications, fmt.Sprint("the kill of node ", controller))
	restart(controller)
	for id := int32(1); id <= node.Nodes; id++ {
		must(cluster.Stop(id))
		restart(id)
		awaitProgress(t, applications, fmt.Sprint("the restart of node ", id))
	}

	for _, a := range applications {
		a.stopProducing()
	}
	for _, a := range applications {
		wait.For(t, waitTimeout, func() error { return a.finished(t.Context(), kadm.NewClient(admin)) })
	}
	must(cluster.Fallen())
}

// startApplications starts the clients that are installed.
func startApplications(t *testing.T, cluster *node.Cluster, admin *kadm.Client) []*application {
	t.Helper()
	var mu sync.Mutex
	var applications []*application
	dir := t.TempDir()
	forEachClient(t, allClients(), func(t *testing.T, c client) {
		a := &application{name: c.name, brokers: cluster.Seeds(), driver: installDriver(t, c, dir), consumed: map[int]bool{}}
		_, err := admin.CreateTopic(t.Context(), node.Nodes, node.Nodes, map[string]*string{"min.insync.replicas": new("2")}, c.name)
		if err != nil {
			t.Fatal(err)
		}
		err = a.driver.start()
		if err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		applications = append(applications, a)
	})
	for _, a := range applications {
		var producing context.Context
		var running sync.WaitGroup
		producing, a.stopProducing = context.WithCancel(t.Context())
		running.Go(func() { a.run(t.Context(), producing) })
		t.Cleanup(func() {
			running.Wait()
			a.driver.kill()
			t.Logf("%s: %d records acknowledged, %d rejected, %d repeated", a.name, len(a.acked), a.rejected, a.repeated)
		})
	}
	return applications
}

// awaitReplicas waits until all replicas are in sync.
func awaitReplicas(t *testing.T, admin *kgo.Client) {
	t.Helper()
	wait.For(t, waitTimeout, func() error {
		problem, err := node.Whole(t.Context(), admin)
		return errors.Join(err, wait.Expect(problem == "", "%s", problem))
	})
}

// awaitProgress waits until each client has produced and consumed new records in each partition.
func awaitProgress(t *testing.T, applications []*application, after string) {
	t.Helper()
	var firstNew []int
	for _, a := range applications {
		a.mu.Lock()
		firstNew = append(firstNew, a.sent)
		a.mu.Unlock()
	}
	for i, a := range applications {
		wait.For(t, waitTimeout, func() error { return a.progressed(firstNew[i], after) })
	}
}

// application is a producer and a group consumer of one client. Its topic and its group have the client's name.
// The keys are consecutive numbers, which go to the partitions in turn.
type application struct {
	name          string
	brokers       string
	driver        *driver
	stopProducing context.CancelFunc

	mu        sync.Mutex
	sent      int
	acked     []int
	rejected  int
	rejection string // the latest
	consumed  map[int]bool
	repeated  int
	err       error
}

// run produces one record at a time until producing ends, and consumes until ctx ends.
func (a *application) run(ctx, producing context.Context) {
	ticker := time.NewTicker(produceInterval)
	defer ticker.Stop()
	err := a.driver.send("join", a.brokers, a.name)
	for err == nil {
		select {
		case <-ticker.C:
			err = a.produce(producing)
		case line, running := <-a.driver.lines:
			if running {
				err = a.handle(line)
			} else {
				err = a.driver.exitError()
			}
		case <-ctx.Done():
			return
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = fmt.Errorf("%s: %w", a.name, err)
}

// awaitsResponse reports whether the latest record is neither acknowledged nor rejected.
func (a *application) awaitsResponse() bool { return a.sent > len(a.acked)+a.rejected }

func (a *application) produce(producing context.Context) error {
	a.mu.Lock()
	key := a.sent
	paused := producing.Err() != nil || a.awaitsResponse()
	if !paused {
		a.sent++
	}
	a.mu.Unlock()
	if paused {
		return nil
	}
	return a.driver.send("produce", a.brokers, a.name, key%node.Nodes, key)
}

func (a *application) handle(line string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	kind, _, _ := strings.Cut(line, " ")
	switch kind {
	case "acked":
		a.acked = append(a.acked, a.sent-1)
	case "rejected":
		a.rejected++
		a.rejection = line
	case "record":
		key, err := parseKey(line)
		if err != nil {
			return fmt.Errorf("%q: %w", line, err)
		}
		if a.consumed[key] {
			a.repeated++
		}
		a.consumed[key] = true
	default:
		return errors.New(line)
	}
	return nil
}

// parseKey returns the key of a record, and checks that the value equals it.
func parseKey(line string) (key int, err error) {
	var r record
	_, err = fmt.Sscanf(line, "record %d %d %x", &r.offset, &r.timeMs, &r.key)
	if err != nil {
		return 0, err
	}
	r.value = []byte(r.key)
	if line != r.line(0) {
		return 0, errors.New("the record differs from the one that was produced")
	}
	_, err = fmt.Sscan(r.key, &key)
	return key, err
}

// progressed returns nil if each partition has delivered enough acknowledged records with keys from first.
func (a *application) progressed(first int, after string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil {
		return wait.Abort(a.err)
	}
	delivered := make([]int, node.Nodes)
	for _, key := range a.acked {
		if key >= first && a.consumed[key] {
			delivered[key%node.Nodes]++
		}
	}
	if slices.Min(delivered) >= progressRecords {
		return nil
	}
	return fmt.Errorf("%s: since %s, %d records were sent and the partitions delivered %v (%s)\n%s",
		a.name, after, a.sent-first, delivered, a.rejection, a.driver.log())
}

// finished returns nil if the consumer has received every acknowledged record, and its group has no lag.
func (a *application) finished(ctx context.Context, admin *kadm.Client) error {
	err := a.consumedAll()
	if err != nil {
		return err
	}
	ends, err := admin.ListEndOffsets(ctx, a.name)
	if err != nil {
		return err
	}
	commits, err := admin.FetchOffsets(ctx, a.name)
	if err != nil {
		return err
	}
	for _, partition := range slices.Sorted(maps.Keys(ends[a.name])) {
		end := ends[a.name][partition].Offset
		commit, _ := commits.Lookup(a.name, partition)
		if commit.At != end {
			return fmt.Errorf("%s: the group has committed offset %d of %d in partition %d\n%s", a.name, commit.At, end, partition, a.driver.log())
		}
	}
	return nil
}

func (a *application) consumedAll() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err != nil {
		return wait.Abort(a.err)
	}
	if a.awaitsResponse() {
		return fmt.Errorf("%s: record %d has no response", a.name, a.sent-1)
	}
	lost := slices.DeleteFunc(slices.Clone(a.acked), func(key int) bool { return a.consumed[key] })
	return wait.Expect(len(lost) == 0, "%s: the consumer has not received the acknowledged records %v", a.name, lost)
}
