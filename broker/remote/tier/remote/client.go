package remote

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
)

const (
	// slowestRate is the transfer rate, in bytes per second, below which a request times out.
	slowestRate = 256 << 10
	// readAttempts is the number of attempts to read valid bytes, and readPause is the pause between
	// two attempts.
	readAttempts = 3
	readPause    = 100 * time.Millisecond
	// listPage is the number of names that one request lists.
	listPage = 1000
)

// ErrTimeout means that the store did not respond in time.
var ErrTimeout = errors.New("the object store did not respond in time")

// Client sends requests to a store. Set the exported fields before the first call.
type Client struct {
	Store object.Store
	Clock clock.Clock
	// Context cancels all requests.
	Context context.Context
	// Timeout limits a request, in addition to the time for its bytes.
	Timeout time.Duration

	Gets, Puts, Deletes, Lists Counters
}

// Counters counts the requests of one kind.
type Counters struct{ Requests, Errors, Bytes atomic.Uint64 }

func (c *Client) call(n *Counters, bytes int64, do func(ctx context.Context) error) error {
	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	timeout := c.Timeout + time.Duration(bytes/slowestRate)*time.Second
	go func() {
		if c.Clock.Sleep(timeout, ctx.Done()) {
			cancel(ErrTimeout)
		}
	}()
	n.Requests.Add(1)
	err := do(ctx)
	if err == nil {
		return nil
	}
	n.Errors.Add(1)
	if errors.Is(context.Cause(ctx), ErrTimeout) {
		return fmt.Errorf("%w (%s, %v)", ErrTimeout, c.Store, timeout)
	}
	return err
}

// Put makes one attempt to write an object.
func (c *Client) Put(name string, parts ...[]byte) error {
	size := 0
	for _, p := range parts {
		size += len(p)
	}
	err := c.call(&c.Puts, int64(size), func(ctx context.Context) error { return c.Store.Put(ctx, name, parts...) })
	if err == nil {
		c.Puts.Bytes.Add(uint64(size))
	}
	return err
}

// Get makes one attempt to read a range of an object.
func (c *Client) Get(name string, offset, length int64) (b []byte, err error) {
	err = c.call(&c.Gets, max(length, 0), func(ctx context.Context) (err error) {
		b, err = c.Store.Get(ctx, name, offset, length)
		return err
	})
	c.Gets.Bytes.Add(uint64(len(b)))
	return b, err
}

// Delete makes one attempt to delete an object.
func (c *Client) Delete(name string) error {
	return c.call(&c.Deletes, 0, func(ctx context.Context) error { return c.Store.Delete(ctx, name) })
}

// List makes one attempt to list up to limit objects.
func (c *Client) List(prefix, after string, limit int) (list []object.Info, err error) {
	err = c.call(&c.Lists, 0, func(ctx context.Context) (err error) {
		list, err = c.Store.List(ctx, prefix, after, limit)
		return err
	})
	return list, err
}

// Each calls visit for all objects with a prefix, until visit fails.
func (c *Client) Each(prefix string, visit func(name string) error) error {
	return c.EachInfo(prefix, func(info object.Info) error { return visit(info.Name) })
}

// EachInfo is like Each, and also passes the sizes.
func (c *Client) EachInfo(prefix string, visit func(object.Info) error) error {
	for after := ""; ; {
		page, err := c.List(prefix, after, listPage)
		for i := 0; err == nil && i < len(page); i++ {
			after, err = page[i].Name, visit(page[i])
		}
		if err != nil || len(page) < listPage {
			return err
		}
	}
}

// read reads a range of an object and passes it to decode. It retries temporary errors, and bytes
// that decode rejects, which may have been corrupted in transit.
func (c *Client) read(name string, offset, length int64, decode func([]byte) error) error {
	for attempt := 1; ; attempt++ {
		b, err := c.Get(name, offset, length)
		if err == nil {
			if err = decode(b); err == nil {
				return nil
			}
			err = fmt.Errorf("cannot read %s: %w", name, err)
		}
		if attempt == readAttempts || object.Misconfigured(err) || errors.Is(err, object.ErrNotFound) || !c.Clock.Sleep(readPause, c.Context.Done()) {
			return err
		}
	}
}

// Damaged reports whether err means that an object is missing or corrupt.
func Damaged(err error) bool {
	return errors.Is(err, object.ErrNotFound) || errors.Is(err, object.ErrShort) || errors.Is(err, format.ErrCorrupt)
}

// WithRemedy adds the remedy to the error of a missing or corrupt object.
func WithRemedy(err error, topic string, partition int32) error {
	return fmt.Errorf("%w: put the object back if the bucket has a version or a copy of it; otherwise run moldau store rebuild %s:%d", err, topic, partition)
}
