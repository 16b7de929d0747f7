package schemaapi

import (
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Request returns a Page if Read is set, and otherwise the broker's Report for the topic. A Page
// requires ClusterAction. A Report can quote records, so it requires Read on the topic.
type Request struct {
	Topic string `json:"topic"`
	Read  *Read  `json:"read,omitempty"`
}

// Read requests the committed records of the registry's topic.
type Read struct {
	// Generation and From are Generation and Next of the previous page, or zero.
	Generation string `json:"generation"`
	From       int64  `json:"from"`
	// Confirm makes the leader verify with the controller that it has not been replaced.
	Confirm bool `json:"confirm"`
}

// Page is a part of the registry's topic.
type Page struct {
	// Generation changes whenever the log may have been replaced or truncated.
	Generation string `json:"generation"`
	// First is set if the page starts the log, and earlier pages are void. Last is set if it ends the log.
	First   bool     `json:"first"`
	Last    bool     `json:"last"`
	Next    int64    `json:"next"`
	Records []Record `json:"records"`
	// Compacted is set if compaction has removed records from the page's range.
	Compacted bool `json:"compacted"`
	// Mirror is set for a mirror topic, which may lag behind its source.
	Mirror bool `json:"mirror"`
}

// Record is a record of a Page.
type Record struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// Report describes the violations that one broker has found in a topic since it started.
type Report struct {
	Topic string `json:"topic"`
	// Rejected and Accepted count the invalid keys and values by the fate of their batches.
	Rejected uint64 `json:"rejected"`
	Accepted uint64 `json:"accepted"`
	// Unchecked counts the batches whose schemas could not be looked up in time.
	Unchecked uint64 `json:"unchecked"`
	// Failure is the reason why lookups currently fail.
	Failure string `json:"failure,omitempty"`
	// Clients lists the most recent senders of invalid records.
	Clients []Violations `json:"clients"`
}

// Client identifies a producer.
type Client struct {
	ID        string `json:"clientId"`
	Principal string `json:"principal"`
	Host      string `json:"host"`
}

// Violations describes the invalid keys and values of one client.
type Violations struct {
	Client
	Rejected uint64 `json:"rejected"`
	Accepted uint64 `json:"accepted"`
	// LastMs and Reason describe the most recent invalid batch.
	LastMs int64  `json:"lastMs"`
	Reason string `json:"reason"`
}

// ErrUnsupported means that a broker ignored a Request.
var ErrUnsupported = errors.New("the broker does not report schema violations: it is Apache Kafka or an older release")

// Encode returns the Kafka request that carries r.
func (r Request) Encode() *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	text, _ := json.Marshal(r) // a plain struct
	req.UnknownTags.Set(extension.TagSchemas, text)
	return req
}

// ParseRequest decodes a request. It returns ErrUnsupported if req carries none.
func ParseRequest(req *kmsg.DescribeClusterRequest) (r Request, err error) {
	err = decode(&req.UnknownTags, &r)
	return r, err
}

// NewResponse returns a successful response.
func NewResponse[T Page | Report](result *T) *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	text, _ := json.Marshal(result) // plain structs
	resp.UnknownTags.Set(extension.TagSchemas, text)
	return resp
}

// ParseResponse decodes a response without an error code.
func ParseResponse[T Page | Report](resp *kmsg.DescribeClusterResponse) (*T, error) {
	result := new(T)
	return result, decode(&resp.UnknownTags, result)
}

func decode(tags *kmsg.Tags, into any) error {
	err := ErrUnsupported
	tags.Each(func(key uint32, value []byte) {
		if key == extension.TagSchemas {
			err = json.Unmarshal(value, into)
		}
	})
	return err
}
