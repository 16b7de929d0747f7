package monitoring

func mirrorMakerAlerts() []alert {
	return []alert{
		{"MoldauMirrorMakerStopped", `sum by (cluster, flow) (moldau_mirrormaker_partitions{state="stopped"}) > 0`,
			"1m", "critical", "Flow {{ $labels.flow }} has stopped {{ $value }} partitions",
			"The source has lost records that were not copied, or a cluster rejects the flow's requests. The flow skips nothing, and the other partitions continue.",
			"Run `moldau mirror status` on the target, which shows the reason. See the section Stopped partitions in docs/how-to/run-mirrormaker.md.",
			`moldau_mirrormaker_partitions{instance="a",flow="f",state="stopped"}`, `flow="f"`},
		{"MoldauMirrorMakerLag", `max by (cluster, flow) (moldau_mirrormaker_lag_seconds) > 600`,
			"5m", "warning", "Flow {{ $labels.flow }} is {{ $value | humanizeDuration }} behind",
			"The target is missing records that are more than ten minutes old. The source's retention may delete them before they are copied.",
			"Check the link and its bandwidth limit. Raise the retention of the source's topics if the delay will last.",
			`moldau_mirrormaker_lag_seconds{instance="a",flow="f",topic="t"}`, `flow="f"`},
		{"MoldauMirrorMakerFailing", `max by (cluster, flow) (moldau_mirrormaker_problems) > 0`,
			"10m", "warning", "Flow {{ $labels.flow }} has {{ $value }} failing activities",
			"The flow cannot reach a cluster, or it cannot copy checkpoints, group offsets, configurations or ACLs. It keeps trying.",
			"Read the log of `moldau mirror maker`, which names the activity and the cause.",
			`moldau_mirrormaker_problems{instance="a",flow="f"}`, `flow="f"`},
	}
}
