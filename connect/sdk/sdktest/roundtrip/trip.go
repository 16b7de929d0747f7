package roundtrip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Trip is one seed of a Life. Its methods are the steps from which a Subject builds its events.
type Trip struct {
	T    *testing.T
	Seed uint64
	// Lane differs between the seeds that run concurrently.
	Lane int
	// Name is unique to the seed. It is valid as a name of any kind.
	Name string
	// Random is the source of the seed's choices.
	Random *rand.Rand
	// Client is connected to the broker. Registry is the URL of the Schema Registry.
	Client   *kgo.Client
	Registry string

	timeout  time.Duration
	subject  *Subject
	worker   *worker
	losses   []Loss
	history  []string
	restored bool // the destination was restored, and the sink's offsets have not been reset since
}

// Loss is a difference that is acceptable while a message in a connector's status names it.
type Loss struct {
	// Object is the object that may differ, and that the message must name. If it is empty, all objects
	// may differ.
	Object string
	// Causes lists lowercase words of which the message must contain one. If it is empty, any cause is
	// accepted.
	Causes []string
	// Surplus restricts the loss to ErrSurplus.
	Surplus bool
}

// covers reports whether a message makes the difference of an object acceptable.
func (l Loss) covers(object string, difference error, message string) bool {
	if l.Surplus && !errors.Is(difference, ErrSurplus) || l.Object != "" && (l.Object != object || !strings.Contains(message, object)) {
		return false
	}
	return len(l.Causes) == 0 || slices.ContainsFunc(l.Causes, func(cause string) bool { return strings.Contains(strings.ToLower(message), cause) })
}

// Note adds a line to the history that a failed seed prints.
func (trip *Trip) Note(format string, args ...any) {
	trip.history = append(trip.history, fmt.Sprintf(format, args...))
}

// start starts the worker and the connectors, and waits for their first copy.
func (trip *Trip) start(ctx context.Context) error {
	if err := trip.worker.start(ctx); err != nil {
		return err
	}
	for _, role := range slices.Sorted(maps.Keys(trip.subject.Connectors)) {
		properties := map[string]string{"restart.delay.max.ms": "1000"}
		maps.Copy(properties, trip.subject.Connectors[role])
		if err := trip.Configure(ctx, role, properties); err != nil {
			return err
		}
	}
	if err := trip.Write(ctx); err != nil {
		return err
	}
	return trip.Settle(ctx)
}

// Write calls Subject.Write a few times.
func (trip *Trip) Write(ctx context.Context) error {
	for range 1 + trip.Random.IntN(3) {
		if err := trip.subject.Write(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Configure changes properties of a connector, which restarts its tasks.
func (trip *Trip) Configure(ctx context.Context, role string, changes map[string]string) error {
	trip.Note("-- configure the %s: %v", role, changes)
	maps.Copy(trip.subject.Connectors[role], changes)
	return trip.worker.configure(ctx, role, trip.subject.Connectors[role])
}

// Down kills the worker, calls a function, and starts the worker again.
func (trip *Trip) Down(ctx context.Context, meanwhile func(context.Context) error) error {
	trip.Note("-- kill -9")
	trip.worker.kill()
	if err := meanwhile(ctx); err != nil {
		return err
	}
	trip.Note("-- start the worker")
	return trip.worker.start(ctx)
}

// Allow accepts a loss for the rest of the seed.
func (trip *Trip) Allow(loss Loss) { trip.losses = append(trip.losses, loss) }

// Settle waits until each object equals its copy, or until the status names its loss. It accepts the
// given losses in addition to those of Allow.
func (trip *Trip) Settle(ctx context.Context, temporary ...Loss) error {
	trip.Note("-- compare")
	losses := slices.Concat(trip.losses, temporary)
	for _, object := range trip.subject.Objects() {
		var messages []string
		err := converge(trip.timeout, trip.worker.failure, func() error {
			difference := trip.subject.Compare(ctx, object)
			if difference == nil {
				return nil
			}
			messages = trip.worker.messages(ctx)
			for _, message := range messages {
				if slices.ContainsFunc(losses, func(l Loss) bool { return l.covers(object, difference, message) }) {
					trip.Note("-- %s differs, and the status says: %s", object, message)
					return nil
				}
			}
			return fmt.Errorf("the copy of %s differs: %w", object, difference)
		})
		if err != nil {
			return fmt.Errorf("%w\nthe status says: %q", err, messages)
		}
	}
	return nil
}

// Freezing returns a Freeze event for a server or a proxy. Subject.Write and Subject.Compare must work
// while it is frozen. The status must report a problem unless the data arrives in another way.
func (trip *Trip) Freezing(server interface {
	Freeze()
	Thaw()
},
) func(context.Context) error {
	return func(ctx context.Context) error {
		server.Freeze()
		defer server.Thaw()
		if err := trip.Write(ctx); err != nil {
			return err
		}
		return trip.Settle(ctx, Loss{Causes: []string{"respond", "response", "progress", "heartbeat", "timeout", "timed out", "deadline"}})
	}
}

// Slowing returns a Slow event. delay sets the latency of a server, as sdktest.Proxy.Delay does.
func (trip *Trip) Slowing(delay func(time.Duration)) func(context.Context) error {
	return func(ctx context.Context) error {
		latency := time.Duration(20+trip.Random.IntN(200)) * time.Millisecond
		trip.Note("-- responses take %v", latency)
		delay(latency)
		defer delay(0)
		if err := trip.Write(ctx); err != nil {
			return err
		}
		return trip.Settle(ctx)
	}
}

// Rescaling returns a Rescale event for a connector.
func (trip *Trip) Rescaling(role string) func(context.Context) error {
	return func(ctx context.Context) error {
		counts := slices.DeleteFunc([]string{"1", "2", "3"}, func(n string) bool { return n == trip.subject.Connectors[role]["tasks.max"] })
		return trip.Configure(ctx, role, map[string]string{"tasks.max": pick(trip.Random, counts)})
	}
}
