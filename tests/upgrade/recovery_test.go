package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The tests in this file interrupt a procedure of a release, and complete it with this version.

// TestRestoreOfATopicContinues covers the findings of a backup verification, and the topic of an unfinished restore.
func TestRestoreOfATopicContinues(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		dir := t.TempDir()
		writeMasterKey(t, dir)
		s := startNode(t, u.released, dir, nil, storage(dir)...)
		s.run("", "topic create archive")
		s.run("tea\n", "produce archive")
		s.tier("archive", 1)
		s.expect("backup now", "stored a whole backup")
		objects := s.glob("store/*/*/0/*.data")
		for _, object := range objects {
			must(t, os.Rename(object, filepath.Join(dir, filepath.Base(object))))
		}
		const restoreCopy = "backup restore --topic archive --as copy"
		s.expectFailure(restoreCopy, "is not finished")
		s.expectFailure("backup verify", "damaged")
		u.end(s)

		s = startNode(t, u.current, dir, nil, storage(dir)...)
		s.await("backup list", "damaged")
		s.expect("backup status", "copy")
		s.expectRejected("rice\n", "copy", "POLICY_VIOLATION")
		for _, object := range objects {
			must(t, os.Rename(filepath.Join(dir, filepath.Base(object)), object))
		}
		s.expect("backup verify", "intact")
		s.expect(restoreCopy, "restored topic")
		s.expect("consume copy -e", "tea")
	})
}

// TestReplacedStoreStaysReplaced covers the new store's ID and the rebuilt manifests.
func TestReplacedStoreStaysReplaced(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		dir := unpack(t, u.from)
		store := filepath.Join(dir, "store")
		must(t, os.Rename(store, store+".lost"))
		must(t, os.Mkdir(store, 0o755))
		s := startNode(t, u.released, dir, nil, append(storage(dir), "moldau.store.replacement.enable=true")...)
		s.await("store replace --execute", "")
		s.run("after-the-loss\n", "produce archive")
		s.tier("archive", 2)
		u.end(s)

		s = startNode(t, u.current, dir, nil, storage(dir)...)
		got := s.run("", "consume archive -e")
		if got != "after-the-loss" {
			t.Errorf("the topic has %q", got)
		}
		s.expect("backup verify", "intact")
	})
}

// TestDrillStaysADrill covers the cluster's drill property, and the record with which Connect pauses its connectors once.
func TestDrillStaysADrill(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		s := restore(t, u.released, unpack(t, u.from), "--drill")
		s.startServices()
		s.await("connector status to-file", "PAUSED")
		s.run("", "connector resume to-file")
		s.await("connector status to-file", "RUNNING")
		u.end(s)

		s = start(t, u.current, s.dir, storage(s.dir)...)
		s.expect("config describe broker", "moldau.drill")
		s.run("after-the-drill\n", "produce jobs")
		s.await("group describe connect-to-file", "jobs 0 2 2 0")
		s.await("connector status to-db", "PAUSED")
	})
}

// TestMirrorContinues covers the mirror's progress, and its records of the ACLs and group configurations that it has copied.
// It may delete only those.
func TestMirrorContinues(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		source := startNode(t, latest.binary(t), t.TempDir(), nil)
		source.run("", "topic create orders")
		source.run("tea\n", "produce orders")
		source.run("", "consume orders -n 1 -g billing")
		source.run("", "config alter group billing -c consumer.session.timeout.ms=50000")
		source.run("", "acl add --allow alice --operation read --topic orders")
		dir := t.TempDir()
		startTarget := func(binary string) *system {
			s := startNode(t, binary, dir, nil)
			s.mirror = node.StartService(t, "mirror", s.node.Kafka, "source.bootstrap.servers="+source.node.Kafka, "sync.interval.ms=200")
			return s
		}
		s := startTarget(u.released)
		s.await("consume orders -e", "tea")
		s.await("acl list", "User:alice")
		s.await("config describe group billing", "50000")
		s.run("", "acl add --allow bob --operation read --topic orders")
		u.end(s)

		source.run("rice\n", "produce orders")
		source.run("", "acl remove --allow alice --operation read --topic orders")
		source.run("", "config alter group billing -d consumer.session.timeout.ms")
		s = startTarget(u.current)
		s.await("consume orders -e -f %o=%v,", "0=tea,1=rice,")
		must(t, wait.Until(s.ctx, func() error {
			copied := s.run("", "acl list") + s.run("", "config describe group billing")
			return wait.Expect(!strings.Contains(copied, "alice") && !strings.Contains(copied, "50000"), "the target still has %s", copied)
		}))
		s.expect("acl list", "User:bob")
	})
}

