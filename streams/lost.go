package streams

// The client does not report every partition that it loses: of several losses between two
// transactions it reports only the first. So the instance looks at what it claims when it joins
// the group, and at what it is given.

// keepOnly marks all other tasks as lost. A task stays lost when it is given again: its state is
// restored first, as a new task.
func (a *App) keepOnly(names map[string]bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, t := range a.tasks { //det:ok each for itself
		t.lost = t.lost || !names[name]
	}
}

// lose marks a task that runs as lost, and drops any other at once.
func (s *session) lose(name string) {
	s.a.mu.Lock()
	t := s.a.tasks[name]
	if t != nil {
		t.lost = true
	}
	runs := t != nil && t.engine != nil
	s.a.mu.Unlock()
	if !runs {
		s.drop(name)
	}
}

// lostTasks names the lost tasks that still run.
func (a *App) lostTasks() (names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name := range sortedKeys(a.tasks) {
		if t := a.tasks[name]; t.lost && t.engine != nil {
			names = append(names, name)
		}
	}
	return names
}

// dropLost gives them up. Nothing of theirs may be uncommitted.
func (s *session) dropLost() {
	for _, name := range s.a.lostTasks() {
		s.drop(name)
	}
}

// tasksOf names the tasks that read some partitions.
func (a *App) tasksOf(partitions map[string][]int32) map[string]bool {
	names := map[string]bool{}
	for topic, numbers := range partitions { //det:ok a set
		for _, p := range numbers {
			names[a.taskOf(topic, p)] = true
		}
	}
	return names
}
