package stateapi

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// NewListRequest returns a request for the state topics that the caller may describe.
func NewListRequest() *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(extension.TagStateTopicList, nil)
	return req
}

// IsListRequest reports whether NewListRequest has created a request.
func IsListRequest(req *kmsg.DescribeClusterRequest) bool {
	return extension.Has(&req.UnknownTags, extension.TagStateTopicList)
}

// SetList adds the names of state topics to a response.
func SetList(resp *kmsg.DescribeClusterResponse, topics []string) {
	resp.UnknownTags.Set(extension.TagStateTopicList, []byte(strings.Join(topics, " ")))
}

// List returns the state topics in a response. It is empty if the broker has ignored the request's field.
func List(resp *kmsg.DescribeClusterResponse) (topics []string) {
	resp.UnknownTags.Each(func(key uint32, value []byte) {
		if key == extension.TagStateTopicList {
			topics = strings.Fields(string(value))
		}
	})
	return topics
}
