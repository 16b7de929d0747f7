package simcore

import (
	"hash/fnv"
	"math/rand/v2"
)

// Streams derives random streams from a seed. A stream depends only on the seed and its name, so
// removing one component or fault does not change the random numbers of the others.
type Streams struct {
	seed uint64
}

// NewStreams returns the streams of a seed.
func NewStreams(seed uint64) Streams { return Streams{seed} }

// Stream returns the named stream, positioned at its start. The stream is not safe for concurrent
// use.
func (s Streams) Stream(name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // never fails
	return rand.New(rand.NewPCG(s.seed, h.Sum64()))
}

// Sub returns an independent set of streams, such as those of one node.
func (s Streams) Sub(name string) Streams {
	return Streams{s.Stream("sub:" + name).Uint64()}
}
