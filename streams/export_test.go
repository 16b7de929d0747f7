package streams

// JoinWithNothing is what an instance does when it joins its group after it has lost all partitions.
func (a *App) JoinWithNothing() { (&balancer{a, &pace{}}).JoinGroupMetadata(nil, nil, -1) }
