package peerhealth

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Report is a broker's part of a heartbeat.
type Report struct {
	// Reached and Unreachable are the results of recent probes. Both are empty in a healthy cluster.
	Reached     []int32
	Unreachable []int32
	Latency     Latency
	// Demotable is moldau.demotion.enable.
	Demotable bool
	// Stranded is set if new connections to the heartbeat's controller fail. The broker then cannot change
	// an ISR, and may receive no metadata.
	Stranded bool
}

// The flags in the value of TagLatency.
const (
	flagDemotable = 1 << iota
	flagStranded
)

// latencyBytes is the size of the value of TagLatency.
const latencyBytes = 9

// SetOn adds the report to a heartbeat.
func (r *Report) SetOn(req *kmsg.BrokerHeartbeatRequest) {
	if len(r.Reached) > 0 {
		req.UnknownTags.Set(extension.TagReachedBrokers, encodeIDs(r.Reached))
	}
	if len(r.Unreachable) > 0 {
		req.UnknownTags.Set(extension.TagUnreachableBrokers, encodeIDs(r.Unreachable))
	}
	b := make([]byte, 1, latencyBytes)
	if r.Demotable {
		b[0] |= flagDemotable
	}
	if r.Stranded {
		b[0] |= flagStranded
	}
	b = appendDuration(b, r.Latency.Disk, time.Microsecond)
	b = appendDuration(b, r.Latency.Network, time.Microsecond)
	req.UnknownTags.Set(extension.TagLatency, b)
}

// ReportOf returns the report in a heartbeat. It is empty for a broker before version 0.5.0.
func ReportOf(req *kmsg.BrokerHeartbeatRequest) Report {
	r := Report{
		Reached:     decodeIDs(extension.Value(&req.UnknownTags, extension.TagReachedBrokers)),
		Unreachable: decodeIDs(extension.Value(&req.UnknownTags, extension.TagUnreachableBrokers)),
	}
	b := extension.Value(&req.UnknownTags, extension.TagLatency)
	if len(b) >= latencyBytes {
		r.Demotable = b[0]&flagDemotable != 0
		r.Stranded = b[0]&flagStranded != 0
		r.Latency.Disk = decodeDuration(b[1:], time.Microsecond)
		r.Latency.Network = decodeDuration(b[5:], time.Microsecond)
	}
	return r
}

// Verdict is the active controller's part of a heartbeat.
type Verdict struct {
	// Avoided lists the brokers that the controller avoids as leaders.
	Avoided []int32
	// Inquiry is set while the controller needs each broker to probe all others.
	Inquiry bool
	// LeftBehind is set if the broker is avoided and its metadata does not advance. It cannot learn where its
	// leaderships have gone, so it must act as if it had no controller.
	LeftBehind bool
}

// The flags in the value of TagVerdict.
const (
	flagInquiry = 1 << iota
	flagLeftBehind
)

// SetOn adds the verdict to a heartbeat response.
func (v Verdict) SetOn(resp *kmsg.BrokerHeartbeatResponse) {
	if len(v.Avoided) > 0 {
		resp.UnknownTags.Set(extension.TagAvoidedBrokers, encodeIDs(v.Avoided))
	}
	var flags byte
	if v.Inquiry {
		flags |= flagInquiry
	}
	if v.LeftBehind {
		flags |= flagLeftBehind
	}
	if flags != 0 {
		resp.UnknownTags.Set(extension.TagVerdict, []byte{flags})
	}
}

// VerdictOf reads what SetOn wrote.
func VerdictOf(resp *kmsg.BrokerHeartbeatResponse) Verdict {
	v := Verdict{Avoided: decodeIDs(extension.Value(&resp.UnknownTags, extension.TagAvoidedBrokers))}
	flags := extension.Value(&resp.UnknownTags, extension.TagVerdict)
	if len(flags) > 0 {
		v.Inquiry = flags[0]&flagInquiry != 0
		v.LeftBehind = flags[0]&flagLeftBehind != 0
	}
	return v
}

// ProbePaddingBytes is the padding of a large probe and its response. It exceeds a jumbo frame, and still fits into
// TCP's first window.
const ProbePaddingBytes = 12 << 10

