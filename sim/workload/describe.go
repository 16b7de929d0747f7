package workload

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// describe sends a random request that describes the cluster. It only checks that a decodable
// response arrives.
func (d *admin) describe() {
	l := d.fetcher.Link(actor.AnyNode)
	if l == nil {
		return
	}
	req, code := d.drawRequest()
	d.fetcher.SetVersion(req, actor.AnyVersion)
	op := &history.Op{Client: d.env.Name, Node: l.Node, Kind: history.KindMetadata}
	call := d.fetcher.Record(l, req, op)
	if call.Err == nil {
		d.env.Recorder.Answered(op, code(call.Resp), call.At)
	}
}

// drawRequest draws a request and a function that extracts the error code from its response.
func (d *admin) drawRequest() (kmsg.Request, func(kmsg.Response) int16) {
	fine := func(kmsg.Response) int16 { return 0 }
	switch d.env.Rand.IntN(8) {
	case 0:
		req := kmsg.NewPtrListGroupsRequest()
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.ListGroupsResponse).ErrorCode }
	case 1:
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Groups = d.Groups
		return req, fine
	case 2:
		req := kmsg.NewPtrDescribeClusterRequest()
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeClusterResponse).ErrorCode }
	case 3:
		req := kmsg.NewPtrDescribeLogDirsRequest()
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeLogDirsResponse).ErrorCode }
	case 4:
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit = 100
		for _, t := range d.Topics {
			one := kmsg.NewDescribeTopicPartitionsRequestTopic()
			one.Topic = t.Spec.Name
			req.Topics = append(req.Topics, one)
		}
		return req, fine
	case 5:
		req := kmsg.NewPtrDescribeQuorumRequest()
		one := kmsg.NewDescribeQuorumRequestTopic()
		one.Topic = "__cluster_metadata"
		one.Partitions = append(one.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
		req.Topics = append(req.Topics, one)
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeQuorumResponse).ErrorCode }
	case 6:
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "sim", "1"
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.ApiVersionsResponse).ErrorCode }
	default:
		req := kmsg.NewPtrMetadataRequest() // all topics
		return req, fine
	}
}
