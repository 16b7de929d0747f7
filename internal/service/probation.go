package service

// Probation is the time after repeated crashes in which a service must not show its work as running. The zero value
// has ended.
type Probation struct {
	Cause   string `json:"cause"`
	UntilMs int64  `json:"untilMs"` // in milliseconds since 1970
}

// Lasts reports whether the probation has not ended at a time.
func (p Probation) Lasts(nowMs int64) bool { return nowMs < p.UntilMs }