// NewProbe returns the request with which a broker probes another.
func NewProbe(paddingBytes int) *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(extension.TagProbe, make([]byte, paddingBytes))
	return req
}

// IsProbe reports whether a request comes from NewProbe.
func IsProbe(req *kmsg.DescribeClusterRequest) bool {
	return extension.Has(&req.UnknownTags, extension.TagProbe)
}

// NewProbeResponse returns the response of a broker that had its last response from an active
// controller the given time ago.
func NewProbeResponse(req *kmsg.DescribeClusterRequest, silence time.Duration) *kmsg.DescribeClusterResponse {
	padding := make([]byte, min(len(extension.Value(&req.UnknownTags, extension.TagProbe)), ProbePaddingBytes))
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.UnknownTags.Set(extension.TagProbe, append(appendDuration(nil, silence, time.Millisecond), padding...))
	return resp
}

// ControllerSilence reads the response to a probe. It returns Never for a broker before version 0.5.0.
func ControllerSilence(resp kmsg.Response) time.Duration {
	r, ok := resp.(*kmsg.DescribeClusterResponse)
	if !ok {
		return Never
	}
	b := extension.Value(&r.UnknownTags, extension.TagProbe)
	if len(b) < 4 {
		return Never
	}
	return decodeDuration(b, time.Millisecond)
}

// NewSurvey returns the request with which the active controller asks a voter which brokers it
// hears. It is a heartbeat of no broker, which a voter before version 0.5.0 ignores.
func NewSurvey() *kmsg.BrokerHeartbeatRequest {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID = -1
	req.UnknownTags.Set(extension.TagSurvey, nil)
	return req
}

// IsSurvey reports whether a request comes from NewSurvey.
func IsSurvey(req kmsg.Request) bool {
	beat, ok := req.(*kmsg.BrokerHeartbeatRequest)
	return ok && extension.Has(&beat.UnknownTags, extension.TagSurvey)
}

// SetOn adds a voter's testimony to the response to a survey.
func (t Testimony) SetOn(resp *kmsg.BrokerHeartbeatResponse) {
	resp.UnknownTags.Set(extension.TagSurvey, encodeAges(t.Heard))
	if len(t.Gaps) > 0 {
		resp.UnknownTags.Set(extension.TagSurveyGaps, encodeAges(t.Gaps))
	}
}

// TestimonyOf reads the response to a survey.
func TestimonyOf(resp kmsg.Response) Testimony {
	r, ok := resp.(*kmsg.BrokerHeartbeatResponse)
	if !ok {
		return Testimony{}
	}
	return Testimony{
		Heard: decodeAges(extension.Value(&r.UnknownTags, extension.TagSurvey)),
		Gaps:  decodeAges(extension.Value(&r.UnknownTags, extension.TagSurveyGaps)),
	}
}

func encodeAges(h Hearing) (b []byte) {
	for _, c := range h {
		b = binary.BigEndian.AppendUint32(b, uint32(c.Broker))
		b = appendDuration(b, c.Age, time.Millisecond)
	}
	return b
}

func decodeAges(b []byte) (h Hearing) {
	for ; len(b) >= 8; b = b[8:] {
		h = append(h, Contact{Broker: int32(binary.BigEndian.Uint32(b)), Age: decodeDuration(b[4:], time.Millisecond)})
	}
	return h
}

func encodeIDs(ids []int32) (b []byte) {
	for _, id := range ids {
		b = binary.BigEndian.AppendUint32(b, uint32(id))
	}
	return b
}

func decodeIDs(b []byte) (ids []int32) {
	for ; len(b) >= 4; b = b[4:] {
		ids = append(ids, int32(binary.BigEndian.Uint32(b)))
	}
	return ids
}

// appendDuration appends a duration as an int32, which saturates.
func appendDuration(b []byte, d, unit time.Duration) []byte {
	return binary.BigEndian.AppendUint32(b, uint32(min(max(d/unit, 0), math.MaxInt32)))
}

func decodeDuration(b []byte, unit time.Duration) time.Duration {
	return time.Duration(binary.BigEndian.Uint32(b)) * unit
}
