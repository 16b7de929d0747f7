package monitoring

func tierAlerts() []alert {
	const manual = " See the section Troubleshooting in docs/how-to/tiered-storage.md."
	return []alert{
		{"MoldauStoreUnavailable",
			`min by (cluster, instance) (moldau_tier_disk_seconds_left) ` +
				`and on (cluster, instance) moldau_store_up == 0`,
			"2m", "warning",
			"{{ $labels.instance }} cannot use the object store, and its disks will last {{ $value | humanizeDuration }}",
			"The broker cannot upload records or read uploaded records. Writes and replication continue until a disk is full. The forecast assumes the recent write rate.",
			"The log event store-unavailable shows the cause." + manual + runbook("Lost store"),
			`moldau_tier_disk_seconds_left{instance="a",logdirectory="/data"}`, `instance="a"`},
		{"MoldauTierUploadsLate", `max by (cluster, instance) (moldau_tier_upload_lag_seconds) > 600`,
			"5m", "warning",
			"An upload on {{ $labels.instance }} is {{ $value | humanizeDuration }} late",
			"A tiered partition has records to upload, but has not completed an upload for ten minutes. The records stay on disk until then.",
			"Run `moldau topic storage`, and look for the log event tier-update-failed." + manual,
			`moldau_tier_upload_lag_seconds{instance="a",topic="t"}`, `instance="a"`},
		{"MoldauTierObjectDamaged", `increase(moldau_tier_damaged_reads_total[5m]) > 0`, "1m", "critical",
			"{{ $labels.instance }} found a missing or corrupt object",
			"Consumers that reach the records in this object get KAFKA_STORAGE_ERROR and cannot continue.",
			"The log event tier-read-failed names the object." + manual + runbook("Lost manifest"),
			`moldau_tier_damaged_reads_total{instance="a"}`, `instance="a"`},
		{"MoldauTierUnconfirmedRemoval", `increase(moldau_tier_unconfirmed_removals_total[1h]) > 0`, "1m", "warning",
			"{{ $labels.instance }} removed segments that the object store could not confirm",
			"A disk is 80% full during an outage of the store, so the broker removed segments whose upload was " +
				"committed. Their records are lost if the store has lost their objects and no other replica has them.",
			"Add disk space, and restore the access to the store. Then run `moldau store rebuild` for the topics in " +
				"the log event tier-unconfirmed-segments-removed." + manual + runbook("Lost store"),
			`moldau_tier_unconfirmed_removals_total{instance="a"}`, `instance="a"`},
		{"MoldauTierRecordsSetAside", `sum by (cluster, topic) (moldau_tier_set_aside_objects) > 0`,
			"1m", "warning",
			"Topic {{ $labels.topic }} has lost records, which are set aside",
			"The object store had records beyond the end of the log, after a restore, a recovery of the quorum or an unclean election. Consumers do not receive them.",
			"Produce the records that you need again, and then delete their objects. See the section Records that are set aside in docs/how-to/tiered-storage.md.",
			`moldau_tier_set_aside_objects{instance="a",topic="t"}`, `topic="t"`},
		// A slow store passes each probe, which removes the gauge until the next bundle is late.
		{"MoldauStorePathFallback",
			`max by (cluster, instance) (max_over_time(moldau_replication_store_fallback_seconds[2m])) > 60`,
			"5m", "warning",
			"{{ $labels.instance }} replicates over the network instead of the object store",
			"The object store fails or is too slow for the topics with moldau.replication.path=store. Their records are safe, but their traffic between zones is billed.",
			"The log event store-path-fallback shows the cause. See the section Troubleshooting in docs/how-to/reduce-traffic-between-zones.md.",
			`moldau_replication_store_fallback_seconds{instance="a",leader="2"}`, `instance="a"`},
		{"MoldauBundleDeletionsFail", `moldau_replication_store_deletions_failing > 0`, "15m", "warning",
			"{{ $labels.instance }} cannot delete the bundles of replication",
			"Expired bundles stay in the object store. They are billed, and keep records beyond their retention.",
			"The log event bundle-deletion-failed shows the cause. " +
				"See the section Troubleshooting in docs/how-to/reduce-traffic-between-zones.md.",
			`moldau_replication_store_deletions_failing{instance="a"}`, `instance="a"`},
	}
}

func tierDashboard() dashboard {
	const topics = "kafka_server_brokertopicmetrics_"
	byTopic := func(metric string) []query {
		return []query{{`topk(10, sum by (topic) (` + metric + `))`, "{{topic}}"}}
	}
	rate := func(metric, by string) string { return `sum by (` + by + `) (rate(` + metric + `[$__rate_interval]))` }
	return dashboard{"moldau-tier", "Moldau / Tiered storage", "Sizes and upload lag of tiered topics, the object store and its cache.", []row{
		{"Topics", []panel{
			{title: "Size on disk", description: "The size of the leaders' logs.", unit: "bytes", queries: byTopic("moldau_tier_local_bytes")},
			{title: "Size in the store", unit: "bytes", queries: byTopic(topics + "remotelogsizebytes")},
			{title: "Upload lag", description: "Closed segments that are not uploaded.", unit: "bytes", queries: byTopic(topics + "remotecopylagbytes")},
			{title: "Disk time left", description: "Time until the recent write rate fills a disk if nothing is removed.", unit: "s", queries: []query{{`min by (instance) (moldau_tier_disk_seconds_left)`, "{{instance}}"}}},
		}},
		{"Object store", []panel{
			{title: "Store requests", unit: "reqps", queries: []query{{rate("moldau_store_requests_total", "operation"), "{{operation}}"}}},
			{title: "Store errors", unit: "reqps", queries: []query{{rate("moldau_store_errors_total", "operation"), "{{operation}}"}}},
			{title: "Store throughput", unit: "Bps", queries: []query{{rate("moldau_store_bytes_total", "operation"), "{{operation}}"}}},
			{title: "Cache", unit: "ops", queries: []query{{rate("moldau_tier_cache_hits_total", "instance"), "{{instance}} hits"}, {rate("moldau_tier_cache_misses_total", "instance"), "{{instance}} misses"}}},
		}},
		{"Replication between racks", []panel{
			{title: "Cross-rack replication", unit: "Bps", queries: []query{{`topk(10, ` + rate("moldau_replication_cross_rack_bytes_total", "topic, path") + `)`, "{{topic}} {{path}}"}}},
			{title: "Requests of replication", unit: "reqps", queries: []query{{rate("moldau_replication_store_requests_total", "operation"), "{{operation}}"}}},
		}},
	}}
}
