package logevents

// Catalog returns all log events, in the order of the reference page.
func Catalog() []Section {
	return []Section{
		{"Startup and shutdown", lifecycleEvents()},
		{"Controllers and the metadata quorum", controllerEvents()},
		{"Leaders and elections", electionEvents()},
		{"Replication", replicationEvents()},
		{"Log directories and disks", diskEvents()},
		{"Crash recovery and corruption", recoveryEvents()},
		{"Self-repair", repairEvents()},
		{"Moves between log directories", moveEvents()},
		{"Retention and compaction", retentionEvents()},
		{"Tiered storage", tierEvents()},
		{"Consumer groups, transactions and topics", coordinatorEvents()},
		{"Share groups", shareEvents()},
		{"Encryption", encryptionEvents()},
		{"Backup and restore", backupEvents()},
		{"Connections and authentication", connectionEvents()},
	}
}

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
			Level: "WARN",
			Meaning: "The node cannot finish starting. It has no cluster yet, its cluster has no active controller, or its " +
				"registration is pending. The event repeats when the reason changes.",
			Attrs: []Attr{{"for", "what the node is waiting for"}},
			Action: "Start the other controllers. If they are running, check the addresses in `controller.quorum.voters` or " +
				"`controller.quorum.bootstrap.servers`, and the network between the nodes.",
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
			Meaning: "The configured first user was not created, because the cluster already has users.",
			Attrs:   []Attr{{Key: "user"}, {Key: "hint"}},
			Action:  "Authenticate as an existing user and run `moldau user set`.",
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
				"damaged. The broker reports this when it starts serving.",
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
			Name:    "isr-refused",
			Level:   "INFO",
			Meaning: "The controller rejected an ISR change.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {"epoch", "the leader epoch"}, {"code", "the Kafka error code"}},
			Action:  "None while leaders change or brokers restart. If the event persists, check the controllers.",
		},
	}
}

func diskEvents() []Event {
	return []Event{
		{
			Name:  "log-directory-offline",
			Level: "ERROR",
			Meaning: "A log directory could not be opened, or a write or sync in it failed. Its partitions return " +
				"KAFKA_STORAGE_ERROR until the node restarts. Other directories are not affected. One failure can produce " +
				"two lines, one with `dir` and one with `path`.",
			Attrs: []Attr{{"dir", "the log directory"}, {"path", "the log directory"}, {Key: "error"}},
			Action: "Repair or replace the disk and restart the node. See [Recover from " +
				"failures](../how-to/recover-from-failures.md).",
		},
		{
			Name:    "log-directory-writes",
			Level:   "INFO",
			Meaning: "A log directory has chosen how it writes. Both ways give the same guarantees, but direct writes need less CPU time.",
			Attrs:   []Attr{{Key: "dir"}, {"writes", "`direct` or `buffered`"}, {"reason", "why the writes are buffered"}},
			Action:  "None. For direct writes, put the log directory on ext4 or XFS.",
		},
		{
			Name:    "log-no-space",
			Level:   "ERROR",
			Meaning: "An append failed because the file system is full.",
			Attrs:   []Attr{{Key: "dir"}, {Key: "topic"}, {Key: "partition"}, {Key: "offset"}},
			Action: "Enlarge the disk, or move replicas to another disk. Otherwise delete topics or records that you do not need, or " +
				"shorten their retention. Appends resume automatically.",
		},
		{
			Name:  "appends-refused",
			Level: "WARN",
			Meaning: "A partition rejects appends with KAFKA_STORAGE_ERROR because its disk is full. Reads continue. The event " +
				"is logged once, until `appends-resumed`.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"offset", "the first offset that was not written"},
				{Key: "reason"},
			},
			Action: "See [log-no-space](#log-no-space).",
		},
		{
			Name:    "appends-resumed",
			Level:   "INFO",
			Meaning: "A partition accepts appends again after `appends-refused`.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {"offset", "the first offset written since then"}},
			Action:  "None.",
		},
		{
			Name:  "log-no-files",
			Level: "ERROR",
			Meaning: "The process has reached its open file limit. Appends and reads that need another file fail or wait until " +
				"a file can be opened.",
			Attrs:  []Attr{{Key: "dir"}, {Key: "error"}},
			Action: "Raise the open file limit (`ulimit -n`, `LimitNOFILE`), or lower `max.connections`.",
		},
		{
			Name:    "log-read-failed",
			Level:   "ERROR",
			Meaning: "The disk failed to read some records.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}, {Key: "repair"}},
			Action:  "Stop the node, replace the disk and start the node. It copies its partitions from the other replicas.",
		},
		{
			Name:    "replica-offline",
			Level:   "ERROR",
			Meaning: "A replica stopped serving requests and returns KAFKA_STORAGE_ERROR until the node restarts.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "reason"}},
			Action: "Find the cause in a nearby `log-directory-offline` or `damage-found` event, fix it, and restart the " +
				"node.",
		},
		{
			Name:    "replica-not-opened",
			Level:   "ERROR",
			Meaning: "The broker cannot open or create a replica that is assigned to it.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "If the disk is full or stalled, fix that, and the broker creates the replica automatically. If the " +
				"partition's directory is missing, see [Recover from failures](../how-to/recover-from-failures.md).",
		},
		{
			Name:    "replica-made",
			Level:   "INFO",
			Meaning: "The broker created a replica that was reported in `replica-not-opened`.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}},
			Action:  "None.",
		},
		{
			Name:  "stray-replica",
			Level: "WARN",
			Meaning: "A partition directory is unknown to the metadata, or the metadata places its replica in another log " +
				"directory. The broker leaves it untouched.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "topic_id"}},
			Action: "Check that the node has the right disks and metadata, because the directory may hold the only copy. Inspect it with `moldau dump`, and delete it only if you do not need its records.",
		},
		{
			Name:    "stray-set-aside",
			Level:   "WARN",
			Meaning: "A stray partition directory had the name that a new topic needs, and was renamed.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "topic_id"}, {"path", "the directory's new path"}},
			Action:  "Inspect the directory with `moldau dump`, and delete it only if you do not need its records.",
		},
	}
}

