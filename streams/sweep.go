package streams

// sweep is for an operator that removes what has expired each time its clock moves. It usually looks
// only at the times that the clock has just passed. The first time in a task it looks at all
// earlier ones, too: the program that ran before may have had a longer grace.
type sweep struct {
	at int64 // the clock after that first time; 0 before it
}

// first tells whether the step of the clock from before to now is that first one. It is so again
// after a record that failed, which has put the clock and the store back.
func (s *sweep) first(before, now int64) bool {
	if s.at > 0 && before >= s.at {
		return false
	}
	s.at = now
	return true
}
