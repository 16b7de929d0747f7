package sequences

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/topicrestore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// crash kills one node or all, often during a backup.
func (r *run) crash(powerLoss bool) bool {
	victims := pick(r, r.all(), []*node{pick(r, r.all()...)})
	r.journal.printf("  %d nodes from node %d on", len(victims), victims[0].id)
	r.maybeBeginBackup()
	r.kill(powerLoss, victims...)
	time.Sleep(pick(r, 0, time.Second, backupInterval)) // virtual time
	r.start(victims)
	r.settle()
	return true
}

// restoreCluster loses all disks, and continues with a cluster that is restored from any whole point.
func (r *run) restoreCluster() bool {
	if len(r.store.restored) == 0 {
		return false
	}
	r.maybeBeginBackup()
	r.kill(true, r.all()...)
	r.disconnect()
	old := r.store
	r.checkStore(old)
	point := pick(r, old.provedPoints()...)
	voters := pick(r, 1, len(r.voters), len(r.voters))
	r.journal.printf("  restore point %d on %d nodes", point.Sequence, voters)
	r.found(int32(voters), old.key.clone(), old.restored[point].state, &broker.Restore{Store: old.client(&cable{}), AtMs: point.TimeMs})
	r.resumeRetention()
	r.enableTiering()
	for _, name := range r.store.ledger.now().names(unchecked) {
		r.remove(name)
	}
	return true
}

func (r *run) prepareTopicRestore(name, as string, atMs int64) (*topicrestore.Restore, error) {
	c := &mirroring.Cluster{Client: r.client.Kafka(), Clock: sysclock.New(), Timeout: patience}
	return topicrestore.Prepare(r.ctx, c, sysclock.Entropy{}, topicrestore.Options{
		Topic: name, As: as, AtMs: atMs, Groups: true, Configs: map[string]string{"retention.ms": "-1", "retention.bytes": "-1"},
	})
}

// restoreTopic restores a topic from a point that is not about to expire. It may first delete the topic.
func (r *run) restoreTopic() bool {
	points := slices.DeleteFunc(r.store.provedPoints(), func(p backupapi.Point) bool {
		return time.Since(time.UnixMilli(p.TimeMs)) > retention*3/4 || len(r.store.restored[p].state.checked()) == 0
	})
	if len(points) == 0 {
		return false
	}
	point := pick(r, points...)
	then := r.store.restored[point].state
	name := pick(r, then.checked()...)
	as, now := name, r.store.ledger.now()
	switch {
	case now[name] == nil:
	case len(now) >= topicsMax || r.rand.IntN(2) == 0:
		r.remove(name)
		time.Sleep(100 * time.Millisecond) // until all brokers know it
	default:
		as = r.newName(then[name].kind)
	}
	r.journal.printf("  %s as %s from restore point %d", name, as, point.Sequence)
	r.deleted = slices.DeleteFunc(r.deleted, func(other string) bool { return other == as })
	r.store.ledger.change(func(next state) { next[as] = &topic{kind: unchecked} })
	restore, err := r.prepareTopicRestore(name, as, point.TimeMs)
	r.must("plan the restore", err)
	r.maybeBeginBackup()
	r.must("restore the topic", restore.Run(r.ctx, func(int) {}))
	r.store.ledger.change(func(next state) { next[as] = then[name].clone() })
	r.enableTiering()
	r.awaitReplicas()
	return true
}

// objectsWith returns the store's objects whose names contain one of the texts.
func (r *run) objectsWith(texts ...string) []string {
	return slices.DeleteFunc(r.store.bucket.Names(), func(name string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(name, text) })
	})
}

// harm removes or corrupts an object, and lets a verification find that.
func (r *run) harm(name string) {
	r.store.harmed = true
	missing := r.rand.IntN(2) == 0
	r.journal.printf("  %s; missing: %t", name, missing)
	if missing {
		r.store.bucket.Lose(name)
	} else {
		r.store.bucket.Corrupt(name, r.rand.IntN(1<<20))
	}
	r.checkUnverified(r.store, anyPoint)
	if missing && r.rand.IntN(2) == 0 {
		time.Sleep(3 * verifyInterval) // virtual time
		r.checkStore(r.store)
		return
	}
	r.verifyAll()
	r.checkUnverified(r.store, func(p backupapi.Point) bool { return !r.store.verified[p] })
}

// verifyAll runs "backup verify" for each whole restore point, including those that are stored meanwhile.
func (r *run) verifyAll() {
	if r.store.verified == nil {
		r.store.verified = map[backupapi.Point]bool{}
	}
	verified := r.store.verified
	for {
		points, err := r.client.RestorePoints(r.ctx)
		r.must("list the restore points", err)
		i := slices.IndexFunc(points, func(p backupapi.Point) bool { return p.Whole() && !verified[p] })
		if i < 0 {
			return
		}
		verified[points[i]] = true
		v, err := r.client.VerifyBackup(r.ctx, points[i], func(backupapi.Verification) {})
		r.journal.printf("  verified restore point %d: %q, %v", points[i].Sequence, v.Problems, err)
	}
}

