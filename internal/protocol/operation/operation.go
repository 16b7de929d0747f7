// Package operation is the envelope of the requests that Kafka has no API for. Such a request is a
// DescribeCluster request with a tagged field, which holds an Op and a JSON body. Apache Kafka ignores
// that field.
//
// To add an operation, add a row to the table of protocol extensions, and one to the dispatch table in
// broker/request/api/operations.go. The health, repair and schema requests have their own tagged fields,
// because released clients and brokers send them. Those fields get no further operations.
package operation

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Op is the number of an operation.
type Op byte

// ErrUnsupported means that the broker has ignored the envelope.
var ErrUnsupported = errors.New("the broker does not support the request, because it is not a Moldau broker")

// NewRequest returns a request. body must be encodable as JSON.
func NewRequest(op Op, body any) *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(extension.TagOperation, append([]byte{byte(op)}, encode(body)...))
	return req
}

// ParseRequest returns the Op and the body of a request. ok is false if the request has no envelope.
func ParseRequest(req *kmsg.DescribeClusterRequest) (op Op, body []byte, ok bool) {
	value := extension.Value(&req.UnknownTags, extension.TagOperation)
	if len(value) == 0 {
		return 0, nil, false
	}
	return Op(value[0]), value[1:], true
}

// NewResponse returns a successful response. result must be encodable as JSON.
func NewResponse(result any) *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.UnknownTags.Set(extension.TagOperation, encode(result))
	return resp
}

// ParseResponse decodes a response into result, or returns its error message.
func ParseResponse(resp *kmsg.DescribeClusterResponse, result any) error {
	switch value := extension.Value(&resp.UnknownTags, extension.TagOperation); {
	case resp.ErrorCode != 0 && resp.ErrorMessage != nil:
		return errors.New(*resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return fmt.Errorf("the request failed with error code %d", resp.ErrorCode)
	case value == nil:
		return ErrUnsupported
	default:
		return json.Unmarshal(value, result)
	}
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("operation: " + err.Error())
	}
	return b
}
