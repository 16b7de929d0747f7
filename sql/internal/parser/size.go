package parser

// TreeBytes estimates the memory of the syntax trees of a script, without building them. It is much faster than the
// lexer, because an overloaded server calls it for each request that it then refuses.
func TreeBytes(script string) int {
	const tokenBytes = 80
	bytes := 0
	for script != "" {
		kind, size := symbolToken, 1
		switch c := script[0]; {
		case c <= ' ':
			kind = commentToken
		case isWordStart(c):
			size = span(script, 0, isWordPart)
		case c != ',' && c != '(' && c != ')':
			kind, size, _ = scan(script)
		}
		if kind != commentToken {
			bytes += tokenBytes
		}
		script = script[max(1, size):]
	}
	return bytes
}
