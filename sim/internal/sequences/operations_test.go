package sequences

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/protocol/operation"
)

const topicsMax = 5

var topicProperties = map[kind][]string{
	compacted: {"cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=500"},
	tiered:    {"remote.storage.enable=true", "local.retention.bytes=0", "file.delete.delay.ms=0"},
}

func (r *run) newName(k kind) string {
	r.serial++
	return fmt.Sprint(k, r.serial)
}

func (r *run) create(k kind) string {
	name, partitions := r.newName(k), 1+r.rand.IntN(2)
	r.store.ledger.change(func(next state) {
		next[name] = &topic{kind: k, partitions: make([][]record, partitions)}
		r.eventually("create "+name, func() error {
			_, err := r.client.adm.CreateTopic(r.ctx, int32(partitions), int16(len(r.voters)), configMap(topicProperties[k]), name)
			return ignore(err, kerr.TopicAlreadyExists)
		})
	})
	r.awaitReplicas()
	return name
}

func ignore(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}

func (r *run) createTopic() bool {
	if len(r.store.ledger.now()) >= topicsMax {
		return false
	}
	r.writeTo(r.producer(nil), r.create(pick(r, plain, compacted, tiered)), 6)
	return true
}

func (r *run) remove(name string) {
	r.journal.printf("  delete %s", name)
	r.store.ledger.change(func(next state) {
		delete(next, name)
		r.eventually("delete "+name, func() error {
			_, err := r.client.adm.DeleteTopic(r.ctx, name)
			return ignore(err, kerr.UnknownTopicOrPartition)
		})
	})
	if r.transaction != nil {
		r.transaction.pending = slices.DeleteFunc(r.transaction.pending, func(w written) bool { return w.topic == name })
	}
}

func (r *run) deleteTopic() bool {
	names := r.store.ledger.now().checked()
	if len(names) < 2 {
		return false
	}
	name := pick(r, names...)
	r.remove(name)
	r.deleted = append(r.deleted, name)
	return true
}

func (r *run) producer(transactionalID *string) (p *producer) {
	r.eventually("start a producer", func() (err error) {
		p, err = r.client.newProducer(transactionalID)
		return err
	})
	return p
}

// writeTo writes up to a number of batches to each partition of a topic.
func (r *run) writeTo(p *producer, name string, batches int) {
	t := r.store.ledger.now()[name]
	for partition := range t.partitions {
		for range 1 + r.rand.IntN(batches) {
			r.writeBatch(p, written{topic: name, partition: int32(partition), records: r.drawRecords(t.kind)})
		}
	}
}

func (r *run) writeBatch(p *producer, w written) {
	r.store.ledger.change(func(next state) {
		r.eventually("write to "+w.topic, func() error { return r.client.produce(p, w) })
		if p.transactionalID == nil {
			next.add(w)
		} else {
			p.pending = append(p.pending, w)
		}
	})
}

func (r *run) drawRecords(k kind) (records []record) {
	for range 1 + r.rand.IntN(3) {
		r.serial++
		one := record{key: fmt.Sprint("k", r.rand.IntN(6)), value: fmt.Sprint("v", r.serial, strings.Repeat(".", r.rand.IntN(400)))}
		if k == compacted && r.rand.IntN(4) == 0 {
			one.value = ""
		}
		records = append(records, one)
	}
	return records
}

// write appends to all topics and commits an offset, while a backup may be running.
func (r *run) write() bool {
	p, names := r.producer(nil), r.store.ledger.now().checked()
	r.maybeBeginBackup()
	for _, name := range names {
		r.writeTo(p, name, 6)
	}
	if len(names) == 0 {
		return false
	}
	name := pick(r, names...)
	r.store.ledger.change(func(next state) {
		next[name].position++
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, next[name].position, -1)
		r.eventually("commit an offset", func() error { return r.client.adm.CommitAllOffsets(r.ctx, group, offsets) })
	})
	return true
}

// transact ends the open transaction. Then it writes some more, of which the last may stay open.
func (r *run) transact() bool {
	r.maybeBeginBackup()
	for range 1 + r.rand.IntN(3) {
		r.endTransaction(r.rand.IntN(3) > 0)
		r.transaction = r.producer(new("writer"))
		for _, name := range r.store.ledger.now().checked() {
			r.writeTo(r.transaction, name, 3)
		}
	}
	if r.rand.IntN(2) == 0 {
		r.endTransaction(r.rand.IntN(3) > 0)
	}
	return true
}

