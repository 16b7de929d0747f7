package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
)

// wireVersionMin is the wire version of MongoDB 4.2, which introduced startAfter.
const wireVersionMin = 8

// Dial connects and authenticates. A connection for writing goes to the primary. Any other connection
// follows the read preference. Dial makes one pass over the members, and does not wait for an election.
func Dial(ctx context.Context, o *Options, writing bool) (*Conn, error) {
	config, err := o.TLS()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, o.millis("serverselectiontimeoutms", 30*time.Second))
	defer cancel()
	seeds, err := o.seeds(ctx, net.DefaultResolver)
	if err != nil {
		return nil, &Error{Code: Network, Message: err.Error()}
	}
	mode := o.readMode()
	if writing {
		mode = "primary"
	}
	c, err := selectServer(ctx, o, config, seeds, mode)
	if err != nil {
		return nil, err
	}
	if c.Hello.Get("maxWireVersion").Int() < wireVersionMin {
		err = errors.New("the server is too old: MongoDB 4.2 or later is required")
	} else {
		err = c.authenticate(ctx)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	if tags := o.tagSets(); c.Router() && mode != "primary" && tags != nil {
		c.preference = bson.D("mode", mode, "tags", bson.A(tags...)).Value()
	} else if c.Router() && mode != "primary" {
		c.preference = bson.D("mode", mode).Value()
	} else if !c.Router() && !writing { // the member has been selected already
		c.preference = bson.D("mode", "primaryPreferred").Value()
	}
	return c, nil
}

// probe is the result of contacting one address.
type probe struct {
	conn *Conn
	err  error
}

// selectServer contacts the seeds and the members that they name concurrently. It returns as soon as
// it finds an ideal server, so that an unreachable member causes no delay.
func selectServer(ctx context.Context, o *Options, config *tls.Config, seeds []string, mode string) (best *Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	results, outstanding := make(chan probe), 0
	var seen, reasons []string
	contact := func(address string) {
		if address = strings.ToLower(address); !slices.Contains(seen, address) {
			seen, outstanding = append(seen, address), outstanding+1
			go func() {
				c, err := connect(ctx, o, config, address, mode)
				results <- probe{c, err}
			}()
		}
	}
	for _, address := range seeds {
		contact(address)
	}
	for ; outstanding > 0; outstanding-- {
		p := <-results
		if p.err != nil {
			reasons = append(reasons, p.err.Error())
			continue
		}
		if rank := p.conn.rank(); rank < 0 {
			reasons = append(reasons, p.conn.describe())
			p.conn.Close()
		} else if best == nil || rank < best.rank() {
			best.Close()
			best = p.conn
		} else {
			p.conn.Close()
		}
		if best != nil && best.rank() == 0 {
			cancel()
		} else if !o.is("directconnection") {
			for _, member := range append(p.conn.Hello.Get("hosts").List(), p.conn.Hello.Get("passives").List()...) {
				contact(member.Text())
			}
		}
	}
	cancel()
	if best == nil {
		slices.Sort(reasons)
		return nil, &Error{Code: Network, Message: fmt.Sprintf("cannot find a MongoDB server for the read preference %s: %s", mode, strings.Join(reasons, "; "))}
	}
	return best, nil
}

func connect(ctx context.Context, o *Options, config *tls.Config, address, mode string) (c *Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, o.millis("connecttimeoutms", 10*time.Second))
	defer cancel()
	c = &Conn{options: o, address: address, mode: mode}
	if config != nil {
		c.socket, err = (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	} else {
		c.socket, err = new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot connect to %s: %w", address, err)
	}
	client := bson.D("driver", bson.D("name", "moldau", "version", "1"), "os", bson.D("type", "unknown"))
	if name := o.Values.Get("appname"); name != "" {
		client = client.With("application", bson.D("name", name))
	}
	hello := c.helloCommand().With("client", client)
	if o.User != "" {
		hello = hello.With("saslSupportedMechs", o.authSource()+"."+o.User)
	}
	if o.is("loadbalanced") {
		hello = hello.With("loadBalanced", true)
	}
	if c.Hello, err = c.Run(ctx, "admin", hello); err != nil {
		c.Close()
		if config == nil && Code(err) == Network {
			err = fmt.Errorf("%w (if the server requires TLS, add tls=true to the connection string)", err)
		}
		return nil, err
	}
	return c, nil
}

func (c *Conn) helloCommand() bson.Doc {
	if c.options.APIVersion != "" || c.options.is("loadbalanced") {
		return bson.D("hello", 1)
	}
	return bson.D("isMaster", 1)
}

// Router reports whether the server is the mongos of a sharded cluster.
func (c *Conn) Router() bool { return c.Hello.Get("msg").Text() == "isdbgrid" }

// Standalone reports whether the server is neither a member of a replica set nor a router.
func (c *Conn) Standalone() bool { return !c.Router() && c.Hello.Get("setName").Type == bson.Missing }

// rank returns 0 for an ideal server, a larger number for a fallback, and -1 for an unusable server.
func (c *Conn) rank() int {
	const fallback = 1 << 16 // after all tag sets
	primary := c.Hello.Get("ismaster").True() || c.Hello.Get("isWritablePrimary").True()
	switch set := c.options.Values.Get("replicaset"); {
	case c.Router():
		return 0
	case set != "" && set != c.Hello.Get("setName").Text():
		return -1
	case c.options.is("directconnection"), primary && (c.Standalone() || strings.HasPrefix(c.mode, "primary")):
		return 0
	case primary && c.mode == "secondaryPreferred":
		return fallback
	case c.mode == "primary", primary && c.mode == "secondary", !primary && (!c.Hello.Get("secondary").True() || c.Hello.Get("hidden").True()):
		return -1
	}
	rank := 0
	if sets := c.options.tagSets(); sets != nil {
		if rank = slices.IndexFunc(sets, c.hasTags); rank < 0 {
			return -1
		}
	}
	if c.mode == "primaryPreferred" || c.Hello.Get("primary").Type == bson.Missing { // a member without a primary may be isolated
		rank += fallback + 1
	}
	return rank
}

func (c *Conn) hasTags(set bson.Doc) bool {
	for name, value := range set.All() {
		if !c.Hello.Get("tags", string(name)).Equal(value) {
			return false
		}
	}
	return true
}

func (c *Conn) describe() string {
	switch want, have := c.options.Values.Get("replicaset"), c.Hello.Get("setName").Text(); {
	case c.Hello.Get("isreplicaset").True():
		return c.address + " belongs to a replica set that is not initiated"
	case want != "" && want != have:
		return c.address + " is not a member of the replica set " + want
	}
	return c.address + " has another role or other tags"
}

// Verify returns a transient error if the server has become less suitable, for example because it has
// lost contact with the other members. A change stream on such a server stalls without an error.
func (c *Conn) Verify(ctx context.Context) error {
	before := c.rank()
	hello, err := c.Run(ctx, "admin", c.helloCommand())
	if err != nil {
		return err
	}
	if c.Hello = hello; c.rank() < 0 || c.rank() > before || !c.Router() && !c.options.is("directconnection") && hello.Get("primary").Type == bson.Missing {
		return &Error{Code: Network, Message: "the role of " + c.address + " in the replica set has changed"}
	}
	return nil
}
