package clikit

// MarkWarning is the warning of a command that produces its input unchanged, because it can be binary.
const MarkWarning = "the input starts with a byte order mark and is written unchanged: " +
	"if it is text, save it as UTF-8 without the mark"