func (r *run) endTransaction(commit bool) {
	p := r.transaction
	r.transaction = nil
	if p == nil || len(p.sequences) == 0 {
		return
	}
	r.store.ledger.change(func(next state) {
		r.eventually("end a transaction", func() error { return r.client.endTransaction(p, commit) })
		for _, w := range p.pending {
			if commit {
				next.add(w)
			}
		}
	})
}

// maybeBeginBackup may request a backup, and does not wait for it.
func (r *run) maybeBeginBackup() {
	if r.rand.IntN(2) == 0 {
		_, err := operation.NewRequest(backupapi.OpNow, backupapi.Now{}).RequestWith(r.ctx, r.client.Kafka())
		r.must("request a backup", err)
		time.Sleep(time.Duration(r.rand.IntN(20)) * storeDelay) // virtual time
	}
}

// tryBackup takes a backup of any kind.
func (r *run) tryBackup(full bool) (status backupapi.Status) {
	r.eventually("take a backup", func() (err error) {
		ctx, cancel := r.client.Bound(r.ctx)
		defer cancel()
		status, err = r.client.BackUpNow(ctx, full, func(backupapi.Status) {})
		return err
	})
	r.journal.printf("  restore point %d is %s", status.Newest.Sequence, status.Newest.Kind())
	return status
}

func (r *run) backUp() bool {
	status := r.tryBackup(r.rand.IntN(5) == 0)
	if !status.Newest.Whole() {
		r.fatalf("the requested backup is %s: %+v", status.Newest.Kind(), status)
	}
	return true
}

// wait lets uploads, the cleaner and the expiry run.
func (r *run) wait() bool {
	time.Sleep(time.Duration(r.rand.Int64N(int64(retention * 3 / 2)))) // virtual time
	return true
}

// lowerRetention lets retention delete the older records of a topic.
func (r *run) lowerRetention() bool {
	names := r.store.ledger.now().names(plain, tiered)
	if len(names) == 0 {
		return false
	}
	name := pick(r, names...)
	r.losing([]string{name}, func(next state) {
		r.configure(name, pick(r, "retention.bytes=2000", "retention.ms=1000"))
		time.Sleep(2 * time.Second) // virtual time
		r.configure(name, "retention.bytes=-1", "retention.ms=-1")
		time.Sleep(time.Second) // virtual time
		for i, records := range next[name].partitions {
			r.eventually("find the log start offset", func() error {
				start, err := r.client.logStart(name, int32(i))
				r.excuse(records, name, int32(i), 0, start)
				return err
			})
		}
	})
	return true
}

// losing runs a procedure during which topics may lose any record. The procedure must excuse the
// records that the cluster reports as lost.
func (r *run) losing(names []string, procedure func(next state)) {
	after := r.store.ledger.now().clone()
	r.store.ledger.change(func(next state) {
		for _, name := range names {
			for _, records := range next[name].partitions {
				excuse(records, 0, endless)
			}
		}
	})
	procedure(after)
	r.store.ledger.change(func(next state) {
		for _, name := range names {
			next[name] = after[name]
		}
	})
}

// excuse makes a partition's records in [from, to) optional, including those of the open transaction.
func (r *run) excuse(records []record, topic string, partition int32, from, to int64) {
	excuse(records, from, to)
	if r.transaction == nil {
		return
	}
	for _, w := range r.transaction.pending {
		if w.topic == topic && w.partition == partition {
			excuse(w.records, from, to)
		}
	}
}

// addNode adds a broker. With ID 0, it coordinates the backups and deletes the objects of deleted topics.
func (r *run) addNode() bool {
	if len(r.nodes) > len(r.voters) {
		return false
	}
	r.join(pick[int32](r, 0, 0, 4), pick(r, backedUp, nil, []string{"moldau.backup.enable=false"}, []string{"moldau.backup.enable=true", "moldau.backup.retention.ms=1000"}))
	return true
}

