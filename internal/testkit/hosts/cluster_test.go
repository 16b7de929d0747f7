package hosts

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestThreeHosts runs three nodes and a Schema Registry on four hosts, under load. It cuts off one node, and switches
// its binary in both directions.
func TestThreeHosts(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a node to leave the ISR and to return")
	}
	t.Parallel()
	Run(t, func(network *Network) {
		first := network.AddHost()
		second := network.AddHost()
		third := network.AddHost()
		other, starts := countingBinary(t)
		members := []node.Member{{Host: first}, {Host: second}, {Host: third, Binary: other}}
		cluster := node.StartOnHosts(t, members, node.SetFlags("offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4")...)
		load := ledger.Start(t, ledger.Options{Brokers: cluster.Kafka(), Slowdown: 10, Follow: true})
		load.Run(ledger.All()...)
		check(t, load.AwaitProgress())
		registerSchema(t, network.AddHost(), cluster)

		healIn := network.Drop(Traffic{To: third})
		healFirst := network.Drop(Traffic{From: third, To: first})
		healSecond := network.Drop(Traffic{From: third, To: second})
		awaitFenced(t, cluster.Node(1).Kafka, 3)
		healIn()
		healFirst()
		healSecond()

		for _, binary := range []string{node.Binary(t), other} {
			check(t, load.AwaitInSync())
			check(t, cluster.Switch(3, binary))
			check(t, load.AwaitProgress())
		}
		if starts() != 2 {
			t.Errorf("the other binary started %d times, want 2", starts())
		}
		check(t, load.Check())
		t.Logf("%+v", load.Totals())
		expectLossIsFound(t, cluster, load)
	})
}

// countingBinary returns a script that stands for another release, and a function that counts its starts.
func countingBinary(t *testing.T) (path string, starts func() int) {
	path = filepath.Join(t.TempDir(), "moldau")
	script := fmt.Sprintf("#!/bin/sh\necho >>\"$0.starts\"\nexec '%s' \"$@\"\n", node.Binary(t))
	check(t, os.WriteFile(path, []byte(script), 0o700))
	return path, func() int {
		lines, err := os.ReadFile(path + ".starts")
		check(t, err)
		return len(lines)
	}
}

func registerSchema(t *testing.T, host *Host, cluster *node.Cluster) {
	registry := node.StartServiceOn(t, host, "registry", cluster.Seeds())
	if !strings.HasPrefix(registry.URL, "http://"+host.Address()+":") {
		t.Fatalf("the registry listens at %s, not on %s", registry.URL, host.Address())
	}
	wait.For(t, time.Minute, func() error {
		response, err := http.Post(registry.URL+"/subjects/names/versions", "application/json", strings.NewReader(`{"schema":"\"string\""}`))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return wait.Expect(response.StatusCode == http.StatusOK, "register a schema: %s", response.Status)
	})
}

func awaitFenced(t *testing.T, broker string, id int32) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	check(t, err)
	defer client.Close()
	wait.For(t, time.Minute, func() error {
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		listed := slices.ContainsFunc(response.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id })
		return wait.Expect(!listed, "broker %d is not fenced", id)
	})
}

// expectLossIsFound deletes a record without the ledger's knowledge.
func expectLossIsFound(t *testing.T, cluster *node.Cluster, load *ledger.Ledger) {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(cluster.Kafka()...))
	check(t, err)
	defer admin.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("ledger-small-records", 0, 1, -1)
	deleted, err := admin.DeleteRecords(t.Context(), offsets)
	check(t, errors.Join(err, deleted.Error()))
	err = load.Check()
	violations, _ := errors.AsType[ledger.Violations](err)
	if !violations.DataLost() {
		t.Fatalf("the ledger did not find the deleted record: %v", err)
	}
}
