package upgrade

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// rollingTimeout ends TestUpgradeRollbackAndFinalize if it hangs.
const rollingTimeout = 15 * time.Minute

// TestUpgradeRollbackAndFinalize rolls three hosts from the latest release to this version, back, and forward again.
// It then finalizes the upgrade. The cluster is under load, and uses encryption, tiered storage and backups.
func TestUpgradeRollbackAndFinalize(t *testing.T) {
	peer.Heavy(t)
	hosts.RunPrepared(t, func() string { return latest.binary(t) }, func(network *hosts.Network, released string) {
		current := currentBinary(t)
		r := startRolling(t, network, released)
		r.expectFailure("cluster finalize", fmt.Sprint("only supports versions 0-", latest.level))

		r.roll(current, 1, 2, 3)
		r.expect("cluster status", pendingStatus)
		r.expect("cluster finalize --dry-run", finalizable)
		r.check("the upgrade")

		r.roll(released, 3, 2, 1)
		r.check("the rollback")

		// The second upgrade finds the journal of a killed node.
		r.awaitSafeToStop(1)
		r.cluster.Kill(1)
		r.start(current, 1)
		r.roll(current, 2)
		r.expectFailure("cluster finalize", "INVALID_UPDATE_VERSION")
		r.stop(3)
		r.expectFailure("cluster finalize", "broker 3, controller 3")
		r.start(current, 3)
		r.check("the second upgrade")

		r.stop(2) // an upgraded node may miss the finalization
		r.expect("cluster finalize", finalized)
		r.start(current, 2)
		r.stop(3)
		expectTooOld(t, r.cluster.Switch(3, released))
		r.start(current, 3)
		r.check("the finalization")
		r.expect("backup verify", "intact")
	})
}

// rolling is a cluster under load whose nodes change their binaries.
type rolling struct {
	*system
	load *ledger.Ledger
}

func startRolling(t *testing.T, network *hosts.Network, released string) *rolling {
	ctx, cancel := context.WithTimeout(t.Context(), rollingTimeout)
	t.Cleanup(cancel)
	dir := t.TempDir()
	writeMasterKey(t, dir)
	properties := append(storage(dir), "moldau.backup.interval.ms=5000", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3", "metadata.log.max.record.bytes.between.snapshots=16384")
	var members []node.Member
	for range node.Nodes {
		members = append(members, node.Member{Host: network.AddHost(), Binary: released})
	}
	cluster := node.StartOnHosts(t, members, node.SetFlags(properties...)...)
	r := &rolling{system: &system{t: t, ctx: ctx, binary: currentBinary(t), cluster: cluster}}
	r.node = cluster.Node(1) // the node keeps its address
	r.load = ledger.Start(t, ledger.Options{Brokers: r.cluster.Kafka(), Slowdown: 20, Follow: true})
	r.enableTiering("ledger-small-records")
	r.load.Run(ledger.All()...)
	must(t, r.load.AwaitProgress())
	return r
}

func (r *rolling) roll(binary string, ids ...int32) {
	for _, id := range ids {
		r.stop(id)
		r.start(binary, id)
	}
}

func (r *rolling) awaitSafeToStop(id int32) {
	r.run("", fmt.Sprint("cluster safe-to-stop --wait 2m ", id))
}

func (r *rolling) stop(id int32) {
	r.awaitSafeToStop(id)
	must(r.t, r.cluster.Stop(id))
	must(r.t, r.load.AwaitProgress())
}

func (r *rolling) start(binary string, id int32) {
	must(r.t, r.cluster.Switch(id, binary))
	must(r.t, r.load.AwaitProgress())
}

// check compares the cluster with everything that it has acknowledged.
func (r *rolling) check(step string) {
	r.t.Helper()
	must(r.t, r.load.Check())
	r.t.Logf("nothing is lost after %s: %+v", step, r.load.Totals())
}

func expectTooOld(t *testing.T, err error) {
	t.Helper()
	want := fmt.Sprintf("the cluster's level is %d, but this binary supports levels up to %d: start moldau %s or later",
		nextLevel, latest.level, nextVersion)
	if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "exit status 1") {
		t.Fatalf("the release must exit with %q: %v", want, err)
	}
}

// TestFinalizeChecksNodesWithOneRole leaves a broker and a controller at the release, and removes both.
func TestFinalizeChecksNodesWithOneRole(t *testing.T) {
	peer.Heavy(t)
	current, released := currentBinary(t), latest.binary(t)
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
	s.expect("cluster finalize", finalized)
	t.Setenv("MOLDAU_BINARY", released)
	expectTooOld(t, cluster.Restart(6))
}
