package broker

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/group/behind"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/replica"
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

// lagCache holds the lag of the consumer groups that this broker coordinates. Lag is measured only
// on demand, so a node that is never scraped does no work for it.
type lagCache struct {
	requested chan struct{} // capacity 1
	mu        sync.Mutex
	groups    []observe.Group
}

// request schedules a new measurement and returns the result of the previous one.
func (l *lagCache) request() []observe.Group {
	select {
	case l.requested <- struct{}{}:
	default:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groups
}

func (l *lagCache) store(groups []behind.Group) {
	out := make([]observe.Group, len(groups))
	for i, g := range groups {
		out[i] = observe.Group{Name: g.Name, Records: g.Records, Seconds: float64(g.Ms) / 1000}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = out
}

func (b *Broker) lagLoop() {
	defer b.wg.Done()
	var m behind.Machine
	for {
		select {
		case <-b.lagCache.requested:
		case <-b.stop:
			return
		}
		began := b.cfg.Clock.Mono()
		commits, complete := b.commits(), map[string]int64{}
		for _, o := range b.handler.ShareOffsets(offsetsWatchedMax) {
			commits = append(commits, behind.Commit{Group: o.Group, On: o.On, Offset: o.Start})
			complete[o.Group] += o.Complete
		}
		m.Answered(b.cfg.Clock.Wall(), b.queryLeaders(m.Begin(commits)))
		groups := m.Groups(b.cfg.Clock.Wall())
		for i := range groups { // a share group completes records out of order
			groups[i].Records = max(0, groups[i].Records-complete[groups[i].Name])
		}
		b.lagCache.store(groups)
		b.cfg.Clock.Sleep(behind.Rest(b.cfg.Clock.Mono().Sub(began), cmp.Or(b.cfg.Tuning.GroupsEvery, lagInterval)), b.stop)
	}
}

// commits returns the offsets that groups have committed for existing topics.
func (b *Broker) commits() []behind.Commit {
	img := b.manager.Load().Image()
	var out []behind.Commit
	for _, k := range b.manager.Load().Kept(kafka.OffsetsTopicName, offsetsWatchedMax) {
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
func (b *Broker) queryLeaders(queries []behind.Question) (results []behind.Answer) {
	img := b.manager.Load().Image()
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
		b.courier.Send(r.leader, r.req, func(resp kmsg.Response) { responses <- resp })
	}
	for range requests {
		select {
		case resp := <-responses:
			results = append(results, parseEnds(img, resp)...)
		case <-b.stop:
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
