package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tcpclient"
	"github.com/moldau/moldau/connect/sdk"
)

const bufferBytes = 64 << 10

// command is the name and the arguments of a command.
type command []string

// keyed is a command and the key that determines its server.
type keyed struct {
	key     string
	command command
}

// client sends commands through rueidis. It must be reset after an error.
type client struct {
	server *server
	driver rueidis.Client // nil until the client has connected
	// life ends with reset or with the context of a call. Its end closes all sockets, so that no write
	// follows.
	life  context.Context
	end   context.CancelFunc
	known []string // the nodes of the last topology, in case the configured servers are down
	nodes nodes
}

func (c *client) options(addresses []string) rueidis.ClientOption {
	s, life := c.server, c.life
	dialer := tcpclient.Guarded(s.host, s.timeout)
	return rueidis.ClientOption{
		InitAddress: addresses, Username: s.user, Password: s.password, SelectDB: s.database, TLSConfig: s.tls, Dialer: *dialer, ConnWriteTimeout: s.timeout,
		Sentinel:          rueidis.SentinelOption{MasterSet: s.master, Username: s.sentinelUser, Password: s.sentinelPassword, TLSConfig: s.tls, Dialer: *dialer},
		ForceSingleClient: !s.cluster,
		// With these settings, the client needs no privilege for CLIENT or CLUSTER SHARDS.
		AlwaysRESP2: true, DisableCache: true, ClientSetInfo: rueidis.DisableClientSetInfo,
		// The worker retries, and one connection to each server keeps the order.
		DisableRetry: true, PipelineMultiplex: -1, ClusterOption: rueidis.ClusterOption{MaxMovedRedirections: redirectsMax},
		ReadBufferEachConn: bufferBytes, WriteBufferEachConn: bufferBytes, RingScaleEachConn: 4,
		DialCtxFn: func(_ context.Context, address string, d *net.Dialer, config *tls.Config) (conn net.Conn, err error) {
			if config == nil {
				conn, err = d.DialContext(life, "tcp", address)
			} else {
				conn, err = (&tls.Dialer{NetDialer: d, Config: config}).DialContext(life, "tcp", address)
			}
			if err == nil {
				context.AfterFunc(life, func() { _ = conn.Close() }) // every command that counts has its reply
			}
			return conn, err
		},
	}
}

func newDriver(options rueidis.ClientOption) (rueidis.Client, error) {
	driver, err := rueidis.NewClient(options)
	if err == nil {
		return driver, nil
	}
	if driver != nil {
		driver.Close()
	}
	if rueidis.IsRedisNil(err) || hasCode(err, "ERR No such master") {
		return nil, fmt.Errorf("the sentinels do not monitor a primary with the name %s", options.Sentinel.MasterSet)
	}
	return nil, classify(fmt.Errorf("cannot connect to %s: %w", strings.Join(options.InitAddress, ", "), err))
}

var errNoCluster = errors.New("the server is not part of a cluster")

func (c *client) connect() (err error) {
	addresses := slices.Concat(c.server.addresses, c.known)
	slices.Sort(addresses)
	options := c.options(slices.Compact(addresses))
	if c.server.cluster { // the cluster client accepts no negative value
		options.PipelineMultiplex = 0
	}
	c.driver, err = newDriver(options)
	if err != nil || !c.server.cluster {
		return err
	}
	if c.driver.Mode() != rueidis.ClientModeCluster {
		return errNoCluster
	}
	c.known = slices.Sorted(maps.Keys(c.driver.Nodes()))
	return nil
}

// reset closes the connections and discards the topology.
func (c *client) reset() {
	if c.end != nil {
		c.end()
	}
	if c.driver != nil {
		c.driver.Close()
	}
	c.nodes.close()
	c.driver, c.life, c.end = nil, nil, nil
}

