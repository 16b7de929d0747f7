// Package storage implements kafka-storage, which formats and inspects the log directories of a node.
package storage

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/features"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/cmd/internal/cli/start"
	"github.com/moldau/moldau/cmd/internal/node/formatted"
)

// Tool returns kafka-storage.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-storage", Class: "kafka.tools.StorageTool", Summary: "Prepare and inspect the log directories of a Moldau node.", Run: run}
}

func configOption() options.Option {
	return options.String("config", "FILE", "the node's server.properties file").Alias("c").Required()
}

func run(c *tool.Call) error {
	commands := []options.Parser{{Name: "info", Summary: "Describe the log directories.", Options: []options.Option{configOption()}}, formatParser()}
	commands = append(append(commands, features.OfflineCommands("r", "f")...), options.Parser{Name: "random-uuid", Summary: "Print a random ID."})
	if err := c.Parse(options.Parser{Argparse: true, Commands: commands}); err != nil {
		return err
	}
	switch c.Command {
	case "version-mapping":
		return features.PrintVersionMapping(c)
	case "feature-dependencies":
		return features.PrintDependencies(c)
	case "random-uuid":
		c.Println(kafka.NewUUID(sysclock.Entropy{}).String())
		return nil
	}
	properties, err := start.FileProperties(c.String("config"))
	if err != nil {
		return err
	}
	cfg, _, err := config.Load(properties)
	switch {
	case err != nil:
		return err
	case c.Command == "info":
		return info(c, cfg)
	}
	return format(c, cfg, properties)
}

// label is what a directory records about its node. A directory that is formatted but has not been
// used has only a node ID.
type label struct {
	identity.Properties
	formatted bool
}

func readLabel(dir string) (label, error) {
	if !formatted.InUse(dir) {
		plan, ok, err := formatted.Read(dir)
		return label{identity.Properties{NodeID: plan.NodeID}, ok}, err
	}
	path := filepath.Join(dir, identity.PropertiesName)
	text, err := os.ReadFile(path)
	if err != nil {
		return label{}, err
	}
	p, err := identity.ParseProperties(text)
	if err != nil {
		return label{}, fmt.Errorf("%s: %w", path, err)
	}
	return label{p, true}, nil
}

func (l label) String() string {
	var ids string
	if l.ClusterID != "" {
		ids = "cluster.id=" + l.ClusterID + ", "
	}
	if !l.DirectoryID.IsZero() {
		ids += "directory.id=" + l.DirectoryID.String() + ", "
	}
	return fmt.Sprintf("{%snode.id=%d, version=1}", ids, l.NodeID)
}

func info(c *tool.Call, cfg *config.Broker) error {
	var found, problems []string
	var first label
	for _, dir := range formatted.Directories(cfg) {
		if stat, err := os.Stat(dir); err != nil {
			problems = append(problems, dir+" does not exist")
			continue
		} else if !stat.IsDir() {
			problems = append(problems, dir+" is not a directory")
			continue
		}
		found = append(found, dir)
		switch l, err := readLabel(dir); {
		case err != nil:
			problems = append(problems, "Error loading "+err.Error())
		case !l.formatted:
			problems = append(problems, dir+" is not formatted.")
		case first.formatted && l.ClusterID != "" && l.ClusterID != cmp.Or(first.ClusterID, l.ClusterID):
			problems = append(problems, "Mismatched cluster IDs between storage directories.")
		case first.formatted && l.NodeID != first.NodeID:
			problems = append(problems, "Mismatched node IDs between storage directories.")
		case first.ClusterID == "":
			first = l
		}
	}
	printSection(c, "Found log directory:", "Found log directories:", found)
	if first.formatted {
		c.Printf("Found metadata: %s\n\n", first)
	}
	if printSection(c, "Found problem:", "Found problems:", problems); problems != nil {
		return tool.Exit(1)
	}
	return nil
}

func printSection(c *tool.Call, one, several string, lines []string) {
	if len(lines) > 1 {
		one = several
	}
	if len(lines) > 0 {
		c.Printf("%s\n  %s\n\n", one, strings.Join(lines, "\n  "))
	}
}
