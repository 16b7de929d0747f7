package logevents

func controllerEvents() []Event {
	return []Event{
		{
			Name:    "controller-elected",
			Level:   "INFO",
			Meaning: "This node became the active controller.",
			Attrs: []Attr{
				{Key: "node"},
				{"epoch", "the quorum's leader epoch"},
				{"offset", "offset of the next metadata record"},
			},
			Action: "None. If elections are frequent, see [controller-lost](#controller-lost).",
		},
		{
			Name:    "controller-resigned",
			Level:   "INFO",
			Meaning: "This node is no longer the active controller.",
			Attrs: []Attr{
				{Key: "node"},
				{Key: "epoch"},
				{"waiting", "number of pending requests that failed with NOT_CONTROLLER"},
			},
			Action: "None during a restart. Otherwise check this node's disk and its connections to the other voters. The " +
				"controller resigns after `moldau.raft.lease.ms` without a majority.",
		},
		{
			Name:    "controller-lost",
			Level:   "WARN, or INFO for the first election since startup",
			Meaning: "A majority of the voters has lost contact with the active controller, and this node started an election.",
			Attrs: []Attr{
				{"node", "the previous active controller, or -1 if there was none since startup"},
				{"silenceMs", "time without contact"},
			},
			Action: "Check the previous active controller. If healthy nodes cause frequent elections, look for network delays " +
				"or CPU starvation, or raise `moldau.raft.heartbeat.ms`.",
		},
		{
			Name:    "controller-vote",
			Level:   "DEBUG",
			Meaning: "This voter durably recorded and cast its vote in an election.",
			Attrs:   []Attr{{Key: "voter"}, {"to", "the candidate"}, {Key: "epoch"}},
			Action:  "None.",
		},
		{
			Name:    "controller-away",
			Level:   "WARN",
			Meaning: "A controller does not respond to this node. The node keeps trying.",
			Attrs:   []Attr{{"controller", "its node ID or address"}, {Key: "error"}},
			Action:  "Start the controller or repair the network. Metadata changes need a majority of the voters.",
		},
		{
			Name:    "controller-back",
			Level:   "INFO",
			Meaning: "A controller that was reported in `controller-away` responds again.",
			Attrs:   []Attr{{"controller", "its node ID or address"}},
			Action:  "None.",
		},
		{
			Name:    "controller-request-retried",
			Level:   "DEBUG",
			Meaning: "A request to the controllers failed and is being retried.",
			Attrs:   []Attr{{Key: "request"}, {Key: "reason"}},
			Action:  "None.",
		},
		{
			Name:  "clients-sent-away",
			Level: "WARN",
			Meaning: "The broker is cut off, or no controller has responded for at least five seconds. It may have lost its " +
				"leaderships without knowing it, and closed its client connections so that clients try another broker. This " +
				"repeats at growing intervals.",
			Attrs: []Attr{
				{"connections", "number of closed connections"},
				{"silence-ms", "time since the last controller response"},
			},
			Action: "Check that a majority of the controllers is running and that this broker can reach them.",
		},
		{
			Name:  "broker-cut-off",
			Level: "WARN",
			Meaning: "The broker has no controller, but another broker has one or most do not respond. " +
				"It names no leader for replicated partitions, and rejects writes to them.",
			Attrs:  []Attr{{"silence-ms", "time since the last controller response"}},
			Action: "Restore the network between this broker and the controllers, or start the other nodes.",
		},
		{
			Name:    "broker-cut-off-ended",
			Level:   "INFO",
			Meaning: "The condition of `broker-cut-off` has ended.",
			Action:  "None.",
		},
		{
			Name:  "controller-stepped-back",
			Level: "WARN",
			Meaning: "The active controller transfers its leadership, because another voter hears brokers that it " +
				"does not, or because its node is demoted, loses packets or accepts no new connections.",
			Attrs:  []Attr{{"successor", "node ID of that voter"}, {"brokers", "the brokers that only the successor hears"}},
			Action: "Unless the node is demoted, check that the brokers can connect to its controller listener.",
		},
		{
			Name:  "controller-commits-stuck",
			Level: "WARN",
			Meaning: "The active controller gives up its role, because nothing commits although the other " +
				"voters respond.",
			Attrs:  []Attr{{"waited-ms", "time without a commit"}},
			Action: "Check the MTU of this node's links, and the disk of its metadata log.",
		},
		{
			Name:  "peer-unreachable",
			Level: "WARN",
			Meaning: "New connections to a broker in service fail, or its large responses do not arrive. " +
				"The controller moves the leaderships of one of the two brokers.",
			Attrs:  []Attr{{Key: "broker"}, {Key: "address"}, {Key: "error"}},
			Action: "Check firewalls, routes, the MTU, certificates and credentials between this node and the address.",
		},
		{
			Name:    "peer-reachable",
			Level:   "INFO",
			Meaning: "A broker that was reported in `peer-unreachable` accepts new connections again.",
			Attrs:   []Attr{{Key: "broker"}, {Key: "address"}},
			Action:  "None.",
		},
		{
			Name:    "broker-avoided",
			Level:   "WARN",
			Meaning: "A link to or from this broker is broken, so the controller gives its leaderships to other replicas.",
			Action:  "Run `moldau doctor`, or look for `peer-unreachable` in the logs of all brokers.",
		},
		{
			Name:    "broker-avoidance-ended",
			Level:   "INFO",
			Meaning: "The condition of `broker-avoided` has ended. The next preferred leader election returns the leaderships.",
			Action:  "None.",
		},
		{
			Name:  "broker-demoted",
			Level: "WARN",
			Meaning: "This broker is much slower than its peers, or keeps failing. It gives up its leaderships, and " +
				"leaves the ISRs that can spare it.",
			Attrs: []Attr{
				{"cause", "`disk`, `network` or `unstable`"},
				{"latency-ms", "median duration of a sync or of a heartbeat, unless the cause is `unstable`"},
			},
			Action: "Repair or replace the disk or the network. If the latency is normal for this broker, set " +
				"`moldau.demotion.enable` to false for it.",
		},
		{
			Name:    "broker-demotion-ended",
			Level:   "INFO",
			Meaning: "The broker has recovered, or the cluster needs its replicas. It joins the ISRs again.",
			Action:  "None.",
		},
		{
			Name:  "voter-not-reached",
			Level: "WARN",
			Meaning: "The active controller cannot reach this voter, so the voter takes no part in the quorum. The node still " +
				"serves clients.",
			Attrs: []Attr{
				{"active", "node ID of the active controller"},
				{"address", "the address at which the other voters expect this node"},
			},
			Action: "Make the address reachable. If the node has moved, update its own entry in `controller.quorum.voters` " +
				"and restart it.",
		},
		{
			Name:  "raft-connection-refused",
			Level: "WARN",
			Meaning: "This controller rejected a Raft connection, for example from a node of another cluster or with a " +
				"different list of voters.",
			Attrs: []Attr{{Key: "error"}},
			Action: "Correct the configuration that the error names. All voters of a new cluster need the same " +
				"`controller.quorum.voters`.",
		},
		{
			Name:  "raft",
			Level: "INFO for the steps of a normal election and of a voter that catches up, otherwise WARN",
			Meaning: "The Raft library logged a warning or an error. Such lines are normal during elections and while a voter " +
				"is down.",
			Attrs:  []Attr{{"text", "the library's message"}},
			Action: "None if the lines stop. Otherwise check the voters with `moldau cluster quorum`.",
		},
		{
			Name:  "metadata-store-stalled",
			Level: "WARN",
			Meaning: "A write to the metadata log has hung for longer than `moldau.disk.stall.ms`, or has resumed. An active " +
				"controller with a stalled disk resigns if another voter can take over.",
			Attrs:  []Attr{{"stalled", "true when the stall starts, false when it ends"}},
			Action: "Check the disk of the metadata directory.",
		},
		{
			Name:  "metadata-reserve-low",
			Level: "WARN",
			Meaning: "The disk of the metadata log is full, so the node cannot refill the space that it reserves for that log. " +
				"Metadata changes fail when the reserve is exhausted.",
			Attrs:  []Attr{{Key: "error"}},
			Action: "See [Full disk](../how-to/recover-from-failures.md#full-disk).",
		},
		{
			Name:    "metadata-snapshot-written",
			Level:   "INFO",
			Meaning: "The controller wrote a snapshot of the metadata.",
			Attrs:   []Attr{{"name", "the checkpoint file"}},
			Action:  "None.",
		},
		{
			Name:    "metadata-snapshot-installed",
			Level:   "INFO",
			Meaning: "This voter was too far behind to catch up from the leader's log, and installed the leader's snapshot.",
			Attrs:   []Attr{{"name", "the checkpoint file"}},
			Action:  "None.",
		},
		{
			Name:    "metadata-snapshot-failed",
			Level:   "ERROR",
			Meaning: "A metadata snapshot could not be written. The controller retries.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "Check the free space and the disk of the metadata directory.",
		},
	}
}
