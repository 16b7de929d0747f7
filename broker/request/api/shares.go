package api

import (
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/leader"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/groupconfig"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// This file connects the Handler to the service for share consumers (KIP-932).

func newShares(h *Handler) *leader.Service {
	c := &h.cfg
	return leader.New(leader.Config{
		Settings: c.Settings, Clock: c.Clock, Events: c.Events, Manager: c.Manager, Host: shareHost{h},
		Layers: c.Layers, CatchUp: c.CatchUp, Stop: c.Stop, Life: c.Life, Tier: c.Tier,
		RecordBytes: c.RecordBytes,
	})
}

// Shares returns the service that holds the broker's share sessions and share partitions.
func (h *Handler) Shares() *leader.Service { return h.shares }

func (h *Handler) sharesEnabled() bool { return groupconfig.ShareEnabled(h.cfg.Manager.Image()) }

// shareState handles the requests that brokers send to share coordinators (keys 83 to 87).
func (h *Handler) shareState(req *server.Request, r kmsg.Request) kmsg.Response {
	defer req.Waited(req.Now())
	ops := state.Ops(r)
	return state.NewResponse(r, ops, h.shares.Local(ops))
}

// validShareKey reports whether a FindCoordinator key names a share partition.
func validShareKey(key string) bool {
	fields := strings.Split(key, ":")
	n := len(fields)
	if n < 3 || strings.TrimSpace(strings.Join(fields[:n-2], ":")) == "" {
		return false
	}
	_, idErr := kafka.ParseUUID(fields[n-2])
	_, partitionErr := strconv.ParseInt(fields[n-1], 10, 32)
	return idErr == nil && partitionErr == nil
}

// insideForShares handles the requests that share groups send to their own broker.
func (h *Handler) insideForShares(req kmsg.Request) kmsg.Response {
	switch r := req.(type) {
	case *state.Calls:
		return &state.Replies{Results: h.shares.Do(r.Ops)}
	case *kmsg.OffsetForLeaderEpochRequest:
		return h.offsetForLeaderEpoch(nil, r)
	case *kmsg.ProduceRequest:
		out := kmsg.NewProduceResponseTopicPartition()
		if err := h.produceOwn(r); err != nil {
			out.ErrorCode, out.ErrorMessage = int16(codeOf(err, kafka.ErrInvalidRecord)), ptr(err.Error())
		}
		return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{out}}}}
	}
	return nil
}

// produceOwn appends the only batch of a request from this broker.
func (h *Handler) produceOwn(r *kmsg.ProduceRequest) error {
	topic, p := h.cfg.Manager.Image().TopicByName(r.Topics[0].Topic), &r.Topics[0].Partitions[0]
	if topic == nil {
		return kafka.ErrUnknownTopicOrPartition
	}
	hd, code := h.topicHandle(topic, p.Partition)
	if hd == nil {
		return code
	}
	if err := h.tenants.ChargeOwnBatch(topic.Name, len(p.Records)); err != nil {
		return err
	}
	policy := hd.Settings().Policy
	policy.ProduceVersion = r.Version
	info, err := batch.Validate(batch.NewCodecs(batch.Limits{}), p.Records, policy, h.cfg.Clock.Wall())
	if err != nil {
		return err
	}
	raw := p.Records
	if info.Rewritten != nil {
		raw = info.Rewritten
	}
	part := shard.ProducePart{Handle: hd, Batch: seglog.BatchOf(&info.Header), Data: buffer.Own(raw)}
	part.Batch.AppendTime = policy.TimestampType == batch.LogAppendTime
	done := make(produceResult, 1)
	(&shard.Produce{Acks: replica.AcksAll, Timeout: millis(r.TimeoutMillis), Parts: []shard.ProducePart{part}, Done: done}).Send()
	if code := life.Receive(h.cfg.Life, done); code != kafka.ErrNone {
		return code
	}
	h.stats.produced(topic.Name, len(raw), int(info.Header.Count))
	return nil
}

// produceResult receives the result of a Produce message with one batch.
type produceResult chan kafka.ErrorCode

// ProduceDone implements shard.ProduceDone.
func (r produceResult) ProduceDone(p *shard.Produce) { r <- p.Parts[0].Code }

// shareHost implements leader.Host.
type shareHost struct{ h *Handler }

func (s shareHost) Replica(t *metaimage.Topic, partition int32) (*shard.Handle, kafka.ErrorCode) {
	return s.h.topicHandle(t, partition)
}

func (s shareHost) OffsetAt(hd *shard.Handle, timestamp int64) (int64, kafka.ErrorCode) {
	q := &shard.Query{Handle: hd, Kind: shard.QueryOffset, ListOffset: replica.ListOffset{Timestamp: timestamp, CurrentLeaderEpoch: replica.NoEpoch}}
	if !q.Do() {
		return -1, kafka.ErrNotLeaderOrFollower
	}
	a := s.h.startSearch(q).finish(s.h.searchDeadline(0))
	return a.Offset, a.Code
}

func (shareHost) ReadError(err error) kafka.ErrorCode { return readError(err) }

func (s shareHost) Body(h batch.Header, raw []byte, use func(body []byte) error) error {
	return s.h.unpack.withBody(h, raw, func(body []byte) error {
		if err := checkRecords(h, body); err != nil {
			return err
		}
		return use(body)
	})
}

func (s shareHost) Records(h batch.Header, raw []byte, visit func(*batch.Record)) error {
	return s.Body(h, raw, func(body []byte) error {
		var r batch.Record
		for it := batch.Records(h, body); ; visit(&r) {
			next, ok, err := it.Next()
			if !ok || err != nil {
				return err
			}
			r = next
		}
	})
}

// checkRecords verifies that all records of a batch are readable, and that their offsets increase
// within the batch's range. A topic with moldau.compression.validate=false does not guarantee that.
func checkRecords(h batch.Header, body []byte) error {
	for it, previous := batch.Records(h, body), int32(-1); ; {
		r, ok, err := it.Next()
		if !ok {
			return err
		}
		if r.OffsetDelta <= previous || r.OffsetDelta > h.LastOffsetDelta {
			return batch.ErrCorrupt
		}
		previous = r.OffsetDelta
	}
}

func (s shareHost) StateTopic(create bool) (*metaimage.Topic, string) {
	if create {
		return s.h.topicOf(s.h.cfg.Coordinators.ByKeyType(kafka.CoordinatorShare))
	}
	return s.h.cfg.Manager.Image().TopicByName(state.TopicName), "the topic " + state.TopicName + " does not exist yet"
}

func (s shareHost) TopicPolicy(name string) tenant.Policy {
	return s.h.tenants.Tenants.At(s.h.cfg.Manager.Image()).Policy(name)
}

func (s shareHost) CreateTopic(topic kmsg.CreateTopicsRequestTopic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, createTimeoutMillis
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	for _, t := range s.h.forward(req).(*kmsg.CreateTopicsResponse).Topics {
		if code := kafka.ErrorCode(t.ErrorCode); code != kafka.ErrNone && code != kafka.ErrTopicAlreadyExists {
			return errors.New(code.Name() + ": " + deref(t.ErrorMessage))
		}
	}
	return nil
}

func (s shareHost) Send(to int32, req kmsg.Request, done func(kmsg.Response)) {
	s.h.cfg.Send(to, req, done)
}
