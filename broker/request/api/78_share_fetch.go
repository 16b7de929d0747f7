package api

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/share/leader"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/server"
)

// shareSessionRetry is the interval at which a request looks for a free share session.
const shareSessionRetry = 100 * time.Millisecond

// shareFetch handles ShareFetch (key 78), which applies acknowledgements and acquires records. v2
// adds the acquire mode (KIP-1206) and the renewal of locks (KIP-1222).
func (h *Handler) shareFetch(req *server.Request) (server.Body, bool, error) {
	decoded, n, err := decode(h.guard, &h.gate, req)
	if err != nil {
		return nil, false, err
	}
	h.gate.leave(n) // the request waits for other clients
	r := decoded.(*kmsg.ShareFetchRequest)
	c := h.newShareCall(req, r.GroupID, r.MemberID, r.ShareSessionEpoch, r.IsRenewAck)
	payer := h.quotas.PayerOf(req)
	begun := payer.Worked(req)
	req.Release()
	ss, code, message := c.beginFetch(r, req.Conn.Closed())
	if ss == nil {
		return &kmsg.ShareFetchResponse{Version: r.Version, ErrorCode: int16(code), ErrorMessage: nullable(message)}, false, nil
	}
	member := h.tenants.LimitMemberFetch(req.Conn, &r.MaxBytes)
	f := &leader.Fetch{
		Acks: c.acks, MaxWait: min(millis(r.MaxWaitMillis), waitMax),
		MaxBytes: h.responseBudget(r.MaxBytes).left, Memory: req.Conn.Claim(),
		MaxRecords: int64(r.MaxRecords), BatchSize: int64(r.BatchSize), Exact: r.ShareAcquireMode == 1, Allowed: c.mayRead, Gone: req.Conn.Closed(),
	}
	f.Renew = c.renew
	f.MaxBytes = h.quotas.LimitShareFetch(payer, f.MaxBytes)
	f.MinBytes = min(int(r.MinBytes), f.MaxBytes)
	if r.ShareSessionEpoch == leader.EpochClose {
		f.MaxRecords = 0
	}
	since := req.Now()
	results := h.shares.Fetch(ss, f)
	req.Waited(since)
	c.end(ss)
	e := c.encodeFetch(results)
	if size := e.bytes(); payer.Charged() || member != nil {
		e.throttle(max(h.quotas.Pay(payer, quota.Fetch, float64(size)), h.quotas.PayTime(payer, req, begun),
			h.tenants.ChargeMemberFetch(req.Conn, member, int(size))))
	}
	return e, false, nil
}

// beginFetch validates a request and returns its session, or an error.
func (c *shareCall) beginFetch(r *kmsg.ShareFetchRequest, gone <-chan struct{}) (*leader.Session, kafka.ErrorCode, string) {
	if code, message := c.check(); code != kafka.ErrNone {
		return nil, code, message
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := kafka.TopicPartition{Topic: t.TopicID, Partition: p.Partition}
			c.session.Add = append(c.session.Add, id)
			if len(p.AcknowledgementBatches) > 0 {
				addAcks(c, id, p.AcknowledgementBatches)
			}
		}
	}
	for _, t := range r.ForgottenTopicsData {
		for _, p := range t.Partitions {
			c.session.Forget = append(c.session.Forget, kafka.TopicPartition{Topic: t.TopicID, Partition: p})
		}
	}
	switch {
	case r.IsRenewAck && (r.MaxBytes != 0 || r.MinBytes != 0 || r.MaxRecords != 0 || r.MaxWaitMillis != 0):
		return nil, kafka.ErrInvalidRequest, "maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true"
	case r.ShareSessionEpoch == leader.EpochOpen && len(c.acks) > 0:
		return nil, kafka.ErrInvalidRequest, ""
	}
	// A client would repeat the request immediately, so wait for a free session.
	for left := min(millis(r.MaxWaitMillis), waitMax); ; left -= shareSessionRetry {
		ss, code := c.h.shares.Begin(&c.session)
		if code != kafka.ErrShareSessionLimitReached || left <= 0 || !c.h.cfg.Clock.Sleep(min(left, shareSessionRetry), gone) {
			return ss, code, ""
		}
	}
}

