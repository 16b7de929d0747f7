package logdir

import "github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"

// LogCut is the event for a log that recovery truncated.
//
// Deprecated: Use [recovery.LogCut].
type LogCut = recovery.LogCut