func recoveryEvents() []Event {
	return []Event{
		{
			Name:    "log-directory-recovered",
			Level:   "INFO",
			Meaning: "Startup finished recovering a log directory.",
			Attrs: []Attr{
				{Key: "dir"},
				{"clean", "true if the last shutdown was clean"},
				{"partitions", "number of partitions"},
				{"replayed", "journal entries replayed"},
				{"scanned", "bytes scanned"},
				{"ms", "duration"},
			},
			Action: "None.",
		},
		{
			Name:  "log-cut",
			Level: "WARN",
			Meaning: "Recovery truncated a log at data that failed its checks. The cause is a torn write after a crash, " +
				"corruption, or a leader epoch that the metadata does not know.",
			Attrs: []Attr{
				{Key: "dir"},
				{Key: "topic"},
				{Key: "partition"},
				{"offset", "the new log end offset"},
				{"bytes", "number of bytes removed"},
				{Key: "reason"},
				{"kept", "the `moldau.damaged-*` file that holds the removed bytes, if they were saved"},
			},
			Action: "None if the partition has a leader, because the replica fetches what it is missing. If " +
				"`partitions-without-leader` follows, see [Recover from failures](../how-to/recover-from-failures.md). " +
				"Delete the saved file when you no longer need it.",
		},
		{
			Name:  "journal-damaged",
			Level: "WARN",
			Meaning: "Recovery cannot read a journal commit that may have been complete. Acknowledged records may be missing " +
				"from the partitions in that commit.",
			Attrs: []Attr{
				{Key: "dir"},
				{"sequence", "the commit's sequence number"},
				{"named", "number of partitions in the commit, or -1 if the list is unreadable"},
			},
			Action: "Look for `log-cut` and `partitions-without-leader` events. If the host did not lose power, check the " +
				"disk.",
		},
		{
			Name:  "damage-found",
			Level: "ERROR",
			Meaning: "A running broker found corruption that it cannot repair while it runs: at the point where it must truncate a log, " +
				"or in the only replica of a coordinator's log.",
			Attrs: []Attr{{Key: "dir"}, {Key: "topic"}, {Key: "partition"}, {Key: "error"}, {Key: "repair"}},
			Action: "Restart the node. Recovery sets the corrupt data aside, and another replica leads. If there is no other " +
				"replica, see [Recover from failures](../how-to/recover-from-failures.md).",
		},
		{
			Name:  "lost-log-begun-anew",
			Level: "WARN",
			Meaning: "A replica restarted with an empty log. Its partition directory was missing, or its log directory was " +
				"offline and an operator elected a leader without it.",
			Attrs: []Attr{{Key: "dir"}, {Key: "topic"}, {Key: "partition"}},
			Action: "None if another replica has the records, because this replica copies them. Otherwise the records are " +
				"lost. Find out why the directory disappeared.",
		},
	}
}

