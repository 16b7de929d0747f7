package uplink

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/net/transport"
)

// Limits and timeouts that have no Kafka property.
const (
	retryBackoffMin    = 2 * time.Millisecond
	retryBackoffMax    = 500 * time.Millisecond
	requestTimeout     = 2 * time.Second        // registration, heartbeat, producer ids
	requestTimeoutMax  = 8 * time.Second        // the limit up to which requestTimeout adapts to slow commits
	fetchWaitMax       = 500 * time.Millisecond // long poll of the metadata log
	catchUpWaitMax     = 5 * time.Millisecond   // long poll until the image has caught up
	fetchBytesMax      = 8 << 20
	snapshotBytesMax   = 1 << 30
	snapshotChunkBytes = 1 << 20
	forwardConnsMax    = 16                     // connections for forwarded requests; further requests wait
	controllersMax     = 64                     // controllers that receive heartbeats
	enrollInterval     = 10 * time.Second       // between unchanged controller registrations
	enrollPauseMin     = 500 * time.Millisecond // after a controller registration; doubles while another node overwrites it
)

// Listener is an advertised listener of the broker.
type Listener = kafka.Endpoint

// Feature is a feature and the levels that this broker supports.
type Feature = kafka.FeatureRange

// DirectoryStatus is the state of the log directories that a heartbeat reports.
type DirectoryStatus struct {
	Offline  []kafka.UUID
	Stalled  []kafka.UUID // accept no appends because the disk hangs or is full
	Cordoned []kafka.UUID // receive no new replicas (KIP-1066)
}

// Health supplies and receives the parts of heartbeats that detect half-broken nodes. Its methods must
// not block.
type Health interface {
	Report() *peerhealth.Report
	// AddRoundTrip receives the duration of a heartbeat to any controller.
	AddRoundTrip(controller int32, now clock.Mono, took time.Duration)
	// SetVerdict receives the active controller's part of a heartbeat.
	SetVerdict(peerhealth.Verdict)
}

// Config configures an Uplink. Fields are required unless noted otherwise.
type Config struct {
	Clock   clock.Clock
	Network transport.Network
	Events  event.Sink
	Holder  *published.Holder
	// Controllers returns the currently known controllers. It is called often, from any goroutine.
	Controllers func() []Controller
	// Named lists the configured addresses of other controllers. If they belong to another cluster,
	// either the configuration or the directory is wrong.
	Named     []string
	NodeID    int32
	ClusterID string
	// Enrollment is the registration of this node's own controller, or nil if it has none.
	Enrollment *kmsg.ControllerRegistrationRequest
	// Voters returns the number of voters that this node's own controller knows. It is nil if the
	// node has no controller.
	Voters func() int
	// History is the history in which the node has last run. It rejects the controllers of earlier ones.
	History historyid.ID
	// Fence stops the node if the log of its own controller precedes the recovery in a term, and reports
	// whether it does. It is nil if the node has no controller.
	Fence func(recovery uint64) bool
	// Incarnation identifies this run of the node.
	Incarnation kafka.UUID
	// MetadataDirectory is the metadata directory's id. Together with the node id, it identifies
	// the observer.
	MetadataDirectory kafka.UUID
	// Directories lists the ids of the usable log directories.
	Directories []kafka.UUID
	Listeners   []Listener
	Features    []Feature
	Rack        string // empty for none
	// HeartbeatInterval is broker.heartbeat.interval.ms.
	HeartbeatInterval time.Duration
	// RegistrationTimeout is initial.broker.registration.timeout.ms. A controller that has never
	// registered waits this long while another node with its id is running.
	RegistrationTimeout time.Duration
	// ClockDifferenceMax is moldau.clock.difference.max.ms. Zero disables the comparison of clocks.
	ClockDifferenceMax time.Duration
	// Proof returns the results of log recovery. It is called for each registration, and may be
	// nil.
	Proof func() metarecord.Proof
	// Mixed is set if the broker has so far followed the controllers of Apache Kafka.
	Mixed bool
	// OnSwitch is required with Mixed. It durably records that Moldau's controllers have replaced Kafka's.
	OnSwitch func() error
	// Switched is set if an earlier run has recorded that.
	Switched bool
	// PreviousEpoch returns the broker epoch of the last clean shutdown, for Kafka's controllers. It may be nil.
	PreviousEpoch func() int64
	// AppliedOffset returns the metadata offset that the broker has applied. If it is nil, the
	// offset of the published image is used.
	AppliedOffset func() int64
	// DirectoryStatus returns the log directory states for a heartbeat. It may be nil.
	DirectoryStatus func() DirectoryStatus
	// TenantUsage returns the usage report for a heartbeat, or nil. OnTenantUsage receives the active
	// controller's response to a report. They must not block, and both may be nil.
	TenantUsage   func() []byte
	OnTenantUsage func([]byte)
	// Health exchanges the state of links and latencies with the controllers. It may be nil.
	Health Health
	// Elected is signaled when another controller may have become active, which triggers an
	// immediate heartbeat. If it is nil, the next regular heartbeat detects the change.
	Elected <-chan struct{}
	// OnActive receives the active controller's id from each metadata fetch response. It must not
	// block, and may be nil.
	OnActive func(node int32)
	// OnFailure is called if this broker cannot be part of the cluster, for example because the
	// cluster id differs or its metadata has diverged. The node must stop. OnFailure must not
	// block.
	OnFailure func(error)
	// Life cancels pending waits when the node is gone. A nil Life never ends.
	Life *life.Life
}

func (c *Config) validate() error {
	switch {
	case c.Clock == nil, c.Network == nil, c.Events == nil, c.Holder == nil, c.OnFailure == nil:
		return errors.New("uplink config: clock, network, events, holder and failure callback are required")
	case c.Controllers == nil || c.ClusterID == "":
		return errors.New("uplink config: controllers and cluster id are required")
	case c.HeartbeatInterval <= 0:
		return fmt.Errorf("uplink config: heartbeat interval %s must be positive", c.HeartbeatInterval)
	}
	return nil
}