func (r *run) join(id int32, policy []string) {
	r.journal.printf("  node %d has %v", id, policy)
	r.nodes[id] = &node{id: id, disk: memfs.New(), properties: append([]string{fmt.Sprintf("listeners=PLAINTEXT://n%d:9092", id), "process.roles=broker"}, policy...)}
	r.start([]*node{r.nodes[id]})
	r.settle()
}

// changeKeys runs an operation of package encryption, and waits for its end.
func (r *run) changeKeys(operation, topic string) {
	r.journal.printf("  %s %s", operation, topic)
	brokers, err := r.client.KeyBrokers(r.ctx)
	r.must("list the brokers", err)
	r.eventually(operation, func() error { return brokers[0].Start(r.ctx, operation, topic, false) })
	r.eventually("complete "+operation, func() error {
		status, err := brokers[0].Status(r.ctx)
		if err == nil && (len(status.Waiting) > 0 || status.PendingVersion != 0) {
			return fmt.Errorf("the keys have the status %+v", status)
		}
		return err
	})
}

func (r *run) rotateTopicKeys() bool {
	if r.store.key == nil {
		return false
	}
	r.maybeBeginBackup()
	r.changeKeys(encryption.RotateTopics, "")
	if r.rand.IntN(2) == 0 {
		r.changeKeys(encryption.Rewrite, "")
	}
	return true
}

func (r *run) rotateMasterKey() bool {
	if r.store.key == nil {
		return false
	}
	r.maybeBeginBackup()
	r.store.key.addVersion()
	r.changeKeys(encryption.RotateRing, "")
	r.store.key.destroyRetired()
	return true
}

func (r *run) shred() bool {
	if r.store.key == nil || len(r.deleted) == 0 && !r.deleteTopic() {
		return false
	}
	name := pick(r, r.deleted...)
	r.deleted = slices.DeleteFunc(r.deleted, func(other string) bool { return other == name })
	r.changeKeys(encryption.Shred, name)
	r.rotateMasterKey()
	r.store.shredded[name] = true
	_, err := r.prepareTopicRestore(name, name, 0)
	if err == nil {
		r.fatalf("the shredded topic %s can be restored", name)
	}
	return true
}

// exportAndImport converts the cluster to Apache Kafka's format and back. It continues with a new store.
func (r *run) exportAndImport() bool {
	r.stop(r.all()...)
	const saved = "voters"
	conversions := map[int32]broker.Conversion{}
	for _, n := range r.all() {
		cfg := r.configOf(n)
		conversions[n.id] = broker.Conversion{FS: cfg.FS, Clock: cfg.Clock, Entropy: cfg.Entropy, Settings: cfg.Settings, MasterKey: cfg.MasterKey, Store: cfg.Store}
		r.must("create a directory", n.disk.MkdirAll(saved))
	}
	for _, id := range r.voters {
		r.converted(broker.SaveMetadata(conversions[id], saved))
		r.distribute(r.nodes[id].disk, saved)
	}
	for _, n := range r.all() {
		r.converted(broker.Export(conversions[n.id], saved))
		r.converted(broker.Import(conversions[n.id]))
		r.must("remove a directory", n.disk.RemoveAll(saved))
	}
	r.useNewStore(r.store.key.clone(), r.store.ledger.now())
	r.deleted = nil
	r.start(r.all())
	r.settle()
	r.enableTiering()
	return true
}

// enableTiering follows an import, and each restore, whose restore point may be from just after an import.
func (r *run) enableTiering() {
	for _, name := range r.store.ledger.now().names(tiered) {
		r.configure(name, topicProperties[tiered]...)
	}
}

func (r *run) converted(report *broker.ConversionReport, err error) {
	if err != nil {
		r.fatalf("convert a node: %v: %+v", err, report)
	}
}

// distribute copies the files of a directory to all nodes.
func (r *run) distribute(from *memfs.FS, dir string) {
	files, err := from.List(dir)
	r.must("list "+dir, err)
	for _, f := range files {
		data, err := vfs.ReadFile(from, dir+"/"+f.Name, 1<<30)
		r.must("read "+f.Name, err)
		for _, n := range r.all() {
			r.must("copy "+f.Name, vfs.ReplaceFile(n.disk, dir, f.Name, data))
		}
	}
}
