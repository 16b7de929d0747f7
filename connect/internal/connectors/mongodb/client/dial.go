package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.mongodb.org/mongo-driver/v2/event"
	"go.mongodb.org/mongo-driver/v2/mongo"
)

// selectionGrace is how long Dial waits after every server has responded or failed. It does not wait
// for an election, so that the status of a task shows the cause.
const selectionGrace = time.Second

// Dial connects and authenticates. A connection for writing goes to the primary. Any other connection
// follows the read preference.
func Dial(ctx context.Context, o *Options, writing bool) (*Conn, error) {
	mode := o.readMode()
	if writing {
		mode = "primary"
	}
	c, err := dial(ctx, o, mode, "")
	if seed := c.usableSeed(); Code(err) == Network && seed != "" && ctx.Err() == nil {
		c, err = dial(ctx, o, mode, seed)
	}
	if Code(err) == AuthenticationFailed {
		err = rejectedLogin{err}
		return nil, fmt.Errorf("check the credentials, and whether the user is defined in the database %s (authSource): %w", c.authSource, err)
	} else if err != nil {
		return nil, err
	}
	return c, nil
}

// dial may return a closed Conn together with an error.
func dial(ctx context.Context, o *Options, mode, only string) (*Conn, error) {
	d, err := o.driverOptions(ctx, mode, only)
	if err != nil {
		return nil, err
	}
	c := &Conn{options: o, mode: mode, preference: d.ReadPreference}
	if d.Auth != nil {
		c.authSource = d.Auth.AuthSource
	}
	var selected atomic.Bool
	d.SetServerMonitor(c.members.monitor()).SetMonitor(&event.CommandMonitor{Succeeded: noteReply})
	d.SetPoolMonitor(&event.PoolMonitor{Event: func(e *event.PoolEvent) {
		if e.Type == event.ConnectionCheckOutStarted {
			selected.Store(true)
		}
	}})
	c.driver, err = mongo.Connect(d)
	if err != nil {
		return nil, fmt.Errorf("the connection string is invalid: %w", err)
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	go func() {
		for settled := false; !selected.Load(); settled = c.members.settled() {
			select {
			case <-ctx.Done():
			case <-time.After(selectionGrace):
			}
			if ctx.Err() != nil || settled && c.members.settled() && !selected.Load() {
				cancel()
				return
			}
		}
	}()
	err = c.driver.Ping(ctx, nil)
	if err == nil {
		return c, nil
	}
	defer c.Close()
	switch {
	case strings.Contains(err.Error(), "reports wire version"):
		return c, fmt.Errorf("the server is not supported: %w", err)
	case selected.Load():
		return c, convert(err)
	}
	reasons := c.members.describe(o.Values.Get("replicaset"), d.TLSConfig != nil)
	return c, &Error{Code: Network, Message: fmt.Sprintf("cannot find a MongoDB server for the read preference %s: %s", mode, reasons)}
}

// usableSeed returns a server of the connection string that suits the read preference, and that has
// another name in its replica set. Behind a mapped port, the driver cannot reach it by that name. c may
// be nil.
func (c *Conn) usableSeed() string {
	if c == nil || c.options.SRV {
		return ""
	}
	set := c.options.Values.Get("replicaset")
	usable := c.members.sorted(func(m member) bool {
		return m.CanonicalAddr != m.Addr && (set == "" || set == m.SetName) && c.suits(m)
	})
	for _, host := range c.options.Hosts {
		if slices.Contains(usable, withPort(host)) {
			return withPort(host)
		}
	}
	return ""
}

// suits reports whether a member of a replica set has a role that the read preference accepts.
func (c *Conn) suits(m member) bool {
	return m.Kind == kindPrimary && c.mode != "secondary" || m.Kind == kindSecondary && c.mode != "primary" && m.Primary != ""
}