// run executes commands, waits for the replicas, and returns the replies. The commands for one key run
// in order.
func (c *client) run(ctx context.Context, commands []keyed) ([]rueidis.RedisResult, error) {
	if err := ctx.Err(); err != nil {
		return nil, sdk.Retriable(err)
	}
	if c.life == nil || c.life.Err() != nil {
		c.reset()
		c.life, c.end = context.WithCancel(context.Background())
	}
	defer context.AfterFunc(ctx, c.end)()
	if c.driver == nil {
		if err := c.connect(); err != nil {
			return nil, err
		}
	}
	if c.server.cluster && (c.server.replicas > 0 || repeatsKey(commands)) {
		return c.runByNode(commands)
	}
	batch := make([]rueidis.Completed, len(commands), len(commands)+1)
	for i, k := range commands {
		batch[i] = c.driver.B().Arbitrary(k.command...).Build()
		if c.server.cluster {
			batch[i] = batch[i].SetSlot(k.key)
		}
	}
	return c.pipeline(c.driver, batch)
}

// pipeline sends commands. WAIT covers only the writes of its own connection, so it is part of the pipeline.
func (c *client) pipeline(to rueidis.Client, batch []rueidis.Completed) ([]rueidis.RedisResult, error) {
	s, count := c.server, len(batch)
	if s.replicas > 0 {
		batch = append(batch, to.B().Arbitrary("WAIT", strconv.FormatInt(s.replicas, 10), strconv.FormatInt(s.waitMs, 10)).Build())
	}
	ctx, cancel := context.WithTimeout(c.life, s.timeout)
	defer cancel()
	replies := to.DoMulti(ctx, batch...)
	for _, reply := range replies {
		if err := reply.NonRedisError(); err != nil {
			return nil, classify(fmt.Errorf("no response from Redis at %s: %w", strings.Join(slices.Sorted(maps.Keys(to.Nodes())), ", "), err))
		}
	}
	// A server that has executed nothing may be a replica, which does not accept WAIT.
	if s.replicas == 0 || !slices.ContainsFunc(replies[:count], func(r rueidis.RedisResult) bool { return errorOf(r) == nil }) {
		return replies[:count], nil
	}
	n, err := replies[count].AsInt64()
	if err == nil && n < s.replicas {
		err = fmt.Errorf("only %d replicas confirmed the write, but redis.wait.replicas is %d", n, s.replicas)
	}
	if hasCode(err, "UNBLOCKED", "ERR WAIT cannot be used with replica") { // the server has just become a replica
		return nil, sdk.Retriable(err)
	}
	return replies[:count], classify(err)
}

// errorOf returns the error in a reply, or nil.
func errorOf(reply rueidis.RedisResult) error {
	if err := reply.Error(); !rueidis.IsRedisNil(err) {
		return classify(err)
	}
	return nil
}

// classify marks the errors of the network, and the transient errors of a server, as retriable.
func classify(err error) error {
	_, replied := errors.AsType[*rueidis.RedisError](err)
	if !replied || hasCode(err, "LOADING", "BUSY", "READONLY", "OOM", "MISCONF", "NOREPLICAS", "MASTERDOWN", "CLUSTERDOWN", "TRYAGAIN", "MOVED", "ASK") {
		return sdk.Retriable(err)
	}
	return err
}

// scriptFailure matches the text that Redis 6 and older put before the error of a command in a script.
var scriptFailure = regexp.MustCompile(`^Error running script \(call to f_\w+\): (@user_script: ?\d+: )+-?`)

// hasCode reports whether err is an error reply with one of the codes.
func hasCode(err error, codes ...string) bool {
	e, ok := errors.AsType[*rueidis.RedisError](err)
	return ok && startsWithCode(e.Error(), codes)
}

func startsWithCode(reply string, codes []string) bool {
	reply = scriptFailure.ReplaceAllString(reply, "")
	return slices.ContainsFunc(codes, func(code string) bool {
		return strings.HasPrefix(reply, strings.TrimPrefix(code, "ERR ")) // rueidis removes that prefix
	})
}
