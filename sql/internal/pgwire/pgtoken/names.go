package pgtoken

import (
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
)

// SwapCase converts a name between the engine, which folds unquoted names to upper case, and
// PostgreSQL, which folds them to lower case. It is its own inverse. A name that always needs quotes
// stays as it is.
func SwapCase(name string) string {
	if strings.ContainsFunc(name, func(r rune) bool { return !isPlain(r) }) {
		return name
	}
	switch upper, lower := strings.ToUpper(name), strings.ToLower(name); name {
	case upper:
		return lower
	case lower:
		return upper
	}
	return name
}

func isPlain(r rune) bool { return 'a' <= r|0x20 && r|0x20 <= 'z' || '0' <= r && r <= '9' || r == '_' }

// EngineName returns the engine's spelling of a quoted name. Where the name may be that of a topic, it
// keeps its case if it can.
func EngineName(name string, maybeTopic bool) string {
	swapped := SwapCase(name)
	if maybeTopic && swapped == strings.ToUpper(name) && ast.QuoteName(swapped) == swapped {
		return " " + name + " "
	}
	return "`" + strings.ReplaceAll(swapped, "`", "``") + "`"
}
