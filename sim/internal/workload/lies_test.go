package workload_test

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/workload"
)

// every returns a function that reports true for each n-th call.
func every(n int) func() bool {
	count := 0
	return func() bool {
		count++
		return count%n == 0
	}
}

// acked returns a successful response to a Produce request that was not executed.
func acked(req *kmsg.ProduceRequest, offset int64) *kmsg.ProduceResponse {
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	resp.SetVersion(req.GetVersion())
	for _, t := range req.Topics {
		out := kmsg.NewProduceResponseTopic()
		out.Topic, out.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			one := kmsg.NewProduceResponseTopicPartition()
			one.Partition, one.BaseOffset, one.LogStartOffset = p.Partition, offset, 0
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// parts calls f for each partition of a Fetch response.
func parts(resp *kmsg.FetchResponse, f func(p *kmsg.FetchResponseTopicPartition)) {
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			f(&resp.Topics[i].Partitions[j])
		}
	}
}

// onFetch falsifies every n-th response that has records.
func onFetch(n int, f func(p *kmsg.FetchResponseTopicPartition)) func() lies {
	return func() lies {
		due := every(n)
		return onResponse(1, func(resp *kmsg.FetchResponse) {
			parts(resp, func(p *kmsg.FetchResponseTopicPartition) {
				if len(p.RecordBatches) > 0 && due() {
					f(p)
				}
			})
		})()
	}
}

// onResponse falsifies every n-th response of one type.
func onResponse[R kmsg.Response](n int, f func(resp R)) func() lies {
	return func() lies {
		due := every(n)
		return lies{response: func(_ kmsg.Request, resp kmsg.Response) {
			if r, ok := resp.(R); ok && due() {
				f(r)
			}
		}}
	}
}

// onRequest lets f respond to every n-th request of one type instead of the node. If f returns nil, the node responds.
func onRequest[R kmsg.Request](n int, f func(req R) kmsg.Response) func() lies {
	return func() lies {
		due := every(n)
		return lies{request: func(req kmsg.Request) (kmsg.Response, bool) {
			if r, ok := req.(R); ok && due() {
				return f(r), false
			}
			return nil, false
		}}
	}
}

// onFrame falsifies the bytes of every 50th response.
func onFrame(f func(body []byte) []byte) func() lies {
	return func() lies {
		var n atomic.Int64
		return lies{frame: func(_ kmsg.Request, body []byte) []byte {
			if n.Add(1)%50 == 0 {
				return f(body)
			}
			return body
		}}
	}
}

// dropBatch removes the first batch of a partition.
func dropBatch(p *kmsg.FetchResponseTopicPartition) {
	if _, _, rest, err := batch.Next(p.RecordBatches); err == nil {
		p.RecordBatches = rest
	}
}

