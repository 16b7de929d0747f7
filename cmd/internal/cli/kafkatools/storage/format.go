package storage

import (
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/features"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/cmd/internal/node/formatted"
	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/internal/client/admin"
)

func formatParser() options.Parser {
	return options.Parser{
		Name: "format", Summary: "Prepare the log directories for the node's first start.",
		Options: []options.Option{
			configOption(),
			options.String("cluster-id", "ID", "has no effect, because a new cluster generates its own ID").Alias("t").Required(),
			options.String("add-scram", "MECHANISM=[name=USER,password=PASSWORD]", "user to create in a cluster that has no users").Alias("S").Repeated(),
			options.Flag("ignore-formatted", "skip formatted directories instead of failing").Alias("g"),
			options.String("release-version", "VERSION", "has no effect on the cluster").Alias("r"),
			options.String("feature", "NAME=LEVEL", "has no effect on the cluster").Alias("f").Repeated(),
			options.Flag("standalone", "bootstrap a cluster with this node as the only controller").Alias("s"),
			options.Flag("no-initial-controllers", "join the cluster of controller.quorum.bootstrap.servers").Alias("N"),
			options.String("initial-controllers", "ID@HOST:PORT:DIRECTORY,...", "bootstrap a cluster with these controllers").Alias("I"),
		},
		Exclusive: []options.Group{{Names: []string{"standalone", "no-initial-controllers", "initial-controllers"}}},
	}
}

func format(c *tool.Call, cfg *config.Broker, properties []config.Property) error {
	release, err := releaseOf(c)
	if err != nil {
		return err
	}
	plan, err := quorumPlan(c, cfg)
	if err != nil {
		return err
	}
	if _, _, err := config.Load(plan.Apply(cfg, properties)); err != nil {
		return fmt.Errorf("the initial controllers do not match %s: %w", c.String("config"), err)
	}
	if plan.Users, err = parseUsers(c.Strings("add-scram")); err != nil {
		return err
	}
	empty, err := emptyDirectories(c, cfg)
	if err != nil {
		return err
	}
	if empty == nil {
		c.Println("All of the log directories are already formatted.")
		return nil
	}
	for _, dir := range empty {
		kind, content := "data", formatted.Plan{NodeID: cfg.NodeID}
		if dir == cfg.MetadataDir {
			kind, content = metadataKind(c, plan), plan
		}
		c.Printf("Formatting %s directory %s with metadata.version %s.\n", kind, dir, release)
		if err := formatted.Write(dir, content); err != nil {
			return fmt.Errorf("cannot format %s: %w", dir, admin.Cause(err))
		}
	}
	c.Warnf("WARN --cluster-id has no effect: a new cluster generates its own ID, which 'kafka-cluster cluster-id' prints")
	if c.Has("release-version", "feature") {
		c.Warnf("WARN --release-version and --feature have no effect: a new cluster uses the newest levels that its nodes support")
	}
	return nil
}

// releaseOf checks --release-version and --feature, and returns the name of the metadata.version.
func releaseOf(c *tool.Call) (string, error) {
	for _, text := range c.Strings("feature") {
		if err := features.CheckLevel(text); err != nil {
			return "", err
		}
	}
	if !c.Has("release-version") {
		return features.Default(), nil
	}
	level, err := features.ParseRelease(c.String("release-version"))
	return features.Name(level), err
}

func metadataKind(c *tool.Call, plan formatted.Plan) string {
	switch {
	case plan.Standalone || plan.Voters != "":
		return "dynamic metadata voter"
	case c.Has("initial-controllers"):
		return "dynamic metadata"
	}
	return "metadata"
}

// quorumPlan returns the plan for the options that select the initial controllers.
func quorumPlan(c *tool.Call, cfg *config.Broker) (plan formatted.Plan, err error) {
	plan = formatted.Plan{NodeID: cfg.NodeID, Standalone: c.Has("standalone")}
	static, hasServers := len(cfg.Voters) > 0, len(cfg.Join) > 0 || cfg.OwnJoin != ""
	switch {
	case static && c.Has("standalone", "initial-controllers"):
		err = tool.Failf("You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. " +
			"If you want to use dynamic quorum, please remove controller.quorum.voters and specify controller.quorum.bootstrap.servers instead.")
	case plan.Standalone && !cfg.IsController:
		err = tool.Failf("You can only use --standalone on a controller.")
	case cfg.IsController && !static && hasServers && !c.Has("standalone", "initial-controllers", "no-initial-controllers"):
		err = tool.Failf("Because controller.quorum.voters is not set on this controller, you must specify one of the following: --standalone, --initial-controllers, or --no-initial-controllers.")
	case c.Has("initial-controllers") && !hasServers:
		err = errors.New("--initial-controllers requires controller.quorum.bootstrap.servers in the configuration")
	case c.Has("initial-controllers"):
		plan.Voters, err = parseVoters(c.String("initial-controllers"), cfg.NodeID)
	}
	if err == nil && c.Has("no-initial-controllers", "initial-controllers") && plan.Voters == "" && !static && len(cfg.Join) == 0 {
		err = errors.New("this node is not an initial controller, and controller.quorum.bootstrap.servers lists no other controller to join")
	}
	return plan, err
}

// parseVoters converts --initial-controllers to controller.quorum.voters. It drops the directory IDs,
// because nodes generate their own. It returns "" if the node is not in the list.
func parseVoters(list string, node int32) (string, error) {
	var voters []string
	listed := false
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		last := strings.LastIndexByte(entry, ':')
		id, _, found := strings.Cut(entry, "@")
		if _, err := java.ParseUUID(entry[last+1:]); err != nil || !found || last < 0 {
			return "", fmt.Errorf("invalid value %q in --initial-controllers: must be id@host:port:directory-id", entry)
		}
		voters, listed = append(voters, entry[:last]), listed || id == fmt.Sprint(node)
	}
	if !listed {
		return "", nil
	}
	return strings.Join(voters, ","), nil
}

// emptyDirectories returns the directories to format. It fails if the node could not start on its
// directories, for example because the disk with its metadata log is not mounted.
func emptyDirectories(c *tool.Call, cfg *config.Broker) (empty []string, err error) {
	for _, dir := range formatted.Directories(cfg) {
		switch l, err := readLabel(dir); {
		case err != nil:
			return nil, err
		case !l.formatted:
			empty = append(empty, dir)
		case l.NodeID != cfg.NodeID:
			return nil, fmt.Errorf("%s belongs to node %d, but this is node %d", dir, l.NodeID, cfg.NodeID)
		case !c.Has("ignore-formatted"):
			return nil, tool.Failf("Log directory %s is already formatted. Use --ignore-formatted to ignore this directory and format the others.", dir)
		}
	}
	return empty, identity.Check(identity.Config{FS: osfs.New(), NodeID: cfg.NodeID, LogDirs: cfg.LogDirs, MetadataDir: cfg.MetadataDir, Controller: cfg.IsController})
}
