package streams

// JoinWithNothing simulates an instance that rejoins its group after losing all partitions.
func (a *App) JoinWithNothing() { (&balancer{a, &pacer{}}).JoinGroupMetadata(nil, nil, -1) }

// Layouts returns the layouts that the instance sends to its group.
func (a *App) Layouts() map[string]string { return a.layouts }

// ForgetLayouts makes the instance join like an earlier release, which sends no layouts.
func (a *App) ForgetLayouts() { a.layouts = nil }

// QueuedBytes returns the size of all queues. Only an operator of an instance with one thread may call it.
func (a *App) QueuedBytes() (n int64) {
	for _, t := range (&session{a: a}).running() {
		for _, source := range t.Sub.Sources {
			n += int64(t.QueuedBytes(source.Topic))
		}
	}
	return n
}

// ForgetRevision makes the instance join like version 0.5.0.
func (a *App) ForgetRevision() { a.revision = 0 }
