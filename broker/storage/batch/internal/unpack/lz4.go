package unpack

import "encoding/binary"

// An LZ4 block is a series of sequences, of which the last has no match:
//
//	token (literal length 4 bits, match length 4 bits) · [more length] · literals · offset 2 · [more length]

const (
	lz4MatchMin = 4
	// The format requires that a block with a match ends with lz4LastLiterals literals, and that no
	// match starts in the last lz4MatchMargin bytes. Kafka's decoder rejects other blocks. It measures
	// the margin from the maximum block size.
	lz4LastLiterals = 5
	lz4MatchMargin  = 12
)

// LZ4 decompresses one block of a frame whose blocks hold at most blockMax bytes, and returns its
// size. It returns false if the block is invalid or does not fit in dst.
func LZ4(dst, src []byte, blockMax int) (int, bool) {
	dst = dst[:min(len(dst), blockMax)]
	for d, s := 0, 0; ; {
		if d, s = lz4Fast(dst, src, d, s); s >= len(src) {
			return 0, false
		}
		token, n := src[s], 0
		if n, s = lz4Length(src, s+1, token>>4); n > len(src)-s || n > len(dst)-d {
			return 0, false
		}
		copyLiterals(dst, src, d, s, n)
		if d, s = d+n, s+n; s == len(src) {
			return d, token&15 == 0 && (n >= lz4LastLiterals || n == d)
		}
		if len(src)-s < 2 || d > blockMax-lz4MatchMargin {
			return 0, false
		}
		offset := int(binary.LittleEndian.Uint16(src[s:]))
		if n, s = lz4Length(src, s+2, token&15); !copyMatch(dst, d, offset, n+lz4MatchMin) {
			return 0, false
		}
		d += n + lz4MatchMin
	}
}

// lz4Length returns the length that starts with the four bits of a token and continues at src[s:],
// and the position after it. That position is beyond src if the length is truncated.
func lz4Length(src []byte, s int, bits byte) (n, next int) {
	if bits < 15 {
		return int(bits), s
	}
	for n = 15; s < len(src); s++ {
		if n += int(src[s]); src[s] < 255 {
			break
		}
	}
	return n, s + 1
}