func retentionEvents() []Event {
	return []Event{
		{
			Name:    "segment-rolled",
			Level:   "DEBUG",
			Meaning: "A log closed its active segment and started a new one.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"closed", "base offset of the closed segment"},
				{"base", "base offset of the new segment"},
			},
			Action: "None.",
		},
		{
			Name:    "local-start-moved",
			Level:   "DEBUG",
			Meaning: "A replica of a tiered partition removed records from its disk. The records remain readable from the object store.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"from", "the previous first offset on disk"},
				{"to", "the new first offset on disk"},
				{"segments", "number of deleted segments"},
			},
			Action: "None.",
		},
		{
			Name:    "log-start-moved",
			Level:   "INFO",
			Meaning: "Retention or a DeleteRecords request advanced the log start offset.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"from", "the old offset"},
				{"to", "the new offset"},
				{"segments", "number of deleted segments"},
			},
			Action: "None.",
		},
		{
			Name:    "log-cleaned",
			Level:   "INFO",
			Meaning: "The log cleaner compacted a log.",
			Attrs: []Attr{
				{Key: "topic"},
				{Key: "partition"},
				{"end", "the offset up to which the log is compacted"},
				{Key: "bytes-read"},
				{Key: "bytes-kept"},
				{Key: "records-read"},
				{Key: "records-kept"},
				{"ms", "duration"},
			},
			Action: "None.",
		},
		{
			Name:    "log-cleaning-waits",
			Level:   "WARN",
			Meaning: "A log cannot be compacted because the disk is too full or an encryption key is missing. The log cleaner retries automatically.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action:  "Free space in the log directory, or run `moldau keys status`.",
		},
		{
			Name:  "log-cleaning-failed",
			Level: "ERROR",
			Meaning: "A log cannot be compacted, for example because it is corrupt. The log cleaner skips it until it is " +
				"repaired, its start offset advances or the node restarts.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "Run `moldau topic verify`, which repairs corruption, or fix the cause in `error` and restart the node. As a last resort, delete the records up to the unreadable batch, which also deletes all earlier keys. The log keeps growing until then.",
		},
	}
}

