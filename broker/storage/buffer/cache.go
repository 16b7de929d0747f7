package buffer

import (
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// TrimEvery is the interval at which unused cached buffers are freed.
const TrimEvery = 2 * time.Second

// Kept is a cache of free buffers by size class. The zero Kept is empty. It is not safe for
// concurrent use; its owner must guard it.
type Kept struct {
	classes [classCount]sizeClass
	size    int64      // total bytes
	trimmed clock.Mono // time of the last trim
}

// sizeClass is a stack of free buffers of one size.
type sizeClass struct {
	free [][]byte
	idle int // number of buffers at the bottom that were unused since the last trim
}

// Size returns the number of cached bytes.
func (k *Kept) Size() int64 { return k.size }

// Least returns the size of the smallest cached buffer of size to most bytes, or 0 if there is
// none.
func (k *Kept) Least(size, most int) int {
	if size > SizeMax {
		return 0
	}
	for class := classAbove(size); class < classCount && classBytes(class) <= most; class++ {
		if len(k.classes[class].free) > 0 {
			return classBytes(class)
		}
	}
	return 0
}

// Take removes and returns the most recently added buffer of exactly size bytes, or nil if there is
// none.
func (k *Kept) Take(size int) []byte {
	class, ok := classOf(size)
	if !ok || len(k.classes[class].free) == 0 {
		return nil
	}
	c := &k.classes[class]
	last := len(c.free) - 1
	buf := c.free[last]
	c.free[last] = nil
	c.free = c.free[:last]
	c.idle = min(c.idle, last)
	k.size -= int64(size)
	return buf
}

// Put caches buf with its full capacity. It discards buf if the cache would exceed sizeMax bytes or
// if the capacity is not a size class.
func (k *Kept) Put(buf []byte, sizeMax int64) {
	buf = buf[:cap(buf)]
	if class, ok := classOf(len(buf)); ok && k.size+int64(len(buf)) <= sizeMax {
		k.classes[class].free = append(k.classes[class].free, buf)
		k.size += int64(len(buf))
	}
}

// Shrink frees buffers, largest first, until at most room bytes are cached.
func (k *Kept) Shrink(room int64) {
	for class := classCount - 1; class >= 0 && k.size > room; class-- {
		for k.size > room {
			if k.Take(classBytes(class)) == nil {
				break
			}
		}
	}
}

// Trim frees the buffers that were not used since the last trim. It does nothing if that was less
// than TrimEvery ago.
func (k *Kept) Trim(now clock.Mono) {
	if now.Sub(k.trimmed) < TrimEvery {
		return
	}
	k.trimmed = now
	for class := range k.classes {
		c := &k.classes[class]
		k.size -= int64(c.idle) * int64(classBytes(class))
		c.free = slices.Delete(c.free, 0, c.idle)
		c.idle = len(c.free)
	}
}
