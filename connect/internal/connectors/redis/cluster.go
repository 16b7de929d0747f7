package redis

import (
	"errors"
	"strings"

	"github.com/redis/rueidis"

	"github.com/moldau/moldau/connect/sdk"
)

// redirectsMax is the number of times that a command follows MOVED or ASK.
const redirectsMax = 5

// nodes holds the connections and the routes of runByNode.
type nodes struct {
	clients map[string]rueidis.Client
	owners  map[uint16]string // the primaries that MOVED has named, by slot
}

func (n *nodes) close() {
	for _, c := range n.clients { //det:ok all connections are closed
		c.Close()
	}
	n.clients, n.owners = map[string]rueidis.Client{}, map[uint16]string{}
}

// hashTag returns the part of a key that determines its slot.
func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed && tag != "" {
		return tag
	}
	return key
}

func repeatsKey(commands []keyed) bool {
	seen := make(map[string]bool, len(commands))
	for _, k := range commands {
		if seen[k.key] {
			return true
		}
		seen[k.key] = true
	}
	return false
}

// route is the destination of a command.
type route struct {
	index   int
	slot    uint16
	address string
	asking  bool
}

// runByNode executes commands in a cluster, with one pipeline for each node. The cluster client of
// rueidis cannot send WAIT to the nodes that it was redirected to. It also repeats the commands that
// received MOVED before those that received ASK, which reorders the writes of a key.
func (c *client) runByNode(commands []keyed) ([]rueidis.RedisResult, error) {
	routes := make([]route, len(commands))
	first := c.anyNode()
	for i, k := range commands {
		keyed := c.driver.B().Get().Key(k.key).Build()
		routes[i] = route{index: i, slot: keyed.Slot(), address: first}
		if owner, ok := c.nodes.owners[keyed.Slot()]; ok {
			routes[i].address = owner
		}
	}
	replies := make([]rueidis.RedisResult, len(commands))
	for range redirectsMax + 1 {
		byNode := map[string][]route{}
		for _, r := range routes {
			byNode[r.address] = append(byNode[r.address], r)
		}
		for _, address := range sdk.SortedKeys(byNode) {
			if err := c.runAt(address, byNode[address], commands, replies); err != nil {
				return nil, err
			}
		}
		routes = c.redirected(routes, replies)
	}
	return replies, nil
}

// anyNode returns the node that receives the commands for unknown slots. After a reset, it may be another.
func (c *client) anyNode() string {
	for _, candidates := range []map[string]rueidis.Client{c.nodes.clients, c.driver.Nodes()} {
		for address := range candidates { //det:ok any node redirects to the owner
			return address
		}
	}
	return c.server.addresses[0]
}

// redirected returns the new routes of the commands that a node has redirected, in their order.
func (c *client) redirected(routes []route, replies []rueidis.RedisResult) (next []route) {
	for _, r := range routes {
		e, ok := errors.AsType[*rueidis.RedisError](replies[r.index].Error())
		if !ok {
			continue
		}
		from := r.address
		r.address, r.asking = e.IsAsk()
		if !r.asking {
			r.address, ok = e.IsMoved()
		}
		if !ok {
			continue
		}
		if strings.HasPrefix(r.address, ":") { // the node does not know its own host
			r.address = from[:strings.LastIndex(from, ":")] + r.address
		}
		if !r.asking {
			c.nodes.owners[r.slot] = r.address
		}
		next = append(next, r)
	}
	return next
}

// runAt executes the commands of some routes on one node, and stores their replies.
func (c *client) runAt(address string, routes []route, commands []keyed, replies []rueidis.RedisResult) (err error) {
	to := c.nodes.clients[address]
	if to == nil {
		options := c.options([]string{address})
		options.ForceSingleClient = true
		to, err = newDriver(options)
		if err != nil {
			return err
		}
		c.nodes.clients[address] = to
	}
	var batch []rueidis.Completed
	for _, r := range routes {
		if r.asking {
			batch = append(batch, to.B().Asking().Build())
		}
		batch = append(batch, to.B().Arbitrary(commands[r.index].command...).Build())
	}
	received, err := c.pipeline(to, batch)
	if err != nil {
		return err
	}
	for _, r := range routes {
		if r.asking {
			if err := errorOf(received[0]); err != nil {
				return err
			}
			received = received[1:]
		}
		replies[r.index], received = received[0], received[1:]
	}
	return nil
}
