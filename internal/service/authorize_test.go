package service

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

func TestShareOffsetsOmitForeignTopics(t *testing.T) {
	for allowed, want := range map[bool]int{true: 1, false: 0} { //det:ok the cases are independent
		group := kmsg.DescribeShareGroupOffsetsResponseGroup{
			Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "jobs"}},
		}
		resp := &kmsg.DescribeShareGroupOffsetsResponse{Groups: []kmsg.DescribeShareGroupOffsetsResponseGroup{group}}
		filter(nil, resp, &authorizer{rules: &acl.Authorizer{AllowUnspoken: allowed}})
		if got := len(resp.Groups[0].Topics); got != want {
			t.Errorf("allowed is %t, and the response has %d topics", allowed, got)
		}
	}
}
