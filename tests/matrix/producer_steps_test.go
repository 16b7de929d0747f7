package matrix

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These limits only shape the concurrency. No result depends on them.
const (
	// firstRequestWait limits the wait for the request of a burst's first send.
	firstRequestWait = 3 * time.Second
	// nextRequestWait limits the wait for later requests, which a client may send only after a response.
	nextRequestWait = 50 * time.Millisecond
	// exposureWait limits the time for which a history prolongs a fault of the cluster.
	exposureWait = 5 * time.Second
	// doomedWait limits the wait for the other records of a transaction in which a record has failed.
	doomedWait = 5 * time.Second
)

// paddingBytes makes a record need a new page of a full disk.
const paddingBytes = 2100

// A producerStep is one action of a producerHistory.
type producerStep interface {
	run(ctx context.Context, r *producerRun) error
}

// burst starts several sends without waiting for their results, and then waits for all.
type burst struct {
	sends [][]int // the partition of each record
	// pipelined delays the responses until all sends have started, so that they become separate requests.
	pipelined bool
	meanwhile []movePartition // occur while the responses are delayed
	loss      loss
}

func (b burst) run(ctx context.Context, r *producerRun) error {
	r.tap.lose(b.loss)
	defer r.tap.lose(loss{})
	err := b.start(ctx, r, "")
	if err != nil {
		return err
	}
	return r.awaitRecords(ctx)
}

func (b burst) start(ctx context.Context, r *producerRun, padding string) error {
	if b.pipelined {
		release := r.tap.hold()
		defer release()
	}
	r.ledger.bursts++
	pause := firstRequestWait
	for _, send := range b.sends {
		drain(r.tap.requested)
		r.send(send, padding)
		if b.pipelined {
			r.awaitSignal(r.tap.requested, pause)
			pause = nextRequestWait
		}
	}
	for _, m := range b.meanwhile {
		err := m.run(ctx, r)
		if err != nil {
			return err
		}
	}
	return nil
}

// duringClusterFault waits for the other histories, and runs a burst while the fault of the cluster lasts.
type duringClusterFault struct{ burst burst }

func (s duringClusterFault) run(_ context.Context, r *producerRun) error {
	r.arrived()
	<-r.wave.started
	var padding string
	switch r.history.clusterFault {
	case fullDisk:
		padding = strings.Repeat("x", paddingBytes)
	case crash:
		r.tap.doom(r.wave.killed)
	}
	drain(r.tap.disturbed)
	err := s.burst.start(r.wave.ctx, r, padding)
	if err != nil {
		return err
	}
	r.awaitSignal(r.tap.disturbed, exposureWait)
	r.exposed()
	<-r.wave.over
	// The step's own timeout has included the waits for the other histories.
	ctx, cancel := context.WithTimeout(r.wave.ctx, waitTimeout)
	defer cancel()
	return r.awaitRecords(ctx)
}

// beginTransaction begins a transaction. It replaces a producer that cannot.
type beginTransaction struct{}

func (beginTransaction) run(ctx context.Context, r *producerRun) error {
	if !r.transactional() {
		return nil
	}
	r.ledger.transaction = new(transactionResult)
	ok, err := r.call(ctx, "begin")
	if ok || err != nil {
		return err
	}
	err = r.open(ctx)
	if err != nil {
		return err
	}
	ok, err = r.call(ctx, "begin")
	if !ok && err == nil {
		return violation{stalled, "a new producer cannot begin a transaction"}
	}
	return err
}

// finishTransaction ends a transaction. It aborts if a send or the commit has failed, as an application must, and
// replaces a producer that cannot abort.
type finishTransaction struct{ commit, losesResponse bool }

func (s finishTransaction) run(ctx context.Context, r *producerRun) error {
	if !r.transactional() {
		return nil
	}
	if s.losesResponse {
		r.tap.lose(loss{key: kmsg.EndTxn, nth: 1})
		defer r.tap.lose(loss{})
	}
	if s.commit && !r.ledger.transactionHas(rejected) {
		*r.ledger.transaction = inDoubt
		ok, err := r.call(ctx, "commit")
		if ok {
			*r.ledger.transaction = hasCommitted
		}
		if ok || err != nil {
			return err
		}
	}
	ok, err := r.call(ctx, "abort")
	if ok || err != nil {
		return err
	}
	return r.open(ctx)
}

// recreateTopic deletes a topic and creates it again.
type recreateTopic struct{ topic int }

func (s recreateTopic) run(ctx context.Context, r *producerRun) error {
	for i, p := range r.partitions {
		if p.topic != s.topic {
			continue
		}
		err := r.readLog(ctx, i)
		if err != nil {
			return err
		}
		r.ledger.logs[i].erase()
	}
	err := r.site.deleteTopics(ctx, r.topicName(s.topic))
	if err != nil {
		return err
	}
	return r.createTopic(ctx, s.topic)
}

// purgePartition deletes the records of a partition.
type purgePartition struct{ partition int }

func (s purgePartition) run(ctx context.Context, r *producerRun) error {
	err := r.readLog(ctx, s.partition)
	if err != nil {
		return err
	}
	return r.site.deleteRecords(ctx, r.address(s.partition), r.ledger.logs[s.partition].next)
}

// movePartition moves each replica of a partition to the next broker. The leader changes.
type movePartition struct{ partition int }

func (s movePartition) run(ctx context.Context, r *producerRun) error {
	p := &r.partitions[s.partition]
	p.replicas = slices.Clone(p.replicas)
	for i, id := range p.replicas {
		p.replicas[i] = nextBroker(id)
	}
	return r.site.reassign(ctx, r.address(s.partition), p.replicas)
}

// proveProgress writes to every partition after the faults. The application may have to replace its producer.
type proveProgress struct{}

func (proveProgress) run(ctx context.Context, r *producerRun) error {
	const attempts = 3
	var everywhere []int
	for i := range r.partitions {
		everywhere = append(everywhere, i)
	}
	steps := []producerStep{beginTransaction{}, burst{sends: [][]int{everywhere}}, finishTransaction{commit: true}}
	for range attempts {
		first := len(r.ledger.records)
		for _, s := range steps {
			err := s.run(ctx, r)
			if err != nil {
				return err
			}
		}
		if !slices.ContainsFunc(r.ledger.records[first:], func(s *sentRecord) bool { return !s.promised() }) {
			return nil
		}
		err := r.open(ctx)
		if err != nil {
			return err
		}
	}
	return violation{stalled, fmt.Sprintf("%d producers have failed after the last fault", attempts)}
}

// readAllLogs waits for the markers of all transactions, and reads the rest of each partition.
type readAllLogs struct{}

func (readAllLogs) run(ctx context.Context, r *producerRun) error {
	for i := range r.partitions {
		err := r.site.awaitStable(ctx, r.address(i))
		if err != nil {
			return violation{stalled, err.Error()}
		}
		err = r.readLog(ctx, i)
		if err != nil {
			return err
		}
	}
	return nil
}
