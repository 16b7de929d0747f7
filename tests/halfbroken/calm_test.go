package halfbroken

import (
	"slices"
	"strings"
)

// controllerChangesMax is the number of changes of the active controller that a constant fault may cause.
const controllerChangesMax = 2

// logMarks holds the end of each node's log at some time, by node ID.
type logMarks map[int32]string

func (s *site) markLogs() logMarks {
	const markBytes = 500 // several lines with their times
	marks := logMarks{}
	for _, m := range s.members {
		log := s.cluster.Log(m.id)
		marks[m.id] = log[max(0, len(log)-markBytes):]
	}
	return marks
}

// expectCalm checks that the controller has rarely changed since the marks, and has blamed no healthy broker.
func (s *site) expectCalm(since logMarks) {
	changes := 0
	for _, m := range s.members {
		_, log, found := strings.Cut(s.cluster.Log(m.id), since[m.id])
		if !found {
			s.t.Errorf("node %d has logged so much that the start of the fault is no longer retained", m.id)
		}
		changes += strings.Count(log, "msg=controller-elected ")
		if slices.Contains(s.faulty, m) {
			continue
		}
		for line := range strings.Lines(log) {
			if strings.Contains(line, "msg=broker-avoided") || strings.Contains(line, "msg=broker-demoted") {
				s.t.Errorf("the healthy node %d has logged: %s", m.id, line)
			}
		}
	}
	if changes > controllerChangesMax {
		s.t.Errorf("the active controller has changed %d times; the limit is %d", changes, controllerChangesMax)
	}
}
