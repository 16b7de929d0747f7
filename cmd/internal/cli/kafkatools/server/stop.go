package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// stopNodes signals the nodes. A process matches only if it runs the binary at the same path as this
// process, and if its arguments select kafka-server-start. Text elsewhere in a command line never
// matches.
func stopNodes(c *tool.Call) error {
	parser := options.Parser{Options: []options.Option{
		options.String("process-role", "ROLES", "stop only the nodes with this value of process.roles"),
		options.Int("node-id", "ID", "stop only this node"),
	}}
	if len(c.Args) == 0 { // Parse would print the help
		c.Values = &options.Values{}
	} else if err := c.Parse(parser); err != nil {
		return err
	}
	signals := map[string]os.Signal{"TERM": syscall.SIGTERM, "15": syscall.SIGTERM, "INT": syscall.SIGINT, "2": syscall.SIGINT, "KILL": syscall.SIGKILL, "9": syscall.SIGKILL}
	signal := signals[strings.TrimPrefix(cmp.Or(c.Getenv("SIGNAL"), "TERM"), "SIG")]
	switch {
	case len(c.Rest) > 0:
		return options.Errorf("unexpected argument %q: select nodes with --node-id or --process-role", c.Rest[0])
	case signal == nil:
		return fmt.Errorf("invalid value %q for SIGNAL: must be TERM, INT or KILL", c.Getenv("SIGNAL"))
	case runtime.GOOS != "linux":
		return errors.New("kafka-server-stop is supported only on Linux: send SIGTERM to the node with kill")
	case c.Count("node-id", "process-role") == 2:
		c.Println("When both node-id and process-role are provided, the value for node-id will take precedence")
	}
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return err
	}
	stopped := false
	for _, entry := range entries {
		if pid, notProcess := strconv.Atoi(entry.Name()); notProcess == nil && nodeArguments(pid) != nil {
			signaled, cause := stopNode(c, pid, signal)
			stopped, err = stopped || signaled, errors.Join(err, cause)
		}
	}
	if err == nil && !stopped {
		c.Println("No kafka server to stop")
		return tool.Exit(1)
	}
	return err
}

func stopNode(c *tool.Call, pid int, signal os.Signal) (bool, error) {
	// The handle refers to one process even if its ID is reused, so the check is repeated after it.
	process, err := os.FindProcess(pid)
	if err != nil {
		return false, err
	}
	defer func() { _ = process.Release() }()
	args := nodeArguments(pid)
	if args == nil {
		return false, nil
	}
	selected, err := isSelected(c, pid, args)
	if err == nil && selected {
		err = process.Signal(signal)
	}
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return false, fmt.Errorf("cannot stop process %d: %w", pid, err)
	}
	return selected, nil
}

// nodeArguments returns the configuration file and the overrides of a node that this binary runs
// through kafka-server-start. It returns nil for any other process.
func nodeArguments(pid int) []string {
	own, ownErr := os.Readlink("/proc/self/exe")
	binary, binaryErr := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	// Linux marks a binary that an upgrade has replaced as deleted.
	if ownErr != nil || binaryErr != nil || strings.TrimSuffix(binary, " (deleted)") != own {
		return nil
	}
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return nil
	}
	return startArguments(strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00"))
}

// startArguments returns the arguments of kafka-server-start in a command line of the binary, or nil.
func startArguments(argv []string) []string {
	name := strings.TrimSuffix(filepath.Base(argv[0]), ".sh")
	if !strings.HasPrefix(name, "kafka-") && len(argv) > 1 { // the first argument may name the tool
		argv = argv[1:]
		name = strings.TrimSuffix(argv[0], ".sh")
	}
	args := argv[1:]
	if rest, daemon, _ := classOptions(args); name == "kafka-run-class" && !daemon && len(rest) > 0 && rest[0] == startClass {
		name, args = startName, rest[1:]
	}
	if name != startName || needsUsage(args) {
		return nil
	}
	return args
}

// isSelected reports whether a node matches --node-id or --process-role.
func isSelected(c *tool.Call, pid int, args []string) (bool, error) {
	if !c.Has("node-id", "process-role") {
		return true, nil
	}
	path := args[0]
	if !filepath.IsAbs(path) {
		path = fmt.Sprintf("/proc/%d/cwd/%s", pid, path)
	}
	list, fileErr := tool.ReadProperties(path)
	overrides, err := parseOverrides(args[1:])
	if err = cmp.Or(fileErr, err); err != nil {
		return false, err
	}
	values := map[string]string{}
	for _, p := range list {
		values[p.Name] = strings.TrimSpace(p.Value)
	}
	for _, override := range overrides {
		name, value, _ := strings.Cut(override, "=")
		values[name] = strings.TrimSpace(value)
	}
	if c.Has("node-id") {
		return cmp.Or(values["node.id"], values["broker.id"], "1") == c.String("node-id"), nil
	}
	roles := values["process.roles"]
	return roles != "" && strings.ReplaceAll(roles, " ", "") == c.String("process-role"), nil
}
