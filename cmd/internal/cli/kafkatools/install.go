package kafkatools

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the tools command.
func Command(a *clikit.App) *cobra.Command {
	list := &cobra.Command{
		Use: "list", Short: "List Kafka's tools that the binary includes", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return printList(a) },
	}
	install := &cobra.Command{
		Use: "install DIR", Short: "Create links with the names of Kafka's tools", Args: cobra.ExactArgs(1),
		Long: `Create symbolic links to this binary in DIR, such as kafka-topics and kafka-topics.sh.
The directory is created if it does not exist. If a name belongs to another file, the
command leaves that file unchanged, creates the other links, and fails.`,
		Example: "  moldau tools install /usr/local/bin",
		RunE: func(_ *cobra.Command, args []string) error {
			binary, err := executable()
			if err != nil {
				return fmt.Errorf("cannot find the path of the binary: %w", err)
			}
			created, err := Install(args[0], binary)
			if a.JSON() {
				return errors.Join(err, a.PrintJSON(map[string]any{"directory": args[0], "target": binary, "created": created}))
			}
			a.Printlnf("Created %d links to %s in %s.", created, binary, args[0])
			return err
		},
	}
	c := clikit.Parent("tools", "Install and list Kafka's command-line tools", install, list)
	c.Long = `The binary includes Kafka's command-line tools, with Kafka's options and output. They
need no Java. Run a tool as 'moldau kafka-topics', or through a link with its name.`
	return c
}

func printList(a *clikit.App) error {
	type row struct {
		Name    string `json:"name"`
		Summary string `json:"summary"`
	}
	var rows []row
	width := 0
	for _, t := range All() {
		rows, width = append(rows, row{t.Name, t.Summary}), max(width, len(t.Name))
	}
	if a.JSON() {
		return a.PrintJSON(rows)
	}
	for _, r := range rows {
		a.Printlnf("%-*s  %s", width, r.Name, r.Summary)
	}
	return nil
}

// executable returns the absolute path of the binary. It prefers the path that the user ran, which
// may be a link that a package manager keeps pointing to the newest release.
func executable() (string, error) {
	binary, err := os.Executable()
	if err != nil {
		return "", err
	}
	if typed, err := exec.LookPath(os.Args[0]); err == nil && sameFile(typed, binary) {
		return filepath.Abs(typed)
	}
	return binary, nil
}

func sameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// LinkNames returns the name of each tool, with and without ".sh".
func LinkNames() (names []string) {
	for _, t := range All() {
		names = append(names, t.Name, t.Name+".sh")
	}
	return names
}

// Install creates a symbolic link to binary in dir for each of LinkNames, and returns the number of
// new links. It never replaces a file. A name that already leads to binary is not an error.
func Install(dir, binary string) (created int, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, fmt.Errorf("cannot create %s: %w", dir, admin.Cause(err))
	}
	var taken []string
	for _, name := range LinkNames() {
		path := filepath.Join(dir, name)
		switch err := os.Symlink(binary, path); {
		case err == nil:
			created++
		case !errors.Is(err, fs.ErrExist):
			return created, fmt.Errorf("cannot create %s: %w", path, admin.Cause(err))
		case !sameFile(path, binary):
			taken = append(taken, name)
		}
	}
	if taken != nil {
		return created, fmt.Errorf("these files in %s already exist and were not changed: %s", dir, strings.Join(taken, ", "))
	}
	return created, nil
}