// untruths lists incorrect broker behaviors, the checks that detect them, and the actors that
// encounter them.
var untruths = []struct {
	name   string
	lies   func() lies
	actors func(b *harness, topics []*actor.Topic)
	found  []string // checker and anomaly; or "failure"
}{
	{name: "acks and loses", lies: onRequest(20, func(req *kmsg.ProduceRequest) kmsg.Response { return acked(req, -1) }),
		actors: produceAndFetch, found: []string{"log-order lost"}},
	{name: "appends twice", lies: func() lies {
		n := 0
		return lies{request: func(req kmsg.Request) (kmsg.Response, bool) {
			_, produce := req.(*kmsg.ProduceRequest)
			n++
			return nil, produce && n%20 == 0
		}}
	}, actors: produceAndFetch, found: []string{"anomalies duplicate", "log-order two-offsets"}},
	{name: "returns another offset", lies: onResponse(20, func(resp *kmsg.ProduceResponse) { resp.Topics[0].Partitions[0].BaseOffset++ }),
		actors: produceAndFetch, found: []string{"log-order inconsistent", "log-order two-offsets"}},
	{name: "shows above the high watermark", lies: onFetch(10, func(p *kmsg.FetchResponseTopicPartition) {
		h, _ := batch.ParseHeader(p.RecordBatches)
		p.HighWatermark, p.LastStableOffset = h.LastOffset(), h.LastOffset()
	}), actors: produceAndFetch, found: []string{"log-order above-high-watermark"}},
	{name: "high watermark goes back", lies: onFetch(10, func(p *kmsg.FetchResponseTopicPartition) {
		p.HighWatermark, p.LastStableOffset, p.RecordBatches = 1, 1, nil
	}),
		actors: produceAndFetch, found: []string{"log-order high-watermark-back"}},
	{name: "leaves a batch out", lies: onFetch(10, dropBatch), actors: produceAndFetch, found: []string{"log-order gap"}},
	{name: "skips in polls", lies: onFetch(10, dropBatch), actors: polls, found: []string{"anomalies poll-skip"}},
	{name: "serves an older batch again", lies: func() lies {
		old := map[int32][]byte{}
		return onFetch(1, func(p *kmsg.FetchResponseTopicPartition) {
			if h, _ := batch.ParseHeader(p.RecordBatches); h.BaseOffset > 30 && old[p.Partition] != nil {
				p.RecordBatches = slices.Concat(p.RecordBatches, old[p.Partition])
			}
			if _, b, _, err := batch.Next(p.RecordBatches); err == nil && old[p.Partition] == nil {
				old[p.Partition] = slices.Clone(b)
			}
		})()
	}, actors: produceAndFetch, found: []string{"log-order gap", "log-order disorder", "anomalies int-nonmonotonic-poll"}},
	{name: "moves a batch to another offset", lies: onFetch(10, func(p *kmsg.FetchResponseTopicPartition) {
		if h, b, _, err := batch.Next(p.RecordBatches); err == nil {
			batch.SetBaseOffset(b, h.BaseOffset+1)
		}
	}), actors: produceAndFetch, found: []string{"log-order inconsistent", "log-order two-offsets"}},
	{name: "changes bytes", lies: onFetch(10, func(p *kmsg.FetchResponseTopicPartition) { p.RecordBatches[len(p.RecordBatches)-1] ^= 1 }),
		actors: produceAndFetch, found: []string{"log-order corrupt"}},
	{name: "responds to another request", lies: onFrame(func(body []byte) []byte {
		binary.BigEndian.PutUint32(body, 77_777)
		return body
	}), actors: produceAndFetch, found: []string{"failure"}},
	{name: "truncates a response", lies: onFrame(func(body []byte) []byte { return body[:len(body)/2] }), actors: produceAndFetch, found: []string{"failure"}},
	{name: "omits a partition from a response", lies: onResponse(10, func(resp *kmsg.FetchResponse) { resp.Topics = resp.Topics[:0] }),
		actors: produceAndFetch, found: []string{"failure"}},
	{name: "forgets the latest offset", lies: onResponse(1, func(resp *kmsg.ListOffsetsResponse) {
		if p := &resp.Topics[0].Partitions[0]; p.Timestamp < 0 && p.Offset > 100 {
			p.Offset -= 100
		}
	}), actors: produceAndFetch, found: []string{"log-order latest-back"}},
	{name: "is off by one in look-ups by time", lies: onResponse(1, func(resp *kmsg.ListOffsetsResponse) {
		if p := &resp.Topics[0].Partitions[0]; p.Timestamp > 0 && p.Offset > 0 {
			p.Offset++
		}
	}), actors: lookups, found: []string{"lookups time-wrong", "lookups time-not-first"}},
	{name: "does not know where an epoch ended", lies: onResponse(1, func(resp *kmsg.OffsetForLeaderEpochResponse) { resp.Topics[0].Partitions[0].EndOffset = 0 }),
		actors: produceAndFetch, found: []string{"lookups epoch-end-short"}},
	{name: "leaves news out of a session", lies: func() lies {
		n := 0
		return lies{response: func(req kmsg.Request, resp kmsg.Response) {
			if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.SessionEpoch > 0 {
				if n++; n%5 == 0 {
					resp.(*kmsg.FetchResponse).Topics = nil
				}
			}
		}}
	}, actors: sessions, found: []string{"lookups session-omitted"}},
	{name: "returns an old high watermark in a session", lies: func() lies {
		return lies{response: func(req kmsg.Request, resp kmsg.Response) {
			if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.SessionEpoch > 0 {
				parts(resp.(*kmsg.FetchResponse), func(p *kmsg.FetchResponseTopicPartition) {
					if p.HighWatermark > 20 {
						p.HighWatermark, p.LastStableOffset, p.RecordBatches = 20, 20, nil
					}
				})
			}
		}}
	}, actors: sessions, found: []string{"lookups session-differs"}},
	{name: "hands a producer id out again", lies: onResponse(2, func(resp *kmsg.InitProducerIDResponse) { resp.ProducerID-- }),
		actors: func(b *harness, _ []*actor.Topic) {
			b.run("ids", workload.IDTaker{Every: 300 * time.Millisecond, Timeout: time.Second})
		}, found: []string{"idempotence id-reused"}},
	{name: "forgets a producer", lies: onResponse(20, func(resp *kmsg.ProduceResponse) { resp.Topics[0].Partitions[0].ErrorCode = 45 }),
		actors: func(b *harness, topics []*actor.Topic) {
			p := producer(topics)
			p.Idempotent, p.KeepsID, p.InFlight = true, true, 1
			b.run("p", p)
		}, found: []string{"idempotence forgotten"}},
	{name: "appends a rejected batch", lies: onResponse(20, func(resp *kmsg.ProduceResponse) { resp.Topics[0].Partitions[0].ErrorCode = 10 }),
		actors: produceAndFetch, found: []string{"log-order failed-write", "anomalies G1a"}},
	{name: "returns no committed offset", lies: onResponse(3, func(resp *kmsg.OffsetFetchResponse) {
		offset, metadata := committed(resp)
		*offset, *metadata = -1, nil
	}), actors: groups, found: []string{"registers not-linearizable", "groups stale-offset"}},
	{name: "invents a committed offset", lies: onResponse(3, func(resp *kmsg.OffsetFetchResponse) {
		offset, _ := committed(resp)
		*offset += 3
	}),
		actors: groups, found: []string{"groups uncommitted-offset"}},
	{name: "deletes no committed offsets", lies: onRequest(1, func(del *kmsg.OffsetDeleteRequest) kmsg.Response {
		resp := del.ResponseKind().(*kmsg.OffsetDeleteResponse)
		for _, t := range del.Topics {
			out := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition})
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	}), actors: outsiders, found: []string{"registers not-linearizable", "groups stale-offset"}},
	{name: "deletes no groups", lies: onRequest(1, func(del *kmsg.DeleteGroupsRequest) kmsg.Response {
		resp := del.ResponseKind().(*kmsg.DeleteGroupsResponse)
		for _, group := range del.Groups {
			resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: group})
		}
		return resp
	}), actors: outsiders, found: []string{"registers not-linearizable", "groups stale-offset"}},
	{name: "leaves committed offsets out", lies: func() lies {
		return lies{response: func(req kmsg.Request, resp kmsg.Response) {
			fetch, ok := req.(*kmsg.OffsetFetchRequest)
			if !ok || fetch.Version < 8 {
				return
			}
			for i := range fetch.Groups {
				if fetch.Groups[i].Topics == nil {
					resp.(*kmsg.OffsetFetchResponse).Groups[i].Topics = nil
				}
			}
		}}
	}, actors: outsiders, found: []string{"registers not-linearizable", "groups stale-offset"}},
	{name: "has a tier", lies: onResponse(1, func(resp *kmsg.ListOffsetsResponse) {
		if p := &resp.Topics[0].Partitions[0]; p.ErrorCode == 0 && p.Offset < 0 {
			p.Offset = 0
		}
	}), actors: lookups, found: []string{"lookups tiered"}},
	{name: "gives two members one partition", lies: onResponse(1, func(resp *kmsg.SyncGroupResponse) {
		if len(resp.MemberAssignment) > 0 {
			all := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "a", Partitions: []int32{0, 1}}}}
			resp.MemberAssignment = all.AppendTo(nil)
		}
	}), actors: groups, found: []string{"groups two-owners"}},
	{name: "gives an old generation", lies: func() lies {
		generation := int32(0)
		return onResponse(1, func(resp *kmsg.JoinGroupResponse) {
			switch {
			case resp.ErrorCode != 0:
			case generation < 2 || resp.Generation == generation:
				generation = resp.Generation
			default:
				resp.Generation = generation - 1
			}
		})()
	}, actors: restless, found: []string{"liveness no-progress"}},
	{name: "deletes no records", lies: onRequest(1, func(del *kmsg.DeleteRecordsRequest) kmsg.Response {
		t := del.Topics[0]
		if t.Partitions[0].Offset <= 0 {
			return nil
		}
		p := kmsg.DeleteRecordsResponseTopicPartition{Partition: t.Partitions[0].Partition, LowWatermark: t.Partitions[0].Offset}
		return &kmsg.DeleteRecordsResponse{Version: del.Version, Topics: []kmsg.DeleteRecordsResponseTopic{
			{Topic: t.Topic, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{p}},
		}}
	}), actors: func(b *harness, topics []*actor.Topic) {
		produceAndFetch(b, topics)
		b.run("admin", workload.Admin{Topics: topics, Every: 100 * time.Millisecond, Timeout: time.Second, DeleteRecords: true})
	}, found: []string{"retention log-start-back", "retention deleted-read"}},
	{name: "deletes records without a request", lies: onFetch(1, func(p *kmsg.FetchResponseTopicPartition) {
		if p.HighWatermark > 100 {
			p.LogStartOffset = 50
		}
	}), actors: produceAndFetch, found: []string{"retention deleted-early"}},
	{name: "forgets a setting", lies: onResponse(4, func(resp *kmsg.DescribeConfigsResponse) {
		c := &resp.Resources[0].Configs[0]
		c.Source, c.Value = kmsg.ConfigSourceDynamicTopicConfig, kmsg.StringPtr("12345")
	}), actors: func(b *harness, topics []*actor.Topic) {
		b.run("s", workload.Setting{Topic: topics[0], Every: 50 * time.Millisecond, Timeout: time.Second})
	}, found: []string{"registers not-linearizable"}},
	{name: "replaces no settings", lies: onRequest(1, func(alter *kmsg.AlterConfigsRequest) kmsg.Response {
		resp := alter.ResponseKind().(*kmsg.AlterConfigsResponse)
		one := kmsg.NewAlterConfigsResponseResource()
		one.ResourceType, one.ResourceName = alter.Resources[0].ResourceType, alter.Resources[0].ResourceName
		resp.Resources = append(resp.Resources, one)
		return resp
	}), actors: func(b *harness, topics []*actor.Topic) {
		b.run("admin", workload.Admin{Topics: topics[:1], Every: 20 * time.Millisecond, Timeout: time.Second, Configs: true})
	}, found: []string{"registers not-linearizable"}},
	{name: "omits members from a LeaveGroup response", lies: onResponse(1, func(resp *kmsg.LeaveGroupResponse) { resp.Members = nil }),
		actors: func(b *harness, topics []*actor.Topic) {
			b.run("m", member("g", topics))
			b.run("admin", workload.Admin{Topics: topics, Groups: []string{"g"}, Evicts: true, Every: 100 * time.Millisecond, Timeout: time.Second})
		}, found: []string{"failure"}},
	{name: "accepts an unsupported version", lies: onResponse(1, func(resp *kmsg.UpdateFeaturesResponse) { resp.ErrorCode, resp.Results = 0, nil }),
		actors: func(b *harness, _ []*actor.Topic) {
			operator := operations.NewOperator(b.env("operator"), time.Second)
			defer operator.Close()
			if err := operator.UpdateFeatures(true); err != nil {
				b.t.Error(err)
			}
		}, found: []string{"failure"}},
	{name: "loses a partition", lies: onResponse(5, func(resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if all := resp.Topics[i].Partitions; len(all) > 2 {
				resp.Topics[i].Partitions = all[:len(all)-1]
			}
		}
	}), actors: func(b *harness, topics []*actor.Topic) {
		b.run("admin", workload.Admin{Topics: topics, Every: 100 * time.Millisecond, Timeout: time.Second, AddPartitions: 4})
	}, found: []string{"registers partitions-lost"}},
	{name: "brings a deleted topic back", lies: func() lies {
		var gone []kmsg.MetadataResponseTopic
		return onResponse(1, func(resp *kmsg.MetadataResponse) {
			for i := range resp.Topics {
				t := &resp.Topics[i]
				if t.ErrorCode == 0 && len(gone) < 20 {
					gone = append(gone, *t)
				}
				if at := slices.IndexFunc(gone, func(g kmsg.MetadataResponseTopic) bool { return g.TopicID == t.TopicID }); at >= 0 {
					*t = gone[at]
				}
			}
		})()
	}, actors: func(b *harness, _ []*actor.Topic) {
		b.run("admin", workload.Admin{Every: 50 * time.Millisecond, Timeout: time.Second, Churn: keeps("churn", 1)})
	}, found: []string{"registers topic-back"}},
	{name: "names no leader", lies: onResponse(1, func(resp *kmsg.MetadataResponse) {
		for i := range resp.Topics {
			if all := resp.Topics[i].Partitions; len(all) > 1 {
				all[1].Leader = -1
			}
		}
	}), actors: produceAndFetch, found: []string{"liveness unserved"}},
	{name: "stops responding", lies: onFetch(1, func(p *kmsg.FetchResponseTopicPartition) {
		p.RecordBatches = nil
	}), actors: func(b *harness, topics []*actor.Topic) {
		c := consumer(topics)
		c.Lookups, c.Seeks = 0, 0
		b.run("p", producer(topics))
		b.run("stuck", c)
	}, found: []string{"liveness no-progress"}},
}

