// Package server implements the scripts that start and stop processes: kafka-server-start,
// kafka-server-stop, connect-standalone, connect-distributed, connect-mirror-maker and kafka-run-class.
package server

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const (
	startName  = "kafka-server-start"
	startClass = "kafka.Kafka"
)

// Tools returns the tools of this package. kafka-run-class looks up classes in the result of all.
func Tools(all func() []tool.Tool) []tool.Tool {
	const connect = "org.apache.kafka.connect.cli."
	return []tool.Tool{
		{Name: startName, Class: startClass, Summary: "Start a Moldau node.", Run: startNode},
		{Name: "kafka-server-stop", Summary: "Stop the nodes that kafka-server-start has started.", Run: stopNodes},
		{Name: "connect-standalone", Class: connect + "ConnectStandalone", Summary: "Run connectors in standalone mode.", Run: connectStandalone},
		{Name: "connect-distributed", Class: connect + "ConnectDistributed", Summary: "Start a Connect worker.", Run: connectDistributed},
		{Name: "connect-mirror-maker", Class: "org.apache.kafka.connect.mirror.MirrorMaker", Summary: "Copy topics between clusters, as MirrorMaker 2 does.", Run: mirrorMaker},
		{Name: "kafka-run-class", Summary: "Run a tool by the name of its Java class.", Run: func(c *tool.Call) error { return runClass(c, all()) }},
	}
}

// cutDaemon removes the leading option -daemon.
func cutDaemon(args []string) (rest []string, daemon bool) {
	if len(args) > 0 && args[0] == "-daemon" {
		return args[1:], true
	}
	return args, false
}

// needsUsage reports whether the arguments do not start with a file or a class.
func needsUsage(args []string) bool { return len(args) == 0 || strings.HasPrefix(args[0], "-") }

func usage(c *tool.Call, synopsis string) error {
	c.Println("USAGE: " + synopsis)
	return tool.Exit(1)
}

func startNode(c *tool.Call) error {
	args, daemon := cutDaemon(c.Args)
	if slices.Contains(args, "--version") {
		c.Println(tool.Version)
		return nil
	}
	if needsUsage(args) {
		return usage(c, startName+" [-daemon] server.properties [--override property=value]*")
	}
	overrides, err := parseOverrides(args[1:])
	if err != nil {
		return err
	}
	if daemon {
		return startDaemon(c, "kafkaServer", startName, args)
	}
	line := []string{"start", "--config", args[0]}
	for _, override := range overrides {
		line = append(line, "--set", override)
	}
	return tool.Exit(c.Moldau(line...))
}

// parseOverrides returns the values of --override.
func parseOverrides(args []string) (overrides []string, err error) {
	for ; len(args) > 0; args = args[1:] {
		switch value, attached := strings.CutPrefix(args[0], "--override="); {
		case attached:
			overrides = append(overrides, value)
		case args[0] != "--override":
			return nil, tool.Failf("Found non argument parameters: %s", args[0])
		case len(args) == 1:
			return nil, tool.Failf("Option override requires an argument")
		default:
			args = args[1:]
			overrides = append(overrides, args[0])
		}
	}
	return overrides, nil
}

func connectStandalone(c *tool.Call) error {
	switch args, daemon := cutDaemon(c.Args); {
	case needsUsage(args) || len(args) < 2:
		return usage(c, "connect-standalone [-daemon] worker.properties connector.properties [connector.json ...]")
	case daemon:
		return startDaemon(c, "connectStandalone", "connect-standalone", args)
	default:
		return tool.Exit(c.Moldau(append([]string{"connect", "run"}, args...)...))
	}
}

func connectDistributed(c *tool.Call) error {
	switch args, daemon := cutDaemon(c.Args); {
	case needsUsage(args) || len(args) > 1:
		return usage(c, "connect-distributed [-daemon] worker.properties")
	case daemon:
		return startDaemon(c, "connectDistributed", "connect-distributed", args)
	default:
		return tool.Exit(c.Moldau("connect", "--config", args[0]))
	}
}

func mirrorMaker(c *tool.Call) error {
	args, daemon := cutDaemon(c.Args)
	line, ok := mirrorMakerLine(args)
	switch {
	case !ok:
		return usage(c, "connect-mirror-maker [-daemon] mm2.properties [--clusters CLUSTER [CLUSTER ...]]")
	case daemon:
		return startDaemon(c, "mirrorMaker", "connect-mirror-maker", args)
	default:
		return tool.Exit(c.Moldau(line...))
	}
}

// mirrorMakerLine converts MirrorMaker's arguments, in which --clusters takes all following words.
func mirrorMakerLine(args []string) (line []string, ok bool) {
	if needsUsage(args) {
		return nil, false
	}
	line = []string{"mirror", "maker", args[0]}
	if len(args) == 1 {
		return line, true
	}
	clusters := args[2:]
	if first, attached := strings.CutPrefix(args[1], "--clusters="); attached {
		clusters = append([]string{first}, clusters...)
	} else if args[1] != "--clusters" {
		return nil, false
	}
	isOption := func(arg string) bool { return arg == "" || strings.HasPrefix(arg, "-") }
	return append(line, "--clusters", strings.Join(clusters, ",")), len(clusters) > 0 && !slices.ContainsFunc(clusters, isOption)
}
