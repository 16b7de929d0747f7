package streams

// JoinWithNothing is what an instance does when it joins its group after it has lost all partitions.
func (a *App) JoinWithNothing() { (&balancer{a, &pace{}}).JoinGroupMetadata(nil, nil, -1) }

// Layouts is what the instance tells its group about its state.
func (a *App) Layouts() map[string]string { return a.layouts }

// ForgetLayouts has it join as an instance of an earlier release, which tells none.
func (a *App) ForgetLayouts() { a.layouts = nil }
