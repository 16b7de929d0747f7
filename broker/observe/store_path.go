package observe

import "strconv"

// StorePath holds the metrics of replication between racks.
type StorePath struct {
	Topics []CrossRackTopic
	// Active is set if the broker has had a topic that replicates through the object store.
	Active       bool
	Requests     []StoreRequests
	PendingBytes int
	Failures     uint64
	Fallbacks    []Fallback
	// DeletionsFail can be set without Active, because each broker deletes the bundles of stopped ones.
	DeletionsFail bool
}

// CrossRackTopic counts the record bytes that this broker has sent to a topic's followers in other racks.
type CrossRackTopic struct {
	Name                     string
	NetworkBytes, StoreBytes uint64
	// SmallBatchRate is the recent number of batches per second, if they are too small for the store path.
	SmallBatchRate float64
}

// Fallback describes a leader whose records reach this broker over the network, because the store fails.
type Fallback struct {
	Leader  int32
	Seconds float64
}

func (e emitter) storePath(s *StorePath) {
	if s == nil {
		return
	}
	for _, t := range s.Topics[:min(len(s.Topics), topicsShownMax)] {
		const name = "moldau_replication_cross_rack_bytes_total"
		const help = "Record bytes that this broker has sent to followers in other racks. The path is network or store."
		e.counter(name, help, t.NetworkBytes, "topic", t.Name, "path", "network")
		e.counter(name, help, t.StoreBytes, "topic", t.Name, "path", "store")
		if t.SmallBatchRate > 0 {
			e.gauge("moldau_replication_store_small_batch_rate", "Recent batches per second of a topic that replicates through the store, if their average size is below 32 KiB.", t.SmallBatchRate, "topic", t.Name)
		}
	}
	const name = "moldau_replication_store_"
	if s.Active || s.DeletionsFail {
		const help = "1 if the last attempt to find or delete expired bundles failed, otherwise 0."
		e.gauge(name+"deletions_failing", help, boolValue(s.DeletionsFail))
	}
	if !s.Active {
		return
	}
	for _, r := range s.Requests {
		e.counter(name+"requests_total", "Requests of replication to the object store.", r.Requests, "operation", r.Operation)
		e.counter(name+"errors_total", "Requests of replication to the object store that failed.", r.Errors, "operation", r.Operation)
		e.counter(name+"bytes_total", "Bytes of bundles that were uploaded or downloaded.",
			r.Bytes, "operation", r.Operation)
	}
	e.gauge(name+"pending_bytes", "Memory used by the bundles that are being filled or uploaded.", float64(s.PendingBytes))
	e.counter(name+"failures_total", "Fallbacks to the network and failed probes of this broker's followers.", s.Failures)
	for _, f := range s.Fallbacks {
		e.gauge(name+"fallback_seconds", "Time for which a leader's records have used the network because the object store fails.", f.Seconds, "leader", strconv.Itoa(int(f.Leader)))
	}
}