func coordinatorEvents() []Event {
	return []Event{
		{
			Name:    "group-rebalance-started",
			Level:   "INFO",
			Meaning: "A consumer group started to rebalance.",
			Attrs: []Attr{
				{Key: "group"},
				{"generation", "the generation that ends"},
				{"members", "number of members"},
				{Key: "reason"},
			},
			Action: "None. If a group rebalances constantly, check `reason` and the `group-member-removed` events.",
		},
		{
			Name:    "group-stable",
			Level:   "INFO",
			Meaning: "A consumer group finished rebalancing and has its assignment.",
			Attrs: []Attr{
				{Key: "group"},
				{Key: "generation"},
				{"members", "number of members"},
				{"leader", "member ID of the group leader, in a classic group"},
			},
			Action: "None.",
		},
		{
			Name:    "group-member-removed",
			Level:   "INFO",
			Meaning: "A member left its group or was removed from it.",
			Attrs:   []Attr{{Key: "group"}, {Key: "member"}, {Key: "generation"}, {Key: "reason"}},
			Action:  "If running consumers time out, check their `session.timeout.ms` and `max.poll.interval.ms`.",
		},
		{
			Name:    "group-emptied",
			Level:   "INFO",
			Meaning: "The last member left a group.",
			Attrs:   []Attr{{Key: "group"}, {Key: "generation"}},
			Action:  "None.",
		},
		{
			Name:    "group-migrated",
			Level:   "INFO",
			Meaning: "A group with members changed between the classic protocol and the consumer protocol.",
			Attrs:   []Attr{{Key: "group"}, {"from", "the previous group type"}, {"to", "the new group type"}, {"members", "number of members"}},
			Action:  "None. If no migration is in progress, look for a consumer with a different `group.protocol`.",
		},
		{
			Name:    "group-deleted",
			Level:   "INFO",
			Meaning: "A group was deleted with its committed offsets.",
			Attrs:   []Attr{{Key: "group"}, {Key: "reason"}},
			Action:  "None.",
		},
		{
			Name:    "transaction-timed-out",
			Level:   "WARN",
			Meaning: "A producer did not end its transaction within its timeout, so the coordinator aborted the transaction.",
			Attrs: []Attr{
				{Key: "transactional_id"},
				{Key: "producer_id"},
				{"epoch", "the producer epoch"},
				{Key: "timeout_ms"},
			},
			Action: "Check whether the producer crashed or stalled. If its transactions need more time, raise its " +
				"`transaction.timeout.ms`.",
		},
		{
			Name:  "coordinator-load-failed",
			Level: "ERROR",
			Meaning: "A group or transaction coordinator could not load its partition. The broker retries unless the log is " +
				"corrupt. The partition's groups or transactional IDs are unavailable on this broker until it loads.",
			Attrs:  []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action: "If `damage-found` is also logged, restart the node. Otherwise check the disk.",
		},
		{
			Name:    "coordinator-record-unreadable",
			Level:   "WARN",
			Meaning: "A coordinator skipped a record that it could not decode while loading its partition.",
			Attrs:   []Attr{{Key: "offset"}, {Key: "error"}},
			Action: "Inspect the record with `moldau dump`, and check the offsets of the affected group or the state of the " +
				"affected transaction.",
		},
		{
			Name:  "topic-not-created",
			Level: "WARN",
			Meaning: "The controller rejected the automatic creation of a topic that a client needs, such as " +
				"`__consumer_offsets`. Clients keep retrying.",
			Attrs: []Attr{{Key: "topic"}, {Key: "error"}, {"repair", "present if there are too few brokers"}},
			Action: "If there are too few brokers, start more or lower the replication factor that `repair` names. Otherwise " +
				"fix the cause in `error`.",
		},
	}
}

func connectionEvents() []Event {
	return []Event{
		{
			Name:    "login-failed",
			Level:   "WARN",
			Meaning: "A client failed to authenticate.",
			Attrs:   []Attr{{Key: "listener"}, {"host", "the client's address"}, {Key: "mechanism"}, {Key: "error"}},
			Action: "Check the client's credentials and SASL mechanism. If you do not recognize the address, restrict access " +
				"to the listener.",
		},
		{
			Name:    "token-key-mismatch",
			Level:   "ERROR",
			Meaning: "The controller signed a delegation token with another secret key than this node has. This node rejects the token.",
			Attrs:   []Attr{{Key: "repair"}},
			Action:  "Set the same `delegation.token.secret.key` on all brokers and controllers, and restart the nodes that you changed.",
		},
		{
			Name:  "connection-refused",
			Level: "INFO",
			Meaning: "The node closed a connection, for example because of a malformed or unsupported request, a failed TLS " +
				"handshake or a per-address limit.",
			Attrs: []Attr{
				{Key: "listener"},
				{"host", "the client's address"},
				{Key: "reason"},
				{"more", "number of other connections closed since the last line"},
			},
			Action: "If the client is yours, check `reason`. A common cause is a security protocol that does not match the " +
				"listener.",
		},
		{
			Name:    "accept-blocked",
			Level:   "WARN",
			Meaning: "New connections wait because a connection limit is reached. The event repeats at most every ten seconds.",
			Attrs: []Attr{
				{Key: "listener"},
				{"host", "address of the first waiting client"},
				{"connections", "open connections"},
				{"max", "the node's limit"},
				{"maxOfListener", "the listener's limit"},
				{Key: "hint"},
			},
			Action: "Raise `max.connections` or the open file limit, of which clients may use five eighths. Set " +
				"`max.connections.per.ip` to limit connections per client address.",
		},
		{
			Name:    "accept-failed",
			Level:   "WARN",
			Meaning: "A listener could not accept a connection. The event repeats at most every ten seconds.",
			Attrs: []Attr{
				{Key: "listener"},
				{Key: "error"},
				{"failures", "failed attempts since the last line"},
				{"connections", "open connections"},
				{"hint", "present if the open file limit is reached"},
			},
			Action: "If the open file limit is reached, raise it (`ulimit -n`, `LimitNOFILE`) or lower `max.connections`.",
		},
	}
}
