package unpack

// The types of Snappy elements, in the two low bits of their first byte.
const (
	snappyLiteral = iota
	snappyCopy1   // a length of 4 to 11 and an offset of 11 bits
	snappyCopy2   // an offset of 2 bytes
	snappyCopy4   // an offset of 4 bytes
)

// snappyLiteralMax is the longest literal whose length is in its first byte.
const snappyLiteralMax = 60

// Snappy decompresses the elements of one block, which follow its length. It reports whether they are
// valid and fill dst exactly. It rejects the extensions of the S2 format, as Kafka does.
func Snappy(dst, src []byte) bool {
	for d, s := 0, 0; ; {
		if d, s = snappyFast(dst, src, d, s); s == len(src) {
			return d == len(dst)
		}
		tag := src[s]
		kind, n := tag&3, int(tag>>2)+1
		width := 1 << kind >> 1 // of the number that follows the tag
		if kind == snappyLiteral {
			width = max(0, n-snappyLiteralMax)
		}
		if s += 1 + width; s > len(src) {
			return false
		}
		number := 0
		for i := range width {
			number = number<<8 | int(src[s-1-i])
		}
		switch kind {
		case snappyLiteral:
			if width > 0 {
				n = number + 1
			}
			if n <= 0 || n > len(src)-s || n > len(dst)-d {
				return false
			}
			copyLiterals(dst, src, d, s, n)
			s += n
		case snappyCopy1:
			n, number = int(tag>>2&7)+4, int(tag>>5)<<8|number
			fallthrough
		case snappyCopy2, snappyCopy4:
			if !copyMatch(dst, d, number, n) {
				return false
			}
		}
		d += n
	}
}
