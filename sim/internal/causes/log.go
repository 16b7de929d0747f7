package causes

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Clock is the true time. Latest returns the latest result of Now.
type Clock interface {
	Now() time.Time
	Latest() time.Time
}

// Node is a node of the cluster.
type Node interface {
	// Image returns the node's metadata, or nil unless the node is ready.
	Image() *metaimage.Image
	Properties() []config.Property
	// Static returns the properties with which the latest process has started.
	Static() config.Map
}

// Log collects the evidence of a run. It is safe for concurrent use. A nil Log collects nothing.
type Log struct {
	clock  Clock
	origin time.Time
	nodes  func(visit func(int32, Node))

	mu      sync.Mutex
	stamped time.Duration
	evidence
}

// evidence is the input of the checker. Its times count from the start of the run.
type evidence struct {
	Conns      []*Conn
	Actors     map[string]string // the type of each client
	Lines      []line
	Spans      []span
	Replicas   []*replica
	Expiries   []line            // each transactional ID that a coordinator has removed
	Completing []line            // the transactional ID of each CONCURRENT_TRANSACTIONS from a coordinator
	Properties []config.Property // of any process
	views      map[int32][]view
	newest     []view // each image that was newer than all earlier images of any node
}

// line is a line of the trace.
type line struct {
	At         time.Duration
	Lane, Text string
}

// span is the time during which a fault affected a host. Target is a peer, a file or an object.
type span struct {
	Fault, Host, Target string
	From, To            time.Duration
}

// view is the metadata and the static properties that a node had at a time. The image is nil unless the node was ready.
type view struct {
	at     time.Duration
	image  *metaimage.Image
	static config.Map
}

// NewLog returns a log that starts at the latest reading of the clock. nodes visits all nodes.
func NewLog(clock Clock, nodes func(visit func(int32, Node))) *Log {
	e := evidence{Actors: map[string]string{}, views: map[int32][]view{}, newest: []view{{image: metaimage.New("")}}}
	return &Log{clock: clock, origin: clock.Latest(), nodes: nodes, evidence: e}
}

// stamp returns a unique time, so that entries keep their order while a test's clock stands still. The
// caller holds the lock.
func (l *Log) stamp() time.Duration {
	l.stamped = max(l.stamped+1, l.clock.Latest().Sub(l.origin))
	return l.stamped
}

// stampLeadMax is the most by which a stamp is ahead of the clock.
const stampLeadMax = time.Millisecond

// record applies a change to the evidence, unless the log is nil.
func (l *Log) record(change func()) {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		change()
	}
}

// Actor records the type of a client.
func (l *Log) Actor(client string, actor any) {
	l.record(func() { l.Actors[client] = reflect.Indirect(reflect.ValueOf(actor)).Type().Name() })
}

// Trace records a line of the trace.
func (l *Log) Trace(lane, text string) {
	l.record(func() { l.Lines = append(l.Lines, line{l.stamp(), lane, text}) })
}

// Expired records that a coordinator has removed a transactional ID.
func (l *Log) Expired(id string) {
	l.record(func() { l.Expiries = append(l.Expiries, line{At: l.stamp(), Text: id}) })
}

// Span records the effect of a fault. See simcore.Marks.Spans.
func (l *Log) Span(fault, host, target string, from, to time.Time) {
	l.record(func() {
		l.Spans = append(l.Spans, span{fault, host, target, from.Sub(l.origin), to.Sub(l.origin) + stampLeadMax})
	})
}

// sample records the metadata of all nodes, and returns the time. The caller must not hold the lock,
// because a node writes to the trace while it holds its own.
func (l *Log) sample() time.Duration {
	l.clock.Now()
	l.nodes(func(id int32, n Node) {
		if l.addView(id, n.Image(), n.Static()) {
			properties := n.Properties()
			l.mu.Lock()
			defer l.mu.Unlock()
			for _, p := range properties {
				if !slices.Contains(l.Properties, p) {
					l.Properties = append(l.Properties, p)
				}
			}
		}
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stamp()
}

// addView reports whether the node's metadata has changed.
func (l *Log) addView(node int32, image *metaimage.Image, static config.Map) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	views := l.views[node]
	if len(views) > 0 && views[len(views)-1].image == image {
		return false
	}
	v := view{l.stamp(), image, static}
	l.views[node] = append(views, v)
	if image != nil && image.Offset() > l.newestAt(v.at).Offset() {
		l.newest = append(l.newest, v)
	}
	return true
}

// Ending is the way in which a connection ended.
type Ending uint8

// All endings but Abandoned are errors.
const (
	Abandoned   Ending = iota + 1 // the client has closed the connection for its own reasons
	Unreachable                   // the connection attempt has failed
	TimedOut                      // a request has timed out
	Closed                        // the node or the network has ended the connection
)

// Conn is the record of a client's connection. A nil Conn records nothing.
type Conn struct {
	Client        string
	Node          int32
	Dialed, Ended time.Duration
	Ending        Ending
	Calls         []*call

	log *Log
}

// call is a request and its response. Both are encoded, because clients reuse their messages.
type call struct {
	ID                int32
	Key, Version      int16
	Request, Response []byte
	Sent, Received    time.Duration
}

// Dial records a connection attempt to an address such as "n2:9092".
func (l *Log) Dial(client, address string) *Conn {
	if l == nil {
		return nil
	}
	host, _, _ := strings.Cut(address, ":")
	c := &Conn{Client: client, Node: nodeOf(host), Dialed: l.sample(), log: l}
	l.record(func() { l.Conns = append(l.Conns, c) })
	return c
}

// noNode is the node ID of a host that is not a node.
const noNode = -1

func nodeOf(host string) int32 {
	digits, isNode := strings.CutPrefix(host, "n")
	id, err := strconv.Atoi(digits)
	if !isNode || err != nil {
		return noNode
	}
	return int32(id)
}

// Request records a request before it is sent.
func (c *Conn) Request(id int32, req kmsg.Request) {
	if c == nil {
		return
	}
	sent := &call{ID: id, Key: req.Key(), Version: req.GetVersion(), Request: req.AppendTo(nil), Sent: c.log.sample()}
	c.log.record(func() { c.Calls = append(c.Calls, sent) })
}

// Response records the response to a request.
func (c *Conn) Response(id int32, resp kmsg.Response) {
	if c == nil {
		return
	}
	body, at := withoutRecords(resp).AppendTo(nil), c.log.sample()
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	for _, sent := range slices.Backward(c.Calls) {
		if sent.ID == id {
			sent.Response, sent.Received = body, at
			return
		}
	}
}

// withoutRecords omits the records of a Fetch response, because consumers read them many times.
func withoutRecords(resp kmsg.Response) kmsg.Response {
	full, ok := resp.(*kmsg.FetchResponse)
	if !ok {
		return resp
	}
	bare := *full
	bare.Topics = slices.Clone(full.Topics)
	for i := range bare.Topics {
		t := &bare.Topics[i]
		t.Partitions = slices.Clone(t.Partitions)
		for k := range t.Partitions {
			t.Partitions[k].RecordBatches = nil
		}
	}
	return &bare
}

// End records the end of the connection. Only the first call counts.
func (c *Conn) End(how Ending) {
	if c == nil {
		return
	}
	at := c.log.sample()
	c.log.mu.Lock()
	defer c.log.mu.Unlock()
	if c.Ending == 0 {
		c.Ending, c.Ended = how, at
	}
}
