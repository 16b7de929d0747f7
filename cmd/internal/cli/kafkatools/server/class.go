package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// classOptions removes the options that precede the class. name is the name of a daemon's log file.
func classOptions(args []string) (rest []string, daemon bool, name string) {
	for name = "kafka"; len(args) > 0; args = args[1:] {
		switch {
		case args[0] == "-daemon":
			daemon = true
		case args[0] == "-name" && len(args) > 1:
			name, args = args[1], args[1:]
		case args[0] != "-loggc":
			return args, daemon, name
		}
	}
	return nil, daemon, name
}

// runClass runs the tool of a class. Kafka has moved its tools between packages but has kept their
// simple names, so any of Kafka's packages matches.
func runClass(c *tool.Call, all []tool.Tool) error {
	args, daemon, name := classOptions(c.Args)
	if needsUsage(args) {
		return usage(c, "kafka-run-class [-daemon] [-name servicename] [-loggc] classname [opts]")
	}
	class, args := args[0], slices.Clone(args[1:])
	simple := class[strings.LastIndexByte(class, '.')+1:]
	i := slices.IndexFunc(all, func(t tool.Tool) bool { return strings.HasSuffix(t.Class, "."+simple) })
	if i < 0 || !strings.HasPrefix(strings.TrimPrefix(class, "org.apache."), "kafka.") {
		return fmt.Errorf("the class %s is not supported, because it requires Java: 'moldau tools list' lists the tools", class)
	}
	if class == "kafka.tools.GetOffsetShell" { // this class named the brokers with --broker-list
		for j, arg := range args {
			if value, ok := strings.CutPrefix(arg, "--broker-list"); ok {
				args[j] = "--bootstrap-server" + value
			}
		}
	}
	if daemon {
		return startDaemon(c, name, all[i].Name, args)
	}
	call := *c
	call.Args = args
	return tool.Exit(all[i].Main(call))
}
