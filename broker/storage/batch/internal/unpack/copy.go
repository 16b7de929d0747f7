package unpack

// vector is the unit of a short copy.
type vector = [16]byte

// copyLiterals copies n bytes from src[s:] to dst[d:]. The caller has checked both ranges.
func copyLiterals(dst, src []byte, d, s, n int) {
	if n <= len(vector{}) && min(len(dst)-d, len(src)-s) >= len(vector{}) {
		*(*vector)(dst[d:]) = vector(src[s:])
		return
	}
	copy(dst[d:d+n], src[s:])
}

// copyMatch repeats n bytes at dst[d:], starting offset bytes earlier. It reports whether the match is
// within dst.
func copyMatch(dst []byte, d, offset, n int) bool {
	if offset <= 0 || offset > d || n > len(dst)-d {
		return false
	}
	from := d - offset
	if n <= len(vector{}) && min(offset, len(dst)-d) >= len(vector{}) {
		*(*vector)(dst[d:]) = vector(dst[from:])
		return true
	}
	for end := d + n; d < end; {
		d += copy(dst[d:end], dst[from:d])
	}
	return true
}
