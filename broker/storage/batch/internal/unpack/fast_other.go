//go:build !amd64 || purego

package unpack

// LZ4 and Snappy have no portable fast loop. Their careful steps decode every element.

func lz4Fast(_, _ []byte, d, s int) (int, int) { return d, s }

func snappyFast(_, _ []byte, d, s int) (int, int) { return d, s }

func inflateLoop() fastLoop { return inflatePortable }
