package mirrorapi

import "strings"

// BackupSource is the Source.ClusterID of a topic that is copied from a backup (ADR 0077).
const BackupSource = "moldau:backup"

// Restoring reports whether a topic with this state and this value of SourceConfig is an unfinished
// restore. Such a topic rejects consumers as well as producers.
func Restoring(state State, source string) bool {
	return state.ReadOnly() && strings.HasPrefix(source, BackupSource+"/")
}
