package lang

import "unicode/utf16"

// Hash returns Java's String.hashCode of s. Each byte that is not valid UTF-8 counts as U+FFFD.
func Hash(s string) (h int32) {
	for _, r := range s {
		if utf16.RuneLen(r) == 2 {
			high, low := utf16.EncodeRune(r)
			h, r = 31*h+high, low
		}
		h = 31*h + r
	}
	return h
}
