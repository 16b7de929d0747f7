package parser

// TreeBytes estimates the memory of the syntax trees of a script, without building them. It is much faster than the
// lexer, because an overloaded server calls it for each request that it then refuses.
func TreeBytes(script string) int {
	const tokenBytes = 80
	bytes := 0
	for script != "" {
		c, size := script[0], 1
		switch {
		case isWordStart(c):
			size = span(script, 0, isWordPart)
		case c > ' ' && c != ',' && c != '(' && c != ')':
			_, size, _ = scan(script)
		}
		if c > ' ' {
			bytes += tokenBytes
		}
		script = script[max(1, size):]
	}
	return bytes
}
