package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
)

const (
	// stepTimeout limits a transaction. After a crash, consumers with read_committed wait about that long.
	stepTimeout = 30 * time.Second
	// backoff is the first pause before a retry. The coordinator is usually completing the previous step.
	backoff, backoffMax = 2 * time.Millisecond, 500 * time.Millisecond
	// batchBytesMax admits the largest record of any topic. See Limits.
	batchBytesMax = 64 << 20
	errorRunesMax = 500
)

// The causes with which a caller cancels the context of Run.
var (
	ErrStopped     = errors.New("the job was stopped")
	ErrInterrupted = errors.New("the job was interrupted")
)

// Config configures one run of a job.
type Config struct {
	// Record is the new job. A stored job with the same Group replaces it.
	Record
	// Group stores the Record. If it is empty, the job stores only its own notes.
	Group string
	// MustExist rejects a job that is not stored, because it would start again from its beginning.
	MustExist bool
	TopicID   kadm.TopicID
	// Client and the clients of Dial have the user's credentials.
	Client  *kgo.Client
	Dial    func(...kgo.Opt) (client *kgo.Client, close func(), err error)
	Clock   clock.Clock
	Entropy clock.Entropy
	// Rate is the maximum number of records per second, or 0.
	Rate int
	// Report receives each committed state. Describe returns the text of an error.
	Report   func(Record)
	Describe func(error) string
}

// Session is one run of a job. The job's work updates its Record.
type Session struct {
	Config
	*Limits
	producer *kgo.Client
	encoder  encoder
	holder   string
	holding  sync.WaitGroup
	stop     context.CancelCauseFunc
	// life ends when the session closes or a step times out. A stop does not end it, because the step would abort.
	life context.Context
	end  context.CancelFunc
	// current reports that the Record is what the cluster has committed. Only then may it be stored.
	current bool
}

// Run runs a job until its work returns, and stores and reports the result. The work must return when its context
// ends. Run does not call it for a job that is already done.
func Run(ctx context.Context, c Config, work func(context.Context, *Session) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s := &Session{Config: c, Limits: NewLimits(c.Client), stop: stop}
	s.life, s.end = context.WithCancel(context.WithoutCancel(ctx))
	defer s.holding.Wait()
	defer s.end()
	err := s.open(ctx)
	if err == nil && s.State != Done {
		s.State, s.Error = Running, ""
		err = s.save()
		if err == nil {
			s.report(Running)
			err = work(ctx, s)
		}
	}
	if err != nil && ctx.Err() != nil && s.life.Err() == nil {
		err = context.Cause(ctx)
	}
	s.conclude(err)
	if s.Lock != "" {
		s.unlock()
	}
	s.report(s.State)
	return err
}

func (s *Session) conclude(err error) {
	switch {
	case err == nil:
		s.State, s.Total = Done, s.Sent
	case errors.Is(err, ErrStopped):
		s.State = Stopped
	case errors.Is(err, ErrInterrupted):
		s.State, s.Error = Interrupted, s.Describe(err)
	default:
		s.State, s.Error = Failed, fmt.Sprintf("%.*s", errorRunesMax, s.Describe(err))
	}
	if s.current {
		_ = s.save() // the job then shows as interrupted, and its progress is still right
	}
}

func (s *Session) report(state State) {
	r := s.Clone()
	r.State = state
	s.Report(r)
}

