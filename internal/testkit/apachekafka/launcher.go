package apachekafka

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Launcher runs the classes of one release of Kafka.
type Launcher struct {
	Jars  string   // the directory of the jars
	Flags []string // for the JVM
	Dir   string   // the working directory; the caller's by default
}

// Command returns a command that runs a main class. It logs warnings and errors unless Flags sets another level.
func (l Launcher) Command(class string, args ...string) *exec.Cmd {
	common := []string{
		"-Dlog4j2.level=WARN", "-cp", l.Jars + "/*",
		// Without these, the JVM adds warnings about the codecs and Scala to the program's output.
		"--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
	}
	cmd := exec.Command("java", slices.Concat(common, l.Flags, []string{class}, args)...)
	cmd.Dir = l.Dir
	return cmd
}

// Format formats the log directories that a properties file names.
func (l Launcher) Format(file, clusterID string, flags ...string) error {
	args := append([]string{"format", "-t", clusterID, "-c", file}, flags...)
	if out, err := l.Command("kafka.tools.StorageTool", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("format the log directories of %s: %w\n%s", file, err, out)
	}
	return nil
}

// Server returns the command that runs a formatted node. Each override has the form name=value.
func (l Launcher) Server(file string, overrides ...string) *exec.Cmd {
	args := []string{file}
	for _, property := range overrides {
		args = append(args, "--override", property)
	}
	return l.Command("kafka.Kafka", args...)
}

// Prepare writes a node's properties to file, formats the node if it is new, and returns the command that runs it.
func (l Launcher) Prepare(file string, n Node) (*exec.Cmd, error) {
	if err := os.WriteFile(file, []byte(strings.Join(n.properties(), "\n")+"\n"), 0o600); err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(n.LogDirs[0], "meta.properties")); err != nil {
		if err := l.Format(file, cmp.Or(n.ClusterID, "AAAAAAAAAAAAAAAAAAAAAQ")); err != nil {
			return nil, err
		}
	}
	return l.Server(file), nil
}
