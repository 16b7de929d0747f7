package monitoring

func mirrorAlerts() []alert {
	return []alert{
		{"MoldauMirrorStopped", `sum by (cluster, mirror, topic) (moldau_mirror_partitions{state="stopped"}) > 0`,
			"1m", "critical", "Mirror {{ $labels.mirror }} has stopped copying {{ $labels.topic }}",
			"The source topic was deleted, recreated or truncated, or it deleted records before they were copied. The mirror does not skip records, so the affected partitions no longer follow.",
			"Run `moldau mirror status` for the reason, and see the section Stopped partitions in docs/how-to/mirror-a-cluster.md." + runbook("Deleted topic with a standby"),
			`moldau_mirror_partitions{instance="a",mirror="m",topic="t",state="stopped"}`, `mirror="m" topic="t"`},
		{"MoldauMirrorLag", `max by (cluster, mirror) (moldau_mirror_lag_seconds) > 300`,
			"1m", "warning", "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind",
			"A partition has not had all records of its source for five minutes. A failover would lose the records that were written since then.",
			"Run `moldau mirror status`. Check the link if partitions are retrying. If they are following, raise buffer.bytes or start another instance." + runbook("Lost site"),
			`moldau_mirror_lag_seconds{instance="a",mirror="m",topic="t"}`, `mirror="m"`},
		{"MoldauMirrorProblems", `sum by (cluster, mirror) (moldau_mirror_problems) > 0`,
			"5m", "warning", "Mirror {{ $labels.mirror }} has {{ $value }} problems",
			"The mirror cannot copy some topics, configurations, group offsets or ACLs, or it may have missed tombstones.",
			"Run `moldau mirror status`, which lists the problems.",
			`moldau_mirror_problems{instance="a",mirror="m"}`, `mirror="m"`},
		{"MoldauMirrorDown",
			`count by (cluster, mirror) (last_over_time(moldau_mirror_problems{mirror!="(hidden)"}[1d])) ` +
				`unless count by (cluster, mirror) (moldau_mirror_problems)`,
			"2m", "critical", "No instance of mirror {{ $labels.mirror }} is running",
			"Prometheus has scraped this mirror within the last day, but now reaches none of its instances. Its topics are probably not being copied.",
			"Start the mirror. If you have removed it after a promotion, silence this alert for a day.",
			`moldau_mirror_problems{instance="a",mirror="m"}`, `mirror="m"`},
	}
}
