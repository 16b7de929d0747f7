package logevents

func moveEvents() []Event {
	attrs := func(more ...Attr) []Attr {
		return append([]Attr{{Key: "topic"}, {Key: "partition"}, {"from", "the replica's log directory"}, {"to", "the target log directory"}}, more...)
	}
	return []Event{
		{
			Name:    "log-dir-move-started",
			Level:   "INFO",
			Meaning: "The broker has started to move a replica to another log directory, or has resumed the move after a restart.",
			Attrs:   attrs(),
			Action:  "None. `moldau topic reassign --status` shows the progress.",
		},
		{
			Name:    "log-dir-move-completed",
			Level:   "INFO",
			Meaning: "A replica is in its new log directory. The broker removes the old files after `file.delete.delay.ms`.",
			Attrs:   attrs(Attr{Key: "bytes"}),
			Action:  "None.",
		},
		{
			Name:    "log-dir-move-abandoned",
			Level:   "WARN",
			Meaning: "A move between log directories was canceled or has failed. The replica stays where it was.",
			Attrs:   attrs(Attr{Key: "error"}),
			Action:  "None if the move was canceled. Otherwise fix the cause, such as a full target disk, and start the move again.",
		},
	}
}
