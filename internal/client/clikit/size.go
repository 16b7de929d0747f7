package clikit

import (
	"strconv"
	"strings"
)

// sizePrefixes are the first letters of the size units, in increasing order.
const sizePrefixes = "kmgtp"

// FormatSize formats a size in decimal units, with three significant digits.
func FormatSize(n int64) string {
	value, suffix := float64(n), "B"
	for i := 0; value >= 999.5 && i < len(sizePrefixes); i++ {
		value, suffix = value/1000, strings.ToUpper(sizePrefixes[i:i+1])+"B"
	}
	return strconv.FormatFloat(value, 'g', 3, 64) + suffix
}
