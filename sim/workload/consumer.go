package workload

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// shadowPartBytes is the per-partition limit of a session fetch and of its shadows, the sessionless
// fetches that it is compared with. The results are comparable only if no small limit truncates
// them.
const (
	shadowPartBytes = 256 << 10
	shadowMaxBytes  = 50 << 20
	lookbackMs      = 120_000 // maximum age of a timestamp lookup
)

// Consumer is an actor that reads manually assigned partitions.
type Consumer struct {
	Topics    []*Topic
	Sessions  bool          // use incremental fetch sessions, with shadow fetches
	Polls     bool          // record polls, which are checked against each other; otherwise each fetch is checked against its position
	Committed bool          // read_committed
	MinBytes  int32         `range:"0,2147483647"`
	MaxBytes  int32         `range:"2,2147483647"` // per response; the per-partition limit is half of it
	MaxWait   time.Duration `range:"0s,1s"`
	Every     time.Duration // mean time between fetches
	Rests     time.Duration // mean idle time before a quarter of its steps, until Env.Calm; 0 for none
	Timeout   time.Duration
	Lookups   int // offset lookups per 1000 steps
	Seeks     int // seeks per 1000 steps
}

// Run implements Actor.
func (a Consumer) Run(env *Env) {
	client := newClient(env, a.Timeout)
	c := &consumer{Consumer: a, env: env, fetcher: newFetcher(client)}
	if a.Sessions {
		c.fetcher.least = fetchSession
	}
	defer client.close()
	for !env.stopping() {
		env.rest(a.Rests)
		c.step()
		client.pause(a.Every/2 + time.Duration(env.Rand.Int64N(int64(a.Every)+1)))
	}
}

// consumer is the state of a running Consumer.
type consumer struct {
	Consumer
	env      *Env
	fetcher  *fetcher
	cursors  []*cursor
	sessions []*session // one per node
}

func (c *consumer) step() {
	if !c.fetcher.refresh(c.Topics) {
		return
	}
	c.assign()
	if len(c.cursors) == 0 {
		return
	}
	at := c.cursors[c.env.Rand.IntN(len(c.cursors))]
	switch draw := c.env.Rand.IntN(perMille); {
	case draw < c.Lookups:
		c.lookUp(at)
	case draw < c.Lookups+c.Seeks && !at.stalled():
		c.move(at)
	}
	c.read()
}

// assign assigns all partitions of all topics, including new ones.
func (c *consumer) assign() {
	for _, topic := range c.Topics {
		if topic.Gone() {
			c.cursors = slices.DeleteFunc(c.cursors, func(s *cursor) bool { return s.topic == topic })
			continue
		}
		for number := range topic.Partitions() {
			if !slices.ContainsFunc(c.cursors, func(s *cursor) bool { return s.topic == topic && s.number == number }) {
				c.cursors = append(c.cursors, &cursor{topic: topic, number: number, position: history.Unknown})
			}
		}
	}
}

// lookUp looks up one offset and sometimes seeks to it.
func (c *consumer) lookUp(at *cursor) {
	switch special := [...]int64{history.Latest, history.Earliest, history.MaxTimestamp, history.EarliestLocal, history.LatestTiered}; c.env.Rand.IntN(6) {
	case 0, 1, 2:
		c.fetcher.listOffset(at, special[c.env.Rand.IntN(len(special))])
	case 3:
		if known := c.fetcher.leaders[part{at.topic.ID, at.number}]; known.epoch >= 0 {
			c.fetcher.epochEnd(at, c.env.Rand.Int32N(known.epoch+1))
		}
	default:
		now := c.env.Clock.Wall()
		if spreadMs := at.topic.Spec.TimeSpread.Milliseconds(); spreadMs > 0 && c.env.Rand.IntN(2) == 0 {
			now += c.env.Rand.Int64N(2*spreadMs) - spreadMs
		}
		offset, ok := c.fetcher.listOffset(at, now-c.env.Rand.Int64N(pick[int64](c.env.Rand, timesBackMs, 3*timesBackMs, lookbackMs)))
		if ok && offset >= 0 && !at.stalled() && c.env.Rand.IntN(4) == 0 {
			c.fetcher.seek(at, offset)
		}
	}
}

// move seeks to the start, to the end, or a little backward.
func (c *consumer) move(at *cursor) {
	target := history.Earliest
	switch c.env.Rand.IntN(3) {
	case 0:
		target = history.Latest
	case 1:
		if at.position > 0 {
			c.fetcher.seek(at, at.position-c.env.Rand.Int64N(min(at.position, 100)+1))
		}
		return
	}
	if offset, ok := c.fetcher.listOffset(at, target); ok {
		c.fetcher.seek(at, offset)
	}
}

// read fetches once from every leader.
func (c *consumer) read() {
	ready := make([]*cursor, 0, len(c.cursors))
	from := c.env.Rand.IntN(len(c.cursors)) // the first partition gets the most data
	for i := range c.cursors {
		at := c.cursors[(from+i)%len(c.cursors)]
		if at.position < 0 {
			if offset, ok := c.fetcher.listOffset(at, history.Earliest); ok {
				c.fetcher.seek(at, offset)
			}
		}
		if at.position >= 0 {
			ready = append(ready, at)
		}
	}
	links, groups := c.fetcher.groupByLeader(ready)
	for i, l := range links {
		if l.isDead() || c.env.stopping() {
			continue
		}
		var results []fetched
		if c.Sessions {
			results = c.fetcher.sessionFetch(l, groups[i], c.limits(), c.session(l.node))
		} else {
			results, _ = c.fetcher.fetch(l, c.fetcher.rotated(groups[i]), c.limits(), nil)
		}
		c.fetcher.advance(results)
	}
}

// advance moves each cursor past the fetched records. It resets a cursor that is out of range.
func (f *fetcher) advance(results []fetched) {
	for i := range results {
		a := &results[i]
		a.cursor.misses++
		if a.code == 0 && (a.next() > a.cursor.position || a.next() >= a.high) {
			a.cursor.misses = 0
		}
		switch {
		case a.code == 0:
			a.cursor.position = a.next()
		case kafka.ErrorCode(a.code) == kafka.ErrOffsetOutOfRange:
			a.cursor.position = history.Unknown
		}
	}
}

func (c *consumer) limits() fetchLimits {
	o := fetchLimits{
		minBytes: c.MinBytes, maxBytes: c.MaxBytes, partBytes: max(1, c.MaxBytes/2), maxWait: c.MaxWait, committed: c.Committed, poll: c.Polls,
	}
	if c.Sessions {
		o.maxBytes, o.partBytes = shadowMaxBytes, shadowPartBytes
	}
	return o
}

// session returns the fetch session for a node.
func (c *consumer) session(node int32) *session {
	for _, s := range c.sessions {
		if s.node == node {
			return s
		}
	}
	s := &session{env: c.env, node: node}
	c.sessions = append(c.sessions, s)
	return s
}
