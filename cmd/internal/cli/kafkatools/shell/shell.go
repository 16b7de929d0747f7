// Package shell implements kafka-metadata-shell, which shows the metadata in a checkpoint or in a
// segment of Kafka's metadata log as a tree of files.
package shell

import (
	"bufio"
	"cmp"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/term"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const help = `Commands:
  cat PATH...     print files
  cd [PATH]       change the working directory
  exit            leave the shell
  find [PATH...]  list all paths below directories
  help, man       print this help
  history         list the previous commands
  ls [PATH...]    list directories
  pwd             print the working directory
  tree PATH...    print all files below directories

Paths may contain the wildcards * and ?.`

// Tool returns kafka-metadata-shell.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-metadata-shell", Class: "org.apache.kafka.shell.MetadataShell", Summary: "Browse a metadata snapshot with ls, cat, find and tree.", Run: run}
}

// directory maps names to directories and to files, which are strings.
type directory map[string]any

func (d directory) names() []string { return slices.Sorted(maps.Keys(d)) }

type shell struct {
	*tool.Call
	root    directory
	working string
	history []string
}

func run(c *tool.Call) (err error) {
	var command []string
	for i := 0; i < len(c.Args); i++ { // the options precede the command
		if arg := c.Args[i]; !strings.HasPrefix(arg, "-") {
			c.Args, command = c.Args[:i], c.Args[i:]
		} else if arg == "-s" || len(arg) > 2 && strings.HasPrefix("--snapshot", arg) {
			i++
		}
	}
	if err := c.Parse(options.Parser{Argparse: true, Options: []options.Option{
		options.String("snapshot", "FILE", "checkpoint or segment to read; a command may follow").Alias("s").Required(),
	}}); err != nil {
		return err
	}
	s := &shell{Call: c, working: "/"}
	if s.root, err = load(c.String("snapshot")); err != nil {
		return err
	}
	if command != nil {
		s.execute(command[0], command[1:])
		return nil
	}
	return s.interact()
}

func (s *shell) interact() error {
	prompt := ""
	if file, ok := s.In.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		prompt = ">> "
	}
	s.Println("Loading...\nStarting...\n[ Kafka Metadata Shell ]")
	lines := bufio.NewScanner(s.In)
	for s.Printf("%s", prompt); lines.Scan(); s.Printf("%s", prompt) {
		words := strings.Fields(lines.Text())
		if len(words) == 0 {
			continue
		}
		if words[0] == "exit" {
			break
		}
		s.history = append(s.history, lines.Text())
		s.execute(words[0], words[1:])
	}
	return lines.Err()
}

// execute runs a command. As in Kafka, errors go to the standard output and do not set the exit status.
func (s *shell) execute(command string, args []string) {
	if len(args) == 0 && (command == "ls" || command == "find") {
		args = []string{"."}
	}
	switch command {
	case "ls":
		s.list(args)
	case "cat", "tree":
		if len(args) == 0 {
			s.Println("too few arguments")
		}
		s.each(command, args, "No such file or directory.", func(target string, m match) {
			if _, isDirectory := m.node.(directory); isDirectory && command == "cat" {
				s.Printf("cat: %s: Is a directory\n", target)
			} else {
				s.tree(m.node, "")
			}
		})
	case "find":
		s.each(command, args, "no such file or directory.", func(target string, m match) { s.find(target, m.node) })
	case "cd":
		s.each(command, []string{cmp.Or(strings.Join(args, " "), "/")}, "no such directory.", func(target string, m match) {
			if _, isDirectory := m.node.(directory); isDirectory {
				s.working = m.path
			} else {
				s.Printf("cd: %s: not a directory.\n", target)
			}
		})
	case "pwd":
		s.Println(s.working)
	case "history":
		for i, line := range s.history {
			s.Printf("% 5d  %s\n", i, line)
		}
	case "help", "man":
		s.Println(help)
	default:
		s.Printf("invalid choice: '%s' (choose from 'cat', 'cd', 'find', 'help', 'ls', 'man', 'pwd', 'tree')\n", command)
	}
}

// match is a node and its absolute path.
type match struct {
	path string
	node any
}

// each calls visit for each node that a target matches, and prints missing for a target without matches.
func (s *shell) each(command string, targets []string, missing string, visit func(target string, m match)) {
	for _, target := range targets {
		pattern := path.Clean(target)
		if !path.IsAbs(target) {
			pattern = path.Join(s.working, target)
		}
		matches := []match{{"/", s.root}}
		for _, element := range strings.FieldsFunc(pattern, func(r rune) bool { return r == '/' }) {
			matches = descend(matches, element)
		}
		if len(matches) == 0 {
			s.Printf("%s: %s: %s\n", command, target, missing)
		}
		for _, m := range matches {
			visit(target, m)
		}
	}
}

// descend returns the children of the parents whose names match a pattern.
func descend(parents []match, pattern string) (children []match) {
	for _, parent := range parents {
		d, _ := parent.node.(directory)
		for _, name := range d.names() {
			if ok, _ := path.Match(pattern, name); ok || name == pattern {
				children = append(children, match{path.Join(parent.path, name), d[name]})
			}
		}
	}
	return children
}

func (s *shell) list(targets []string) {
	var files []string
	var directories []match
	s.each("ls", targets, "no such file or directory.", func(_ string, m match) {
		if _, isDirectory := m.node.(directory); isDirectory {
			directories = append(directories, m)
		} else {
			files = append(files, path.Base(m.path))
		}
	})
	for _, name := range files {
		s.Println(name)
	}
	for i, m := range directories {
		names := m.node.(directory).names()
		if len(names) > 0 && len(files)+len(directories) > 1 {
			if i+len(files) > 0 {
				s.Println("")
			}
			s.Println(path.Base(m.path) + ":")
		}
		for _, name := range names {
			s.Println(name)
		}
	}
}

func (s *shell) find(name string, node any) {
	s.Println(name)
	d, _ := node.(directory)
	for _, child := range d.names() {
		s.find(strings.TrimSuffix(name, "/")+"/"+child, d[child])
	}
}

func (s *shell) tree(node any, indent string) {
	d, isDirectory := node.(directory)
	if !isDirectory {
		s.Printf("%s%s\n", indent, node)
	}
	for _, name := range d.names() {
		s.Printf("%s%s:\n", indent, name)
		s.tree(d[name], indent+"  ")
	}
}
