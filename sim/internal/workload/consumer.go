package workload

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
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
	Topics    []*actor.Topic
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
func (a Consumer) Run(env *actor.Env) {
	client := actor.NewClient(env, a.Timeout)
	c := &consumer{Consumer: a, env: env, fetcher: actor.NewFetcher(client)}
	if a.Sessions {
		c.fetcher.Least = actor.FetchSession
	}
	defer client.Close()
	for !env.Stopping() {
		env.Rest(a.Rests)
		c.step()
		client.Pause(env.About(a.Every))
	}
}

// consumer is the state of a running Consumer.
type consumer struct {
	Consumer
	env      *actor.Env
	fetcher  *actor.Fetcher
	cursors  []*actor.Cursor
	sessions []*actor.Session // one per node
}

func (c *consumer) step() {
	if !c.fetcher.Refresh(c.Topics) {
		return
	}
	c.assign()
	if len(c.cursors) == 0 {
		return
	}
	at := c.cursors[c.env.Rand.IntN(len(c.cursors))]
	switch draw := c.env.Rand.IntN(actor.PerMille); {
	case draw < c.Lookups:
		c.lookUp(at)
	case draw < c.Lookups+c.Seeks && !at.Stalled():
		c.move(at)
	}
	c.read()
}

// assign assigns all partitions of all topics, including new ones.
func (c *consumer) assign() {
	for _, topic := range c.Topics {
		if topic.Gone() {
			c.cursors = slices.DeleteFunc(c.cursors, func(s *actor.Cursor) bool { return s.Topic == topic })
			continue
		}
		for number := range topic.Partitions() {
			if !slices.ContainsFunc(c.cursors, func(s *actor.Cursor) bool { return s.Topic == topic && s.Number == number }) {
				c.cursors = append(c.cursors, &actor.Cursor{Topic: topic, Number: number, Position: history.Unknown})
			}
		}
	}
}

// lookUp looks up one offset and sometimes seeks to it.
func (c *consumer) lookUp(at *actor.Cursor) {
	switch special := [...]int64{history.Latest, history.Earliest, history.MaxTimestamp, history.EarliestLocal, history.LatestTiered}; c.env.Rand.IntN(6) {
	case 0, 1, 2:
		c.fetcher.ListOffset(at, special[c.env.Rand.IntN(len(special))])
	case 3:
		if known := c.fetcher.Leaders[actor.Part{Topic: at.Topic.ID, Number: at.Number}]; known.Epoch >= 0 {
			c.fetcher.EpochEnd(at, c.env.Rand.Int32N(known.Epoch+1))
		}
	default:
		now := c.env.Clock.Wall()
		if spreadMs := at.Topic.Spec.TimeSpread.Milliseconds(); spreadMs > 0 && c.env.Rand.IntN(2) == 0 {
			now += c.env.Rand.Int64N(2*spreadMs) - spreadMs
		}
		offset, ok := c.fetcher.ListOffset(at, now-c.env.Rand.Int64N(actor.Pick[int64](c.env.Rand, actor.TimesBackMs, 3*actor.TimesBackMs, lookbackMs)))
		if ok && offset >= 0 && !at.Stalled() && c.env.Rand.IntN(4) == 0 {
			c.fetcher.Seek(at, offset)
		}
	}
}

// move seeks to the start, to the end, or a little backward.
func (c *consumer) move(at *actor.Cursor) {
	target := history.Earliest
	switch c.env.Rand.IntN(3) {
	case 0:
		target = history.Latest
	case 1:
		if at.Position > 0 {
			c.fetcher.Seek(at, at.Position-c.env.Rand.Int64N(min(at.Position, 100)+1))
		}
		return
	}
	c.fetcher.SeekTo(at, target)
}

// read fetches once from every leader.
func (c *consumer) read() {
	ready := make([]*actor.Cursor, 0, len(c.cursors))
	for _, at := range c.fetcher.Rotated(c.cursors) { // the first partition gets the most data
		if at.Position < 0 {
			c.fetcher.SeekTo(at, history.Earliest)
		}
		if at.Position >= 0 {
			ready = append(ready, at)
		}
	}
	links, groups := c.fetcher.GroupByLeader(ready)
	for i, l := range links {
		if l.IsDead() || c.env.Stopping() {
			continue
		}
		var results []actor.Fetched
		if c.Sessions {
			results = c.fetcher.SessionFetch(l, groups[i], c.limits(), c.session(l.Node))
		} else {
			results, _ = c.fetcher.Fetch(l, c.fetcher.Rotated(groups[i]), c.limits(), nil)
		}
		advance(c.fetcher, results)
	}
}

// advance moves each cursor past the fetched records. It resets a cursor that is out of range.
func advance(f *actor.Fetcher, results []actor.Fetched) {
	for i := range results {
		a := &results[i]
		a.Cursor.Misses++
		if a.Code == 0 && (a.Next() > a.Cursor.Position || a.Next() >= a.High) {
			a.Cursor.Misses = 0
		}
		switch {
		case a.Code == 0:
			a.Cursor.Position = a.Next()
		case kafka.ErrorCode(a.Code) == kafka.ErrOffsetOutOfRange:
			a.Cursor.Position = history.Unknown
		}
	}
}

func (c *consumer) limits() actor.FetchLimits {
	o := actor.FetchLimits{
		MinBytes: c.MinBytes, MaxBytes: c.MaxBytes, PartBytes: max(1, c.MaxBytes/2), MaxWait: c.MaxWait, Committed: c.Committed, Poll: c.Polls,
	}
	if c.Sessions {
		o.MaxBytes, o.PartBytes = shadowMaxBytes, shadowPartBytes
	}
	return o
}

// session returns the fetch session for a node.
func (c *consumer) session(node int32) *actor.Session {
	return *actor.FindOrAdd(&c.sessions, &actor.Session{Env: c.env, Node: node}, func(s *actor.Session) bool { return s.Node == node })
}
