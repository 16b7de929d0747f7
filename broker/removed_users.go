package broker

// closeRemovedUsers closes the connections of each user whose last SCRAM credential is deleted.
func (b *Broker) closeRemovedUsers() {
	sub := b.holder.Subscribe()
	defer sub.Close()
	for seen := b.holder.Load(); ; {
		select {
		case <-sub.Wake():
		case <-b.stop:
			return
		}
		before, after := seen, b.holder.Load()
		seen = after
		if after.SameScrams(before) {
			continue
		}
		removed := func(user string) bool { return before.HasPassword(user) && !after.HasPassword(user) }
		if clients := b.server.Load(); clients != nil {
			clients.Revoke(removed)
		}
		if b.controller != nil {
			b.controller.Revoke(removed)
		}
	}
}
