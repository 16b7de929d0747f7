package monitoring

func hostAlerts() []alert {
	manual := func(section string) string {
		return " See the section " + section + " in docs/how-to/handle-a-half-broken-host.md."
	}
	return []alert{
		{"MoldauPeerUnreachable", `moldau_unreachable_brokers > 0`, "1m", "warning",
			"{{ $labels.instance }} cannot reach {{ $value }} running brokers",
			"The broker cannot connect to the inter-broker listener of a broker that is in service. The controller moves leaderships away from one end of the link.",
			"Run `moldau doctor`, which names the address. Check the firewall, the routes and advertised.listeners." + manual("Unreachable broker"),
			`moldau_unreachable_brokers{instance="a"}`, `instance="a"`},
		{"MoldauControllerUnreachable",
			`moldau_unreachable_controllers > 0 unless on (cluster) (up{job="moldau"} == 0)`,
			"5m", "warning",
			"{{ $labels.instance }} cannot reach {{ $value }} controllers",
			"A controller does not respond to the broker's heartbeats, although no monitored node is down. The quorum may not survive another failure.",
			"The broker's /readyz names the address. Check the firewall and the routes. If the controller was removed, run `moldau cluster quorum unregister ID`." + manual("Unreachable controller"),
			`moldau_unreachable_controllers{instance="a"}`, `instance="a"`},
		{"MoldauBrokerCutOff", `moldau_broker_cut_off > 0`, "1m", "critical",
			"{{ $labels.instance }} is cut off from the cluster",
			"The broker reaches no active controller. It names no leaders for replicated partitions, so that its clients move to other brokers.",
			"Check the network between this host and the controllers. If the other nodes are down, start them." + manual("Cut-off broker"),
			`moldau_broker_cut_off{instance="a"}`, `instance="a"`},
		{"MoldauBrokerDemoted", `moldau_broker_demoted > 0`, "5m", "warning",
			"{{ $labels.instance }} is demoted because it is slow or unstable",
			"The broker's disk or network is much slower than that of its peers, or the broker keeps failing. " +
				"The broker has left the ISRs that can spare it, so those partitions have one in-sync replica less.",
			"Run `moldau doctor`, which shows the cause. Repair or replace the disk or the network link." +
				manual("Slow broker"),
			`moldau_broker_demoted{instance="a",cause="disk"}`, `instance="a" cause="disk"`},
	}
}
