package logevents

func electionEvents() []Event {
	return []Event{
		{
			Name:    "leader-epoch-started",
			Level:   "DEBUG for an intact replica, otherwise INFO",
			Meaning: "This broker became the leader of a partition.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"epoch", "the leader epoch"},
				{"start", "first offset of the epoch"},
				{Key: "high-watermark"},
				{"standing", "the replica's state when it was elected: intact, doubtful or damaged"},
			},
			Action: "None.",
		},
		{
			Name:    "lead-ended",
			Level:   "DEBUG",
			Meaning: "This broker is no longer the leader of a partition.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"epoch", "the new leader epoch"},
				{"leader", "the new leader, or -1 if there is none"},
			},
			Action: "None.",
		},
		{
			Name:  "partitions-without-leader",
			Level: "WARN if an offline broker must return, ERROR if an operator must decide",
			Meaning: "Partitions with a replica on this broker have no leader, because every eligible replica is offline or " +
				"damaged. The broker reports this when it starts serving, and if another broker is fenced in the next seconds.",
			Attrs: []Attr{
				{Key: "topic"},
				{"count", "number of partitions"},
				{"partitions", "the first 20 partitions"},
				{"repair", "the brokers to start or the command to run"},
			},
			Action: "Start the brokers that `repair` names. If it suggests `moldau topic elect --unclean`, first restore any " +
				"missing disks or directories, because an unclean election can lose records. See [Recover from " +
				"failures](../how-to/recover-from-failures.md).",
		},
		{
			Name:    "unclean-leader-elected",
			Level:   "WARN",
			Meaning: "The controller elected a replica that was neither in sync nor eligible. Committed records may be lost.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "leader"}},
			Action: "Check whether producers must resend data. To prevent automatic unclean elections, leave " +
				"`unclean.leader.election.enable` disabled.",
		},
		{
			Name:  "unclean-leader-found",
			Level: "WARN",
			Meaning: "A partition was still recovering from an unclean election when this controller became active. Committed " +
				"records may be lost. An earlier controller may have logged and counted the same election.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {"leader", "the current leader, or -1"}},
			Action: "Check whether producers must resend data.",
		},
		{
			Name:  "unclean-leader",
			Level: "WARN",
			Meaning: "This broker became the leader of a partition in an election that may have lost records. With `os` " +
				"durability this also happens when the only replica restarts after a crash.",
			Attrs: []Attr{{Key: "topic"}, {Key: "partition"}, {"epoch", "the leader epoch"}},
			Action: "Check whether producers must resend data. Use `moldau.durability=sync` for topics that must not lose " +
				"records in a crash.",
		},
	}
}

