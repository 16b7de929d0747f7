package producer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

// replicationTimeoutMs is how long a leader waits for its followers in one attempt.
const replicationTimeoutMs = 10_000

// delivery sends the queues of one request.
type delivery struct {
	config   *Config
	client   *kgo.Client
	topic    *kmsg.MetadataResponseTopic
	age      time.Duration // the limit on the age of topic at its lookup
	sessions *sessions
	session  *session
	queues   []*queue // that have records
	// distribute assigns records to the partitions of a topic.
	distribute func(*kmsg.MetadataResponseTopic, []*Record, *session) []*queue
}

// run returns when every record has a result.
func (d *delivery) run(ctx context.Context) {
	var pause time.Duration
	for len(d.queues) > 0 {
		err := ctx.Err()
		if err == nil && d.round(ctx) {
			pause = backoff().Next(pause)
			d.config.Clock.Sleep(pause, ctx.Done())
			err = d.refresh(ctx, pause)
		}
		d.queues = slices.DeleteFunc(d.queues, func(q *queue) bool {
			if err != nil && len(q.records) > 0 {
				q.abandon(err)
			}
			d.session.retired = d.session.retired || q.sequence.epoch > epochMax
			return len(q.records) == 0
		})
	}
}

// refresh looks up the leaders again. It returns an error if the delivery cannot continue.
func (d *delivery) refresh(ctx context.Context, pause time.Duration) error {
	age := d.sessions.metadataAge(pause)
	d.age = pause // until the lookup has succeeded
	topic, err := metadata.Topic(ctx, d.client, *d.topic.Topic, age)
	switch {
	case err == nil:
		if topic.TopicID != d.topic.TopicID { // the topic was created again, or belongs to another cluster
			next, err := d.sessions.take(ctx, d.client, d.config.Clock, topic)
			if err != nil {
				return err
			}
			d.session = next
			var pending []*Record
			for _, q := range d.queues {
				pending = append(pending, q.records...)
			}
			d.queues = d.distribute(topic, pending, next) // the new topic can have other partitions
		}
		d.topic = topic
		d.age = age
	case !wire.Retriable(err), errors.Is(err, kerr.UnknownTopicOrPartition) && pause == backoff().Next(pause):
		return err
	}
	return nil
}

// round sends one batch of each queue. It reports whether the next round needs a delay.
func (d *delivery) round(ctx context.Context) bool {
	var delay atomic.Bool
	byLeader := map[int32][]*queue{}
	for _, q := range d.queues {
		if p := metadata.Partition(d.topic, q.partition); p != nil && p.Leader >= 0 {
			byLeader[p.Leader] = append(byLeader[p.Leader], q)
		} else {
			delay.Store(q.failed(kerr.LeaderNotAvailable))
		}
	}
	var running sync.WaitGroup
	for i, leader := range slices.Sorted(maps.Keys(byLeader)) {
		send := func() {
			if d.send(ctx, leader, byLeader[leader]) {
				delay.Store(true)
			}
		}
		if i < len(byLeader)-1 {
			running.Go(send)
		} else {
			send()
		}
	}
	running.Wait()
	return delay.Load()
}

func (d *delivery) send(ctx context.Context, leader int32, queues []*queue) (delay bool) {
	topic := kmsg.ProduceRequestTopic{Topic: *d.topic.Topic, TopicID: d.topic.TopicID}
	for _, q := range queues {
		batch := encode(q.batch(leader), d.session.id, *q.sequence, d.config.Compressor)
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: q.partition, Records: batch})
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, replicationTimeoutMs, []kmsg.ProduceRequestTopic{topic}
	response, err := d.client.Broker(int(leader)).Request(ctx, guardedRequest{req, d.age == metadata.Fresh})
	resp, _ := response.(*kmsg.ProduceResponse)
	if err == nil && resp.Version < topicIDVersion {
		d.sessions.byName.Store(true)
	}
	results := map[int32]*kmsg.ProduceResponseTopicPartition{}
	if err == nil && len(resp.Topics) == 1 {
		for i, p := range resp.Topics[0].Partitions {
			results[p.Partition] = &resp.Topics[0].Partitions[i]
		}
	}
	for _, q := range queues {
		if result := results[q.partition]; result != nil {
			delay = q.responded(result) || delay
		} else {
			delay = q.failed(cmp.Or(err, errOmitted)) || delay
		}
	}
	return delay
}

var errOmitted = errors.New("the broker's response omits the partition")

// topicIDVersion is the first version of Produce that has topic IDs.
const topicIDVersion = 13

// guardedRequest withholds its batches if the broker needs a version without topic IDs, unless the topic
// was just looked up. The broker might belong to another cluster, where the producer ID is another producer's.
type guardedRequest struct {
	*kmsg.ProduceRequest
	fresh bool
}

// AppendTo implements kmsg.Request. The client calls it after it has chosen the version.
func (g guardedRequest) AppendTo(dst []byte) []byte {
	req := *g.ProduceRequest
	if req.Version < topicIDVersion && !g.fresh {
		req.Topics = nil
	}
	return req.AppendTo(dst)
}