// healed requires a whole backup after a remedy.
func (r *run) healed() bool {
	if r.store.verified != nil {
		r.tryBackup(false) // waits for a backup that began before the verifications
		r.verifyAll()
	}
	r.backUp()
	r.checkStore(r.store)
	r.store.harmed, r.store.verified = false, nil
	return true
}

// loseBackupObject needs no remedy, because the next backup replaces the object.
func (r *run) loseBackupObject() bool {
	names := r.objectsWith(pick(r, "/backup/data/", "/backup/data/", "/backup/data/", ".whole", "/keys/"))
	if len(names) == 0 {
		return false
	}
	r.harm(pick(r, names...))
	return r.healed()
}

// loseTieredObject loses an object with records.
func (r *run) loseTieredObject() bool {
	names := slices.DeleteFunc(r.objectsWith(".data"), func(name string) bool { return strings.Contains(name, "/backup/") })
	if len(names) == 0 {
		return false
	}
	r.harm(pick(r, names...))
	r.losing(r.store.ledger.now().names(tiered), func(next state) {
		lost := r.rebuildAll(next, false)
		if lost > 1 {
			r.fatalf("one object has cost %d ranges of offsets", lost)
		}
	})
	return r.healed()
}

// loseManifest loses a manifest or one of its pages, and no record.
func (r *run) loseManifest() bool {
	names := r.objectsWith(".manifest", ".page")
	if len(names) == 0 {
		return false
	}
	r.harm(pick(r, names[len(names)-1], pick(r, names...)))
	r.rebuildWithoutLoss()
	return r.healed()
}

func (r *run) rebuildWithoutLoss() {
	if r.rebuildAll(r.store.ledger.now().clone(), false) > 0 {
		r.fatalf("a rebuild has lost records, although their objects exist")
	}
}

// rebuildAll runs "store rebuild" for the tiered topics of a state. It excuses the lost records, and
// returns the number of ranges with records that were not lost before.
func (r *run) rebuildAll(s state, quick bool) (ranges int) {
	for _, name := range s.names(tiered) {
		for i, records := range s[name].partitions {
			var result storeapi.Rebuilt
			r.eventually("rebuild "+name, func() (err error) {
				rebuilder, p := r.client.NewRebuilder(quick), storeapi.TopicPartition{Topic: name, Partition: int32(i)}
				result, err = rebuilder.Rebuild(r.ctx, p, false)
				if err == nil && !result.Intact {
					result, err = rebuilder.Rebuild(r.ctx, p, true)
					r.journal.printf("  rebuilt %+v, %v", result, err)
				}
				return err
			})
			for _, lost := range result.Lost {
				if slices.ContainsFunc(records, func(x record) bool { return !x.optional && lost.From <= x.offset && x.offset < lost.To }) {
					ranges++
				}
				r.excuse(records, name, int32(i), lost.From, lost.To)
			}
		}
	}
	return ranges
}

// corruptReplicas corrupts the first batch of a partition on all disks, so only the backup can repair it.
func (r *run) corruptReplicas() bool {
	names := r.store.ledger.now().names(plain)
	if len(names) == 0 {
		return false
	}
	name := pick(r, names...)
	r.writeTo(r.producer(nil), name, 1)
	r.backUp()
	for _, n := range r.all() {
		r.corruptFirstBatch(n.disk, "data/"+name+"-0/")
	}
	results, err := r.client.VerifyTopics(r.ctx, admin.VerifyOptions{Partitions: []int32{0}}, name)
	r.must("verify the topic", err)
	repaired := func(x admin.VerifiedReplica) bool { return x.State == admin.ReplicaRepaired }
	if !results[0].Sound() || !slices.ContainsFunc(results[0].Replicas, repaired) {
		r.fatalf("the backup has not repaired the replicas: %+v", results)
	}
	return true
}

// corruptFirstBatch changes a timestamp in a log, if the disk has that log.
func (r *run) corruptFirstBatch(disk *memfs.FS, dir string) {
	const timestampAt = 27
	first := ""
	disk.Files(func(path string, _ uint64, size int64) {
		if first == "" && size > 0 && strings.Contains(path, dir) && strings.HasSuffix(path, ".log") {
			first = path
		}
	})
	if first == "" {
		return
	}
	file, err := disk.Open(first)
	r.must("open a segment", err)
	defer file.Close()
	file.(memfs.Damager).Damage([]byte{0x55}, timestampAt)
}

