package audit

import "time"

const (
	// DefaultTopic is the audit topic of a cluster that "moldau cluster init" has configured.
	DefaultTopic = "_moldau-audit"
	// DefaultTopicRetention is the initial retention of DefaultTopic. Its operator has not chosen to collect the
	// log, so the topic must not grow without a limit. Any other audit topic keeps all records.
	DefaultTopicRetention = 90 * 24 * time.Hour
)
