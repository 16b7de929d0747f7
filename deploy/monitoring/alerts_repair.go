package monitoring

func repairAlerts() []alert {
	const manual = " See docs/how-to/repair-corrupt-replicas.md."
	return []alert{
		{"MoldauCorruptionFound", `increase(moldau_corruption_found_total[1h]) > 0`, "1m", "warning",
			"{{ $labels.instance }} found corrupt data in a log",
			"The broker repairs the replica automatically if a good copy exists. The disk may be failing.",
			"The log event corruption-found names the log directory. Check that disk and the kernel log." + manual,
			`moldau_corruption_found_total{instance="a"}`, `instance="a"`},
		{"MoldauCorruptionNotRepaired", `moldau_corruption_replicas > 0`, "15m", "warning",
			"{{ $labels.instance }} has corrupt replicas that it has not repaired",
			"Some records have fewer good copies than the replication factor.",
			"Look for the log events repair-failed and no-good-copy." + manual,
			`moldau_corruption_replicas{instance="a"}`, `instance="a"`},
		{"MoldauNoGoodCopy", `moldau_corruption_missing_offsets > 0`, "1m", "critical",
			"{{ $labels.instance }} has corrupt records of which no good copy is available",
			"Consumers that reach these offsets cannot continue. All other offsets remain readable.",
			"The log event no-good-copy and `moldau topic verify` list the offsets. Start any offline replica." + manual + runbook("No good copy"),
			`moldau_corruption_missing_offsets{instance="a"}`, `instance="a"`},
	}
}
