// Package healthapi defines the requests that carry the health of nodes and services (ADR 0099).
//
// A health request is a DescribeCluster request with a tagged field that holds JSON. Apache Kafka and
// older releases ignore that field. Each request concerns the broker that receives it.
package healthapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/extension"
)

const (
	// RequestBytesMax limits a request, and therefore the report of a service.
	RequestBytesMax = 128 << 10
	// Interval is the time between two reports of a service.
	Interval = 3 * time.Second
	// Silence is the time without a report after which a service counts as down.
	Silence = 15 * time.Second
)

// Op is the kind of a request.
type Op string

// The requests.
const (
	OpReport   Op = extension.OpHealthReport   // returns a Node
	OpAnnounce Op = extension.OpHealthAnnounce // stores Request.Service
	OpForget   Op = extension.OpHealthForget   // removes the services whose URL is Request.Name; returns whether there were any
	OpFile     Op = extension.OpHealthFile     // returns the contents of Request.Name, which is one of Files
	OpProfile  Op = extension.OpHealthProfile  // returns the Profile that Request.Profile selects
)

// Permission returns the operation on the cluster that a request requires.
func (op Op) Permission() acl.Operation {
	if op == OpReport || op == OpAnnounce || op == OpProfile {
		return acl.Describe
	}
	return acl.Alter
}

// Files returns the names of a node's diagnostic files.
func Files() []string { return []string{"metrics.txt", "goroutine.pprof", "heap.pprof", "cpu.pprof"} }

// Request is a health request.
type Request struct {
	Op      Op       `json:"op"`
	Name    string   `json:"name,omitempty"`
	Service *Service `json:"service,omitempty"`
	// HostOnly limits a report to ID and Host, which are cheap.
	HostOnly bool `json:"hostOnly,omitempty"`
	// UsageOnly limits a report to ID, Usage and Services, which are cheap.
	UsageOnly bool            `json:"usageOnly,omitempty"`
	Profile   *ProfileRequest `json:"profile,omitempty"`
}

// Node is a broker's report.
type Node struct {
	ID       int32  `json:"id"`
	Version  string `json:"version"`
	FilesMax int    `json:"filesMax"` // the limit on open files, or 0 if it is unknown
	// Problems has the conditions that /readyz lists.
	Problems []string `json:"problems,omitempty"`
	// LagUnknown reports that the broker has no recent measurement of consumer lag.
	LagUnknown bool `json:"lagUnknown,omitempty"`
	Host       Host `json:"host,omitzero"`
	// HTTP is nil for Request.HostOnly and Request.UsageOnly.
	HTTP *Endpoint `json:"http,omitempty"`
	Metrics
	Services []Service `json:"services,omitempty"`
	// Usage is set only for Request.UsageOnly.
	Usage *Usage `json:"usage,omitempty"`
}

// Service is the report of one instance of a service.
type Service struct {
	Kind       string     `json:"kind"`
	URL        string     `json:"url"`
	UptimeMs   int64      `json:"uptimeMs"`
	Unready    string     `json:"unready,omitempty"` // why the instance is not ready
	Stopped    bool       `json:"stopped,omitempty"` // the instance was shut down on purpose
	ScrapeAuth ScrapeAuth `json:"scrapeAuth,omitempty"`
	// Level is the highest cluster level that the instance supports. Version 0.5.0 reports none.
	Level int `json:"level,omitempty"`
	// Group is equal among the instances that call each other.
	Group string `json:"group,omitempty"`
	Usage *Usage `json:"usage,omitempty"`
	Masks []Mask `json:"masks,omitempty"` // of a console
	Metrics

	// The broker sets the remaining fields.

	AgeMs int64 `json:"ageMs"`
	// Node is the node that runs the instance as a child process. Exit is the reason why that process
	// exited, until its successor is ready.
	Node *int32 `json:"node,omitempty"`
	Exit string `json:"exit,omitempty"`
	// Principal sent the report. Trusted is set if it may alter the cluster, and for a child process.
	Principal string `json:"principal,omitempty"`
	Trusted   bool   `json:"trusted,omitempty"`
}

// Down reports whether the instance has crashed, is frozen, or cannot reach the cluster.
func (s *Service) Down() bool {
	return !s.Stopped && (s.Exit != "" || s.AgeMs > Silence.Milliseconds())
}

// Metrics holds the series that may indicate a problem.
type Metrics struct {
	Samples []Sample `json:"samples,omitempty"`
	// Incomplete is the reason why some series are missing.
	Incomplete string `json:"incomplete,omitempty"`
}

// UnknownTopic is the topic label of the topics that the metadata does not contain. It is not a valid topic name.
const UnknownTopic = "(unknown)"

// Sample is the value of one series.
type Sample struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels,omitempty"`
	Value  float64           `json:"value"`
	// UnchangedMs is the time since the first of the consecutive reports with this value.
	UnchangedMs int64 `json:"unchangedMs"`
}

// ErrUnsupported means that a broker ignored a health request.
var ErrUnsupported = errors.New("the broker does not report its health: it is Apache Kafka, an embedded broker or an older release")

// NewRequest encodes a request.
func NewRequest(r Request) (*kmsg.DescribeClusterRequest, error) {
	body, err := json.Marshal(r)
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(extension.TagHealth, body)
	return req, err
}

// ParseResponse decodes a response without an error code into result.
func ParseResponse(resp *kmsg.DescribeClusterResponse, result any) error {
	body := extension.Value(&resp.UnknownTags, extension.TagHealth)
	if body == nil {
		return ErrUnsupported
	}
	return json.Unmarshal(body, result)
}

// ParseRequest decodes a request. ok is false if it is no health request.
func ParseRequest(req *kmsg.DescribeClusterRequest) (r Request, ok bool, err error) {
	body := extension.Value(&req.UnknownTags, extension.TagHealth)
	switch {
	case body == nil:
		return r, false, nil
	case len(body) > RequestBytesMax:
		return r, true, fmt.Errorf("the request exceeds %d bytes", RequestBytesMax)
	}
	err = json.Unmarshal(body, &r)
	return r, true, err
}

// NewResponse returns a successful response with a JSON body.
func NewResponse(body []byte) *kmsg.DescribeClusterResponse {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.UnknownTags.Set(extension.TagHealth, body)
	return resp
}
