package buffer

import "math/bits"

// Buffers of 1<<classBitsMin to 1<<classBitsMax bytes are cached by size class, with classSteps
// classes per doubling.
const (
	classBitsMin = 11
	classBitsMax = 24
	classSteps   = 4
	classCount   = (classBitsMax-classBitsMin)*classSteps + 1

	// SizeMax is the size in bytes of the largest buffer that is cached.
	SizeMax = 1 << classBitsMax
)

// ClassSize rounds n up to a size class, or to a whole MiB if n exceeds SizeMax.
func ClassSize(n int) int {
	if n <= SizeMax {
		return classBytes(classAbove(n))
	}
	const mib = 1 << 20
	return (n + mib - 1) / mib * mib
}

// classBytes returns the size of a class. The classes divide the range between two powers of two
// into classSteps equal steps.
func classBytes(class int) int {
	doubling, step := class/classSteps, class%classSteps
	return 1 << (classBitsMin + doubling) / classSteps * (classSteps + step)
}

// classOf returns the index of the class of exactly size bytes, and whether there is one.
func classOf(size int) (int, bool) {
	if size > SizeMax {
		return 0, false
	}
	class := classAbove(size)
	return class, classBytes(class) == size
}

// classAbove returns the smallest class of at least n bytes. n must not exceed SizeMax.
func classAbove(n int) int {
	if n <= 1<<classBitsMin {
		return 0
	}
	doubling := bits.Len(uint(n-1)) - 1 - classBitsMin // n is in (2^d, 2^(d+1)]
	base := 1 << (classBitsMin + doubling)
	step := (n - base + base/classSteps - 1) / (base / classSteps)
	return doubling*classSteps + step
}
