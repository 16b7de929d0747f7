package operations

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// QuorumProbe is an actor that sends arbitrary fetches and descriptions to all controllers, and reads their
// snapshots. The controllers' audits check the responses to the fetches and descriptions.
type QuorumProbe struct{ MetadataReader }

// quorumClient sends requests to controller listeners.
type quorumClient struct{ metadataReader }

func newQuorumClient(env *actor.Env, config MetadataReader) *quorumClient {
	c := &quorumClient{metadataReader{MetadataReader: config, env: env}}
	for _, controller := range config.Controllers {
		c.cursors = append(c.cursors, &controllerCursor{Controller: controller})
	}
	return c
}

// ask returns a controller's response, or nil.
func (c *quorumClient) ask(s *controllerCursor, req kmsg.Request) kmsg.Response {
	if !c.connected(s) {
		return nil
	}
	return s.link.RoundTripUntil(req, c.Timeout, c.env.Stop).Resp
}

func (c *quorumClient) require(holds bool, format string, args ...any) {
	if !holds {
		c.env.Recorder.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: "quorum: " + fmt.Sprintf(format, args...)})
	}
}

// rarely returns usual, and sometimes one of the other values.
func rarely[T any](env *actor.Env, usual T, others ...T) T {
	if env.Rand.IntN(12) == 0 {
		return actor.Pick(env.Rand, others...)
	}
	return usual
}

// Run implements Actor.
func (a QuorumProbe) Run(env *actor.Env) {
	c := newQuorumClient(env, a.MetadataReader)
	defer c.close()
	for s := c.cursors[0]; env.Clock.Sleep(a.Every, env.Stop); {
		switch env.Rand.IntN(8) {
		case 0:
			c.ask(actor.Pick(env.Rand, c.cursors...), &kmsg.DescribeClusterRequest{Version: 1, EndpointType: actor.Pick[int8](env.Rand, 1, 2, 2, 3)})
		case 1:
			req := DescribeQuorumRequest()
			t := &req.Topics[0]
			t.Topic, t.Partitions[0].Partition = rarely(env, t.Topic, "other"), rarely[int32](env, 0, 1)
			t.Partitions = rarely(env, t.Partitions, nil)
			req.Topics = rarely(env, req.Topics, nil)
			c.ask(actor.Pick(env.Rand, s, actor.Pick(env.Rand, c.cursors...)), req)
		default:
			if !c.probe(s) {
				s = actor.Pick(env.Rand, c.cursors...)
			}
		}
	}
}

// DescribeQuorumRequest returns a request that describes the metadata quorum.
func DescribeQuorumRequest() *kmsg.DescribeQuorumRequest {
	return &kmsg.DescribeQuorumRequest{Version: describeQuorumVersion, Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: kafka.MetadataTopicName, Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}}
}

// probe fetches near the end of the log or anywhere before, with any epochs and limits. It reports whether
// the controller serves fetches.
func (c *quorumClient) probe(s *controllerCursor) bool {
	env, draw, req := c.env, c.env.Rand, s.request()
	req.Version, req.ClusterID = actor.Pick[int16](draw, 12, 13, 14, 15, 16, metadataFetchVersion), rarely(env, nil, new("other"))
	req.ReplicaID = actor.Pick[int32](draw, -1, 0, 100, 101)
	req.ReplicaState.ID, req.MaxWaitMillis, req.MinBytes = req.ReplicaID, actor.Pick[int32](draw, 0, 0, 20), actor.Pick[int32](draw, 0, 1, 500)
	req.MaxBytes = actor.Pick[int32](draw, 0, 200, metadataFetchBytes)
	t := &req.Topics[0]
	p := &t.Partitions[0]
	p.FetchOffset = max(actor.Pick(draw, 0, s.position, s.position+draw.Int64N(9)-6, draw.Int64N(s.position+1)), 0)
	p.LastFetchedEpoch, p.CurrentLeaderEpoch = actor.Pick(draw, s.epoch, s.epoch+1, draw.Int32N(s.epoch+1)), rarely(env, actor.Pick(draw, -1, s.epoch), s.epoch-1, s.epoch+1, 0)
	p.PartitionMaxBytes, p.ReplicaDirectoryID[0], p.Partition = actor.Pick[int32](draw, 400, metadataFetchBytes), actor.Pick[byte](draw, 1, 2), rarely[int32](env, 0, 0, 1)
	if draw.IntN(30) == 0 {
		t.Topic, t.TopicID[0] = "other", 9
	}
	t.Partitions = rarely(env, t.Partitions, t.Partitions, nil)
	resp, _ := c.ask(s, req).(*kmsg.FetchResponse)
	if resp == nil || len(resp.Topics) == 0 {
		return resp != nil
	}
	got := &resp.Topics[0].Partitions[0]
	s.position, s.epoch = max(s.position, got.HighWatermark), max(got.CurrentLeader.LeaderEpoch, 0)
	if got.SnapshotID.EndOffset >= 0 && draw.IntN(4) == 0 {
		c.readSnapshot(s, kmsg.FetchSnapshotRequestTopicPartitionSnapshotID{EndOffset: got.SnapshotID.EndOffset, Epoch: got.SnapshotID.Epoch})
	}
	return got.ErrorCode != int16(kafka.ErrNotLeaderOrFollower)
}

// readSnapshot reads a snapshot in chunks, and one position after its end (KIP-630). A newer snapshot may
// replace it at any time.
func (c *quorumClient) readSnapshot(s *controllerCursor, id kmsg.FetchSnapshotRequestTopicPartitionSnapshotID) {
	var file []byte
	for size := int64(1); ; {
		position, limit := int64(len(file)), actor.Pick[int32](c.env.Rand, 0, 700, 2000, metadataFetchBytes)
		resp, _ := c.ask(s, &kmsg.FetchSnapshotRequest{Version: 1, MaxBytes: limit, Topics: []kmsg.FetchSnapshotRequestTopic{{
			Topic: kafka.MetadataTopicName, Partitions: []kmsg.FetchSnapshotRequestTopicPartition{{CurrentLeaderEpoch: -1, SnapshotID: id, Position: position}},
		}}}).(*kmsg.FetchSnapshotResponse)
		if resp == nil {
			return
		}
		got := &resp.Topics[0].Partitions[0]
		switch code := kafka.ErrorCode(got.ErrorCode); {
		case code == kafka.ErrSnapshotNotFound || code == kafka.ErrUnknownServerError:
			return
		case position == size:
			_, err := metarecord.DecodeCheckpoint(file, func(metarecord.Record) error { return nil })
			c.require(err == nil && code == kafka.ErrPositionOutOfRange, "the end of snapshot %d has the error %s, and its contents %v", id.EndOffset, code.Name(), err)
			return
		}
		size, file = got.Size, append(file, got.Bytes...)
		valid := got.ErrorCode == 0 && got.Position == position && got.SnapshotID.EndOffset == id.EndOffset && len(got.Bytes) > 0 && len(got.Bytes) <= int(max(limit, 1))
		if c.require(valid, "snapshot %d has a wrong chunk at position %d", id.EndOffset, position); !valid {
			return
		}
	}
}