// TestReplicaMoveContinues covers the saved throttles and the marker of an incomplete replica.
func TestReplicaMoveContinues(t *testing.T) {
	peer.Heavy(t)
	cluster := node.StartReleased(t, latest.binary(t))
	s := &system{t: t, ctx: t.Context(), binary: latest.binary(t), node: cluster.Node(1)}
	s.run("", "topic create orders -p 1 -r 1")
	s.run("", "topic reassign orders:0 --replicas 1")
	s.run(strings.Repeat(strings.Repeat("x", 500_000)+"\n", 20)+"last\n", "produce orders -z none")
	move := exec.CommandContext(s.ctx, s.binary, "topic", "reassign", "orders:0", "--replicas", "2", "--throttle", "10KB", "-b", s.node.Kafka)
	must(t, move.Start())
	s.await("config describe broker 2", "moldau.throttle.saved.")
	wait.For(t, timeout, func() error {
		_, err := os.Stat(filepath.Join(cluster.Node(2).Data, "orders-0", "moldau.copying"))
		return err
	})
	must(t, move.Process.Kill())
	_ = move.Wait() // it was killed

	cluster.Kill(2)
	s.binary = currentBinary(t)
	for _, id := range []int32{2, 3, 1} {
		must(t, cluster.Switch(id, s.binary))
	}
	s.await("topic reassign --status", "orders")
	s.run("", "topic reassign --resume --throttle 100MB")
	got := s.run("", "config describe broker 2")
	if strings.Contains(got, "moldau.throttle.saved.") {
		t.Errorf("the throttle remains: %s", got)
	}
	s.expect("consume orders -o 20 -e", "last")
}

// TestRecoveredQuorumContinues covers the snapshot of a recovered quorum, and the marker of a fenced voter.
func TestRecoveredQuorumContinues(t *testing.T) {
	peer.Heavy(t)
	eachRelease(t, continueRecoveredQuorum)
}

func continueRecoveredQuorum(t *testing.T, r release) {
	hosts.RunPrepared(t, func() string { return r.binary(t) }, func(network *hosts.Network, released string) {
		var members []node.Member
		for range node.Nodes {
			members = append(members, node.Member{Host: network.AddHost(), Binary: released, Data: t.TempDir()})
		}
		cluster := node.StartOnHosts(t, members)
		s := &system{t: t, ctx: t.Context(), binary: released, node: cluster.Node(1)}
		s.run("", "topic create orders -p 1 -r 3 -c min.insync.replicas=1")
		s.run("tea\n", "produce orders")
		cluster.KillAll()
		const recovery = "cluster quorum recover --execute --lost-brokers 3 --node-id 1 --data %s --listen %s --controller-listen %s --voters 1@%[3]s"
		controller := fmt.Sprint(members[0].Host.Address(), ":", node.ControllerPort)
		s.expect(fmt.Sprintf(recovery, s.node.Data, s.node.Kafka, controller), "the only voter")
		must(t, cluster.Restart(1))
		must(t, cluster.Launch(2)) // it exits when it learns of the recovery
		marker := filepath.Join(members[1].Data, "__cluster_metadata-0", "moldau.fenced")
		wait.For(t, timeout, func() error {
			_, err := os.Stat(marker)
			return err
		})
		cluster.KillAll()

		s.binary = currentBinary(t)
		if r != latest { // otherwise node 1 would wait for the upgrade of the other brokers
			cluster.Set(1, node.SetFlags("moldau.upgrade.absent.nodes=2,3")...)
		}
		must(t, cluster.Switch(1, s.binary))
		must(t, cluster.Switch(2, s.binary))
		s.expect("config describe broker", "moldau.retention.paused true")
		s.run("", "cluster quorum add 2")
		s.await("consume orders -e", "tea")
		s.run("rice\n", "produce orders")
		s.expect("consume orders -e", "tea rice")
	})
}
