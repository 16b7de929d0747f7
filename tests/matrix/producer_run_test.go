package matrix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// repliesMax limits the unread lines of one producer. It exceeds the records of a burst.
	repliesMax = 256
	// stallTimeout limits the wait for the results of a burst. A stalled client delays its whole wave.
	stallTimeout = time.Minute
)

// sharedDriver runs the named producers of concurrent histories in one process.
type sharedDriver struct {
	client  client
	driver  *driver
	writing sync.Mutex
	replies sync.Map      // chan reply by producer name
	exited  chan struct{} // closed when the process has exited
}

// reply is a line from a named producer.
type reply struct {
	ok            bool
	what, message string
}

// ensureRunning starts the process, unless it is running.
func (d *sharedDriver) ensureRunning() error {
	if isOpen(d.exited) {
		return nil
	}
	d.driver.kill()
	err := d.driver.start()
	if err != nil {
		return err
	}
	exited := make(chan struct{})
	d.exited = exited
	lines := d.driver.lines
	go func() {
		defer close(exited)
		for line := range lines {
			words := append(strings.SplitN(line, " ", 4), "", "", "")
			replies, known := d.replies.Load(words[0])
			if known {
				replies.(chan reply) <- reply{ok: words[1] == "ok", what: words[2], message: words[3]}
			}
		}
	}()
	return nil
}

func (d *sharedDriver) send(name string, words ...string) {
	d.writing.Lock()
	defer d.writing.Unlock()
	_ = d.driver.send("producer", name, strings.Join(words, " ")) // a history notices the exit when it waits
}

// producerRun is one run of a history by one client.
type producerRun struct {
	history *producerHistory
	driver  *sharedDriver
	site    *producerSite
	wave    *wave
	// arrived and exposed report the progress to the wave. Only their first calls have an effect.
	arrived, exposed func()

	name       string // the prefix of the topics, and the transactional ID
	partitions []placement
	tap        *tap
	ledger     ledger

	producer  string // the name of the current producer
	producers int
	replies   chan reply
	errors    []string // that the client has reported

	violation violation
	err       error // a failure of the cluster or of the test
}

func (r *producerRun) transactional() bool {
	return r.history.transactional && !r.driver.client.plainProducer
}

func (r *producerRun) topicName(topic int) string { return fmt.Sprintf("%s-%c", r.name, 'a'+topic) }

func (r *producerRun) topicNames() []string {
	var names []string
	for topic := range historyTopics {
		names = append(names, r.topicName(topic))
	}
	return names
}

func (r *producerRun) address(partition int) topicPartition {
	return topicPartition{r.topicName(r.partitions[partition].topic), r.partitions[partition].index}
}

// execute runs the history, and sets violation and err.
func (r *producerRun) execute() {
	defer r.exposed()
	defer r.arrived()
	defer r.close()
	r.partitions = slices.Clone(r.history.partitions)
	r.ledger.logs = make([]storedLog, len(r.partitions))
	r.tap.note("the partitions are %+v", r.partitions)
	steps := slices.Concat([]producerStep{setUp{}}, r.history.steps, []producerStep{proveProgress{}, readAllLogs{}})
	for _, s := range steps {
		err := r.runStep(s)
		stall, isViolation := errors.AsType[violation](err)
		if isViolation {
			r.violation = stall
			r.checkAfterStall()
			return
		}
		if err != nil {
			r.err = fmt.Errorf("%T: %w", s, err)
			return
		}
	}
	r.violation = r.ledger.check(r.driver.client)
}

// checkAfterStall checks the records up to a stall, which must not hide a loss. It skips open transactions.
func (r *producerRun) checkAfterStall() {
	ctx, cancel := context.WithTimeout(r.wave.ctx, waitTimeout)
	defer cancel()
	r.arrived()
	r.exposed()
	for i := range r.partitions {
		r.err = r.readLog(ctx, i)
		if r.err != nil {
			return
		}
		r.ledger.logs[i].decide(erased, func(storedRecord) bool { return true })
	}
	found := r.ledger.check(r.driver.client)
	if found.severity > stalled {
		r.violation = found
	}
}

func (r *producerRun) runStep(s producerStep) error {
	r.tap.note("%s%+v", strings.TrimPrefix(fmt.Sprintf("%T", s), "matrix."), s)
	ctx, cancel := context.WithTimeout(r.wave.ctx, waitTimeout)
	defer cancel()
	return s.run(ctx, r)
}

// setUp creates the topics and the first producer.
type setUp struct{}

func (setUp) run(ctx context.Context, r *producerRun) error {
	for topic := range historyTopics {
		err := r.createTopic(ctx, topic)
		if err != nil {
			return err
		}
	}
	return r.open(ctx)
}