func replicationEvents() []Event {
	return []Event{
		{
			Name:    "following",
			Level:   "INFO",
			Meaning: "This broker connected to a leader to replicate its partitions.",
			Attrs:   []Attr{{Key: "leader"}, {Key: "address"}},
			Action:  "None.",
		},
		{
			Name:    "follower-disconnected",
			Level:   "INFO",
			Meaning: "This broker's connection to a leader failed or could not be opened. The broker retries.",
			Attrs:   []Attr{{Key: "leader"}, {Key: "address"}, {Key: "error"}},
			Action:  "None while the leader restarts. Otherwise check the leader and its inter-broker listener.",
		},
		{
			Name:    "store-path-used",
			Level:   "INFO",
			Meaning: "This broker has downloaded a leader's probe. It now receives that leader's topics with `moldau.replication.path=store` through the object store.",
			Attrs:   []Attr{{Key: "leader"}},
			Action:  "None.",
		},
		{
			Name:    "store-path-fallback",
			Level:   "WARN",
			Meaning: "A leader's bundle was late, missing or corrupt. Its records use the network until `store-path-used` is logged. Nothing is lost.",
			Attrs:   []Attr{{Key: "leader"}, {Key: "error"}},
			Action:  "If it lasts or repeats, check the object store, and the leader's log for `bundle-upload-failed`. Traffic between zones is billed until then.",
		},
		{
			Name:    "bundle-upload-failed",
			Level:   "WARN",
			Meaning: "This broker could not upload the records for its followers in time. It does not log the following failures.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "Check the object store and this broker's permissions.",
		},
		{
			Name:    "bundle-deletion-failed",
			Level:   "WARN",
			Meaning: "This broker could not list or delete expired bundles. It retries.",
			Attrs:   []Attr{{Key: "error"}},
			Action: "If it repeats, check that the broker may list and delete objects. " +
				"The alert `MoldauBundleDeletionsFail` reports a lasting failure.",
		},
		{
			Name:    "follower-refused",
			Level:   "DEBUG",
			Meaning: "A leader returned an error for a follower's fetch. This is normal while leadership changes.",
			Attrs:   []Attr{{Key: "leader"}, {Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action:  "None.",
		},
		{
			Name:  "corrupt-answer",
			Level: "WARN",
			Meaning: "A follower received corrupt records from its leader and requests them again. After repeated requests the " +
				"leader verifies its own log.",
			Attrs: []Attr{{Key: "leader"}, {Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "None if the leader logs `corruption-found` and `corruption-repaired`. " +
				"Otherwise check the network and memory of both hosts.",
		},
		{
			Name:    "fetch-answer-refused",
			Level:   "ERROR",
			Meaning: "A follower rejected a fetch response that does not fit its log. It backs off and retries.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{Key: "leader"},
				{"epoch", "the leader epoch"},
				{"offset", "the requested offset"},
				{Key: "reason"},
			},
			Action: "If the event persists, look for `damage-found` on both brokers and compare their logs with `moldau " +
				"dump`.",
		},
		{
			Name:    "log-truncated",
			Level:   "INFO, or WARN if records below the high watermark are removed",
			Meaning: "A follower truncated records that its leader does not have.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"epoch", "the leader epoch"},
				{"from", "the old log end offset"},
				{"to", "the new log end offset"},
				{"high-watermark", "the high watermark before the truncation"},
			},
			Action: "None at INFO. WARN means that committed records were removed after an unclean election: check whether " +
				"producers must resend data.",
		},
		{
			Name:  "log-restarted",
			Level: "INFO, or WARN if the new offset is below the high watermark",
			Meaning: "A follower discarded its log and restarted it at the leader's log start offset. This usually means that " +
				"retention deleted records before the follower fetched them.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"epoch", "the leader epoch"},
				{"from", "the old log end offset"},
				{"to", "the offset at which the log restarts"},
				{"high-watermark", "the high watermark before the restart"},
			},
			Action: "None at INFO. For WARN, see [log-truncated](#log-truncated).",
		},
		{
			Name:    "isr-proposed",
			Level:   "INFO",
			Meaning: "The leader asked the controller to change a partition's in-sync replicas (ISR).",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"epoch", "the leader epoch"},
				{"adding", "brokers to add"},
				{"removing", "brokers to remove"},
				{"whole", "ISR members that are no longer doubtful"},
				{"renewed", "true if the ISR is unchanged and the request only cancels older proposals or completes leader recovery"},
				{"again", "present if the same proposal just failed"},
			},
			Action: "None during restarts. If a running broker is removed repeatedly, check its disk, network and load.",
		},
		{
			Name:  "handover-postponed",
			Level: "INFO",
			Meaning: "A preferred leader election or a reassignment did not complete within two seconds, because the " +
				"successor did not catch up or no controller responded. Writes resume, and the leader tries again. " +
				"Until a controller responds, `acks=1` also waits for the successor.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {"successor", "its broker ID"}, {Key: "backoff"}},
			Action: "If the event repeats, run `moldau doctor` to check the successor and the controllers.",
		},
		{
			Name:  "handover-incomplete",
			Level: "WARN",
			Meaning: "A controlled shutdown proceeds although an eligible replica did not catch up within two " +
				"seconds. If that replica is elected, the last records with `acks=1` are lost.",
			Attrs: []Attr{{Key: "topic"}, {Key: "partition"}},
			Action: "If the other replicas are stopped, start this broker before them. Otherwise run " +
				"`moldau doctor` to find the slow replica. Use `acks=all` for records that must not be lost.",
		},
		{
			Name:    "controllers-switched",
			Level:   "INFO",
			Meaning: "The broker follows Moldau's controllers instead of Kafka's, and rejects Kafka's from now on.",
			Attrs:   []Attr{{"controller", "the address of the active controller"}},
			Action:  "Run `moldau cluster finalize` when all brokers have logged this.",
		},
		{
			Name:  "leadership-held",
			Level: "ERROR",
			Meaning: "In a Kafka cluster, the controller has elected this replica uncleanly. It serves nothing, " +
				"because other replicas may have records that it has lost.",
			Attrs: []Attr{
				{Key: "topic"}, {Key: "partition"},
				{"awaited", "the brokers that have not shown a shorter or equal log"},
				{"ahead", "the brokers that are known to have more records"},
				{"repair", "the remedy"},
			},
			Action: "See [Held leadership](../how-to/replace-kafka-brokers.md#held-leadership).",
		},
		{
			Name:    "isr-refused",
			Level:   "INFO",
			Meaning: "The controller rejected an ISR change.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {"epoch", "the leader epoch"}, {"code", "the Kafka error code"}},
			Action:  "None while leaders change or brokers restart. If the event persists, check the controllers.",
		},
	}
}
