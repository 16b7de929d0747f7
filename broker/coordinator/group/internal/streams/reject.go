package streams

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// rejection is the error of a request. The messages match Kafka's.
type rejection struct {
	code    kafka.ErrorCode
	message *string
}

func reject(code kafka.ErrorCode, format string, args ...any) *rejection {
	return &rejection{code, new(message(format, args...))}
}

// message formats a text for a response. The text may quote a client's strings, so it is cut to fit
// into a protocol string.
func message(format string, args ...any) string {
	return fmt.Sprintf("%.4000s", fmt.Sprintf(format, args...))
}

func invalid(format string, args ...any) *rejection {
	return reject(kafka.ErrInvalidRequest, format, args...)
}

// Reject sets code in every error field of resp, if req is a request of this type.
func Reject(req kmsg.Request, resp kmsg.Response, code kafka.ErrorCode) {
	(&rejection{code: code}).fill(req, resp)
}

func (e *rejection) fill(req kmsg.Request, resp kmsg.Response) {
	switch resp := resp.(type) {
	case *kmsg.StreamsGroupHeartbeatResponse:
		resp.Default()
		resp.ErrorCode, resp.ErrorMessage, resp.Status = int16(e.code), e.message, []status{}
	case *kmsg.StreamsGroupTopologyDescriptionUpdateResponse:
		resp.ErrorCode, resp.ErrorMessage = int16(e.code), e.message
	case *kmsg.StreamsGroupDescribeResponse:
		for _, id := range req.(*kmsg.StreamsGroupDescribeRequest).Groups {
			resp.Groups = append(resp.Groups, e.described(id))
		}
	}
}

func (e *rejection) described(id string) kmsg.StreamsGroupDescribeResponseGroup {
	out := kmsg.NewStreamsGroupDescribeResponseGroup()
	out.Group, out.ErrorCode, out.ErrorMessage = id, int16(e.code), e.message
	return out
}
