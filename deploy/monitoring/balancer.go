package monitoring

// balancerAlerts returns the alerts for the balancer.
func balancerAlerts() []alert {
	return []alert{
		// MoldauNodeDown already reports a dead broker.
		{"MoldauBalancerBlocked", `max by (cluster) (moldau_balancer_finding_blocked unless ` +
			`(moldau_balancer_finding_blocked{kind="dead-broker"} and on (cluster) up{job="moldau"} == 0)) > 0`,
			"10m", "critical", "The balancer cannot solve a problem of the cluster",
			"A broker is dead or a disk is filling up, and no plan moves all affected replicas. " +
				"While MoldauNodeDown fires, this alert omits dead brokers.",
			"The console's Balance page gives the reason. Usually the cluster needs another broker or more disk space.",
			`moldau_balancer_finding_blocked{instance="a",kind="full-disk"}`, ""},
		{"MoldauBalancerWaiting",
			`max by (cluster) (moldau_balancer_finding{kind=~"dead-broker|full-disk"}) > 0 ` +
				`unless max by (cluster) (moldau_balancer_task_running + ` +
				`on (cluster, instance) max by (cluster, instance) (moldau_balancer_finding_blocked)) > 0`,
			"15m", "warning", "An urgent plan of the balancer is waiting",
			"A broker is dead or a disk is filling up. The balancer only proposes, is outside its time windows, or is pausing after a failed or stopped task.",
			"Review the plan on the console's Balance page, and execute it.",
			`moldau_balancer_finding{instance="a",kind="dead-broker"}`, ""},
		{"MoldauBalancerTaskFailed", `max by (cluster) (moldau_balancer_last_task_failed) > 0`,
			"1m", "warning", "The balancer's latest task has failed",
			"At least one move was rejected or made no progress. The alert ends when a later task ends without a failure.",
			"The console's Balance page and the balancer's log name the partition and the cause.",
			`moldau_balancer_last_task_failed{instance="a"}`, ""},
		{"MoldauBalancerStale", `moldau_balancer_sample_age_seconds > 600`, "1m", "warning", "Balancer {{ $labels.instance }} cannot read the cluster",
			"The instance has not read the state and load of the cluster for ten minutes, so it notices no problems.",
			"Its log gives the cause. Check its ACLs, and that it can reach every broker.",
			`moldau_balancer_sample_age_seconds{instance="a"}`, `instance="a"`},
	}
}
