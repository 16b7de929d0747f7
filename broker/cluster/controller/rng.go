package controller

// rng is a small random number generator (splitmix64) that can be copied by value. Placement
// depends only on the seed and the requests.
type rng struct{ state uint64 }

func (r *rng) next() uint64 {
	r.state += 0x9e3779b97f4a7c15
	z := r.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// below returns a number in [0, n). n must be positive.
func (r *rng) below(n int) int { return int(r.next() % uint64(n)) }
