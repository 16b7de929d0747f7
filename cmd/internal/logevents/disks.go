package logevents

func diskEvents() []Event {
	return []Event{
		{
			Name:  "log-directory-offline",
			Level: "ERROR",
			Meaning: "A log directory could not be opened, or a write or sync in it failed. Its partitions return " +
				"KAFKA_STORAGE_ERROR until the node restarts. Other directories are not affected. One failure can produce " +
				"two lines, one with `dir` and one with `path`.",
			Attrs: []Attr{{"dir", "the log directory"}, {"path", "the log directory"}, {Key: "error"}},
			Action: "Keep the disk, because its journal may hold the only copy of records. Repair the disk or " +
				"free some space, and restart the node. Replace the disk if it fails again. See [Recover from " +
				"failures](../how-to/recover-from-failures.md).",
		},
		{
			Name:  "log-directory-stalled",
			Level: "WARN",
			Meaning: "A log directory has completed no write or sync for `moldau.disk.stall.ms`, or has resumed. " +
				"The controller moves the leaderships of a stalled directory to other in-sync replicas.",
			Attrs: []Attr{{Key: "dir"}, {"stalled", "true when the stall starts, false when it ends"}},
			Action: "Check the disk and the kernel log, unless the process or its machine was paused. " +
				"Leaderships return at the next preferred leader election.",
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
			Name:  "log-awaits-space",
			Level: "ERROR",
			Meaning: "A sync, truncation, renaming or removal needs space, and the reserve does not help. The log " +
				"directory stays online and serves reads, but its writes may wait until there is space.",
			Attrs:  []Attr{{Key: "dir"}, {Key: "error"}},
			Action: "Enlarge the disk, its quota or its pool, or remove snapshots and the files of other programs.",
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
			Meaning: "The process has reached its open file limit, or partitions have used their share of it. Appends and reads that need another file fail or wait until " +
				"a file can be opened.",
			Attrs:  []Attr{{Key: "dir"}, {Key: "error"}},
			Action: "Raise the open file limit (`ulimit -n`, `LimitNOFILE`), or lower `max.connections`.",
		},
		{
			Name:  "log-read-failed",
			Level: "ERROR",
			Meaning: "The disk failed to read some records, their encryption key is not available, " +
				"or they exceed the node's memory.",
			Attrs: []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}, {Key: "repair"}},
			Action: "If the error names a key, keep the disk, and check the node's master key and its connection to the controller. " +
				"If it names the memory limit, raise that limit. " +
				"Otherwise restart the node first, which restores from the journal what the kernel failed to write. " +
				"If the error remains, stop the node, replace the disk and start the node. " +
				"It copies its partitions from the other replicas.",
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
			Name:  "log-start-checkpoint-ignored",
			Level: "WARN",
			Meaning: "`log-start-offset-checkpoint` has an offset that no other file confirms, so the replica " +
				"keeps the records below it. The file has no checksum, and may be corrupt.",
			Attrs: []Attr{
				{Key: "dir"},
				{Key: "topic"},
				{Key: "partition"},
				{"checkpoint", "the offset in the file"},
				{"start", "the log start offset that the replica uses"},
			},
			Action: "If you had deleted those records, delete them again. Otherwise check the disk.",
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
			Name:  "journal-missing",
			Level: "WARN",
			Meaning: "A file of the journal was removed or shortened after a crash. It may have held the only copy of this node's newest " +
				"acknowledged records, so all replicas in the log directory are doubtful until they have caught up with a leader.",
			Attrs:  []Attr{{Key: "dir"}, {Key: "file"}},
			Action: "Never remove the journal's files. A partition without another replica may have lost its newest records.",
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