// loseStore empties the bucket, and runs the steps of "store replace".
func (r *run) loseStore() bool {
	r.store.harmed = true
	r.maybeBeginBackup()
	r.losing(r.store.ledger.now().names(tiered), func(next state) {
		for _, name := range r.store.bucket.Names() {
			r.store.bucket.Lose(name)
		}
		time.Sleep(pick(r, time.Second, backupInterval)) // virtual time
		r.checkUnverified(r.store, anyPoint)
		if r.rand.IntN(2) == 0 {
			r.stop(r.all()...)
			r.start(r.all(), "moldau.store.replacement.enable=true")
			r.settle()
		}
		r.eventually("replace the store", func() error {
			_, err := r.client.ReplaceStore(r.ctx, true)
			return err
		})
		r.rebuildAll(next, true)
	})
	return r.healed()
}

// loseMajority recovers the quorum from one voter, which may have missed backups and a rotation. The
// other voters return with empty disks, or with their old ones and records that the survivor has missed.
func (r *run) loseMajority() bool {
	if len(r.voters) == 1 {
		return false
	}
	survivor, wiped := r.nodes[pick(r, r.voters...)], r.rand.IntN(2) == 0
	r.journal.printf("  node %d survives; the others are wiped: %t", survivor.id, wiped)
	time.Sleep(time.Second) // the survivor has the metadata of the earlier steps
	r.kill(false, survivor)
	if r.rand.IntN(3) > 0 {
		r.settle()
		if !wiped {
			r.write()
		}
		r.backUp()
		time.Sleep(pick(r, 0, backupInterval, retention*3/2)) // virtual time
	}
	r.recoverQuorum(survivor, wiped)
	r.rebuildWithoutLoss()
	r.resumeRetention()
	return r.backUp()
}

// recoverQuorum cuts the power, and recovers the quorum from a voter that is down.
func (r *run) recoverQuorum(survivor *node, wiped bool) {
	lost := slices.DeleteFunc(slices.Clone(r.voters), func(id int32) bool { return id == survivor.id })
	r.kill(true, r.running()...)
	recovery := broker.Recovery{Execute: true}
	if wiped {
		recovery.LostBrokers = lost
	}
	_, err := broker.RecoverQuorum(r.ctx, r.configOf(survivor), recovery)
	r.must("recover the quorum", err)
	r.start(slices.DeleteFunc(r.all(), func(n *node) bool { return slices.Contains(lost, n.id) }))
	r.reconnect()
	for _, id := range lost {
		r.rejoin(r.nodes[id], survivor, wiped)
	}
	for _, id := range lost {
		r.must("start a former voter", r.nodes[id].process.awaitReady())
	}
	r.settle()
	for _, id := range lost {
		r.eventually("add a voter", func() error {
			_, err := r.client.AddVoter(r.ctx, id)
			return ignore(err, admin.ErrAlreadyVoter)
		})
	}
}

func (r *run) rejoin(n, survivor *node, wiped bool) {
	if wiped {
		n.disk = memfs.New()
		r.start([]*node{n}, "controller.quorum.voters=", fmt.Sprintf("controller.quorum.bootstrap.servers=n%d:9093", survivor.id))
		return
	}
	r.start([]*node{n})
	select {
	case <-n.process.done:
	case <-time.After(patience):
		r.fatalf("the former voter %d is not fenced", n.id)
	}
	if !strings.Contains(fmt.Sprint(n.process.err), "recovered without this node") {
		r.fatalf("the former voter %d has exited: %v", n.id, n.process.err)
	}
	r.start([]*node{n})
}

// fillDisks fills all disks with a topic, checks the backups of that time, and deletes the topic.
func (r *run) fillDisks() bool {
	const room, unlimited = 256 << 10, 1 << 50
	name, p := r.create(unchecked), r.producer(nil)
	for _, n := range r.all() {
		usage, err := n.disk.Usage("data")
		r.must("measure a disk", err)
		n.disk.SetCapacity(usage.Total - usage.Free + room)
	}
	r.configure(name, "internal.segment.bytes=1048576")
	filler := written{topic: name, records: []record{{key: "k", value: strings.Repeat("x", room/8)}}}
	r.eventually("fill the disks", func() (err error) {
		for err == nil {
			err = r.client.produce(p, filler)
		}
		if errors.Is(err, kerr.KafkaStorageError) || errors.Is(err, kerr.RequestTimedOut) { // or a follower is full
			return nil
		}
		return err
	})
	time.Sleep(backupInterval) // virtual time
	r.checkStore(r.store)
	r.remove(name)
	time.Sleep(time.Second) // virtual time
	for _, n := range r.all() {
		n.disk.SetCapacity(unlimited)
	}
	r.settle()
	return true
}
