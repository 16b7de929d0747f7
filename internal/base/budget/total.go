package budget

// Total returns the size of the whole budget in bytes. Account.Need fails for a larger amount, unless the process
// has no memory limit.
func (b *Budget) Total() int {
	size, _ := b.size()
	return size
}
