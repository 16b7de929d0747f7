package observe

import "strconv"

// Shares holds the statistics of the share partitions that this broker leads.
type Shares struct {
	Sessions, Partitions int
	// Locked, Delayed and Archiving are the current numbers of records that a consumer holds, that
	// wait for their delivery time, and that wait for the dead-letter topic.
	Locked, Delayed, Archiving int64
	// Waiting is the current number of records that wait for an earlier record of their key.
	Waiting int64
	// The remaining fields count records since the broker started.
	Acquired, Accepted, Released, Rejected, Renewed, Expired, Exhausted, DeadLettered int64
}

// ShareStall is a share partition that is ordered by key and admits no new records.
type ShareStall struct {
	Group, Topic string
	Partition    int32
	Offset       int64 // of the blocking record
	StalledMs    int64
}

func (e emitter) shareStall(s *ShareStall) {
	labels := []string{"group", s.Group, "topic", s.Topic, "partition", strconv.Itoa(int(s.Partition))}
	e.gauge("moldau_share_order_stalled_seconds",
		"Time since an ordered share partition that is at a limit, such as moldau.share.order.waiting.max, "+
			"has admitted a record. A broker reports its 100 longest stalls.", float64(s.StalledMs)/1000, labels...)
	e.gauge("moldau_share_order_blocking_offset",
		"Offset of the record that keeps an ordered share partition at its limit.", float64(s.Offset), labels...)
}

func (e emitter) shares(s *Shares, stalls []ShareStall) {
	e.gauge("kafka_server_sharesessioncache_sharesessionscount", "Number of share sessions.", float64(s.Sessions))
	e.gauge("moldau_share_partitions", "Number of share partitions that this broker has loaded for consumers.", float64(s.Partitions))
	held := func(state string, n int64) {
		e.gauge("moldau_share_records", "Records of share groups that a consumer holds (acquired), or that wait "+
			"for their delivery time (delayed), for the dead-letter topic (archiving) or for their key (waiting).",
			float64(n), "state", state)
	}
	held("acquired", s.Locked)
	held("delayed", s.Delayed)
	held("archiving", s.Archiving)
	held("waiting", s.Waiting)
	for i := range stalls {
		e.shareStall(&stalls[i])
	}
	ended := func(outcome string, n int64) {
		e.counter("moldau_share_deliveries_ended_total", "Deliveries to share consumers that were accepted, released or rejected, or whose lock expired.", uint64(n), "outcome", outcome)
	}
	ended("accepted", s.Accepted)
	ended("released", s.Released)
	ended("rejected", s.Rejected)
	ended("expired", s.Expired)
	e.counter("moldau_share_deliveries_total", "Records that share consumers have acquired.", uint64(s.Acquired))
	e.counter("moldau_share_locks_renewed_total", "Acquisition locks that share consumers have renewed.", uint64(s.Renewed))
	e.counter("moldau_share_delivery_limit_reached_total", "Records that are not delivered again because they reached the delivery limit.", uint64(s.Exhausted))
	e.counter("moldau_share_dead_letters_total", "Records written to dead-letter topics.", uint64(s.DeadLettered))
}
