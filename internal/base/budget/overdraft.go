package budget

// Overdraw reports whether the account may use some bytes beyond its share, instead of its earlier overdraft. It is
// for data that cannot be divided, such as one batch, and whose user can try again later.
//
// The overdrafts of all accounts together get at most half of the budget, and the pools shrink by them. A larger
// one is granted only alone. They never make Need fail.
func (a *Account) Overdraw(bytes int) bool {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	others := b.overdrawn - a.overdrawn
	if bytes > a.overdrawn && others > 0 && others+bytes > b.overdraftsMax() {
		return false
	}
	a.setOverdraft(bytes)
	return true
}

func (b *Budget) overdraftsMax() int {
	size, _ := b.size()
	return (size - b.needed) / 2
}

// Exceeds reports how many bytes the account already uses beyond its share.
func (a *Account) Exceeds(bytes int) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.setOverdraft(bytes)
}

func (a *Account) setOverdraft(bytes int) {
	a.budget.overdrawn += bytes - a.overdrawn
	a.overdrawn = bytes
	a.budget.admit()
}
