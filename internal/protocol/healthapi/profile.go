package healthapi

import "errors"

// ProfilePath is the HTTP path at which a service returns a Profile. Its parameters are the fields of
// a ProfileRequest, and start, which must equal Usage.StartMs if it is given.
const ProfilePath = "/debug/profiles"

// ProfileKind is the resource that a profile measures.
type ProfileKind string

// The kinds of profiles.
const (
	CPUProfile        ProfileKind = "cpu"         // nanoseconds
	AllocationProfile ProfileKind = "allocations" // bytes
)

// ErrNotProfiled means that a process keeps no profiles.
var ErrNotProfiled = errors.New("profiling is disabled: set moldau.profiling.enable=true and restart the process")

// ProfileRequest selects a part of a process's recent profiles. Times are in milliseconds since the
// Unix epoch.
type ProfileRequest struct {
	Kind   ProfileKind `json:"kind"`
	FromMs int64       `json:"from"`
	ToMs   int64       `json:"to"`
}

// Profile is the sum of the profiles that overlap a requested time range. FromMs and ToMs are the range
// that they cover, and are 0 if there are none.
type Profile struct {
	Kind      ProfileKind         `json:"kind"`
	FromMs    int64               `json:"from"`
	ToMs      int64               `json:"to"`
	Functions []string            `json:"functions"`
	LabelSets []map[string]string `json:"labelSets"`
	Stacks    []Stack             `json:"stacks"`
}

// Stack is a call stack with the amount that it has used.
type Stack struct {
	Frames []int `json:"f"` // indexes of Profile.Functions, outermost first
	Labels int   `json:"l"` // an index of Profile.LabelSets
	Value  int64 `json:"v"`
}