func produceAndFetch(b *harness, topics []*actor.Topic) {
	p := producer(topics)
	p.PartsMax = 1
	b.run("p1", p)
	b.run("p2", p)
	b.run("c1", consumer(topics))
	b.run("c2", consumer(topics))
}

func lookups(b *harness, topics []*actor.Topic) {
	b.run("p", producer(topics))
	c := consumer(topics)
	c.Lookups = 1000
	b.run("c", c)
}

func polls(b *harness, topics []*actor.Topic) {
	p := producer(topics)
	b.run("p1", p)
	for _, name := range []string{"c1", "c2", "c3"} {
		c := consumer(topics)
		c.Polls, c.Seeks, c.Lookups = true, 0, 0
		b.run(name, c)
	}
}

func sessions(b *harness, topics []*actor.Topic) {
	b.run("p1", producer(topics))
	c := consumer(topics)
	c.Sessions, c.Seeks, c.Lookups = true, 0, 0
	b.run("c1", c)
}

// committed returns the first committed offset in a response of any version.
func committed(resp *kmsg.OffsetFetchResponse) (offset *int64, metadata **string) {
	if len(resp.Groups) > 0 {
		p := &resp.Groups[0].Topics[0].Partitions[0]
		return &p.Offset, &p.Metadata
	}
	p := &resp.Topics[0].Partitions[0]
	return &p.Offset, &p.Metadata
}

