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
			Level:   "WARN",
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
			Meaning: "No controller has responded for at least five seconds, so the broker may have lost its leaderships " +
				"without knowing it. It closed its client connections so that clients try another broker. This repeats at " +
				"growing intervals.",
			Attrs: []Attr{
				{"connections", "number of closed connections"},
				{"silence-ms", "time since the last controller response"},
			},
			Action: "Check that a majority of the controllers is running and that this broker can reach them.",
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
			Level: "WARN",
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
