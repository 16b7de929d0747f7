package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/share/leader"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// shareMemberIDMax is the maximum length of a member ID in a share group.
const shareMemberIDMax = 36

// shareAcknowledge handles ShareAcknowledge (key 79). v2 adds the renewal of locks (KIP-1222).
func (h *Handler) shareAcknowledge(req *server.Request, r *kmsg.ShareAcknowledgeRequest) kmsg.Response {
	c := h.newShareCall(req, r.GroupID, r.MemberID, r.ShareSessionEpoch, r.IsRenewAck)
	code, message := c.check()
	var ss *leader.Session
	switch {
	case code != kafka.ErrNone:
	case r.ShareSessionEpoch == leader.EpochOpen:
		code = kafka.ErrInvalidShareSessionEpoch
	default:
		ss, code = h.shares.Begin(&c.session)
	}
	if ss == nil {
		return &kmsg.ShareAcknowledgeResponse{ErrorCode: int16(code), ErrorMessage: nullable(message)}
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			addAcks(c, kafka.TopicPartition{Topic: t.TopicID, Partition: p.Partition}, p.AcknowledgementBatches)
		}
	}
	since := req.Now()
	h.shares.Acknowledge(ss, c.acks, req.Conn.Closed())
	req.Waited(since)
	c.end(ss)

	resp := &kmsg.ShareAcknowledgeResponse{AcquisitionLockTimeoutMillis: c.lockMillis()}
	for _, rows := range c.rows(nil) {
		t := kmsg.ShareAcknowledgeResponseTopic{TopicID: rows[0].ID.Topic}
		for _, row := range rows {
			p := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: row.ID.Partition, ErrorCode: int16(row.acks.Code), ErrorMessage: nullable(row.acks.Message)}
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = c.currentLeader(row.ID, row.acks.Code)
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	for _, e := range c.endpoints() {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: e.node, Host: e.host, Port: e.port, Rack: nullable(e.rack)})
	}
	return resp
}

// shareCall holds what ShareFetch and ShareAcknowledge requests have in common.
type shareCall struct {
	h        *Handler
	key      int16
	listener string
	may      access.Permissions
	session  leader.Request
	typeMax  int8 // the highest valid acknowledgement type
	acks     []leader.Acks
	acked    map[kafka.TopicPartition]int // index in acks
	leaders  []*metaimage.Partition       // the partitions whose leaders the response names

	groupRevoked bool // the client has lost the permission on its group during the request
}

func (h *Handler) newShareCall(req *server.Request, group, member *string, epoch int32, renews bool) *shareCall {
	c := &shareCall{
		h: h, key: req.Key, listener: req.Conn.Listener.Name, may: h.accessFor(req), typeMax: window.Reject,
		session: leader.Request{Group: deref(group), Member: deref(member), Epoch: epoch, Conn: req.Conn},
	}
	if renews {
		c.typeMax = window.Renew
	}
	return c
}

// check returns the error that rejects the whole request, or ErrNone.
func (c *shareCall) check() (kafka.ErrorCode, string) {
	switch {
	case !c.h.sharesEnabled():
		return kafka.ErrUnsupportedVersion, ""
	case c.session.Group == "":
		return kafka.ErrInvalidRequest, "Invalid group id in the request."
	case !c.may.May(acl.Read, acl.Group, c.session.Group):
		c.may.AuditDenied(c.key)
		return kafka.ErrGroupAuthorizationFailed, ""
	case c.session.Member == "" || len(c.session.Member) > shareMemberIDMax:
		return kafka.ErrInvalidRequest, "Invalid member id in the request."
	}
	return kafka.ErrNone, ""
}

// wireAck is the acknowledgement batch of either request.
type wireAck interface {
	kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch | kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
}

// addAcks validates and authorizes the acknowledgements of one partition.
func addAcks[B wireAck](c *shareCall, id kafka.TopicPartition, batches []B) {
	if at, twice := c.acked[id]; twice {
		c.acks[at].Code = kafka.ErrInvalidRequest
		return
	}
	a := leader.Acks{ID: id, Acks: make([]window.Ack, len(batches))}
	for i := range batches {
		b := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(batches[i])
		a.Acks[i] = window.Ack{Range: window.Range{First: b.FirstOffset, Last: b.LastOffset}, Types: b.AcknowledgeTypes}
	}
	switch t := c.h.cfg.Manager.Image().Topic(id.Topic); {
	case t == nil:
		a.Code = kafka.ErrUnknownTopicID
	case !window.ValidAcks(a.Acks, c.typeMax):
		a.Code = kafka.ErrInvalidRequest
	case !c.mayRead(t.Name):
		a.Code = kafka.ErrTopicAuthorizationFailed
	}
	if c.acked == nil {
		c.acked = map[kafka.TopicPartition]int{}
	}
	c.acked[id], c.acks = len(c.acks), append(c.acks, a)
}

// end closes the session if the request asks for that.
func (c *shareCall) end(ss *leader.Session) {
	if c.session.Epoch == leader.EpochClose {
		c.h.shares.End(ss)
	}
}

func (c *shareCall) lockMillis() int32 {
	return int32(c.h.shares.LockDuration(c.session.Group).Milliseconds())
}

// currentLeader returns a partition's leader if one of the codes sends the client there (KIP-951).
// As in Kafka, it returns zeros otherwise.
func (c *shareCall) currentLeader(id kafka.TopicPartition, codes ...kafka.ErrorCode) (leaderID, epoch int32) {
	for _, code := range codes {
		if code != kafka.ErrNotLeaderOrFollower && code != kafka.ErrFencedLeaderEpoch {
			continue
		}
		p := c.h.cfg.Manager.Image().Partition(id)
		if p == nil || p.Leader == metaimage.NoLeader {
			return -1, -1
		}
		c.leaders = append(c.leaders, p)
		return p.Leader, p.LeaderEpoch
	}
	return 0, 0
}

func (c *shareCall) endpoints() []endpoint {
	return c.h.leaderEndpoints(c.leaders, c.listener)
}

// nullable returns nil for the empty string.
func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
