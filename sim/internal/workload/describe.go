package workload

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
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
		return kmsg.NewPtrListGroupsRequest(), func(resp kmsg.Response) int16 { return resp.(*kmsg.ListGroupsResponse).ErrorCode }
	case 1:
		return &kmsg.DescribeGroupsRequest{Groups: d.Groups}, fine
	case 2:
		return kmsg.NewPtrDescribeClusterRequest(), func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeClusterResponse).ErrorCode }
	case 3:
		return kmsg.NewPtrDescribeLogDirsRequest(), func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeLogDirsResponse).ErrorCode }
	case 4:
		req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100}
		for _, t := range d.Topics {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: t.Spec.Name})
		}
		return req, fine
	case 5:
		return operations.DescribeQuorumRequest(), func(resp kmsg.Response) int16 { return resp.(*kmsg.DescribeQuorumResponse).ErrorCode }
	case 6:
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "sim", "1"
		return req, func(resp kmsg.Response) int16 { return resp.(*kmsg.ApiVersionsResponse).ErrorCode }
	default:
		return kmsg.NewPtrMetadataRequest(), fine // all topics
	}
}