func outsiders(b *harness, topics []*actor.Topic) {
	b.run("o1", outsider(topics))
	b.run("o2", outsider(topics))
}

func groups(b *harness, topics []*actor.Topic) { members(b, topics, 40, time.Second) }

// restless runs members that leave often, so there are several generations.
func restless(b *harness, topics []*actor.Topic) { members(b, topics, 400, 200*time.Millisecond) }

func members(b *harness, topics []*actor.Topic, leaves int, away time.Duration) {
	b.run("p", producer(topics))
	for _, name := range []string{"m1", "m2", "m3"} {
		m := member("g", topics)
		m.Leaves, m.Away = leaves, away
		b.run(name, m)
	}
}

// TestLies checks that the recorded history lets the checkers detect every falsified response. The
// same actors pass with an honest proxy.
func TestLies(t *testing.T) {
	for _, lie := range untruths {
		t.Run(lie.name, func(t *testing.T) {
			inBubble(t, 7, func(b *harness) {
				b.start()
				p := b.lie(lie.lies())
				topics := b.topics(keeps("a", 2))
				lie.actors(b, topics)
				if !strings.HasPrefix(lie.found[0], "liveness") {
					b.settling = time.Second
				}
				b.sleep(5 * time.Second)
				b.settle()
				_, report := b.verdict()
				p.close()
				b.shut()
				said := report.String()
				for _, want := range lie.found {
					if want == "failure" && len(b.recorder.Failures()) > 0 || strings.Contains(said, "violation:"+want) {
						return
					}
				}
				t.Errorf("not found, failures %v, report:\n%s", b.recorder.Failures(), said)
			})
		})
	}
}

// TestTruth is the control of TestLies.
func TestTruth(t *testing.T) {
	inBubble(t, 7, func(b *harness) {
		b.start()
		defer b.lie(lies{}).close()
		topics := b.topics(keeps("a", 2))
		produceAndFetch(b, topics)
		groups(b, topics)
		b.run("session", workload.Consumer{Topics: topics, Sessions: true, MaxWait: time.Second, Every: 50 * time.Millisecond, Timeout: time.Second})
		b.run("ids", workload.IDTaker{Every: 300 * time.Millisecond, Timeout: time.Second})
		b.run("s", workload.Setting{Topic: topics[0], Every: 50 * time.Millisecond, Timeout: time.Second})
		b.run("admin", workload.Admin{Topics: topics, Every: 100 * time.Millisecond, Timeout: time.Second, DeleteRecords: true})
		b.sleep(8 * time.Second)
		b.pass(map[history.Kind]int{history.KindProduce: 100})
	})
}
