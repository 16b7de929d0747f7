package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// timeout limits each wait for the cluster. It is generous, because a busy host must not fail a test.
	timeout = 3 * time.Minute
	// retryPause replaces the backoff of the clients, so that they resume soon after a fault.
	retryPause = 100 * time.Millisecond
	// idlePause is how often an activity that is not running checks whether it should.
	idlePause = 20 * time.Millisecond
	// progressSteps is the number of acknowledgements of each activity for which AwaitProgress waits.
	progressSteps = 3
)

// Options configures Start.
type Options struct {
	// Brokers holds the addresses of all brokers. Each partition has a replica on each of them.
	Brokers []string
	// Slowdown multiplies the pauses of the activities. With the default of 1, all activities write about 20 MB/s.
	Slowdown int
	// Follow adds a consumer at the end of the logs. The records that it has read must also stay.
	Follow bool
	// Security holds the options with which the clients connect and authenticate.
	Security []kgo.Opt
}

// Totals counts the operations of a ledger.
type Totals struct {
	// Acknowledged counts the records of each producer, the committed transactions, the offset commits, and the rounds
	// of administration.
	Acknowledged map[Activity]int
	// Errors counts the errors that the clients returned after their own retries. They are not violations.
	Errors map[string]int
}

// Ledger is the load on one cluster. Only the test's goroutine may call its methods.
type Ledger struct {
	options Options
	ctx     context.Context
	cancel  context.CancelFunc
	workers sync.WaitGroup
	lastID  atomic.Uint64

	mu      sync.Mutex
	book    *book
	totals  Totals
	running []Activity
	// outstanding counts the steps of activities and the records that have not completed.
	outstanding int
}

// Start creates the ledger's topics. No activity runs until Run is called.
func Start(t testing.TB, options Options) *Ledger {
	t.Helper()
	options.Slowdown = max(options.Slowdown, 1)
	l := &Ledger{options: options, book: newBook(topics()), totals: Totals{map[Activity]int{}, map[string]int{}}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	t.Cleanup(l.Close)
	err := l.createTopics()
	if err != nil {
		t.Fatal(err)
	}
	l.startActivities()
	return l
}

func (l *Ledger) createTopics() error {
	for _, t := range topics() {
		err := l.retry(func(ctx context.Context, client *kgo.Client) error {
			_, err := kadm.NewClient(client).CreateTopic(ctx, t.partitions, l.replicas(), t.config(), t.name)
			if errors.Is(err, kerr.TopicAlreadyExists) {
				return nil
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("create %s: %w", t.name, err)
		}
	}
	return nil
}

func (l *Ledger) replicas() int16 { return int16(len(l.options.Brokers)) }

// Close stops the load. The end of the test also does that.
func (l *Ledger) Close() {
	l.cancel()
	l.workers.Wait()
}

// Run replaces the set of running activities. Requests that have already started continue.
func (l *Ledger) Run(activities ...Activity) {
	l.locked(func() { l.running = activities })
}

// Totals returns the counts so far.
func (l *Ledger) Totals() Totals {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Totals{maps.Clone(l.totals.Acknowledged), maps.Clone(l.totals.Errors)}
}

// AwaitProgress waits until the cluster has acknowledged some more operations of each running activity.
func (l *Ledger) AwaitProgress() error {
	before := l.Totals()
	return l.await(func() error {
		for _, activity := range l.running {
			if l.totals.Acknowledged[activity] < before.Acknowledged[activity]+progressSteps {
				return fmt.Errorf("the activity %s makes no progress; errors: %v", activity, l.totals.Errors)
			}
		}
		return nil
	})
}

// await polls a condition, with the mutex held.
func (l *Ledger) await(condition func() error) error {
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	return wait.Until(ctx, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		return condition()
	})
}

// retry repeats requests until they succeed. Each attempt has a new client, because franz-go can keep sending requests
// to a coordinator that has stopped.
func (l *Ledger) retry(requests func(context.Context, *kgo.Client) error) error {
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	defer cancel()
	return wait.Until(ctx, func() error {
		client := l.newClient()
		defer client.Close()
		return requests(ctx, client)
	})
}

func (l *Ledger) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *Ledger) newClient(options ...kgo.Opt) *kgo.Client {
	common := []kgo.Opt{
		kgo.WithContext(l.ctx),
		kgo.SeedBrokers(l.options.Brokers...),
		kgo.DisableClientMetrics(),
		// The first request can reach a node that is stopping, which franz-go would take for a wrong configuration.
		kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(retryPause),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
		kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0),
		kgo.ProducerOnDataLossDetected(func(topic string, index int32) {
			l.locked(func() { l.book.violations.add(ReportedLoss, "the producer of %v", partitionID{topic, index}) })
		}),
	}
	client, err := kgo.NewClient(slices.Concat(common, l.options.Security, options)...)
	if err != nil {
		panic(err) // only invalid options cause an error
	}
	return client
}

// repeat calls step while the activity is running, until the ledger is closed. The pauses are random around a mean.
func (l *Ledger) repeat(activity Activity, meanPause time.Duration, step func()) {
	for l.ctx.Err() == nil {
		pause := idlePause
		if l.begin(activity) {
			step()
			l.locked(func() { l.outstanding-- })
			pause = rand.N(2 * meanPause * time.Duration(l.options.Slowdown))
		}
		select {
		case <-l.ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (l *Ledger) begin(activity Activity) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.running, activity) {
		return false
	}
	l.outstanding++
	return true
}

// count adds the result of an operation to the totals.
func (l *Ledger) count(activity Activity, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.totals.Acknowledged[activity]++
		return
	}
	// The start of the message has the error code. The rest has addresses and IDs.
	l.totals.Errors[fmt.Sprintf("%s: %.40s", activity, err)]++
}