// open takes the lock, fences earlier runs, and then loads their progress.
func (s *Session) open(ctx context.Context) error {
	opts := []kgo.Opt{
		kgo.RecordPartitioner(partitioner{}), kgo.ProducerBatchMaxBytes(batchBytesMax), topicchange.Option(),
	}
	if s.Lock != "" {
		// The client ends only a transaction that has records, so save sends EndTxn itself. Version 5 would
		// change the epoch without the client's knowledge.
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), 4)
		versions.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), 4)
		opts = append(opts, kgo.MaxVersions(versions), kgo.TransactionalID(s.Lock),
			kgo.TransactionTimeout(stepTimeout), kgo.ConcurrentTransactionsBackoff(backoff))
	}
	producer, closeProducer, err := s.Dial(opts...)
	if err != nil {
		return err
	}
	s.producer = producer
	s.holding.Go(func() {
		<-s.life.Done()
		closeProducer() // only closing the client reliably fails its pending writes
	})
	if s.Lock == "" {
		return nil
	}
	var nonce [8]byte
	s.Entropy.Read(nonce[:])
	s.holder = fmt.Sprintf("%s.%x", s.ID, nonce)
	err = s.lock(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := timeout.Context(ctx, s.Clock, stepTimeout)
	defer cancel()
	err = s.retry(ctx, func() error {
		_, _, err := producer.ProducerID(ctx)
		return err
	})
	if err != nil || s.Group == "" {
		return err
	}
	notes, err := ReadStable[Record](ctx, s, s.Group)
	stored := notes[0]
	switch {
	case err != nil:
		return err
	case stored == nil && s.MustExist, stored != nil && stored.State == Dismissed:
		return ErrGone
	case stored != nil:
		stored.Total = cmp.Or(s.Total, stored.Total)
		s.Record = *stored
	}
	s.current = true
	return nil
}

// ErrGone reports that a job cannot be continued.
var ErrGone = errors.New("the job no longer exists: it has expired or was dismissed, or its topic was deleted")

// ReadStable is like ReadNotes, but waits for the transactions of earlier runs to complete.
func ReadStable[T any](ctx context.Context, s *Session, group string) (notes map[int32]*T, err error) {
	ctx, cancel := timeout.Context(ctx, s.Clock, stepTimeout)
	defer cancel()
	err = s.retry(ctx, func() error {
		notes, err = ReadNotes[T](ctx, s.Client, group, s.Topic, true)
		return err
	})
	return notes, err
}

func (s *Session) retry(ctx context.Context, try func() error) error {
	for pause := backoff; ; pause = min(2*pause, backoffMax) {
		err := try()
		isBusy := errors.Is(err, kerr.ConcurrentTransactions)
		isTemporary := isBusy || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
		if !isTemporary || !s.Clock.Sleep(pause, ctx.Done()) {
			return err
		}
	}
}

// limitStep ends the session unless the caller calls the result within stepTimeout.
func (s *Session) limitStep() (done func()) {
	finished := make(chan struct{})
	s.holding.Go(func() {
		if s.Clock.Sleep(stepTimeout, finished) {
			s.end()
		}
	})
	return func() { close(finished) }
}

// save stores the Record in a transaction, so that a run that has been fenced cannot overwrite it.
func (s *Session) save() error {
	if s.Lock == "" || s.Group == "" {
		return nil
	}
	defer s.limitStep()()
	s.current = false
	err := s.stage(s.life, Note{Group: s.Group, Value: s.Record})
	if err != nil {
		return err
	}
	id, epoch, err := s.producer.ProducerID(s.life)
	if err == nil {
		end := kmsg.EndTxnRequest{TransactionalID: s.Lock, ProducerID: id, ProducerEpoch: epoch, Commit: true}
		err = s.request(s.life, &end)
	}
	s.current = err == nil
	return err
}

// CheckTopic returns an error if the job's topic was deleted or recreated. It bypasses the client's cache.
func (s *Session) CheckTopic(ctx context.Context) error {
	req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &s.Topic}}}
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return err
	}
	for _, topic := range resp.Topics {
		err := kerr.ErrorForCode(topic.ErrorCode)
		if errors.Is(err, kerr.UnknownTopicOrPartition) || (err == nil && topic.TopicID != s.TopicID) {
			return fmt.Errorf("topic %s was deleted or recreated during the job: start a new job", s.Topic)
		}
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			return fmt.Errorf("topic %s: %w", s.Topic, err)
		}
	}
	return nil
}
