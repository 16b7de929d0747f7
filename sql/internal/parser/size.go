package parser

// TreeBytes estimates the memory of the syntax trees of a script, without building them.
func TreeBytes(script string) int {
	const tokenBytes = 80
	bytes := 0
	l := lexer{text: script}
	for l.next().kind != endToken {
		bytes += tokenBytes
	}
	return bytes
}
