package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// rollingTimeout ends TestUpgradeRollbackAndFinalize if it hangs.
const rollingTimeout = 8 * time.Minute

// TestUpgradeRollbackAndFinalize rolls three nodes to this version, back to the latest release and
// forward again, under load and with encryption, tiered storage and backups. It then finalizes.
func TestUpgradeRollbackAndFinalize(t *testing.T) {
	peer.Heavy(t)
	current, released, dir := node.Binary(t), latestRelease(t), t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), rollingTimeout)
	defer cancel()
	writeMasterKey(t, dir)
	var flags []string
	for _, property := range append(storage(dir), "moldau.backup.interval.ms=2000", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3", "metadata.log.max.record.bytes.between.snapshots=4096") {
		flags = append(flags, "--set", property)
	}
	t.Setenv("MOLDAU_BINARY", released)
	cluster := node.StartCluster(t, flags...)
	s := &system{t: t, ctx: ctx, binary: current, node: cluster.Node(1)} // the node keeps its address
	s.run("", "topic create tiered committed -p 3 -r 3 -c min.insync.replicas=2")
	s.enableTiering("tiered")
	load := startLoad(ctx, t, cluster.Kafka())

	stop := func(id int32) {
		s.run("", fmt.Sprint("cluster safe-to-stop --wait 2m ", id))
		must(t, cluster.Stop(id))
		load.awaitProgress()
	}
	start := func(binary string, id int32) {
		t.Setenv("MOLDAU_BINARY", binary)
		must(t, cluster.Restart(id))
		load.awaitProgress()
		must(t, cluster.Fallen())
	}
	roll := func(binary string, ids ...int32) {
		for _, id := range ids {
			stop(id)
			start(binary, id)
		}
	}
	s.expectFailure("cluster finalize", "does not support this feature")
	roll(current, 1, 2, 3)
	s.expect("cluster status", "level 2 finalization of level 4 is pending")
	s.expect("cluster finalize --dry-run", "level 4 can be finalized")
	roll(released, 3, 2, 1)
	roll(current, 1, 2)
	s.expectFailure("cluster finalize", "controller 3")
	stop(3)
	s.expectFailure("cluster finalize", "broker 3, controller 3")
	start(current, 3)
	stop(2) // an upgraded node may miss the finalization
	s.expect("cluster finalize", "finalized level 4")
	start(current, 2)

	stop(3)
	t.Setenv("MOLDAU_BINARY", released)
	expectTooOld(t, cluster.Restart(3))
	start(current, 3)
	load.check()
	s.expect("backup verify", "intact")
}

func expectTooOld(t *testing.T, err error) {
	t.Helper()
	const want = "the cluster's level is 4, but this binary supports levels up to 2: start a newer moldau"
	if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "exit status 1") {
		t.Fatalf("the release must exit with %q: %v", want, err)
	}
}

// TestFinalizeChecksNodesWithOneRole leaves a broker and a controller at the release, and removes both.
func TestFinalizeChecksNodesWithOneRole(t *testing.T) {
	peer.Heavy(t)
	current, released := node.Binary(t), latestRelease(t)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	t.Setenv("MOLDAU_BINARY", released)
	cluster := node.StartApart(t)
	s := &system{t: t, ctx: ctx, binary: current, node: cluster.Node(4)}
	t.Setenv("MOLDAU_BINARY", current)
	for _, id := range []int32{1, 2, 4, 5} {
		must(t, cluster.Upgrade(id))
	}
	must(t, cluster.Stop(6))
	must(t, cluster.Stop(3))
	s.expectFailure("cluster finalize", ": broker 6, controller 3")
	s.run("", "broker decommission 6")
	s.expectFailure("cluster quorum unregister 3", "still a voter")
	s.run("", "cluster quorum remove 3")
	s.expectFailure("cluster finalize", ": controller 3")
	s.expect("cluster quorum unregister 3", "unregistered controller 3")
	s.expect("cluster finalize", "finalized level 4")
	t.Setenv("MOLDAU_BINARY", released)
	expectTooOld(t, cluster.Restart(6))
}