func (r *producerRun) createTopic(ctx context.Context, topic int) error {
	var replicas [][]int32
	for _, p := range r.partitions {
		if p.topic == topic {
			replicas = append(replicas, p.replicas)
		}
	}
	return r.site.createTopic(ctx, r.topicName(topic), replicas)
}

func (r *producerRun) readLog(ctx context.Context, partition int) error {
	return r.site.readLog(ctx, r.address(partition), &r.ledger.logs[partition])
}

// open replaces the producer. An application would also try again if the first attempt fails.
func (r *producerRun) open(ctx context.Context) error {
	const attempts = 3
	words := []string{"open", r.site.proxy.bootstrap, strings.Join(r.topicNames(), ",")}
	if r.transactional() {
		words = append(words, r.name)
	}
	for range attempts {
		r.close()
		r.producers++
		r.producer = fmt.Sprint(r.name, "-", r.producers)
		r.replies = make(chan reply, repliesMax)
		r.driver.replies.Store(r.producer, r.replies)
		r.site.proxy.taps.Store(r.producer, r.tap)
		r.tap.note("a new producer starts")
		ok, err := r.call(ctx, words...)
		if ok || err != nil {
			return err
		}
	}
	return violation{stalled, "no producer starts"}
}

func (r *producerRun) close() {
	if r.producer != "" {
		r.driver.replies.Delete(r.producer)
		r.driver.send(r.producer, "close")
	}
}

// call runs a command, and reports whether it has succeeded.
func (r *producerRun) call(ctx context.Context, words ...string) (ok bool, err error) {
	r.driver.send(r.producer, words...)
	for {
		next, err := r.receive(ctx, words[0])
		if err != nil || next.what == words[0] {
			return next.ok, err
		}
	}
}

// send starts one send, which has a record for each element of partitions.
func (r *producerRun) send(partitions []int, padding string) {
	l := &r.ledger
	l.sends++
	words := []string{"send"}
	for _, partition := range partitions {
		to := r.address(partition)
		words = append(words, fmt.Sprintf("%s:%d:%d%s", to.topic, to.index, len(l.records), padding))
		s := &sentRecord{partition: partition, burst: l.bursts, send: l.sends, transaction: l.transaction}
		l.records = append(l.records, s)
	}
	r.driver.send(r.producer, words...)
}

func (r *producerRun) awaitsRecords() bool {
	return slices.ContainsFunc(r.ledger.records, func(s *sentRecord) bool { return s.result == unreported })
}

// awaitRecords waits until the client has reported the result of each record, or a transaction has failed.
func (r *producerRun) awaitRecords(ctx context.Context) error {
	results, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	for r.awaitsRecords() {
		if r.transactional() && r.ledger.transactionHas(rejected) {
			return r.abandonSends(ctx)
		}
		_, err := r.receive(results, "a send")
		if err != nil {
			return err
		}
	}
	return nil
}

// abandonSends replaces the producer of a failed transaction if it does not report its other records. Sarama never
// reports some of them.
func (r *producerRun) abandonSends(ctx context.Context) error {
	r.awaitSignal(nil, doomedWait)
	if !r.awaitsRecords() {
		return nil
	}
	for _, s := range r.ledger.records {
		if s.result == unreported {
			s.result = rejected
		}
	}
	err := r.open(ctx)
	if err != nil {
		return err
	}
	return beginTransaction{}.run(ctx, r)
}

// awaitSignal waits for a signal, for the results of all records, or until the limit.
func (r *producerRun) awaitSignal(signal <-chan struct{}, limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for r.awaitsRecords() {
		select {
		case next := <-r.replies:
			r.apply(next)
		case <-signal:
			return
		case <-timer.C:
			return
		}
	}
}

func (r *producerRun) receive(ctx context.Context, awaited string) (reply, error) {
	select {
	case next := <-r.replies:
		r.apply(next)
		return next, nil
	case <-r.driver.exited:
		return reply{}, violation{stalled, r.driver.driver.exitError().Error()}
	case <-ctx.Done():
		return reply{}, violation{stalled, awaited + " has no result"}
	}
}

// apply enters a reply into the ledger and the trace.
func (r *producerRun) apply(next reply) {
	if !next.ok {
		r.errors = append(r.errors, next.message)
		r.tap.note("  %s has failed: %s", strings.TrimRight(next.what, "x"), next.message)
	}
	key, err := parseRecordKey(next.what)
	if err != nil {
		return // the reply is for another command
	}
	s := r.ledger.records[key]
	if next.ok {
		s.result = acknowledged
	} else if s.result == unreported {
		s.result = rejected
	}
}
