package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// Refuse returns the response for a request that is rejected before it reaches the Machine, for
// example with NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. It sets code in every error field
// of the response. A heartbeat during a load gets no error, so that the member stays in its group.
func (m *Machine) Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	return Refuse(req, code)
}

// Refuse returns the response that rejects a whole group API request with code. It supports every
// API of this package. For other APIs it returns a response without an error code.
func Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	switch r := resp.(type) {
	case *kmsg.ListGroupsResponse:
		r.ErrorCode = int16(code)
	case *kmsg.OffsetDeleteResponse:
		r.ErrorCode = int16(code)
	case *kmsg.OffsetCommitResponse:
		rejectCommit(req.(*kmsg.OffsetCommitRequest), r, code)
	case *kmsg.TxnOffsetCommitResponse:
		rejectTxnCommit(req.(*kmsg.TxnOffsetCommitRequest), r, code)
	case *kmsg.WriteTxnMarkersResponse:
		return rejectMarkers(req.(*kmsg.WriteTxnMarkersRequest), code)
	case *kmsg.OffsetFetchResponse:
		rejectFetch(req.(*kmsg.OffsetFetchRequest), r, code)
	case *kmsg.DeleteGroupsResponse:
		for _, id := range req.(*kmsg.DeleteGroupsRequest).Groups {
			r.Groups = append(r.Groups, kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: int16(code)})
		}
	default:
		for _, k := range kinds() {
			k.Reject(req, resp, code)
		}
	}
	return resp
}

func rejectCommit(req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, code kafka.ErrorCode) {
	for i := range req.Topics {
		t := kmsg.OffsetCommitResponseTopic{Topic: req.Topics[i].Topic, TopicID: req.Topics[i].TopicID}
		for j := range req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetCommitResponseTopicPartition{
				Partition: req.Topics[i].Partitions[j].Partition, ErrorCode: int16(code),
			})
		}
		resp.Topics = append(resp.Topics, t)
	}
}

func rejectTxnCommit(req *kmsg.TxnOffsetCommitRequest, resp *kmsg.TxnOffsetCommitResponse, code kafka.ErrorCode) {
	for i := range req.Topics {
		t := kmsg.TxnOffsetCommitResponseTopic{Topic: req.Topics[i].Topic, TopicID: req.Topics[i].TopicID}
		for j := range req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{
				Partition: req.Topics[i].Partitions[j].Partition, ErrorCode: int16(code),
			})
		}
		resp.Topics = append(resp.Topics, t)
	}
}

// rejectMarkers returns a WriteTxnMarkers response with code set on every partition.
func rejectMarkers(req *kmsg.WriteTxnMarkersRequest, code kafka.ErrorCode) *kmsg.WriteTxnMarkersResponse {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	resp.Version = req.Version
	for i := range req.Markers {
		m := kmsg.WriteTxnMarkersResponseMarker{ProducerID: req.Markers[i].ProducerID}
		for j := range req.Markers[i].Topics {
			t := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: req.Markers[i].Topics[j].Topic}
			for _, p := range req.Markers[i].Topics[j].Partitions {
				t.Partitions = append(t.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: int16(code)})
			}
			m.Topics = append(m.Topics, t)
		}
		resp.Markers = append(resp.Markers, m)
	}
	return resp
}

// rejectFetch sets code in the field that the request version defines: per group from version 8, at
// the top level from version 2, and per partition in version 1. It never returns
// COORDINATOR_NOT_AVAILABLE, which Java consumers before 3.9 treat as fatal. Kafka returns
// NOT_COORDINATOR instead, but librdkafka does not retry after that error unless the coordinator moves.
func rejectFetch(req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse, code kafka.ErrorCode) {
	if code == kafka.ErrCoordinatorNotAvailable {
		code = kafka.ErrCoordinatorLoadInProgress
	}
	if req.Version >= 8 {
		for i := range req.Groups {
			resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: req.Groups[i].Group, ErrorCode: int16(code)})
		}
		return
	}
	resp.ErrorCode = int16(code)
	if req.Version >= 2 {
		return
	}
	for i := range req.Topics {
		t := kmsg.OffsetFetchResponseTopic{Topic: req.Topics[i].Topic}
		for _, p := range req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseTopicPartition{
				Partition: p, Offset: absent, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code),
			})
		}
		resp.Topics = append(resp.Topics, t)
	}
}
