package txn

import (
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleDescribe handles DescribeTransactions (key 65), version 0.
func (m *Machine) handleDescribe(req *coord.Request, r *kmsg.DescribeTransactionsRequest) {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range r.TransactionalIDs {
		out := kmsg.NewDescribeTransactionsResponseTransactionState()
		out.TransactionalID = id
		x := m.txns[id]
		switch {
		case id == "":
			out.ErrorCode = int16(kafka.ErrInvalidRequest)
		case x == nil:
			out.ErrorCode = int16(kafka.ErrTransactionalIDNotFound)
		default:
			out.State, out.TimeoutMillis, out.StartTimestamp = x.state.String(), x.timeout, x.startMs
			out.ProducerID, out.ProducerEpoch = x.producerID, x.epoch
			for _, p := range x.partitions {
				if n := len(out.Topics); n == 0 || out.Topics[n-1].Topic != p.topic {
					topic := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
					topic.Topic = p.topic
					out.Topics = append(out.Topics, topic)
				}
				topic := &out.Topics[len(out.Topics)-1]
				topic.Partitions = append(topic.Partitions, p.index)
			}
		}
		resp.TransactionStates = append(resp.TransactionStates, out)
	}
	m.replyCommitted(req, resp)
}

// handleList handles ListTransactions (key 66), versions 0 to 2. All versions filter by state and
// producer ID. Version 1 adds a duration filter (KIP-994), and version 2 adds a transactional ID
// pattern (KIP-1152).
func (m *Machine) handleList(req *coord.Request, r *kmsg.ListTransactionsRequest) {
	resp := kmsg.NewPtrListTransactionsResponse()
	var known []State
	for _, name := range r.StateFilters {
		s := Empty
		for s < states && s.String() != name {
			s++
		}
		if s == states {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
			continue
		}
		known = append(known, s)
	}
	var pattern *regexp.Regexp
	if r.Version >= 2 && r.TransactionalIDPattern != nil && *r.TransactionalIDPattern != "" {
		var err error
		if pattern, err = regexp.Compile("^(?:" + *r.TransactionalIDPattern + ")$"); err != nil {
			resp.ErrorCode = int16(kafka.ErrInvalidRegularExpression)
			m.reply(req, resp)
			return
		}
	}
	ids := make([]string, 0, len(m.txns))
	for id, x := range m.txns { //det:ok sorted below
		switch {
		case len(r.StateFilters) > 0 && !slices.Contains(known, x.state),
			len(r.ProducerIDFilters) > 0 && !slices.Contains(r.ProducerIDFilters, x.producerID),
			r.Version >= 1 && r.DurationFilterMillis >= 0 && (x.startMs < 0 || m.now.Wall-x.startMs <= r.DurationFilterMillis),
			pattern != nil && !pattern.MatchString(id):
			continue
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		out := kmsg.NewListTransactionsResponseTransactionState()
		out.TransactionalID, out.ProducerID, out.TransactionState = id, m.txns[id].producerID, m.txns[id].state.String()
		resp.TransactionStates = append(resp.TransactionStates, out)
	}
	m.replyCommitted(req, resp)
}
