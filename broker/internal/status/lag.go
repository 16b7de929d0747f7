package status

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/behind"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

const (
	// lagInterval is the minimum pause between two measurements of consumer lag.
	lagInterval = 5 * time.Second
	// offsetsWatchedMax is the maximum number of committed offsets whose lag is measured. Groups
	// beyond the limit are not reported.
	offsetsWatchedMax = 100_000
	// partitionsPerRequestMax is the maximum number of partitions in one request to a leader.
	partitionsPerRequestMax = 1000
	// listOffsetsVersion is the first ListOffsets version with tagged fields.
	listOffsetsVersion = 6
)

// Lag holds the lag of the consumer groups that this broker coordinates. Lag is measured only
// on demand, so a node that is never scraped does no work for it.
type Lag struct {
	requested chan struct{} // capacity 1
	mu        sync.Mutex
	groups    []observe.Group
	measured  *clock.Mono // nil before the first measurement
}

// NewLag returns a Lag without measurements.
func NewLag() *Lag { return &Lag{requested: make(chan struct{}, 1)} }

// Request schedules a new measurement and returns the result of the previous one.
func (l *Lag) Request() []observe.Group {
	select {
	case l.requested <- struct{}{}:
	default:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groups
}

// Within reports whether the result of Request is at most age old. It schedules a new measurement.
func (l *Lag) Within(now clock.Mono, age time.Duration) bool {
	l.Request()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.measured != nil && now.Sub(*l.measured) <= age
}

func (l *Lag) store(groups []behind.Group, now clock.Mono) {
	out := make([]observe.Group, len(groups))
	for i, g := range groups {
		out[i] = observe.Group{Name: g.Name, Records: g.Records, Seconds: float64(g.Ms) / 1000}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups, l.measured = out, &now
}

// LagConfig holds the inputs of the measurements.
type LagConfig struct {
	Clock   clock.Clock
	Manager *shard.Manager
	// ShareOffsets returns the offsets of the share groups, up to a limit.
	ShareOffsets func(limit int) []api.ShareOffset
	// Send sends a request to a broker without blocking. done receives the response, or nil.
	Send func(to int32, req kmsg.Request, done func(kmsg.Response))
	// Interval is the minimum pause between two measurements, or 0 for the default.
	Interval time.Duration
	Stop     <-chan struct{}
}

// Run performs the requested measurements until c.Stop is closed.
func (l *Lag) Run(c LagConfig) {
	var m behind.Machine
	for {
		select {
		case <-l.requested:
		case <-c.Stop:
			return
		}
		began := c.Clock.Mono()
		commits, complete := c.commits(), map[string]int64{}
		for _, o := range c.ShareOffsets(offsetsWatchedMax) {
			commits = append(commits, behind.Commit{Group: o.Group, On: o.On, Offset: o.Start})
			complete[o.Group] += o.Complete
		}
		m.Answered(c.Clock.Wall(), c.queryLeaders(m.Begin(commits)))
		groups := m.Groups(c.Clock.Wall())
		for i := range groups { // a share group completes records out of order
			groups[i].Records = max(0, groups[i].Records-complete[groups[i].Name])
		}
		l.store(groups, c.Clock.Mono())
		c.Clock.Sleep(behind.Rest(c.Clock.Mono().Sub(began), cmp.Or(c.Interval, lagInterval)), c.Stop)
	}
}

// commits returns the offsets that groups have committed for existing topics.
func (c *LagConfig) commits() []behind.Commit {
	img := c.Manager.Image()
	var out []behind.Commit
	for _, k := range c.Manager.Kept(kafka.OffsetsTopicName, offsetsWatchedMax) {
		if k.Offset < 0 { // no position: jobs commit -1 to store their progress in its metadata
			continue
		}
		t := img.TopicByName(k.Topic)
		if t == nil || !k.TopicID.IsZero() && k.TopicID != t.ID || t.Partition(k.Partition) == nil {
			continue
		}
		out = append(out, behind.Commit{Group: k.Group, On: kafka.TopicPartition{Topic: t.ID, Partition: k.Partition}, Offset: k.Offset})
	}
	return out
}

// queryLeaders sends the queries to the partition leaders, including this broker, and waits for the
// responses. A leader that does not respond is queried again in the next round.
func (c *LagConfig) queryLeaders(queries []behind.Question) (results []behind.Answer) {
	img := c.Manager.Image()
	byLeader := map[int32][]behind.Question{}
	for _, q := range queries {
		if p := img.Partition(q.On); p != nil && p.Leader != metaimage.NoLeader {
			byLeader[p.Leader] = append(byLeader[p.Leader], q)
		}
	}
	type leaderRequest struct {
		leader int32
		req    *kmsg.ListOffsetsRequest
	}
	var requests []leaderRequest
	for leader, queries := range byLeader { //det:ok sorted below
		for some := range slices.Chunk(queries, bound.Of("group.lag-partitions", partitionsPerRequestMax, 1, 2)) {
			requests = append(requests, leaderRequest{leader, endsRequest(img, some)})
		}
	}
	slices.SortStableFunc(requests, func(a, b leaderRequest) int { return cmp.Compare(a.leader, b.leader) })
	responses := make(chan kmsg.Response, len(requests))
	for _, r := range requests {
		c.Send(r.leader, r.req, func(resp kmsg.Response) { responses <- resp })
	}
	for range requests {
		select {
		case resp := <-responses:
			results = append(results, parseEnds(img, resp)...)
		case <-c.Stop:
			return nil
		}
	}
	return results
}

// endsRequest builds a request for the end offsets of partitions and for their first records.
func endsRequest(img *metaimage.Image, queries []behind.Question) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = listOffsetsVersion, -1
	for _, q := range queries {
		name := img.Topic(q.On.Topic).Name
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != name {
			topic := kmsg.NewListOffsetsRequestTopic()
			topic.Topic = name
			req.Topics = append(req.Topics, topic)
		}
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = q.On.Partition, replica.TimestampLatest
		if len(q.Offsets) > 0 {
			p.UnknownTags.Set(kafka.TagRecords, kafka.AppendOffsets(nil, q.Offsets))
		}
		last := &req.Topics[len(req.Topics)-1]
		last.Partitions = append(last.Partitions, p)
	}
	return req
}

func parseEnds(img *metaimage.Image, resp kmsg.Response) (results []behind.Answer) {
	r, ok := resp.(*kmsg.ListOffsetsResponse)
	if !ok {
		return nil
	}
	for _, topic := range r.Topics {
		t := img.TopicByName(topic.Topic)
		for _, p := range topic.Partitions {
			if t == nil || p.ErrorCode != 0 {
				continue
			}
			a := behind.Answer{On: kafka.TopicPartition{Topic: t.ID, Partition: p.Partition}, End: p.Offset}
			p.UnknownTags.Each(func(key uint32, value []byte) {
				if key == kafka.TagRecords {
					a.Records = kafka.ReadRecordsFrom(value)
				}
			})
			results = append(results, a)
		}
	}
	return results
}
