//go:build !purego

package unpack

import "golang.org/x/sys/cpu"

// Each fast loop continues at dst[d:] and src[s:], and returns the positions of the first element that
// it has not decoded. For deflate, s counts bits.

//go:noescape
func lz4Fast(dst, src []byte, d, s int) (nextD, nextS int)

//go:noescape
func snappyFast(dst, src []byte, d, s int) (nextD, nextS int)

//go:noescape
func inflateBMI2(t *tables, dst, src []byte, d, s int) (nextD, nextS int)

// inflateLoop returns the fastest loop for this CPU.
func inflateLoop() fastLoop {
	if cpu.X86.HasBMI2 {
		return inflateBMI2
	}
	return inflatePortable
}
