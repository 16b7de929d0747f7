// Package kafkatools provides Kafka's command-line tools without a JVM.
//
// The binary runs a tool if it is started through a link with the tool's name, or if that name is
// its first argument. Each subpackage implements one tool or one family of tools, except for three
// shared packages: tool is the runtime, options parses command lines, and java reproduces Java's
// formats.
//
// The options, the standard output, the exit statuses and the wording of errors are those of
// Kafka's tools, because scripts depend on them. The tests in tests/kafkatools compare both.
package kafkatools

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/console"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/perf"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/verifiable"
)

// All returns all tools.
func All() []tool.Tool {
	return slices.Concat(administrativeTools(), console.Tools(), verifiable.Tools(), perf.Tools(), localTools())
}

// Find returns the tool with the given name, which may end with ".sh".
func Find(name string) (tool.Tool, bool) {
	for _, t := range All() {
		if t.Name == strings.TrimSuffix(name, ".sh") {
			return t, true
		}
	}
	return tool.Tool{}, false
}

// Arguments returns the arguments of a process without the name of the binary. If the process was
// started through the link of a tool, the result starts with the tool's name.
func Arguments(argv []string) []string {
	if t, ok := Find(filepath.Base(argv[0])); ok {
		return append([]string{t.Name}, argv[1:]...)
	}
	return argv[1:]
}
