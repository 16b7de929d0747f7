package engine

import (
	"maps"
	"slices"
)

// AtEnd registers a function that emits what an operator holds back, for a run whose input ends.
// operator is the position of the operator in its topology.
func (t *Task) AtEnd(operator int, release func()) {
	if t.atEnd == nil {
		t.atEnd = map[int]func(){}
	}
	t.atEnd[operator] = release
}

// End notifies tasks that have processed all their input that no more input follows. It calls the
// functions of AtEnd from the sources downstream. After each call, settle must deliver and process
// the output of the tasks.
func End(tasks []*Task, settle func() error) error {
	var operators []int
	for _, t := range tasks {
		operators = slices.AppendSeq(operators, maps.Keys(t.atEnd))
	}
	slices.Sort(operators)
	for _, operator := range slices.Compact(operators) {
		for _, t := range tasks {
			if release := t.atEnd[operator]; release != nil {
				failure, err := t.try(release)
				t.settle()
				if failure != nil {
					return *failure
				}
				if err != nil {
					return err
				}
			}
		}
		if err := settle(); err != nil {
			return err
		}
	}
	return nil
}
