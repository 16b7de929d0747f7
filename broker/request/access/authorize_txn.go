package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/kafka"
)

// This file authorizes transaction requests. A producer needs Write on its transactional ID for
// every request, in addition to permissions on the topics or groups involved.

// transactionOf requires Write on the transactional ID that a request names.
func transactionOf[R kmsg.Request](reject func(kmsg.Request, kafka.ErrorCode) kmsg.Response, id func(R) string) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		if r.May(acl.Write, acl.TransactionalID, id(req.(R))) {
			return Decision{}
		}
		return Decision{Denial: reject(req, kafka.ErrTransactionalIDAuthorizationFailed)}
	}
}

// AuthorizeAddPartitions treats version 4 and later as inter-broker requests. If a producer may not
// write to one of the topics, no partition is added.
func AuthorizeAddPartitions(r *Permissions, req kmsg.Request) Decision {
	add := req.(*kmsg.AddPartitionsToTxnRequest)
	if add.Version >= 4 {
		v := OnCluster(acl.ClusterAction)(r, req)
		if resp, ok := v.Denial.(*kmsg.AddPartitionsToTxnResponse); ok {
			resp.Transactions = nil // the top-level error code is sufficient
		}
		return v
	}
	if !r.May(acl.Write, acl.TransactionalID, add.TransactionalID) {
		return Decision{Denial: txn.Refuse(req, kafka.ErrTransactionalIDAuthorizationFailed)}
	}
	may := func(topic string) bool { return r.May(acl.Write, acl.Topic, topic) }
	if !slices.ContainsFunc(add.Topics, func(t kmsg.AddPartitionsToTxnRequestTopic) bool { return !may(t.Topic) }) {
		return Decision{}
	}
	resp := txn.Refuse(req, kafka.ErrOperationNotAttempted).(*kmsg.AddPartitionsToTxnResponse)
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if !may(resp.Topics[i].Topic) {
				resp.Topics[i].Partitions[j].ErrorCode = int16(kafka.ErrTopicAuthorizationFailed)
			}
		}
	}
	return Decision{Denial: resp}
}

// AuthorizeAddOffsets requires Write on the transactional ID and Read on the group.
func AuthorizeAddOffsets() AuthorizeFunc {
	return authorizeAll(
		transactionOf(txn.Refuse, func(r *kmsg.AddOffsetsToTxnRequest) string { return r.TransactionalID }),
		func(r *Permissions, req kmsg.Request) Decision {
			if r.May(acl.Read, acl.Group, req.(*kmsg.AddOffsetsToTxnRequest).Group) {
				return Decision{}
			}
			return Decision{Denial: txn.Refuse(req, kafka.ErrGroupAuthorizationFailed)}
		})
}

// AuthorizeEndTxn requires Write on the transactional ID.
func AuthorizeEndTxn() AuthorizeFunc {
	return transactionOf(txn.Refuse, func(r *kmsg.EndTxnRequest) string { return r.TransactionalID })
}

// AuthorizeMarkers allows brokers, and also callers with Alter on the cluster, who may abort
// hanging transactions.
func AuthorizeMarkers(r *Permissions, req kmsg.Request) Decision {
	if r.MayCluster(acl.ClusterAction) || r.MayCluster(acl.Alter) {
		return Decision{}
	}
	return Decision{Denial: group.Refuse(req, kafka.ErrClusterAuthorizationFailed)}
}

// AuthorizeTxnOffsetCommit requires Write on the transactional ID, and Read on the group and on each topic.
func AuthorizeTxnOffsetCommit() AuthorizeFunc {
	return authorizeAll(
		transactionOf(group.Refuse, func(r *kmsg.TxnOffsetCommitRequest) string { return r.TransactionalID }),
		GroupOf(acl.Read, func(r *kmsg.TxnOffsetCommitRequest) string { return r.Group }),
		each(acl.Topic, func(r *kmsg.TxnOffsetCommitRequest) *[]kmsg.TxnOffsetCommitRequestTopic { return &r.Topics },
			func(r *Permissions, t *kmsg.TxnOffsetCommitRequestTopic) bool {
				return r.MayTopic(acl.Read, t.Topic, t.TopicID)
			}))
}

// AuthorizeDescribeProducers requires Read on each topic.
func AuthorizeDescribeProducers() AuthorizeFunc {
	return each(acl.Topic, func(r *kmsg.DescribeProducersRequest) *[]kmsg.DescribeProducersRequestTopic { return &r.Topics },
		byName(acl.Read, func(t *kmsg.DescribeProducersRequestTopic) string { return t.Topic }))
}

// AuthorizeDescribeTransactions requires Describe on each transactional ID.
func AuthorizeDescribeTransactions() AuthorizeFunc {
	return each(acl.TransactionalID, func(r *kmsg.DescribeTransactionsRequest) *[]string { return &r.TransactionalIDs },
		func(r *Permissions, id *string) bool { return r.May(acl.Describe, acl.TransactionalID, *id) })
}

// AuthorizeListTransactions limits the response to the transactional IDs that the caller may
// describe.
func AuthorizeListTransactions(r *Permissions, _ kmsg.Request) Decision {
	return Decision{Amend: func(resp kmsg.Response) {
		list := resp.(*kmsg.ListTransactionsResponse)
		list.TransactionStates = slices.DeleteFunc(list.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
			return !r.May(acl.Describe, acl.TransactionalID, t.TransactionalID)
		})
	}}
}
