package logevents

func lifecycleEvents() []Event {
	return []Event{
		{
			Name:  "default-port-taken",
			Level: "WARN",
			Meaning: "The default port of the controller listener is in use by another process, so the listener took a free " +
				"port.",
			Attrs: []Attr{
				{Key: "listener"},
				{"taken", "the default address"},
				{"address", "the address in use"},
				{"setting", "the setting that selects an address"},
			},
			Action: "None if you run several nodes on one host on purpose. Otherwise free the port, or set " +
				"`--controller-listen`.",
		},
		{
			Name:  "waiting-for-controllers",
			Level: "INFO in the first ten minutes of a new node whose controllers have not started yet, otherwise WARN",
			Meaning: "The node cannot finish starting. It has no cluster yet, its cluster has no active controller, or its " +
				"registration is pending. The event repeats when the reason changes.",
			Attrs: []Attr{{"for", "what the node is waiting for"}},
			Action: "Start the other controllers. If they are running, check the addresses in `controller.quorum.voters` or " +
				"`controller.quorum.bootstrap.servers`, and the network between the nodes.",
		},
		{
			Name:  "waiting-for-cluster-level",
			Level: "WARN",
			Meaning: "The node does not serve clients, because its cluster has not completed the upgrade to " +
				"version 0.5.0. The event repeats when the list of nodes changes.",
			Attrs: []Attr{
				{"cluster_level", "the cluster's level"}, {"required", "the level that the node waits for"},
				{"older_nodes", "the brokers and controllers that last ran a version before 0.5.0"},
				{"remedy", "the next step"},
			},
			Action: "See [Upgrade from an earlier version](../upgrading.md#upgrade-from-an-earlier-version).",
		},
		{
			Name:  "voters-passed-over",
			Level: "WARN",
			Meaning: "`controller.quorum.voters` lists more voters than the cluster has. The list selects the voters only when " +
				"a cluster is bootstrapped.",
			Attrs: []Attr{
				{"named", "number of voters in the property"},
				{"voters", "number of voters in the cluster"},
				{Key: "hint"},
			},
			Action: "To add a controller, start it with `--join` and run `moldau cluster quorum add`.",
		},
		{
			Name:    "first-user-not-made",
			Level:   "WARN",
			Meaning: "The configured first user was not created, because the cluster has or had users.",
			Attrs:   []Attr{{Key: "user"}, {Key: "hint"}},
			Action: "Authenticate as an existing user and run `moldau user set`, " +
				"or [reset the password](../how-to/reset-a-lost-password.md).",
		},
		{
			Name:    "first-user-reset",
			Level:   "WARN",
			Meaning: "The node sets the password of the first user, because it was started with `--reset-first-user`.",
			Attrs:   []Attr{{Key: "user"}, {Key: "hint"}},
			Action:  "Omit the flag at the next start.",
		},
		{
			Name:    "broker-registered",
			Level:   "INFO",
			Meaning: "The controller registered this broker.",
			Attrs:   []Attr{{Key: "node"}, {"epoch", "the new broker epoch"}},
			Action:  "None.",
		},
		{
			Name:  "registration-refused",
			Level: "WARN",
			Meaning: "The controller rejected this broker's registration because another node holds its ID. The broker " +
				"retries.",
			Attrs:  []Attr{{Key: "node"}, {Key: "error"}},
			Action: "Make sure that every node has a unique `node.id`. Stop the node that should not have this ID.",
		},
		{
			Name:    "broker-fenced",
			Level:   "INFO",
			Meaning: "This broker was fenced or unfenced. A fenced broker leads no partitions.",
			Attrs:   []Attr{{Key: "node"}, {"fenced", "true if the broker was fenced, false if it was unfenced"}},
			Action: "None during startup and shutdown. If a running broker is fenced, check its connection to the controllers " +
				"and its load.",
		},
		{
			Name:  "controlled-shutdown-not-granted",
			Level: "WARN",
			Meaning: "The broker stopped before the controller had moved its leaderships, because no controller was available " +
				"or too few brokers remain. The leaderships move when the broker's session expires.",
			Attrs: []Attr{{Key: "error"}},
			Action: "None if you are stopping the whole cluster. Otherwise check that a majority of the controllers is " +
				"running.",
		},
		{
			Name:  "wall-clock-differs",
			Level: "WARN while the clock differs, INFO when it agrees again",
			Meaning: "This node's wall clock differs from the cluster's by more than `moldau.clock.difference.max.ms`. Nothing " +
				"expires by time on this node until the clock is corrected.",
			Attrs: []Attr{
				{"ahead-ms", "how far the clock is ahead, negative if it is behind, or 0 if it agrees again"},
				{"retention-held", "true while time-based retention is suspended"},
			},
			Action: "Synchronize the host's clock, for example with NTP.",
		},
	}
}