// renew applies the newest ACLs, and reports whether they have changed.
func (c *shareCall) renew() bool {
	changed := c.h.cfg.Access.Renew(&c.may, c.h.cfg.Manager.Image)
	if changed {
		c.groupRevoked = !c.may.May(acl.Read, acl.Group, c.session.Group)
	}
	return changed
}

// mayRead reports whether the client may read a topic, and audits a denial.
func (c *shareCall) mayRead(topic string) bool {
	if !c.groupRevoked && c.may.May(acl.Read, acl.Topic, topic) {
		return true
	}
	c.may.AuditDenied(c.key)
	return false
}

// shareRow is one partition of a ShareFetch response.
type shareRow struct {
	leader.Fetched
	acks *leader.Acks
}

// rows joins the results of the fetch and of the acknowledgements, grouped by topic.
func (c *shareCall) rows(results []leader.Fetched) (topics [][]shareRow) {
	rows := make([]shareRow, 0, len(results)+len(c.acks))
	for _, r := range results {
		rows = append(rows, shareRow{Fetched: r})
	}
	for i := range c.acks {
		rows = append(rows, shareRow{leader.Fetched{ID: c.acks[i].ID}, &c.acks[i]})
	}
	slices.SortStableFunc(rows, func(a, b shareRow) int {
		return cmp.Or(bytes.Compare(a.ID.Topic[:], b.ID.Topic[:]), cmp.Compare(a.ID.Partition, b.ID.Partition))
	})
	for _, r := range rows {
		if len(topics) == 0 || topics[len(topics)-1][0].ID.Topic != r.ID.Topic {
			topics = append(topics, nil)
		}
		t := &topics[len(topics)-1]
		if n := len(*t); n > 0 && (*t)[n-1].ID == r.ID {
			(*t)[n-1].acks = r.acks
		} else {
			*t = append(*t, r)
		}
	}
	return topics
}

// encodeFetch encodes the response. The records are sent from the log's files.
func (c *shareCall) encodeFetch(results []leader.Fetched) *fetchEncoder {
	e := &fetchEncoder{w: writer{dst: make([]byte, 0, 256), flexible: true}}
	w := &e.w
	w.int32(0) // throttle time: see fetchEncoder.throttle
	w.int16(0)
	w.nullString("")
	w.int32(c.lockMillis())
	topics := c.rows(results)
	w.count(len(topics))
	for _, rows := range topics {
		w.uuid(rows[0].ID.Topic)
		w.count(len(rows))
		for i := range rows {
			c.encodeRow(e, &rows[i])
		}
		w.noTags()
	}
	ends := c.endpoints()
	w.count(len(ends))
	for _, end := range ends {
		w.int32(end.node)
		w.string(end.host)
		w.int32(end.port)
		w.nullString(end.rack)
		w.noTags()
	}
	w.noTags()
	return e
}

func (c *shareCall) encodeRow(e *fetchEncoder, r *shareRow) {
	w := &e.w
	var acks leader.Acks
	if r.acks != nil {
		acks = *r.acks
	}
	w.int32(r.ID.Partition)
	w.int16(int16(r.Code))
	w.nullString(r.Message)
	w.int16(int16(acks.Code))
	w.nullString(acks.Message)
	id, epoch := c.currentLeader(r.ID, r.Code, acks.Code)
	w.int32(id)
	w.int32(epoch)
	w.noTags()
	if r.Extent == nil {
		w.count(0)
	} else {
		w.count(int(r.Extent.Len))
		e.cuts, e.extents = append(e.cuts, len(w.dst)), append(e.extents, r.Extent)
	}
	w.count(len(r.Acquired))
	for _, a := range r.Acquired {
		w.int64(a.First)
		w.int64(a.Last)
		w.int16(a.Count)
		w.noTags()
	}
	w.noTags()
	if r.Code != kafka.ErrNone {
		c.h.stats.FailedFetch.Add(1)
	}
	if t := c.h.cfg.Manager.Image().Topic(r.ID.Topic); t != nil && r.Extent != nil {
		stats := c.h.stats.topic(t.Name)
		stats.Fetches.Add(1)
		stats.BytesOut.Add(uint64(r.Extent.Len))
	}
}
