// Package status reports the state of a node: its metrics, its health and the lag of its consumer
// groups.
//
// Each metrics function reads one component and fills its part of an [observe.Snapshot]. [Health]
// evaluates the liveness and readiness checks. [Lag] queries the partition leaders in the
// background. Package broker knows which components are running and passes them in. Package observe
// serves the results.
package status
