package causes

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// violationsMax is the number of violations after which Check stops.
const violationsMax = 20

// Violation is an error without a cause.
type Violation struct {
	At            time.Duration
	Node          int32
	Anomaly, Text string
}

// Check returns the first errors that have no cause. All faults and connections must have ended, because
// some effects are reported at their end.
func (l *Log) Check() (violations []Violation, err error) {
	if l == nil {
		return nil, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c, err := newChecker(&l.evidence)
	if err != nil {
		return nil, err
	}
	table := rules()
	for _, f := range c.failures {
		if anomaly := f.judge(table); anomaly != "" {
			violations = append(violations, Violation{f.at, f.node, anomaly, f.String()})
		}
		if len(violations) == violationsMax {
			break
		}
	}
	return violations, nil
}

// judge returns the anomaly of a failure, or "" if it has a cause.
func (f *failure) judge(table []rule) string {
	anomaly := "no-rule"
	if !f.versionKnowsCode() {
		return anomaly
	}
	for _, r := range table {
		if r.codes != nil && !slices.Contains(r.codes, f.code) || r.keys != nil && !slices.Contains(r.keys, f.key) {
			continue
		}
		if r.cause(f) {
			return ""
		}
		if r.codes != nil {
			anomaly = "no-cause"
		}
	}
	return anomaly
}

// exchange is a decoded call.
type exchange struct {
	conn     *Conn
	previous *exchange // on the connection, or nil
	node     int32
	key      kmsg.Key
	version  int16
	req      kmsg.Request
	resp     kmsg.Response // nil if there was none
	// sent and at are the times of the request, and of the response or the end of the connection.
	sent, at time.Duration
	until    time.Duration // the latest time at which the node may have handled the request
	// asked and got are the outermost items of the messages. got has the identities of both.
	asked, got item
	requested  []item // all items of the request
	errors     []*failure
}

// lateMax is the longest time after which a request can take effect although its client has given up.
const lateMax = 20 * time.Second

// ok reports whether the exchange has a response without errors.
func (x *exchange) ok() bool { return x.resp != nil && len(x.errors) == 0 }

// open reports whether the client does not know if its request has taken effect.
func (x *exchange) open() bool {
	return x.resp == nil || x.failed(kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable, kafka.ErrRequestTimedOut, kafka.ErrNotController)
}

func (x *exchange) failed(codes ...kafka.ErrorCode) bool {
	return slices.ContainsFunc(x.errors, func(f *failure) bool { return slices.Contains(codes, f.code) })
}

func (x *exchange) is(keys ...kmsg.Key) bool { return slices.Contains(keys, x.key) }

// itemOf returns the item of the request for a partition or a topic.
func (x *exchange) itemOf(p part) (item, bool) {
	for _, it := range x.requested {
		if it.same(p) {
			return it, true
		}
	}
	return item{}, false
}

// The errors that have no code in the protocol.
const (
	unreachable kafka.ErrorCode = -100 - iota
	timedOut
	closed
)

// noRequest is the API of a failure without a request.
const noRequest kmsg.Key = -1

// failure is an error that a client has received.
type failure struct {
	*checker
	*exchange
	subject
	code    kafka.ErrorCode
	message string
}

func (f *failure) String() string {
	var b strings.Builder
	what := map[kafka.ErrorCode]string{unreachable: "no connection", timedOut: "a timeout", closed: "a closed connection"}[f.code]
	fmt.Fprintf(&b, "%s gets %s from n%d", f.conn.Client, cmp.Or(what, f.code.Name()), f.node)
	if f.req != nil {
		fmt.Fprintf(&b, " for %s v%d, sent at %.6fs", f.key.Name(), f.version, f.sent.Seconds())
	}
	if f.topic != "" {
		fmt.Fprintf(&b, ", topic %s", f.topic)
	}
	if f.index != noIndex {
		fmt.Fprintf(&b, ", partition %d", f.index)
	}
	for _, detail := range [][2]string{{"group", f.group}, {"member", f.member}, {"transactional ID", f.txn}, {"message", f.message}} {
		if detail[1] != "" {
			fmt.Fprintf(&b, ", %s %.200q", detail[0], detail[1])
		}
	}
	return b.String()
}

// number returns an integer of the request's item for the failure's partition, or -1.
func (f *failure) number(names ...string) int64 {
	it, _ := f.itemOf(f.part)
	return it.number(names...)
}

// last returns the exchange of list that matches and had the latest response before the request, or nil.
func (f *failure) last(list []*exchange, match func(*exchange) bool) (last *exchange) {
	for _, x := range slices.Backward(list) {
		if x.resp != nil && x.at <= f.sent && x != f.exchange && (last == nil || x.at > last.at) && match(x) {
			last = x
		}
	}
	return last
}

// since reports whether another exchange of list matches, and may have taken effect between a time and
// the failure.
func (f *failure) since(from time.Duration, list []*exchange, match func(*exchange) bool) bool {
	return slices.ContainsFunc(list, func(x *exchange) bool {
		return x != f.exchange && x.sent <= f.at && x.until > from && match(x)
	})
}

// checker is the evidence with its indexes. Each list is sorted by time.
type checker struct {
	*evidence
	walker
	failures       []*failure
	byKey          map[kmsg.Key][]*exchange
	byGroup, byTxn map[string][]*exchange
	topicNames     map[kafka.UUID]string
	effects        map[effectKind][]effect
	events         map[string][]line // by their first word
	bounds         map[string]int    // the values that the run has changed
}

func newChecker(e *evidence) (*checker, error) {
	c := &checker{
		evidence: e, walker: walker{}, byKey: map[kmsg.Key][]*exchange{}, byGroup: map[string][]*exchange{}, byTxn: map[string][]*exchange{},
		topicNames: map[kafka.UUID]string{}, effects: map[effectKind][]effect{}, events: map[string][]line{}, bounds: map[string]int{},
	}
	for _, r := range e.Replicas {
		c.topicNames[r.TopicID] = r.Topic
	}
	c.indexFaults()
	var all []*exchange
	for _, conn := range e.Conns {
		list, err := c.decode(conn)
		if err != nil {
			return nil, fmt.Errorf("decode the messages of %s: %w", conn.Client, err)
		}
		c.addEnding(conn, list)
		all = append(all, list...)
	}
	slices.SortStableFunc(all, func(a, b *exchange) int { return cmp.Compare(a.sent, b.sent) })
	slices.SortStableFunc(c.failures, func(a, b *failure) int { return cmp.Compare(a.at, b.at) })
	for _, x := range all {
		c.byKey[x.key] = append(c.byKey[x.key], x)
		if id := x.asked.group; id != "" && x.key != kmsg.FindCoordinator {
			c.byGroup[id] = append(c.byGroup[id], x)
		}
		if id := x.asked.txn; id != "" {
			c.byTxn[id] = append(c.byTxn[id], x)
		}
	}
	return c, nil
}

// decode returns the exchanges of a connection, and adds the errors in their responses.
func (c *checker) decode(conn *Conn) (list []*exchange, err error) {
	var x *exchange
	for _, call := range conn.Calls {
		x = &exchange{
			conn: conn, previous: x, node: conn.Node, key: kmsg.Key(call.Key), version: call.Version, req: kmsg.RequestForKey(call.Key),
			sent: call.Sent, at: max(call.Sent, conn.Ended),
		}
		list = append(list, x)
		x.req.SetVersion(x.version)
		if err := x.req.ReadFrom(call.Request); err != nil {
			return nil, fmt.Errorf("%s request: %w", x.key.Name(), err)
		}
		x.requested = c.itemsOf(x.req, subject{part: part{index: noIndex}})
		x.asked, x.got.subject = x.requested[0], x.requested[0].subject
		if call.Response == nil {
			x.until = c.handledBy(x)
			continue
		}
		x.resp, x.at, x.until = x.req.ResponseKind(), call.Received, call.Received
		if err := x.resp.ReadFrom(call.Response); err != nil {
			return nil, fmt.Errorf("%s response: %w", x.key.Name(), err)
		}
		items := c.itemsOf(x.resp, x.asked.subject)
		x.got = items[0]
		for _, it := range items {
			c.eachError(it, func(code kafka.ErrorCode, message string) {
				if !slices.ContainsFunc(x.errors, func(f *failure) bool { return f.code == code && f.subject == it.subject }) {
					x.errors = append(x.errors, &failure{c, x, it.subject, code, message})
				}
			})
		}
		c.failures = append(c.failures, x.errors...)
	}
	return list, nil
}

// itemsOf returns the items of a message, with the names of the topics that it identifies by ID.
func (c *checker) itemsOf(message any, about subject) []item {
	items := c.items(nil, reflect.ValueOf(message), about)
	for i := range items {
		if it := &items[i]; it.topic == "" {
			it.topic = c.topicNames[it.id]
		}
	}
	return items
}

// addEnding adds the error that has ended a connection. It belongs to the oldest waiting request,
// because the others wait for that one.
func (c *checker) addEnding(conn *Conn, list []*exchange) {
	code, isError := map[Ending]kafka.ErrorCode{Unreachable: unreachable, TimedOut: timedOut, Closed: closed}[conn.Ending]
	if !isError {
		return
	}
	x := &exchange{conn: conn, node: conn.Node, key: noRequest, sent: conn.Ended, at: conn.Ended}
	x.asked.index = noIndex
	switch i := slices.IndexFunc(list, func(x *exchange) bool { return x.resp == nil && !x.unacknowledged() }); {
	case i >= 0:
		x = list[i]
	case len(list) > 0:
		x.previous = list[len(list)-1]
	default:
		x.sent = conn.Dialed
	}
	c.failures = append(c.failures, &failure{checker: c, exchange: x, subject: x.asked.subject, code: code})
}

// unacknowledged reports whether the request is a Produce request with acks=0.
func (x *exchange) unacknowledged() bool {
	req, ok := x.req.(*kmsg.ProduceRequest)
	return ok && req.Acks == 0
}
