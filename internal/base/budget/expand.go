package budget

import "runtime"

// Expansion classifies a step whose size is known only afterwards, such as the decompression of a batch. Such a step
// cannot be charged in advance, so the budget limits how many run at once.
type Expansion int

// The classes of expansions.
const (
	Usual Expansion = iota // one runs on each core
	Large                  // one runs at a time
)

const (
	usualBytesMax = 8 << 20
	// largeBytesMin covers the largest records that the services write to their own topics.
	largeBytesMin = 64 << 20
)

func newTurns() [2]chan struct{} {
	return [...]chan struct{}{Usual: make(chan struct{}, runtime.GOMAXPROCS(0)), Large: make(chan struct{}, 1)}
}

// BytesMax returns the size at which a step of a class must give up. A growing buffer needs up to four times that.
func (b *Budget) BytesMax(class Expansion) int {
	if class == Usual {
		return usualBytesMax
	}
	size, limited := b.size()
	if !limited {
		return size
	}
	return max(largeBytesMin, size/2)
}

// Expand runs a step when it has its turn. The step must only compute, because all others wait for it.
func (b *Budget) Expand(class Expansion, step func()) {
	b.turns[class] <- struct{}{}
	defer func() { <-b.turns[class] }()
	step()
}
