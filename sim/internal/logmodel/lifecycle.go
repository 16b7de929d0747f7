package logmodel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

// createLogs creates logs until the episode has enough. They reuse the names of deleted logs.
func (e *episode) createLogs() {
	for n := 0; len(e.logs) < e.settings.logs; n++ {
		l := e.drawLog(fmt.Sprintf("t-%d", n/2), int32(n%2))
		if !slices.ContainsFunc(e.logs, func(x *log) bool { return x.String() == l.String() }) {
			e.create(l)
		}
	}
}

func (e *episode) drawLog(topic string, partition int32) *log {
	r := e.rand
	e.serial++
	l := &log{topic: topic, dir: r.IntN(len(e.dirs)), config: seglog.DefaultConfig(), id: kafka.TopicPartition{Partition: partition}}
	binary.BigEndian.PutUint64(l.id.Topic[:], uint64(e.serial))
	l.options = logdir.Options{Durability: oneOf(r, kafka.DurabilitySync, kafka.DurabilitySync, kafka.DurabilityOS), FileDeleteDelay: oneOf(r, 0, interval)}
	c := &l.config
	c.SegmentBytes, c.IndexIntervalBytes, c.IndexBytes = oneOf(r, e.settings.segmentBytes...), oneOf[int64](r, 0, 150, 600, 4096), oneOf(r, 96, 1<<20, 1<<20)
	c.SegmentMs, c.SegmentJitterMs, c.JitterSeed = oneOf[int64](r, 1000, 1<<40), oneOf[int64](r, 0, 200), r.Uint64()
	c.RetentionMs, c.RetentionBytes = oneOf[int64](r, -1, 0, 1000), oneOf[int64](r, -1, 0, 3000)
	c.Compact, c.Delete = r.IntN(2) == 0, r.IntN(3) > 0
	return l
}

// create creates an empty log with the name, the ID and the settings of x.
func (e *episode) create(x *log) {
	e.serial++
	l := &log{
		topic: x.topic, id: x.id, key: uint64(e.serial), dir: x.dir, options: x.options, config: x.config, creating: true,
		truncateTo: -1, restartAt: -1, vague: x.former(), expired: map[int64]bool{},
	}
	e.logs = append(e.logs, l)
	e.note("create %v in directory %d: %+v %+v", l, l.dir, l.options, l.config)
	specs := []logdir.Spec{{Topic: l.topic, ID: l.id, Options: l.options}}
	parts, err := e.dirs[l.dir].Create(specs)
	e.must(err)
	e.checkAlive()
	l.creating = false
	e.attach(l, parts[0], logdir.EmptyState(e.clock.Wall()))
	_, err = e.dirs[l.dir].Create(specs)
	e.checkAlive()
	e.require(errors.Is(err, logdir.ErrExists), "the second creation of %v returns %v", l, err)
}

// attach connects a log with its partition in the current process.
func (e *episode) attach(l *log, p *logdir.Partition, st seglog.State) {
	l.part, l.machine, l.found, l.cold = p, seglog.NewLog(l.config, st), st.End, st.End
	p.Bind(e.process, l.key)
	e.setHighWatermark(l, l.hw)
}

// recreate deletes a log. Sometimes it creates the same partition again, as after two reassignments.
func (e *episode) recreate(l *log) {
	e.delete(l, l.part)
	if e.rand.IntN(2) == 0 {
		e.create(l)
	}
}

func (e *episode) delete(l *log, p *logdir.Partition) {
	e.note("delete %v", l)
	l.deleting = true
	stray := e.rand.IntN(4) == 0
	e.retry(func() error {
		if !stray {
			return p.Dir().Delete(p)
		}
		path, err := p.Dir().MarkStray(p)
		if err == nil {
			_, err = e.disk.Stat(path + "/" + seglog.PartitionMetadataFile)
		}
		return err
	})
	e.forget(l)
}

func (e *episode) forget(l *log) {
	l.part = nil
	e.logs = slices.DeleteFunc(e.logs, func(x *log) bool { return x == l })
}

// retry repeats a call while it fails for lack of space or descriptors.
func (e *episode) retry(call func() error) {
	e.await("space", func() bool {
		err := call()
		if e.checkAlive(); e.short && errors.Is(err, vfs.ErrNoSpace) {
			return false
		}
		e.must(err)
		return true
	})
}
