package cluster

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// Group configurations and the protocol features become available when the last node of version 0.2.0
// is upgraded. That release then reports the level and exits.
func TestUpgradeToLevelTwo(t *testing.T) {
	peer.Heavy(t)
	second := node.Released(t, "dc31c2af")
	cluster := node.StartReleased(t, second, nodeFlags...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	configure := func() error {
		resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "streams.num.standby.replicas", Value: new("1")}},
		}}}).RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	for id := int32(1); id <= node.Nodes; id++ {
		if configure() == nil {
			t.Fatalf("a group configuration is accepted before node %d is upgraded", id)
		}
		if err := cluster.Upgrade(id); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]int16{"group.version": 1, "share.version": 2, "streams.version": 1, "transaction.version": 2}
	for poll := time.Tick(100 * time.Millisecond); ; <-poll {
		versions, err := kadm.NewClient(client).ApiVersions(ctx)
		found := 0
		versions.Each(func(v kadm.BrokerApiVersions) {
			if v.Err != nil {
				return
			}
			for _, f := range v.Raw().FinalizedFeatures {
				if want[f.Name] == f.MaxVersionLevel {
					found++
				}
			}
		})
		if found == node.Nodes*len(want) && configure() == nil {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("%d finalized features on all nodes: %v", found, err)
		}
	}
	n := cluster.Node(1)
	if err := cluster.Stop(1); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(ctx, second, "start", "--node-id", "1", "--data", n.Data, "--listen", n.Kafka, "--controller-listen", n.Controller, "--http", n.HTTP).CombinedOutput()
	t.Logf("%s", out)
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() != 1 || !strings.Contains(string(out), "level is 2") || strings.Contains(string(out), "panic") {
		t.Errorf("version 0.2.0 ends with %v", err)
	}
	if err := cluster.Restart(1); err != nil {
		t.Errorf("the node does not start after the attempt to downgrade it: %v", err)
	}
}
