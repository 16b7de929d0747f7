package health

func balancerChecks() []check {
	return []check{
		{
			id: "balancer-blocked", severity: Broken, alerts: "MoldauBalancerBlocked", page: "balance", manual: "balance-a-cluster.md",
			when:   "The balancer has no plan for a dead broker, a new broker or an imbalance.",
			remedy: "Add a broker or disk space. The command shows the best plan.",
			metric: "moldau_balancer_finding_blocked",
			each:   where("kind", []string{"dead-broker", "new-broker", "imbalance"}, onBalancer("cluster rebalance", "The balancer has no plan that moves all affected replicas.")),
		},
		{
			id: "balancer-waiting", severity: Warning, alerts: "MoldauBalancerWaiting", page: "balance", manual: "balance-a-cluster.md",
			when:   "The balancer has found a dead broker.",
			remedy: "Unless a task is running, execute the plan on the console's Balance page. The command shows the running moves.",
			metric: "moldau_balancer_finding",
			each:   where("kind", []string{"dead-broker"}, onBalancer("topic reassign --status", "Replicas must move off a dead broker.")),
		},
		{
			// Such a disk can have terabytes free. The storage checks report a real shortage.
			id: "balancer-disk-threshold", severity: Risk, page: "balance", manual: "balance-a-cluster.md",
			when:   "The usage of a disk exceeds the balancer's `disk.capacity.threshold`.",
			remedy: "Move replicas, or add a broker or disk space. The command shows the best plan.",
			metric: "moldau_balancer_finding",
			each:   where("kind", []string{"full-disk"}, onBalancer("cluster rebalance", "The usage of a disk exceeds the balancer's threshold.")),
		},
		{
			id: "balancer-failed", severity: Warning, alerts: "MoldauBalancerTaskFailed", page: "balance", manual: "balance-a-cluster.md",
			when:   "The balancer's last task has failed.",
			remedy: "Fix the cause on the console's Balance page, and execute a new plan there. The command shows a plan.",
			metric: "moldau_balancer_last_task_failed",
			each:   onBalancer("cluster rebalance", "The balancer's last task has failed."),
		},
		{
			id: "balancer-stale", severity: Warning, alerts: "MoldauBalancerStale", page: "balance", manual: "balance-a-cluster.md",
			when:   "The balancer has not read the cluster for ten minutes.",
			remedy: "Check the balancer's ACLs, and that it can reach the brokers that the command lists.",
			metric: "moldau_balancer_sample_age_seconds",
			each:   onBalancer("cluster nodes", "The balancer cannot read the state of the cluster, so it notices no problems."),
		},
	}
}

func onBalancer(command, cause string) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		e.add("", e.command(command), "%s", cause).Detail = s.Labels["kind"]
	}
}
