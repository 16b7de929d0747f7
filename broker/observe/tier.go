package observe

// Tier holds the metrics of tiered storage.
type Tier struct {
	Up                     bool // the node has verified the object store
	CacheHits, CacheMisses uint64
	CacheBytes             int64
	Damaged                uint64 // reads that found a missing or corrupt object
	UnconfirmedRemovals    uint64 // of uploaded segments from a nearly full disk, during an outage
	Requests               []StoreRequests
	Topics                 []TierTopic
	Disks                  []TierDisk
}

// StoreRequests counts the requests of one kind to the object store.
type StoreRequests struct {
	Operation               string
	Requests, Errors, Bytes uint64
}

// TierTopic describes the partitions of a tiered topic that this broker leads.
type TierTopic struct {
	Name                    string
	LocalBytes, RemoteBytes int64
	// BacklogBytes and BacklogSegments describe the closed segments that are not uploaded.
	BacklogBytes    int64
	BacklogSegments int
	LagSeconds      float64 // the longest time for which an upload has been due
	SetAsideObjects int
}

// TierDisk is the forecast for one log directory.
type TierDisk struct {
	Path        string
	SecondsLeft float64
}

func (e emitter) tier(t *Tier) {
	if t == nil {
		return
	}
	e.gauge("moldau_store_up", "1 if the broker's last check of the object store succeeded, otherwise 0.", boolValue(t.Up))
	for _, r := range t.Requests {
		e.counter("moldau_store_requests_total", "Requests of tiered storage to the object store.", r.Requests, "operation", r.Operation)
		e.counter("moldau_store_errors_total", "Requests of tiered storage to the object store that failed.", r.Errors, "operation", r.Operation)
		e.counter("moldau_store_bytes_total", "Bytes that tiered storage wrote to or read from the object store.", r.Bytes, "operation", r.Operation)
	}
	e.counter("moldau_tier_cache_hits_total", "Reads of tiered records that did not wait for the object store.", t.CacheHits)
	e.counter("moldau_tier_cache_misses_total", "Reads of tiered records that waited for the object store.", t.CacheMisses)
	e.gauge("moldau_tier_cache_bytes", "Memory used by cached tiered records.", float64(t.CacheBytes))
	e.counter("moldau_tier_damaged_reads_total", "Reads that failed because an object is missing or corrupt.", t.Damaged)
	e.counter("moldau_tier_unconfirmed_removals_total",
		"Times that a nearly full disk removed uploaded segments while the object store could not confirm them.",
		t.UnconfirmedRemovals)
	for _, x := range t.Topics[:min(len(t.Topics), topicsShownMax)] {
		l := []string{"topic", x.Name}
		e.gauge("moldau_tier_local_bytes", "Size on disk of the tiered partitions that this broker leads.", float64(x.LocalBytes), l...)
		e.gauge(topicMetrics+"remotelogsizebytes", "Size in the object store of the tiered partitions that this broker leads.", float64(x.RemoteBytes), l...)
		e.gauge(topicMetrics+"remotecopylagbytes", "Size of the closed segments that this broker has not uploaded yet.", float64(x.BacklogBytes), l...)
		e.gauge(topicMetrics+"remotecopylagsegments", "Number of closed segments that this broker has not uploaded yet.", float64(x.BacklogSegments), l...)
		e.gauge("moldau_tier_upload_lag_seconds", "Longest time for which a partition has had an upload due without completing one.", x.LagSeconds, l...)
	}
	for i, x := range t.Topics {
		if i < topicsShownMax || x.SetAsideObjects > 0 {
			e.gauge("moldau_tier_set_aside_objects", "Objects with records that the log has lost, in the partitions that this broker leads.", float64(x.SetAsideObjects), "topic", x.Name)
		}
	}
	for _, d := range t.Disks {
		e.gauge("moldau_tier_disk_seconds_left", "Time until the recent write rate fills the log directory if nothing is removed, at most one year.", d.SecondsLeft, "logdirectory", d.Path)
	}
}
