package healthapi

import "github.com/moldau/moldau/internal/base/histogram"

// Usage holds the counters from which the console draws the charts of a process (ADR 0125). Totals count
// from the start of the process.
type Usage struct {
	// StartMs is the time of the start, in milliseconds since the Unix epoch. It changes with each restart.
	StartMs  int64 `json:"startMs"`
	UptimeMs int64 `json:"uptimeMs"`
	// Profiled is set if the process keeps its recent profiles.
	Profiled bool `json:"profiled,omitempty"`

	CPUSeconds  float64 `json:"cpuSeconds"`
	MemoryBytes float64 `json:"memoryBytes"` // resident

	// A broker counts what its clients produce and consume. A service counts what it consumes and produces.
	BytesIn    uint64 `json:"bytesIn"`
	BytesOut   uint64 `json:"bytesOut"`
	RecordsIn  uint64 `json:"recordsIn"`
	RecordsOut uint64 `json:"recordsOut,omitempty"` // only of a service
	// LagRecords is the largest lag of a broker's followers, or the total lag of a service's queries or sinks.
	LagRecords float64 `json:"lagRecords,omitempty"`

	// Requests counts a service's HTTP requests. RequestMs is their total time until the response started.
	Requests  uint64  `json:"requests,omitempty"`
	RequestMs float64 `json:"requestMs,omitempty"`

	Broker *BrokerUsage `json:"broker,omitempty"`
}

// BrokerUsage is the part of Usage that only a broker has.
type BrokerUsage struct {
	Produce      Latency          `json:"produce"`
	Fetch        Latency          `json:"fetch"` // of consumers
	ProduceTimes histogram.Counts `json:"produceTimes"`
	Disks        []DiskUsage      `json:"disks"`
	// Topics and Clients have the largest totals, and at most TrafficMax entries each.
	Topics  []Traffic     `json:"topics"`
	Clients []Traffic     `json:"clients"`
	Slow    []SlowRequest `json:"slow"`
	// CrossRack is the total of all topics. StoreRequests counts the requests of replication to the object store.
	CrossRack     CrossRack `json:"crossRack,omitzero"`
	StoreRequests uint64    `json:"storeRequests,omitempty"`
	// Changes lists the latest changes of dynamic configurations that the broker has noticed, oldest first.
	Changes []ConfigChange `json:"changes,omitempty"`
}

// TrafficMax limits the topics and the clients of a BrokerUsage.
const TrafficMax = 2000

// Phases holds the time that requests spent in each phase, in milliseconds: in the request queue, in
// local processing, in remote waits, in the response queue, and in sending the response.
type Phases [5]float64

// Latency holds the number of completed requests of one kind, and their total time.
type Latency struct {
	Count uint64 `json:"count"`
	Ms    Phases `json:"ms"`
}

// DiskUsage holds the syncs of a log directory.
type DiskUsage struct {
	Path      string  `json:"path"`
	Syncs     uint64  `json:"syncs"`
	SyncMs    float64 `json:"syncMs"`
	RunningMs float64 `json:"runningMs,omitempty"` // the duration so far of the sync in progress
}

// Party identifies a topic by its name, or a client by its client ID, principal and host.
type Party struct {
	Name      string `json:"name"`
	Principal string `json:"principal,omitempty"`
	Host      string `json:"host,omitempty"`
}

// Traffic holds the totals of a topic or a client. They may restart at zero.
type Traffic struct {
	Party
	BytesIn  uint64 `json:"bytesIn"`
	BytesOut uint64 `json:"bytesOut"`
	Requests uint64 `json:"requests"`
	// CrossRack is zero for a client.
	CrossRack CrossRack `json:"crossRack,omitzero"`
}

// CrossRack counts the record bytes that a leader has sent to followers in other racks, by their path.
type CrossRack struct {
	Network uint64 `json:"network"`
	Store   uint64 `json:"store"`
}

// SlowRequest is a request that /debug/slow lists.
type SlowRequest struct {
	Request string `json:"request"`
	Client  Party  `json:"client"`
	AgoMs   int64  `json:"agoMs"`
	Ms      Phases `json:"ms"`
}

// ConfigChange is a change of the dynamic configuration of a topic or of brokers.
type ConfigChange struct {
	// Offset is the metadata offset at which the broker noticed the change.
	Offset int64  `json:"offset"`
	Topic  string `json:"topic,omitempty"` // empty for brokers
}
